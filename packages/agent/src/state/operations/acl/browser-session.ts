// SPDX-License-Identifier: MPL-2.0
// State operations for web UI sessions, each of which represents an ACL token in one browser.

import { AppError } from '#base';
import type { SessionRow } from '../../tables/acl-rows.ts';
import type { Tx } from '../../tx.ts';

/** Maximum number of browser sessions in a region. Creating more fails. */
const maxSessions = 10_000;
/** Maximum number of browser sessions per token. A new session beyond it ends the oldest. */
const maxSessionsOfToken = 50;

/** Stores a web UI session, ending the token's oldest sessions if it has too many. */
export function putBrowserSession(
  tx: Tx,
  session: Omit<SessionRow, 'CreateIndex' | 'ModifyIndex'>,
): SessionRow {
  const others = [...tx.byIndex('aclSessions', 'token', session.AccessorID)].sort(
    (a, b) => a.CreateIndex - b.CreateIndex,
  );
  const tooMany = others.slice(0, Math.max(0, others.length + 1 - maxSessionsOfToken));
  for (const { SecretHash } of tooMany) tx.delete('aclSessions', SecretHash);
  if (tx.count('aclSessions') >= maxSessions)
    throw new AppError('limit', `there are ${maxSessions} sessions already: end some, or try again later`);
  const row = { ...session, CreateIndex: tx.index, ModifyIndex: tx.index };
  tx.put('aclSessions', row);
  return row;
}

/** Deletes a browser session. Returns false if it does not exist. */
export function endBrowserSession(tx: Tx, secretHash: string): boolean {
  if (!tx.get('aclSessions', secretHash)) return false;
  tx.delete('aclSessions', secretHash);
  return true;
}
