// SPDX-License-Identifier: MPL-2.0
// Persists a task's leased secrets and certificates across agent restarts, since new ones would differ and trigger its
// change mode. They are stored next to the task's directories, out of its reach.

import { createHash } from 'node:crypto';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { any, bool, decode, float, list, map, ptr, str, struct } from '@serai/api';
import { Secret, writeFileAtomic } from '#base';
import type { VaultResponse } from '../vault-client.ts';

const StoredLease = struct('lease', {
  answer: struct('response', {
    requestId: str,
    data: map(any),
    dataJson: str,
    auth: ptr(
      struct('auth', {
        token: str,
        accessor: str,
        policies: list(str),
        metadata: map(str),
        leaseSeconds: float,
        renewable: bool,
      }),
    ),
    leaseId: str,
    leaseSeconds: float,
    renewable: bool,
    warnings: list(str),
  }),
  sinceMs: float,
  owner: str,
});

/** A stored Vault response with a lease, a token or a certificate. */
export interface VaultLeaseRecord {
  /** The response, without `wrap`. */
  readonly answer: VaultResponse;
  /** When it was received, in Unix milliseconds. */
  readonly sinceMs: number;
  /** A digest of the task token that requested it. Empty in older records. */
  readonly owner: string;
}

/** Storage for one task's leased Vault secrets across agent restarts, keyed by the template lookup that read them. */
export interface VaultLeaseStore {
  load(key: string): Promise<VaultLeaseRecord | undefined>;
  store(key: string, record: VaultLeaseRecord): Promise<void>;
  forget(key: string): Promise<void>;
}

/** The key of a certificate that a task had under Nomad, until a `pkiCert` call with its common name claims it. */
export const adoptedCertificateKey = (commonName: string): string => `adopted:${commonName}`;

/**
 * Returns a store that keeps a task's leased Vault secrets as files in `directory`, so that they survive agent
 * restarts. A missing or damaged file loads as undefined.
 */
export function fileLeaseStore(directory: string): VaultLeaseStore {
  const pathOf = (key: string): string =>
    join(directory, `vault-lease-${createHash('sha256').update(key).digest('hex').slice(0, 32)}.json`);
  return {
    load: async (key) => {
      try {
        return recordOf(await readFile(pathOf(key), 'utf8'));
      } catch {
        return undefined;
      }
    },
    store: async (key, { answer, ...rest }) => {
      const auth = answer.auth && { ...answer.auth, token: answer.auth.token.reveal() };
      const kept = { ...rest, answer: { ...answer, auth, wrap: undefined } };
      await writeFileAtomic(pathOf(key), JSON.stringify(kept));
    },
    forget: async (key) => await rm(pathOf(key), { force: true }),
  };
}

function recordOf(text: string): VaultLeaseRecord | undefined {
  const { answer, ...rest } = decode(StoredLease, JSON.parse(text));
  const { data, warnings, auth: stored } = answer;
  if (data === null) return undefined;
  const auth = stored && {
    ...stored,
    token: new Secret(stored.token),
    policies: stored.policies ?? [],
    metadata: stored.metadata ?? {},
  };
  return {
    ...rest,
    answer: { ...answer, data, warnings: warnings ?? [], auth: auth ?? undefined, wrap: undefined },
  };
}
