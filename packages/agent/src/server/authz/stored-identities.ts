// SPDX-License-Identifier: MPL-2.0
// Resolves callers from the stored tokens, roles and policies.

import { managementAcl } from '#acl';
import { type AclTokenRow, aclTokenForSecret, rolesOf, type StateReader, usersOf } from '#state';
import { AclCache } from './acl-cache.ts';
import type { CallerLookup } from './authorizer.ts';
import { anonymousCaller, type Principal } from './principal.ts';

/** The policy that applies to requests without a token. */
const anonymousPolicy = 'anonymous';

/** Creates the lookup that finds a request's identity and permissions in the stored ACL tables. */
export function storedCallerLookup(): CallerLookup {
  const aclCache = new AclCache();
  return {
    tables: ({ tables }) => [
      ...[tables.aclTokens, tables.aclRoles, tables.aclPolicies, tables.aclSessions],
      // Open calls with Consul-style tokens are authorized again, too.
      ...[tables.catalogTokens, tables.catalogGrants],
    ],
    anonymous: (state) => anonymousCaller(aclCache.of(state, [anonymousPolicy])),
    token: (state, hash) => {
      const row = aclTokenForSecret(state, hash);
      if (row) return callerOf(state, row, aclCache);
      // A web UI session acts as its token until either expires.
      const session = state.get('aclSessions', hash);
      if (!session) return undefined;
      const behind = session.TokenHash
        ? aclTokenForSecret(state, session.TokenHash)
        : state.get('aclTokens', session.AccessorID);
      if (!behind) return undefined;
      const caller = callerOf(state, behind, aclCache);
      const endsMs = Date.parse(session.Expires) || 0;
      return { ...caller, expiresMs: Math.min(endsMs, caller.expiresMs ?? endsMs) };
    },
    accessor: (state, id) => {
      const row = state.get('aclTokens', id);
      return row && callerOf(state, row, aclCache);
    },
    workload: (state, { allocId, claims, expiresMs }) => {
      const { namespace, jobId, group, task } = claims;
      const acl = aclCache.ofWorkload(state, claims);
      const name = `${namespace}/${jobId}/${group}/${task}`;
      const policies = aclCache.attachedPolicies(acl);
      return { kind: 'workload', id: allocId, name, acl, namespace, jobId, claims, policies, expiresMs };
    },
  };
}

function callerOf(state: StateReader, token: AclTokenRow, aclCache: AclCache): Principal {
  const { AccessorID: id, Name: name, ExpirationTime: expires } = token;
  const roles = rolesOf(state, token);
  const ofRoles = roles.flatMap(({ Policies }) => (Policies ?? []).map(({ Name }) => Name));
  const policies = [...new Set([...(token.Policies ?? []), ...ofRoles])];
  const acl = token.Type === 'management' ? managementAcl : aclCache.of(state, policies);
  // An unparsable date counts as expired.
  const expiresMs = expires === null ? undefined : Date.parse(expires) || 0;
  const shown = {
    policies,
    roles: roles.map(({ Name }) => Name),
    global: token.Global,
    users: usersOf(token),
  };
  return { kind: 'token', id, name, acl, expiresMs, ...shown };
}
