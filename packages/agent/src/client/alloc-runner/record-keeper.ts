// SPDX-License-Identifier: MPL-2.0
// Persists an allocation's state, and retries for as long as the write fails.

import type { Clock, Logger, TaskSet } from '#base';
import type { AllocRecord } from '../store/alloc-record.ts';
import type { AllocStore } from '../store/alloc-store.ts';

/** Pause before state that no disk would take is written again. */
const saveAgainMs = 5_000;

export interface RecordKeeperParts {
  readonly store: AllocStore;
  readonly clock: Clock;
  readonly log: Logger;
  readonly work: TaskSet;
  readonly record: () => AllocRecord;
}

export class RecordKeeper {
  readonly #parts: RecordKeeperParts;
  /** its state is not on disk, and will be written again */
  #unsaved = false;

  constructor(parts: RecordKeeperParts) {
    this.#parts = parts;
  }

  /** Resolves when it is on disk. Rejects when it could not be written; then it is tried again later. */
  async save(): Promise<void> {
    try {
      await this.#parts.store.save(this.#parts.record());
    } catch (error) {
      this.#saveLater();
      throw error;
    }
  }

  /** For those who don't wait for it. */
  saveSoon(): void {
    this.save().catch((error: unknown) => {
      this.#parts.log.error('allocation state could not be stored', { error });
    });
  }

  /** A full disk has room again one day; until then a new agent would not find the tasks. */
  #saveLater(): void {
    if (this.#unsaved) return;
    this.#unsaved = true;
    this.#parts.work.run('save', async (signal) => {
      await this.#parts.clock.sleep(saveAgainMs, signal);
      this.#unsaved = false;
      this.saveSoon();
    });
  }
}
