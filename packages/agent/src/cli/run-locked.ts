// SPDX-License-Identifier: MPL-2.0
// Runs a command for `var lock` and `consul lock`, and terminates it when the lock is lost or the user interrupts.

import { type ChildProcess, type StdioOptions, spawn } from 'node:child_process';
import { poll, type Timer } from '#base';
import type { CommandContext } from './command.ts';

/** Maximum number of child processes that are terminated with a locked command. Further ones keep running. */
const maxDescendants = 10_000;

/** Interval in milliseconds at which terminated child processes are checked. */
const exitPollMs = 50;

/** An acquired lock, which renews itself until it is released. */
export interface HeldLock {
  /** Aborts when the lock is lost. Its reason is the message for the user. */
  readonly lost: AbortSignal;
  readonly release: () => Promise<void>;
}

interface LockedCommand {
  readonly argv: readonly string[];
  /** Whether a command of one argument runs in a shell. */
  readonly shell: boolean;
  readonly stdio: StdioOptions;
  /** Default: the environment of this process. */
  readonly env?: CommandContext['env'];
  /** Milliseconds between SIGTERM and SIGKILL. By default, there is no SIGKILL. */
  readonly killAfterMs?: number;
  /** Finds the child processes, which also receive SIGTERM and are waited for. A shell does not pass it on to the command that it waits for. */
  readonly processes?: Pick<typeof import('#supervisor'), 'descendantsOf' | 'isRunning' | 'readStat'>;
}

/** How a locked command ended, or why it did not start. */
export type LockedExit = { readonly code: number } | { readonly signal: string } | { readonly error: Error };

/** Runs a command until it exits. The caller then releases the lock. */
export async function runLocked(
  { clock, signal, ui }: CommandContext,
  { lost }: HeldLock,
  { argv: [program = '', ...args], shell, stdio, env, killAfterMs, processes }: LockedCommand,
): Promise<LockedExit> {
  const child = spawn(program, args, { stdio, env, shell: shell && args.length === 0 });
  let killing: Timer | undefined;
  const terminated: (() => boolean)[] = [];
  const stop = (): void => {
    const descendants =
      child.pid === undefined ? [] : (processes?.descendantsOf(child.pid, maxDescendants) ?? []);
    for (const pid of descendants) {
      const startTicks = processes?.readStat(pid)?.startTicks ?? 0;
      terminated.push(() => processes?.isRunning(pid, startTicks) === true);
    }
    terminate(child, descendants);
    if (killAfterMs !== undefined) killing ??= clock.after(killAfterMs, () => void child.kill('SIGKILL'));
  };
  const onLost = (): void => {
    ui.error(String(lost.reason));
    stop();
  };
  signal.addEventListener('abort', stop);
  lost.addEventListener('abort', onLost);
  try {
    const exit = await new Promise<LockedExit>((resolve) => {
      child.once('error', (error) => resolve({ error }));
      child.once('exit', (code, by) => resolve(by === null ? { code: code ?? 1 } : { signal: by }));
    });
    await poll({ clock }, { everyMs: exitPollMs }, async () => !terminated.some((isRunning) => isRunning()));
    return exit;
  } finally {
    killing?.cancel();
    signal.removeEventListener('abort', stop);
    lost.removeEventListener('abort', onLost);
  }
}

function terminate(child: ChildProcess, descendants: readonly number[]): void {
  if (!child.kill('SIGTERM')) return;
  for (const pid of descendants)
    try {
      process.kill(pid, 'SIGTERM');
    } catch {
      // It has exited, or belongs to another user.
    }
}
