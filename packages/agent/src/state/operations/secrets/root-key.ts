// SPDX-License-Identifier: MPL-2.0
// Root keys: exactly one is active once the region has any. A key stays as long as something needs it.

import type { Allocation } from '@serai/api';
import { AppError } from '#base';
import { isClientTerminal } from '#model';
import type { StateReader } from '../../reader.ts';
import type { RootKeyRow } from '../../tables/secret-rows.ts';
import type { Tx } from '../../tx.ts';

/**
 * Maximum number of root keys, including those awaiting removal but not withdrawn ones. Further rotations fail, since
 * they indicate a runaway script.
 */
const maxRootKeys = 64;
/** Maximum number of root keys that off-boarding has withdrawn and that are still needed. Further rotations fail. */
const maxWithdrawnRootKeys = 1_024;

/**
 * A root encryption key to add to the keyring, before its lifecycle state and its create and modify indexes are
 * assigned.
 */
export type NewRootKey = Pick<
  RootKeyRow,
  'KeyID' | 'Algorithm' | 'CreateTime' | 'PublishTime' | 'Wrapped' | 'PublicKeys'
>;

/** Lists all root keys of the keyring, which encrypt variables and sign workload identities, whether active or not. */
export const rootKeys = (state: StateReader): readonly RootKeyRow[] => [...state.list('rootKeys')];

/** Returns the root key that currently encrypts and signs. */
export const activeRootKey = (state: StateReader): RootKeyRow | undefined =>
  rootKeys(state).find(({ State }) => State === 'active');

function put(tx: Tx, key: Omit<RootKeyRow, 'CreateIndex' | 'ModifyIndex'>): RootKeyRow {
  const CreateIndex = tx.get('rootKeys', key.KeyID)?.CreateIndex ?? tx.index;
  const row = { ...key, CreateIndex, ModifyIndex: tx.index };
  tx.put('rootKeys', row);
  return row;
}

/** Stores the first root key, or returns the active one if another server already did. */
export function bootstrapRootKey(tx: Tx, key: NewRootKey): RootKeyRow {
  return activeRootKey(tx) ?? put(tx, { ...key, State: 'active', RetiredTime: 0 });
}

/**
 * Adds a root key by rotation. With `full`, data encrypted with the previous key is re-encrypted, and that key is
 * `rekeying` until then.
 */
export function rotateRootKey(
  tx: Tx,
  key: NewRootKey,
  how: { readonly full: boolean; readonly nowNs: number },
): RootKeyRow {
  const withdrawn = rootKeys(tx).filter(({ Withdrawn }) => Withdrawn).length;
  if (tx.count('rootKeys') - withdrawn >= maxRootKeys || withdrawn >= maxWithdrawnRootKeys) {
    throw new AppError(
      'limit',
      `there are ${tx.count('rootKeys')} root keys already: remove some, or rotate with -full so that they are not needed any more`,
    );
  }
  if (key.PublishTime > 0) return put(tx, { ...key, State: 'prepublished', RetiredTime: 0 });
  retireActive(tx, how);
  return put(tx, { ...key, State: 'active', RetiredTime: 0 });
}

/**
 * Stops publishing the keys that have signed identities, except the active one, and has running tasks get new identities.
 * With `isKeyStolen`, that includes a key that has not signed any yet.
 */
export function withdrawRootKeys(tx: Tx, { isKeyStolen }: { readonly isKeyStolen: boolean }): void {
  for (const key of rootKeys(tx)) {
    if (key.State === 'active') put(tx, { ...key, ReissueIndex: tx.index });
    else if (!key.Withdrawn && (isKeyStolen || key.State !== 'prepublished'))
      put(tx, { ...key, Withdrawn: true });
  }
}

/** Has running tasks check their Vault tokens, and replace those that were revoked. */
export function requestVaultRecheck(tx: Tx): void {
  const key = activeRootKey(tx);
  if (key) put(tx, { ...key, RecheckIndex: tx.index });
}

/** Returns when clients were last told to replace their tasks' identities, and to check their Vault tokens, if ever. */
export function credentialNotices(state: StateReader): Pick<RootKeyRow, 'ReissueIndex' | 'RecheckIndex'> {
  const keys = rootKeys(state);
  const ReissueIndex = Math.max(0, ...keys.map((key) => key.ReissueIndex ?? 0));
  const RecheckIndex = Math.max(0, ...keys.map((key) => key.RecheckIndex ?? 0));
  return { ...(ReissueIndex > 0 && { ReissueIndex }), ...(RecheckIndex > 0 && { RecheckIndex }) };
}

/** Activates a prepublished root key. Returns false if it is missing or no longer prepublished. */
export function activateRootKey(tx: Tx, id: string, nowNs: number): boolean {
  const key = tx.get('rootKeys', id);
  if (key?.State !== 'prepublished') return false;
  retireActive(tx, { full: true, nowNs });
  put(tx, { ...key, State: 'active', PublishTime: 0 });
  return true;
}

function retireActive(tx: Tx, how: { readonly full: boolean; readonly nowNs: number }): void {
  for (const each of rootKeys(tx)) {
    if (each.State === 'active') {
      put(tx, { ...each, State: how.full ? 'rekeying' : 'inactive', RetiredTime: how.nowNs });
    } else if (each.State === 'inactive' && how.full) put(tx, { ...each, State: 'rekeying' });
  }
}

/**
 * Marks the given root keys of the keyring as `inactive` instead of `rekeying`, once re-encrypting their data with the
 * active key is complete or handled elsewhere.
 */
export function endRekeying(tx: Tx, ids: readonly string[]): void {
  for (const id of ids) {
    const key = tx.get('rootKeys', id);
    if (key?.State === 'rekeying') put(tx, { ...key, State: 'inactive' });
  }
}

/**
 * Replaces the stored encrypted copies of a keyring root key, after it was re-encrypted with the current key encryption
 * key (sealing key).
 */
export function rewrapRootKey(
  tx: Tx,
  id: string,
  wrapping: Pick<RootKeyRow, 'Wrapped' | 'SealingKeyMs'>,
): void {
  const key = tx.get('rootKeys', id);
  if (key) put(tx, { ...key, ...wrapping });
}

/** Whether a lost allocation would continue if its node returned. */
type MayResume = (state: StateReader, alloc: Allocation) => boolean;

/**
 * Whether a running allocation may still hold a workload identity signed by a given root key of the keyring, because it
 * was created before the key was retired.
 */
export function mayHaveSignedFor(
  state: StateReader,
  key: Pick<RootKeyRow, 'RetiredTime'>,
  mayResume: MayResume,
): boolean {
  for (const alloc of state.allocOutlines.each()) {
    if (alloc.CreateTime > key.RetiredTime) continue;
    if (!isClientTerminal(alloc)) return true;
    const lost = alloc.ClientStatus === 'lost' && state.alloc(alloc.ID);
    if (lost && mayResume(state, lost)) return true;
  }
  return false;
}

/** Deletes a root key. @param checks `inUse` reports whether any row in this transaction is encrypted with the key */
export function deleteRootKey(
  tx: Tx,
  id: string,
  checks: {
    readonly inUse: (state: StateReader, id: string) => boolean;
    readonly mayResume: MayResume;
    readonly force: boolean;
  },
): void {
  const key = tx.get('rootKeys', id);
  if (!key) throw new AppError('not-found', `root key "${id}" not found`, { status: 500 });
  if (key.State === 'active') {
    throw new AppError('conflict', 'active root key cannot be deleted - call rotate first', { status: 500 });
  }
  if (checks.inUse(tx, id)) {
    throw new AppError(
      'conflict',
      `root key "${id}" still encrypts data, which would be lost: run "operator root keyring rotate -full" first`,
      { status: 500 },
    );
  }
  if (!checks.force && mayHaveSignedFor(tx, key, checks.mayResume)) {
    throw new AppError(
      'conflict',
      `running tasks may hold identities signed by root key "${id}": wait until they have stopped, or use -force, which invalidates these identities`,
      { status: 500 },
    );
  }
  tx.delete('rootKeys', id);
}
