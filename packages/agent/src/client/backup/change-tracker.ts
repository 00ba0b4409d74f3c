// SPDX-License-Identifier: MPL-2.0
// Finds a volume's changes during a backup, and remembers the snapshot that the next backup can build on.
//
// restic skips a file whose times are as in the parent snapshot, but a write to a mapped page that is already dirty sets
// no time. So a snapshot becomes a parent only after each file that could have such a page has got a newer ctime.

import { createHash } from 'node:crypto';
import { readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { exposeChanges, isUnchanged, markSettled, type VolumeRun } from '#backup';
import { type Logger, writeFileAtomic } from '#base';
import { readBootId } from '#supervisor';

/** The changes of a volume since some moment. */
export interface Changes {
  /** An earlier backup in which every file with unchanged times also has unchanged contents. */
  readonly parent: string | undefined;
  readonly isUnchanged: () => Promise<boolean>;
  /** Makes all changes visible to restic, and returns whether that worked. */
  readonly expose: () => Promise<boolean>;
  /** Makes a snapshot the next `parent`. After it was read, `expose` or `isUnchanged` must have returned true. */
  readonly keepAsParent: (id: string) => Promise<void>;
}

/** Tracks this node's volumes. Parents last for one boot, since a power cut can keep a write but lose its ctime. */
export class ChangeTracker {
  readonly #directory: string;
  readonly #log: Logger;

  constructor(directory: string, { log }: { readonly log: Logger }) {
    this.#directory = directory;
    this.#log = log;
  }

  async forgetEarlierBoots(): Promise<void> {
    for (const boot of await readdir(this.#directory).catch(() => []))
      if (boot !== readBootId()) await rm(join(this.#directory, boot), { recursive: true, force: true });
  }

  /** Returns the changes from now on, or undefined if the volume's file system can't show them. */
  async track(run: VolumeRun, repository: string): Promise<Changes | undefined> {
    const mark = await markSettled(run);
    if (!mark) return undefined;

    const name = createHash('sha256').update(`${repository} ${run.path}`).digest('hex');
    const file = join(this.#directory, readBootId(), name);
    const parent = await readFile(file, 'utf8').catch(() => undefined);
    // A parent is used once, so a damaged one can't fail every backup.
    await rm(file, { force: true });

    return {
      parent,
      isUnchanged: () => isUnchanged(run, mark),
      expose: () => exposeChanges(run, mark),
      keepAsParent: (id) =>
        writeFileAtomic(file, id, { directoryMode: 0o700, durable: false }).catch((error: unknown) =>
          this.#log.warn('the next backup will read the whole volume', { path: run.path, error }),
        ),
    };
  }
}
