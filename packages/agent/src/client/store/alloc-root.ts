// SPDX-License-Identifier: MPL-2.0
// Remembers a client's `alloc_dir`, so that changing it does not give running tasks empty directories.

import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError, writeFileAtomic } from '#base';
import type { AllocRecord } from './alloc-record.ts';

/**
 * Checks at client startup that a changed `alloc_dir` leaves no running task without its files, and records the new
 * one. A data directory that was moved or copied as a whole passes.
 * @throws AppError if an unfinished allocation has its files only in the previous directory.
 */
export async function checkAllocRoot(
  { stateDir, allocDir }: { readonly stateDir: string; readonly allocDir: string },
  records: readonly AllocRecord[],
): Promise<void> {
  const marker = join(stateDir, 'alloc-dir');
  const previous = existsSync(marker) ? await readFile(marker, 'utf8') : undefined;
  if (previous === allocDir) return;
  const stranded = records.find(
    ({ alloc, tasks }) =>
      previous !== undefined &&
      Object.values(tasks).some(({ state }) => state.State !== 'dead') &&
      existsSync(join(previous, alloc.ID)) &&
      !existsSync(join(allocDir, alloc.ID)),
  );
  if (stranded)
    throw new AppError(
      'invalid',
      `client.alloc_dir changed from ${previous} to ${allocDir}, but allocation ${stranded.alloc.ID} still uses the old directory. Restore the old value, drain the node, and then change it`,
    );
  await writeFileAtomic(marker, allocDir);
}
