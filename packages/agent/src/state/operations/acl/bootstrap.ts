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

/** Leaves the first bootstrap to a machine token, unless it is done. Otherwise anyone could take over the cluster. */
export function reserveAclBootstrap(tx: Tx): void {
  if (aclBootstrap(tx)) return;
  // Before the first bootstrap, the record of which secrets each person could read is marked as complete.
  resetExposure(tx, allUsersExposure);
  tx.put('aclBootstrap', {
    ResetIndex: tx.index,
    IsReserved: true,
    WasReserved: true,
    CreateIndex: tx.index,
    ModifyIndex: tx.index,
  });
}

/** What entitles a caller to a bootstrap. */
interface BootstrapClaim {
  /** The index that the operator wrote to the reset file, or 0 if there is none. */
  readonly resetIndex: number;
  /** Whether the caller has a machine token. */
  readonly isMachine?: boolean;
}

/** Stores the first management token. */
export function bootstrapAcl(tx: Tx, token: NewAclToken, claim: BootstrapClaim): AclTokenRow | undefined {
  const done = aclBootstrap(tx);
  const resetIndex = done?.IsReserved && claim.isMachine ? done.ResetIndex : claim.resetIndex;
  if (done?.IsReserved && resetIndex === 0) {
    throw new AppError(
      'denied',
      'Permission denied: only a server\'s own machine can bootstrap this cluster. Run "serai acl bootstrap" there, as the user who ran "serai up"',
    );
  }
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
    ...(done?.WasReserved && { WasReserved: true }),
    CreateIndex: done?.CreateIndex ?? tx.index,
    ModifyIndex: tx.index,
  });
  return upsertAclTokens(tx, [token])[0];
}

/** Name of the token with which `serai restore` bootstrapped the ACLs again up to 0.6.0. Nothing else marks it. */
const restoreTokenName = 'Restore Token';

/**
 * The token that a server had in its file `operator-token` up to 0.6.0, and that its disk may still hold: its own if it
 * joined, or else that with which it created or restored the cluster.
 */
export function operatorToken(
  state: StateReader,
  { CreateIndex, Holder }: CertSubjectRow,
): string | undefined {
  if (state.get('aclTokens', Holder)) return Holder;
  const { CreateIndex: first = 0, ResetIndex: last = 0, WasReserved } = aclBootstrap(state) ?? {};
  if (WasReserved) return undefined;
  const tokenAt = (index: number) =>
    state
      .list('aclTokens')
      .find((token) => token.CreateIndex === index && token.Type === 'management' && !token.ServerID);
  const latest = tokenAt(last);
  if (latest?.Name !== restoreTokenName) return CreateIndex > last ? undefined : latest?.AccessorID;
  if (CreateIndex <= first) return tokenAt(first)?.AccessorID;

  // A restore stores its token before its server gets a certificate.
  const isLater = state
    .list('pkiHolders', { prefix: 'server/' })
    .some((other) => other.CreateIndex > last && other.CreateIndex < CreateIndex);
  return CreateIndex > last && !isLater ? latest.AccessorID : undefined;
}
