// SPDX-License-Identifier: MPL-2.0
// The first start in a data directory: when it fails, the next try begins with what was there before.

import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Layout } from './layout.ts';

/** Stays, so that the failure can be looked into. */
const kept = 'log';

/** Call before anything is written; what it resolves with removes all that came since then. */
export async function beginAttempt({ dataDir }: Layout): Promise<() => Promise<void>> {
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
