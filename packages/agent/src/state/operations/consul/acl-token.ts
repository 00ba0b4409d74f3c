// SPDX-License-Identifier: MPL-2.0
// State operations for catalog ACL tokens, which are looked up by the hash of their secret.

import { AppError } from '#base';
import type { StateReader } from '../../reader.ts';
import type { CatalogTokenRow } from '../../tables/consul-acl-rows.ts';
import { catalogGrantKey } from '../../tables/keys.ts';
import type { Tx } from '../../tx.ts';
import { recordDeletion } from '../deletion-record.ts';
import { catalogGrant, catalogGrantsOf, deleteCatalogGrant } from './acl-grant.ts';

/** Maximum number of Consul ACL tokens, including those from logins. Creating more fails. */
export const maxCatalogTokens = 1_000_000;
/**
 * Maximum number of expired catalog ACL tokens deleted each time a token is written. The rest waits for later writes.
 */
const maxExpired = 100;

/** Looks up a Consul ACL token in the state by accessor ID. */
export const catalogToken = (state: StateReader, accessorId: string): CatalogTokenRow | undefined =>
  state.get('catalogTokens', accessorId);

/** Looks up a Consul ACL token in the state by the hash of its secret. */
export const catalogTokenByHash = (state: StateReader, hash: string): CatalogTokenRow | undefined =>
  hash === '' ? undefined : state.byIndex('catalogTokens', 'secret', hash)[0];

/** Whether a Consul ACL token has expired at this time. */
export const isCatalogTokenExpired = (
  token: Pick<CatalogTokenRow, 'ExpirationTime'>,
  nowMs: number,
): boolean => token.ExpirationTime !== undefined && Date.parse(token.ExpirationTime) <= nowMs;

/** A Consul ACL token to store in the state, before its create and modify indexes are assigned. */
export type NewCatalogToken = Omit<CatalogTokenRow, 'CreateIndex' | 'ModifyIndex'>;

/**
 * Creates or updates a Consul ACL token, and deletes some expired ones.
 * @throws AppError if another token has the secret
 */
export function putCatalogToken(tx: Tx, token: NewCatalogToken, nowMs: number): CatalogTokenRow {
  const expired = tx
    .byIndex('catalogTokens', 'expires', 'yes')
    .filter((each) => isCatalogTokenExpired(each, nowMs));
  for (const { AccessorID } of expired.slice(0, maxExpired)) tx.delete('catalogTokens', AccessorID);
  const existing = catalogToken(tx, token.AccessorID);
  if (!existing && tx.count('catalogTokens') >= maxCatalogTokens)
    throw new AppError('limit', `there are ${maxCatalogTokens} catalog tokens already: delete some`);
  const holder = catalogTokenByHash(tx, token.SecretHash);
  if (holder && holder.AccessorID !== token.AccessorID)
    throw new AppError('invalid', 'Invalid Token: SecretID is already in use', { status: 500 });
  const row = { ...token, CreateIndex: existing?.CreateIndex ?? tx.index, ModifyIndex: tx.index };
  tx.put('catalogTokens', row);
  return row;
}

/** Deletes a Consul ACL token from the state by accessor ID. */
export function deleteCatalogToken(tx: Tx, accessorId: string): void {
  const token = catalogToken(tx, accessorId);
  if (token && token.AuthMethod === undefined) recordDeletion(tx, 'secret', token.SecretHash);
  tx.delete('catalogTokens', accessorId);
}

/**
 * Creates the first Consul ACL management token. It can be repeated with the index from the reset file, or by an
 * authorized caller after an unauthenticated bootstrap.
 */
export function bootstrapCatalogAcl(
  tx: Tx,
  token: NewCatalogToken,
  at: { readonly resetIndex: number; readonly nowMs: number; readonly authorized: boolean },
): CatalogTokenRow {
  const { ResetIndex: done, Authorized = false } = catalogGrant(tx, 'bootstrap', '') ?? {};
  if (done !== undefined && at.resetIndex !== done && (Authorized || !at.authorized))
    throw new AppError('denied', `Permission denied: ACL bootstrap no longer allowed (reset index: ${done})`);
  // Two in one batch would share an index.
  if (done === tx.index) tx.defer();
  const Value = { ResetIndex: tx.index, Authorized: at.authorized };
  tx.put('catalogGrants', { Kind: 'bootstrap', ID: '', Name: '', Value });
  return putCatalogToken(tx, token, at.nowMs);
}

/** Deletes a Consul ACL auth method, its binding rules and the tokens that it issued. */
export function deleteCatalogAuthMethod(tx: Tx, name: string): void {
  for (const rule of catalogGrantsOf(tx, 'binding-rule'))
    if (rule.AuthMethod === name) deleteCatalogGrant(tx, 'binding-rule', rule.ID);
  for (const { AccessorID } of [...tx.byIndex('catalogTokens', 'method', name)])
    tx.delete('catalogTokens', AccessorID);
  tx.delete('catalogGrants', catalogGrantKey('auth-method', name));
}
