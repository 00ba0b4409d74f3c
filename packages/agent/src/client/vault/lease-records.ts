// SPDX-License-Identifier: MPL-2.0
// Persists a task's leased secrets and certificates across agent restarts, since new ones would differ and trigger its
// change mode. They are stored next to the task's directories, out of its reach.

import { createHash } from 'node:crypto';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { writeFileAtomic } from '#base';
import type { VaultAnswer } from '#vault';

export interface LeaseRecord {
  /** without `auth` and `wrap`: those are not leased */
  readonly answer: VaultAnswer;
  /** Unix milliseconds */
  readonly sinceMs: number;
}

export interface LeaseRecords {
  load(key: string): Promise<LeaseRecord | undefined>;
  store(key: string, record: LeaseRecord): Promise<void>;
  forget(key: string): Promise<void>;
}

export function leaseFiles(directory: string): LeaseRecords {
  const pathOf = (key: string): string =>
    join(directory, `vault-lease-${createHash('sha256').update(key).digest('hex').slice(0, 32)}.json`);
  return {
    load: async (key) => {
      try {
        return JSON.parse(await readFile(pathOf(key), 'utf8')) as LeaseRecord;
      } catch {
        return undefined;
      }
    },
    store: async (key, { answer, sinceMs }) => {
      const kept = { answer: { ...answer, auth: undefined, wrap: undefined }, sinceMs };
      await writeFileAtomic(pathOf(key), JSON.stringify(kept));
    },
    forget: async (key) => await rm(pathOf(key), { force: true }),
  };
}
