// SPDX-License-Identifier: MPL-2.0
// Keeps the placeholders of Git LFS out of a Git source's images and mounts.

import { readFile } from 'node:fs/promises';
import { AppError } from '#base';
import type { PackedEntry } from '#images';

/** The specification of Git LFS fixes a pointer's first line, and keeps it below 1,024 bytes. */
const pointer = { start: 'version https://git-lfs.github.com/spec/v1\n', bytes: 1024 } as const;

/** @throws AppError `invalid` if a checkout has a Git LFS pointer instead of a file, as it does without git-lfs */
export async function rejectLfsPointers(entries: readonly PackedEntry[]): Promise<void> {
  for (const { kind, sizeBytes, source, bytes: generatedContent } of entries) {
    if (kind !== 'file' || generatedContent || sizeBytes >= pointer.bytes) continue;
    if ((await readFile(source, 'utf8')).startsWith(pointer.start))
      throw new AppError('invalid', `${source} is in Git LFS: install git-lfs on the servers`);
  }
}
