// SPDX-License-Identifier: MPL-2.0
// The ACL objects that a caller may read without a management token: its own.

import { AppError } from '#base';
import { type AclTokenRow, aclToken, rolesOf, type StateReader } from '#state';
import { anonymousId } from '../authz/principal.ts';
import type { ServerCall } from '../core/endpoint.ts';

/** The caller's own token, roles and policies. */
interface CallerGrants {
  readonly management: boolean;
  /** Undefined if the caller presented no ACL token. */
  readonly token: AclTokenRow | undefined;
  /** Role IDs. */
  readonly roles: ReadonlySet<string>;
  /** Policy names, including those granted through roles. */
  readonly policies: ReadonlySet<string>;
}

/** Looks up the token, roles and policies of an RPC's caller. */
export function callerGrants(state: StateReader, { guard }: ServerCall): CallerGrants {
  const management = guard.allows({ on: 'management' });
  const { kind, id, policies: attached } = guard.caller;
  const token = kind === 'token' ? aclToken(state, id) : undefined;
  // Callers without a token get the anonymous policy, and a task also those of its job.
  const own = [anonymousId, ...((kind === 'workload' && attached) || [])];
  if (!token) return { management, token, roles: new Set(), policies: new Set(own) };
  const roles = rolesOf(state, token);
  const ofRoles = roles.flatMap(({ Policies }) => (Policies ?? []).map(({ Name }) => Name));
  return {
    management,
    token,
    roles: new Set(roles.map(({ ID }) => ID)),
    policies: new Set([...(token.Policies ?? []), ...ofRoles]),
  };
}

/** Creates Nomad's generic "Permission denied" error. */
export const permissionDeniedError = (): AppError => new AppError('denied', 'Permission denied');
