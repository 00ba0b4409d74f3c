// SPDX-License-Identifier: MPL-2.0
// Finds the ACL tokens of invited contexts by the holder names in their certificates.

import { parseContextHolder } from '#pki';
import {
  type AclTokenRow,
  aclBootstrap,
  aclToken,
  type CertSubjectRow,
  isTokenExpired,
  type StateReader,
} from '#state';

/** Finds the ACL token that an invited user's CLI certificate names. */
export const tokenOfContext = (state: StateReader, holder: string): AclTokenRow | undefined =>
  aclToken(state, parseContextHolder(holder)?.accessorId ?? '');

/** Returns the names of the invited contexts, by the accessor IDs of their tokens. */
export function invitedContexts(state: StateReader): Map<string, string> {
  const names = new Map<string, string>();
  for (const { Holder } of state.list('pkiHolders', { prefix: 'cli/' })) {
    const invited = parseContextHolder(Holder);
    if (invited && aclToken(state, invited.accessorId)) names.set(invited.accessorId, invited.name);
  }
  return names;
}

/** Whether a holder is an invited context that can't renew, because its token is gone. Without ACLs, none has a token. */
export const isEndedContext = (
  state: StateReader,
  { Role, Holder }: CertSubjectRow,
  nowMs: number,
): boolean =>
  Role === 'cli' &&
  parseContextHolder(Holder) !== undefined &&
  aclBootstrap(state) !== undefined &&
  !hasLiveContextToken(state, Holder, nowMs);

/** Whether the ACL token named in an invited user's CLI certificate still exists and has not expired. */
export function hasLiveContextToken(state: StateReader, holder: string, nowMs: number): boolean {
  const token = tokenOfContext(state, holder);
  return token !== undefined && !isTokenExpired(token, nowMs);
}
