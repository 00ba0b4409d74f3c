// SPDX-License-Identifier: MPL-2.0
// How far an import has come, in a file: so that it can go on after it was interrupted, and be taken back.

import { readFile, rm } from 'node:fs/promises';
import { AppError, writeFileAtomic } from '#base';
import type { Json } from './nomad-api.ts';

export interface Progress {
  /** URL of the old cluster */
  readonly from: string;
  /** scheduler configuration as it was there; undefined: it still takes changes */
  readonly scheduler?: Json;
  /** state of the new servers before it */
  readonly snapshot?: string;
  readonly imported?: 'begun' | 'done';
  /** node id → the servers that its agent had */
  readonly clients: Readonly<Record<string, readonly string[]>>;
}

export class Journal {
  readonly path: string;
  #progress: Progress;

  private constructor(path: string, progress: Progress) {
    this.path = path;
    this.#progress = progress;
  }

  /** @throws AppError `conflict` when the file is about another cluster */
  static async open(path: string, from: string): Promise<Journal> {
    const text = await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return undefined;
      throw error;
    });
    if (text === undefined) return new Journal(path, { from, clients: {} });
    let progress: Progress;
    try {
      progress = JSON.parse(text) as Progress;
    } catch {
      throw new AppError(
        'invalid',
        `${path} is no journal of an import: remove it, or name another with -journal`,
      );
    }
    if (progress.from !== from)
      throw new AppError(
        'conflict',
        `${path} is about the import of ${progress.from}: end or undo that one, or name another file with -journal`,
      );
    return new Journal(path, progress);
  }

  get progress(): Progress {
    return this.#progress;
  }

  get hasBegun(): boolean {
    const { scheduler, snapshot, clients } = this.#progress;
    return scheduler !== undefined || snapshot !== undefined || Object.keys(clients).length > 0;
  }

  /** Before what it tells of is done. */
  async note(change: Partial<Progress>): Promise<void> {
    this.#progress = { ...this.#progress, ...change };
    await writeFileAtomic(this.path, `${JSON.stringify(this.#progress, null, 2)}\n`);
  }

  async remove(): Promise<void> {
    await rm(this.path, { force: true });
  }
}
