// SPDX-License-Identifier: MPL-2.0
// State operations for one-time tokens, each of which can be exchanged once for an ACL token.

import { AppError } from '#base';
import type { AclTokenRow, OneTimeTokenRow } from '../../tables/acl-rows.ts';
import type { Tx } from '../../tx.ts';
import { aclToken, isTokenExpired } from './token.ts';

/** Maximum number of one-time tokens, each of which expires within ten minutes. Creating more fails. */
const maxOneTimeTokens = 10_000;

/** Stores a one-time token and returns its row. */
export function putOneTimeToken(
  tx: Tx,
  token: Omit<OneTimeTokenRow, 'CreateIndex' | 'ModifyIndex'>,
): OneTimeTokenRow {
  if (tx.count('aclOneTimeTokens') >= maxOneTimeTokens) {
    throw new AppError('limit', `there are ${maxOneTimeTokens} one-time tokens already: try again later`);
  }
  const row = { ...token, CreateIndex: tx.index, ModifyIndex: tx.index };
  tx.put('aclOneTimeTokens', row);
  return row;
}

/** A consumed one-time token and the ACL token that it stood for. */
interface OneTimeTokenExchange {
  readonly oneTime: OneTimeTokenRow;
  readonly token: AclTokenRow;
}

/**
 * Consumes a one-time token. Returns undefined if it is unknown, used or expired, or if its ACL token is gone or
 * expired.
 */
export function takeOneTimeToken(
  tx: Tx,
  secretHash: string,
  nowMs: number,
): OneTimeTokenExchange | undefined {
  const oneTime = tx.get('aclOneTimeTokens', secretHash);
  if (!oneTime) return undefined;
  tx.delete('aclOneTimeTokens', secretHash);
  const token = aclToken(tx, oneTime.AccessorID);
  if (!token || Date.parse(oneTime.ExpiresAt) <= nowMs || isTokenExpired(token, nowMs)) return undefined;
  return { oneTime, token };
}
