// SPDX-License-Identifier: MPL-2.0
// Freezes tasks through their cgroups. A separate process thaws them if the agent dies or hangs.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { AppError, type Clock, commandSearchPath, type Random, writeFileAtomic } from '#base';

/** Thaws when its input ends, which the kernel does for a dead agent, or else after the given seconds. */
const watchdog = `trap '' HUP INT TERM
seconds=$1; shift
timeout -s KILL "$seconds" cat >/dev/null
for file; do
  case $file in */cgroup.freeze) echo 0 ;; *) echo THAWED ;; esac >"$file"
done`;

/** Milliseconds between two looks at a cgroup that is freezing. */
const pollMs = 10;

const isUnified = (file: string): boolean => file.endsWith('/cgroup.freeze');

/** Whether all processes of the cgroup with this control file have stopped. */
async function isFrozen(file: string): Promise<boolean> {
  const state = await readFile(isUnified(file) ? join(dirname(file), 'cgroup.events') : file, 'utf8');
  return /^(frozen 1|FROZEN)$/m.test(state);
}

/** Thaws the cgroups with these control files, and ignores any that is gone. */
async function thaw(files: readonly string[]): Promise<void> {
  for (const file of files)
    await writeFile(file, isUnified(file) ? '0' : 'THAWED', { flag: 'r+' }).catch(() => {});
}

/** Freezes cgroups for a bounded time. */
export class Freezer {
  /** Lists what is frozen, in case the agent and its watchdog are killed together. */
  readonly #directory: string;
  readonly #deps: { readonly clock: Clock; readonly random: Random };

  constructor(directory: string, dependencies: { readonly clock: Clock; readonly random: Random }) {
    this.#directory = directory;
    this.#deps = dependencies;
  }

  /** Thaws what an earlier agent has left frozen. */
  async thawLeftovers(): Promise<void> {
    for (const name of await readdir(this.#directory).catch(() => [])) {
      const list = join(this.#directory, name);
      await thaw((await readFile(list, 'utf8')).split('\n').filter(Boolean));
      await rm(list, { force: true });
    }
  }

  /**
   * Runs `work` while the cgroups with these control files (`cgroup.freeze` or `freezer.state`) are frozen. They thaw
   * as soon as `signal` aborts, and at the latest a second after `limitMs`.
   * @throws AppError if they did not stay frozen until `work` had finished
   */
  async whileFrozen(
    files: readonly string[],
    { limitMs, signal }: { readonly limitMs: number; readonly signal: AbortSignal },
    work: () => Promise<void>,
  ): Promise<void> {
    if (files.length === 0) return await work();
    const list = join(this.#directory, this.#deps.random.uuid());
    await writeFileAtomic(list, files.join('\n'), { directoryMode: 0o700, durable: false });

    const seconds = String(Math.ceil(limitMs / 1000) + 1);
    const guard = spawn('/bin/sh', ['-c', watchdog, 'serai-thaw', seconds, ...files], {
      cwd: '/',
      env: { PATH: commandSearchPath() },
      detached: true,
      stdio: ['pipe', 'ignore', 'ignore'],
    });
    await once(guard, 'spawn');
    const exited = once(guard, 'exit');
    guard.stdin.on('error', () => {});
    const release = (): void => void guard.stdin.end();
    signal.addEventListener('abort', release, { once: true });

    try {
      await this.#freeze(files, signal);
      await work();
      for (const file of files)
        if (!(await isFrozen(file).catch(() => false)))
          throw new AppError('unavailable', 'a task did not stay frozen, so the backup does not count');
    } finally {
      signal.removeEventListener('abort', release);
      await thaw(files);
      release();
      // Otherwise it could thaw the next backup's tasks.
      await exited;
      await rm(list, { force: true });
    }
  }

  async #freeze(files: readonly string[], signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    for (const file of files)
      await writeFile(file, isUnified(file) ? '1' : 'FROZEN', { flag: 'r+' }).catch((cause: unknown) => {
        throw new AppError(
          'unavailable',
          `a task could not be frozen (${AppError.from(cause).message}): give it backup { mode = "stop" }`,
          { cause },
        );
      });
    for (const file of files) while (!(await isFrozen(file))) await this.#deps.clock.sleep(pollMs, signal);
  }
}
