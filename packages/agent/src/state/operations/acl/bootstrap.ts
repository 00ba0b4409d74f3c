// SPDX-License-Identifier: MPL-2.0
// ACL bootstrap, which creates the first management token. It runs once, unless someone with write access to the
// leader's data directory resets it.

import { AppError } from '#base';
import type { StateReader } from '../../reader.ts';
import type { AclBootstrap, AclTokenRow } from '../../tables/acl-rows.ts';
import { aclBootstrapKey } from '../../tables/keys.ts';
import type { CertSubjectRow } from '../../tables/pki-rows.ts';
import type { Tx } from '../../tx.ts';
import { allUsersExposure, resetExposure } from '../exposure.ts';
import { type NewAclToken, upsertAclTokens } from './token.ts';

/** Returns the ACL bootstrap record, or undefined if ACLs have not been bootstrapped. */
export const aclBootstrap = (state: StateReader): AclBootstrap | undefined =>
  state.get('aclBootstrap', aclBootstrapKey);

/**
 * Stores the first management token. `resetIndex` is the index that the operator wrote to the reset file, or 0 if there
 * is none.
 */
export function bootstrapAcl(tx: Tx, token: NewAclToken, resetIndex: number): AclTokenRow | undefined {
  const done = aclBootstrap(tx);
  if (done && resetIndex === 0) {
    throw new AppError('invalid', `ACL bootstrap already done (reset index: ${done.ResetIndex})`);
  }
  if (done && resetIndex !== done.ResetIndex) {
    throw new AppError(
      'invalid',
      `Invalid bootstrap reset index (specified ${resetIndex}, reset index: ${done.ResetIndex})`,
    );
  }
  // Two resets in one batch would share an index, and the second would need no new file.
  if (done?.ResetIndex === tx.index) tx.defer();
  if (!aclBootstrap(tx)) resetExposure(tx, allUsersExposure);
  tx.put('aclBootstrap', {
    ResetIndex: tx.index,
    CreateIndex: done?.CreateIndex ?? tx.index,
    ModifyIndex: tx.index,
  });
  return upsertAclTokens(tx, [token])[0];
}

/** Name of the token with which `serai restore` bootstraps the ACLs again. Nothing else in the state marks it. */
export const restoreTokenName = 'Restore Token';

/** The token in a server's `operator-token`: its own if it joined, or else that with which it created or restored the cluster. */
export function operatorToken(
  state: StateReader,
  { CreateIndex, Holder }: CertSubjectRow,
): string | undefined {
  if (state.get('aclTokens', Holder)) return Holder;
  const { CreateIndex: first = 0, ResetIndex: last = 0 } = aclBootstrap(state) ?? {};
  const tokenAt = (index: number) =>
    state.list('aclTokens').find((token) => token.CreateIndex === index && token.Type === 'management');
  const latest = tokenAt(last);
  if (latest?.Name !== restoreTokenName) return CreateIndex > last ? undefined : latest?.AccessorID;
  if (CreateIndex <= first) return tokenAt(first)?.AccessorID;

  // A restore stores its token before its server gets a certificate.
  const isLater = state
    .list('pkiHolders', { prefix: 'server/' })
    .some((other) => other.CreateIndex > last && other.CreateIndex < CreateIndex);
  return CreateIndex > last && !isLater ? latest.AccessorID : undefined;
}
