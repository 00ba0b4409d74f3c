// SPDX-License-Identifier: MPL-2.0
// What a caller may see of access control although it does not manage it: what it holds itself.

import { AppError } from '#base';
import { type AclTokenRow, aclToken, rolesOf, type StateReader } from '#state';
import { anonymousId } from '../authz/caller.ts';
import type { ServerCall } from '../core/endpoint.ts';

export interface Holder {
  readonly management: boolean;
  /** undefined: no token */
  readonly token: AclTokenRow | undefined;
  /** ids */
  readonly roles: ReadonlySet<string>;
  /** names, those of the roles included */
  readonly policies: ReadonlySet<string>;
}

export function holderOf(state: StateReader, { guard }: ServerCall): Holder {
  const management = guard.allows({ on: 'management' });
  const { kind, id } = guard.caller;
  const token = kind === 'token' ? aclToken(state, id) : undefined;
  // Who shows no token has the policy of that name.
  if (!token) return { management, token, roles: new Set(), policies: new Set([anonymousId]) };
  const roles = rolesOf(state, token);
  const ofRoles = roles.flatMap(({ Policies }) => (Policies ?? []).map(({ Name }) => Name));
  return {
    management,
    token,
    roles: new Set(roles.map(({ ID }) => ID)),
    policies: new Set([...(token.Policies ?? []), ...ofRoles]),
  };
}

export const denied = (): AppError => new AppError('denied', 'Permission denied');
