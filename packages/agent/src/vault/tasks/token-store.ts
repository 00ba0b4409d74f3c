// SPDX-License-Identifier: MPL-2.0
// Persists a task's Vault token across agent restarts, next to the task's directories and out of its reach.

import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { bool, decode, float, ptr, str, struct } from '@serai/api';
import { Secret, writeFileAtomic } from '#base';
import type { VaultLease } from './token-lifetime.ts';

const StoredToken = struct('token', {
  token: str,
  leaseMs: ptr(float),
  firstLeaseMs: ptr(float),
  renewable: bool,
  sinceMs: ptr(float),
  isUndelivered: bool,
});

/** A task's Vault token with its lease. */
export interface TaskVaultToken extends VaultLease {
  readonly token: Secret;
  /** True if it has replaced another token, and the task has not been given it yet. */
  readonly isUndelivered?: boolean;
}

const pathOf = (stateDir: string): string => join(stateDir, 'vault-token.json');

/** Storage for the Vault tokens of tasks, keyed by the task's state directory. */
export interface VaultTokenStore {
  store(stateDir: string, token: TaskVaultToken): Promise<void>;
  /** Returns undefined if the record is missing or damaged. */
  load(stateDir: string): Promise<TaskVaultToken | undefined>;
  remove(stateDir: string): Promise<void>;
}

/** Stores each task's Vault token in `vault-token.json`. */
export const fileTokenStore: VaultTokenStore = {
  store: (stateDir, { token, ...tokenLease }) =>
    writeFileAtomic(pathOf(stateDir), JSON.stringify({ ...tokenLease, token: token.reveal() })),
  load: loadToken,
  remove: (stateDir) => rm(pathOf(stateDir), { force: true }),
};

async function loadToken(stateDir: string): Promise<TaskVaultToken | undefined> {
  try {
    const text = await readFile(pathOf(stateDir), 'utf8');
    const { token, leaseMs, firstLeaseMs, renewable, sinceMs, isUndelivered } = decode(
      StoredToken,
      JSON.parse(text),
    );
    if (token === '' || leaseMs === null || firstLeaseMs === null || sinceMs === null) return undefined;
    return { leaseMs, firstLeaseMs, renewable, sinceMs, isUndelivered, token: new Secret(token) };
  } catch {
    return undefined;
  }
}
