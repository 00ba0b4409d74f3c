// SPDX-License-Identifier: MPL-2.0
// Cleans up after a failed first start, so that the next attempt finds the data directory as it was.

import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { DataDirLayout } from './layout.ts';

/** The log directory is kept for troubleshooting. */
const kept = 'log';

/**
 * Records the contents of a data directory before an agent's first start, and returns a function that removes
 * everything added later, for use if the start fails.
 */
export async function prepareFirstStartCleanup({ dataDir }: DataDirLayout): Promise<() => Promise<void>> {
  const before = new Set(await entries(dataDir));
  return async () => {
    for (const name of await entries(dataDir)) {
      if (name !== kept && !before.has(name)) await rm(join(dataDir, name), { recursive: true, force: true });
    }
  };
}

async function entries(directory: string): Promise<readonly string[]> {
  try {
    return await readdir(directory);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}
