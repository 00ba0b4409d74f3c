// SPDX-License-Identifier: MPL-2.0
// Finds orphaned task processes, left when the client was killed between starting a task and recording it, or when the
// record was lost. Each task's private directory identifies the process that was started from it.

import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError, type Logger } from '#base';
import type { Supervisor } from '#supervisor';

export class Orphans {
  readonly #supervisor: Pick<Supervisor, 'attach'> | undefined;
  readonly #log: Logger;

  constructor(dependencies: {
    readonly supervisor: Pick<Supervisor, 'attach'> | undefined;
    readonly log: Logger;
  }) {
    this.#supervisor = dependencies.supervisor;
    this.#log = dependencies.log;
  }

  /** Ends what runs from a task's private directory; true: something did. */
  async reap(taskStateDir: string): Promise<boolean> {
    if (!this.#supervisor) return false;
    const process = await this.#supervisor.attach(taskStateDir).catch((error: unknown) => {
      if (error instanceof AppError && error.code === 'not-found') return undefined;
      throw error;
    });
    if (!process) return false;
    const runs = process.isRunning();
    if (runs) {
      this.#log.warn('ending a process that no allocation knows', { pid: process.pid, dir: taskStateDir });
      await process.kill();
    }
    process.release();
    return runs;
  }

  /**
   * The same for all allocations that are not known; their private directories go, too. Returns how many tasks ran.
   */
  async sweep(root: string, isKnown: (allocId: string) => boolean): Promise<number> {
    let ended = 0;
    for (const allocId of await readdir(root)) {
      // asked for each anew: allocations arrive meanwhile
      if (isKnown(allocId)) continue;
      for (const task of await readdir(join(root, allocId)).catch(() => []))
        if (await this.reap(join(root, allocId, task))) ended += 1;
      await rm(join(root, allocId), { recursive: true, force: true });
    }
    return ended;
  }
}
