// SPDX-License-Identifier: MPL-2.0
// The terminal or pipes that an interactive command runs in.

import { spawnSync } from 'node:child_process';
import type { Readable } from 'node:stream';

interface TerminalCells {
  readonly rows: number;
  readonly columns: number;
}

/** The local terminal of an exec session: its input, size and raw mode. */
export interface LocalTerminal {
  /** Keyboard or piped input. It is not read until a listener is attached. */
  readonly input: Readable;
  /** Whether both standard input and standard output are terminals. */
  readonly isTty: boolean;
  size(): TerminalCells;
  /** Calls `callback` when the terminal is resized. Returns a function that unsubscribes. */
  onResize(callback: () => void): () => void;
  /** Switches raw mode, in which keystrokes (including Ctrl-C) and output pass through unprocessed. */
  setRaw(raw: boolean): void;
  /** Stops reading input, so that the process can exit. */
  release(): void;
}

/** Returns the terminal of the current process. */
export function processTerminal(): LocalTerminal {
  const { stdin, stdout } = process;
  return {
    input: stdin,
    isTty: stdin.isTTY === true && stdout.isTTY === true,
    size: () => ({ rows: stdout.rows ?? 24, columns: stdout.columns ?? 80 }),
    onResize: (callback) => {
      stdout.on('resize', callback);
      return () => stdout.off('resize', callback);
    },
    setRaw: (raw) => {
      if (!stdin.isTTY) return;
      stdin.setRawMode(raw);
      // Node's raw mode still translates LF to CRLF, which breaks full-screen applications. Leaving raw mode restores the
      // setting. Without stty, Node's behavior remains.
      if (raw) spawnSync('stty', ['-opost'], { stdio: ['inherit', 'ignore', 'ignore'] });
    },
    release: () => {
      stdin.destroy();
    },
  };
}
