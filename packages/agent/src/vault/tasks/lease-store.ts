// SPDX-License-Identifier: MPL-2.0
// Persists a task's leased secrets and certificates across agent restarts, since new ones would differ and trigger its
// change mode. They are stored next to the task's directories, out of its reach.

import { createHash } from 'node:crypto';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { any, bool, decode, float, list, map, str, struct } from '@serai/api';
import { writeFileAtomic } from '#base';
import type { VaultResponse } from '../vault-client.ts';

const StoredLease = struct('lease', {
  answer: struct('response', {
    requestId: str,
    data: map(any),
    leaseId: str,
    leaseSeconds: float,
    renewable: bool,
    warnings: list(str),
  }),
  sinceMs: float,
});

/** A stored Vault response with a lease or a certificate. */
export interface VaultLeaseRecord {
  /** The response, without `auth` and `wrap`. */
  readonly answer: VaultResponse;
  /** When it was received, in Unix milliseconds. */
  readonly sinceMs: number;
}

/** Storage for one task's leased Vault secrets across agent restarts, keyed by the template lookup that read them. */
export interface VaultLeaseStore {
  load(key: string): Promise<VaultLeaseRecord | undefined>;
  store(key: string, record: VaultLeaseRecord): Promise<void>;
  forget(key: string): Promise<void>;
}

/** Stores lease records as files in `directory`. A missing or damaged file loads as undefined. */
export function fileLeaseStore(directory: string): VaultLeaseStore {
  const pathOf = (key: string): string =>
    join(directory, `vault-lease-${createHash('sha256').update(key).digest('hex').slice(0, 32)}.json`);
  return {
    load: async (key) => {
      try {
        const { answer, sinceMs } = decode(StoredLease, JSON.parse(await readFile(pathOf(key), 'utf8')));
        if (answer.data === null) return undefined;
        const { data, warnings } = answer;
        return {
          answer: { ...answer, data, warnings: warnings ?? [], auth: undefined, wrap: undefined },
          sinceMs,
        };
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
