// SPDX-License-Identifier: MPL-2.0
// The region's CAs: exactly one active root, and one active signing CA below it, once the cluster has its CA.

import { AppError } from '#base';
import type { StateReader } from '../../reader.ts';
import { clusterKey } from '../../tables/keys.ts';
import type { ClusterMetadata, PkiAuthorityRow } from '../../tables/pki-rows.ts';
import type { Tx } from '../../tx.ts';

/**
 * Maximum number of root CAs trusted at once, each of which lengthens the chain in every handshake. Adding more fails.
 */
export const maxTrustedRoots = 4;
/** Maximum number of retired CAs that are still listed. Further ones are deleted. */
export const maxRetiredAuthorities = 16;

/** A CA row before it gets its indexes. */
export type NewAuthority = Omit<PkiAuthorityRow, 'CreateIndex' | 'ModifyIndex'>;

/** Returns the cluster's ID and creation time, once they exist. */
export const clusterOf = (state: StateReader): ClusterMetadata | undefined =>
  state.get('clusterMetadata', clusterKey);

/** Lists all root and signing CAs, in every state. */
export const authorities = (state: StateReader): readonly PkiAuthorityRow[] => [
  ...state.list('pkiAuthorities'),
];

/** Returns the active root CA or signing CA. */
export function activeAuthority(state: StateReader, kind: 'root' | 'signing'): PkiAuthorityRow | undefined {
  return authorities(state).find((each) => each.Kind === kind && each.State === 'active');
}

/** Returns the trusted root CAs: the active one first, then the others from newest to oldest. */
export function trustedRoots(state: StateReader): readonly PkiAuthorityRow[] {
  const rank = (each: PkiAuthorityRow): number => (each.State === 'active' ? 1 : 0);
  return authorities(state)
    .filter(({ Kind, State }) => Kind === 'root' && (State === 'active' || State === 'trusted'))
    .toSorted((a, b) => rank(b) - rank(a) || b.CreateIndex - a.CreateIndex);
}

/** Returns the cluster's metadata, creating it with the given ID if it does not exist. */
export function ensureCluster(
  tx: Tx,
  made: { readonly id: string; readonly nowNs: number },
): ClusterMetadata {
  const existing = clusterOf(tx);
  if (existing) return existing;
  const row: ClusterMetadata = {
    ClusterID: made.id,
    CreateTime: made.nowNs,
    CreateIndex: tx.index,
    ModifyIndex: tx.index,
  };
  tx.put('clusterMetadata', row);
  return row;
}

/** Creates or updates a CA row. */
export function putAuthority(tx: Tx, authority: NewAuthority): void {
  const existing = tx.get('pkiAuthorities', authority.ID);
  tx.put('pkiAuthorities', {
    ...authority,
    CreateIndex: existing?.CreateIndex ?? tx.index,
    ModifyIndex: tx.index,
  });
}

/** Stores the first root CA and its signing CA. Returns false if another server already did. */
export function bootstrapAuthorities(tx: Tx, made: readonly NewAuthority[]): boolean {
  if (activeAuthority(tx, 'root')) return false;
  for (const each of made) putAuthority(tx, each);
  return true;
}

/**
 * Activates a new root CA and signing CA. The previous root remains trusted. `expectActive` is the root that
 * cross-signed the new one.
 */
export function activateAuthorities(
  tx: Tx,
  made: readonly NewAuthority[],
  expectActive: string | undefined,
): void {
  if (activeAuthority(tx, 'root')?.ID !== expectActive) {
    throw new AppError('conflict', 'the active root CA has changed meanwhile: check "serai ca status"');
  }
  const root = made.find(({ Kind }) => Kind === 'root');
  const roots = trustedRoots(tx).filter(({ ID }) => ID !== root?.ID);
  if (roots.length >= maxTrustedRoots) {
    throw new AppError(
      'limit',
      `${roots.length} root CAs are trusted already: finish the current rotation with "serai ca rotate -finish" first`,
    );
  }
  for (const each of authorities(tx)) {
    if (each.State !== 'active') continue;
    if (each.Kind === 'signing') retire(tx, each);
    else if (each.ID !== root?.ID) putAuthority(tx, { ...each, State: 'trusted' });
  }
  for (const each of authorities(tx)) if (each.State === 'pending') tx.delete('pkiAuthorities', each.ID);
  for (const each of made) putAuthority(tx, each);
  forgetRetired(tx);
}

/** Replaces the signing CA under the active root. Returns false if it was replaced concurrently. */
export function replaceSigning(tx: Tx, made: NewAuthority, expectActive: string): boolean {
  const active = activeAuthority(tx, 'signing');
  if (active?.ID !== expectActive || activeAuthority(tx, 'root')?.ID !== made.RootID) return false;
  retire(tx, active);
  putAuthority(tx, made);
  forgetRetired(tx);
  return true;
}

/** Retires all root CAs that are trusted but not active, and returns their IDs. */
export function retireTrusted(tx: Tx): string[] {
  const old = trustedRoots(tx).filter(({ State }) => State === 'trusted');
  for (const each of old) retire(tx, each);
  const root = activeAuthority(tx, 'root');
  // The cross-signed certificate is no longer needed.
  if (root && root.CrossSignedPEM !== '') putAuthority(tx, { ...root, CrossSignedPEM: '' });
  forgetRetired(tx);
  return old.map(({ ID }) => ID);
}

/** Retires a CA and deletes its key. */
function retire(tx: Tx, authority: PkiAuthorityRow): void {
  putAuthority(tx, { ...authority, State: 'retired', SealedKey: '' });
}

function forgetRetired(tx: Tx): void {
  const retired = authorities(tx)
    .filter(({ State }) => State === 'retired')
    .toSorted((a, b) => b.ModifyIndex - a.ModifyIndex);
  for (const each of retired.slice(maxRetiredAuthorities)) tx.delete('pkiAuthorities', each.ID);
}
