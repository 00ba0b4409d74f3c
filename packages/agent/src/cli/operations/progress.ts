// SPDX-License-Identifier: MPL-2.0
// Shows the progress of operations.

import { formatDuration, type OperationProgress, second } from '@serai/api';
import type { CommandContext } from '../command.ts';
import { formatBytes } from '../output/format.ts';
import { LiveBlock } from '../output/live-block.ts';

/** What showing progress needs of a command's context. */
export type Terminal = Pick<CommandContext, 'ui' | 'clock' | 'signal'>;

/** Milliseconds between two lines about the same step, where there is no terminal. */
const repeatMs = 10_000;

/** Formats the progress of one step. */
export function progressText({ Name, Step, DoneBytes, TotalBytes }: OperationProgress): string {
  const of = TotalBytes > 0 ? ` of ${formatBytes(TotalBytes)}` : '';
  return `${Name}: ${Step}${DoneBytes > 0 ? ` (${formatBytes(DoneBytes)}${of})` : ''}`;
}

/**
 * Shows progress, also of several operations at once: in place on a terminal, and otherwise as a line for each new step
 * and every few seconds.
 */
export class ProgressDisplay {
  readonly #terminal: Terminal;
  readonly #block: LiveBlock;
  readonly #beganMs: number;
  readonly #printedMs = new Map<string, number>();
  /** The current steps, by operation ID. */
  readonly #steps = new Map<string, readonly string[]>();

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
    this.#block = new LiveBlock(terminal.ui);
    this.#beganMs = terminal.clock.monotonicMs();
  }

  /** A terminal shows `idleText` while there are no steps. */
  async show(steps: readonly OperationProgress[], operationId = '', idleText = ''): Promise<void> {
    const { ui, clock } = this.#terminal;
    if (ui.interactive) {
      const spinner = this.#block.spin();
      const elapsed = elapsedSince(this.#terminal, this.#beganMs);
      const lines = steps.length === 0 && idleText !== '' ? [idleText] : steps.map(progressText);
      const all = [...this.#steps.set(operationId, lines).values()].flat();
      return await this.#block.draw(all.map((line) => `${spinner} ${line}, ${elapsed}`));
    }
    for (const step of steps) {
      const key = `${step.Name}\n${step.Step}`;
      if (clock.monotonicMs() - (this.#printedMs.get(key) ?? -Infinity) < repeatMs) continue;
      this.#printedMs.set(key, clock.monotonicMs());
      ui.output(`    ${progressText(step)}`);
    }
  }

  /** Removes an operation's steps, and erases the display until it is next shown. */
  async clear(operationId = ''): Promise<void> {
    this.#steps.delete(operationId);
    if (this.#terminal.ui.interactive) await this.#block.finish([]);
  }

  /** Prints a lasting message, before another operation can draw again. */
  async print(kind: 'output' | 'error', message: string): Promise<void> {
    const erased = this.clear();
    this.#terminal.ui[kind](message);
    await erased;
  }
}

/** Formats the whole seconds since a reading of the monotonic clock. */
const elapsedSince = ({ clock }: Terminal, beganMs: number): string =>
  formatDuration(Math.round((clock.monotonicMs() - beganMs) / 1000) * second);
