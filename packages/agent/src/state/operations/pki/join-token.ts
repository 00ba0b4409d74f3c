// SPDX-License-Identifier: MPL-2.0
// State operations for join tokens. Only the hash of each secret is stored.

import { AppError } from '#base';
import type { JoinTokenRow } from '../../tables/pki-rows.ts';
import type { Tx } from '../../tx.ts';

/** Maximum number of join tokens. Creating more fails, since it indicates a runaway script. */
const maxJoinTokens = 10_000;

/**
 * Stores a new join token, with which an agent obtains its first certificate from the built-in CA, and returns its row.
 */
export function createJoinTokenRow(
  tx: Tx,
  token: Omit<JoinTokenRow, 'CreateIndex' | 'ModifyIndex'>,
): JoinTokenRow {
  if (tx.count('joinTokens') >= maxJoinTokens) {
    throw new AppError('limit', `there are ${maxJoinTokens} join tokens already: delete some`);
  }
  const row = { ...token, CreateIndex: tx.index, ModifyIndex: tx.index };
  tx.put('joinTokens', row);
  return row;
}

/** Deletes a join token. @throws AppError `not-found` */
export function deleteJoinToken(tx: Tx, id: string): void {
  if (!tx.get('joinTokens', id)) {
    throw new AppError('not-found', `there is no join token ${id}: see "serai join-token list"`);
  }
  tx.delete('joinTokens', id);
}

/** Consumes one use of a join token. Returns false if it is used up, expired or unknown. */
export function useJoinToken(tx: Tx, id: string, nowMs: number): boolean {
  const token = tx.get('joinTokens', id);
  if (!token || token.UsesLeft <= 0 || Date.parse(token.Expires) <= nowMs) return false;
  if (token.UsesLeft === 1) tx.delete('joinTokens', id);
  else tx.put('joinTokens', { ...token, UsesLeft: token.UsesLeft - 1, ModifyIndex: tx.index });
  return true;
}
