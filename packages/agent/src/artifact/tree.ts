// SPDX-License-Identifier: MPL-2.0
// Walks a downloaded tree. Paths are bytes, because a repository may hold names that are not UTF-8.

import type { Stats } from 'node:fs';
import { lstat, opendir } from 'node:fs/promises';

/** A file, directory or link found while recursively walking a downloaded artifact's directory. */
export interface TreeEntry {
  /** The absolute path. */
  readonly path: Buffer;
  /** The path below the root, decoded lossily: for messages and for its depth. */
  readonly relative: string;
  readonly stats: Stats;
}

/** Number of entries that are looked at together. One at a time, most of the cost is waking threads. */
const batchEntries = 64;

/**
 * Walks a downloaded artifact's directory tree, yielding the root and everything below it without following links.
 * Entries that vanish meanwhile are skipped.
 */
export async function* walkTree(root: string): AsyncGenerator<TreeEntry> {
  const pending = [Buffer.from(root)];
  const start = Buffer.byteLength(root) + 1;
  while (pending.length > 0) {
    const batch = pending
      .splice(-batchEntries)
      .map(async (path) => ({ path, stats: await lstat(path).catch(ignoreMissing) }));
    for (const { path, stats } of await Promise.all(batch)) {
      if (!stats) continue;
      yield { path, relative: path.toString('utf8', start), stats };
      if (!stats.isDirectory()) continue;
      for await (const { name } of (await opendir(path, { encoding: 'latin1' }).catch(ignoreMissing)) ?? [])
        pending.push(Buffer.concat([path, Buffer.from(`/${name}`, 'latin1')]));
    }
  }
}

function ignoreMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error;
}
