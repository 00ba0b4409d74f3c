// SPDX-License-Identifier: MPL-2.0
// The holder name in an invited context's certificate, which ties it to an ACL token.

import {
  type AclTokenRow,
  aclBootstrap,
  aclToken,
  type CertSubjectRow,
  isTokenExpired,
  type StateReader,
} from '#state';

const accessorLength = 36;
const accessorSuffix = /\.[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

/**
 * Returns `<name>.<accessor ID>`, the holder name in the CLI certificate of a user who was invited to the cluster. It
 * ties the certificate to the user's ACL token.
 */
export const contextHolder = (name: string, accessorId: string): string => `${name}.${accessorId}`;

/** Finds the ACL token that an invited user's CLI certificate names. */
export const tokenOfContext = (state: StateReader, holder: string): AclTokenRow | undefined =>
  aclToken(state, holder.slice(-accessorLength));

/** Returns the names of the invited contexts, by the accessor IDs of their tokens. */
export function invitedContexts(state: StateReader): Map<string, string> {
  return new Map(
    state
      .list('pkiHolders', { prefix: 'cli/' })
      .filter(({ Holder }) => tokenOfContext(state, Holder))
      .map(({ Holder }) => [Holder.slice(-accessorLength), Holder.slice(0, -accessorLength - 1)]),
  );
}

/** Whether a holder is an invited context that can't renew, because its token is gone. Without ACLs, none has a token. */
export const isEndedContext = (
  state: StateReader,
  { Role, Holder }: CertSubjectRow,
  nowMs: number,
): boolean =>
  Role === 'cli' &&
  accessorSuffix.test(Holder) &&
  aclBootstrap(state) !== undefined &&
  !hasLiveContextToken(state, Holder, nowMs);

/** Whether the ACL token named in an invited user's CLI certificate still exists and has not expired. */
export function hasLiveContextToken(state: StateReader, holder: string, nowMs: number): boolean {
  const token = tokenOfContext(state, holder);
  return token !== undefined && !isTokenExpired(token, nowMs);
}
