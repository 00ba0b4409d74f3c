// SPDX-License-Identifier: MPL-2.0
// Repairs what a power cut or a full disk can do to restic's cache, which it never syncs.

import { glob, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';

/**
 * Returns the arguments with which restic uses a cache. restic downloads a damaged file again, and creates a missing
 * `version`, but it fails for as long as that is damaged.
 */
export async function prepareCache(directory: string): Promise<string[]> {
  for await (const name of glob('*/version', { cwd: directory })) {
    const path = join(directory, name);
    if (!/^\d+$/.test(await readFile(path, 'utf8').catch(() => ''))) await rm(path, { force: true });
  }
  return [`--cache-dir=${directory}`, '--cleanup-cache'];
}
