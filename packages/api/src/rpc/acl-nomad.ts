// SPDX-License-Identifier: MPL-2.0
// The ACL RPCs that Nomad agents call: clients to resolve tokens and policies, and servers of other regions to
// replicate from the authoritative region.

import { ACLAuthMethod, ACLBindingRule, ACLPolicy, ACLToken } from '../objects/acl.ts';
import { Namespace } from '../objects/node.ts';
import { open, reads, readsShared, returnsSecret } from '../permissions/access.ts';
import { bytes, list, map, ptr, str, struct } from '../schema.ts';
import { GenericRequest, method, queryMeta, queryOptions } from './method.ts';

/** One of the first three says who it is. */
const AuthenticatedIdentity = struct('AuthenticatedIdentity', {
  ACLToken: ptr(ACLToken),
  Claims: ptr(struct('IdentityClaims', { Namespace: str, JobID: str, AllocationID: str, TaskName: str })),
  ClientID: str,
  TLSName: str,
  RemoteIP: bytes,
});
/** RPC that returns the caller's authenticated identity. */
export const ACL_WhoAmI = method('ACL.WhoAmI', open, {
  request: GenericRequest,
  reply: struct('ACLWhoAmIResponse', { Identity: ptr(AuthenticatedIdentity), ...queryMeta }),
});
/** Returns the policies attached to the caller's workload identity. */
export const ACL_GetClaimPolicies = method('ACL.GetClaimPolicies', open, {
  request: GenericRequest,
  reply: struct('ACLPolicySetResponse', { Policies: map(ACLPolicy), ...queryMeta }),
});

/** Returns ACL tokens by accessor ID, with their secrets if those are readable (`acl.token_secrets_readable`). */
export const ACL_GetTokens = method('ACL.GetTokens', returnsSecret(readsShared('management')), {
  request: struct('ACLTokenSetRequest', { AccessorIDS: list(str), ...queryOptions }),
  reply: struct('ACLTokenSetResponse', { Tokens: map(ACLToken), ...queryMeta }),
});
/** Returns auth methods by name, including their provider secrets. */
export const ACL_GetAuthMethods = method('ACL.GetAuthMethods', returnsSecret(readsShared('management')), {
  request: struct('ACLAuthMethodsGetRequest', { Names: list(str), ...queryOptions }),
  reply: struct('ACLAuthMethodsGetResponse', { AuthMethods: map(ACLAuthMethod), ...queryMeta }),
});
/** RPC that returns several ACL binding rules at once. */
export const ACL_GetBindingRules = method('ACL.GetBindingRules', readsShared('management'), {
  request: struct('ACLBindingRulesRequest', { ACLBindingRuleIDs: list(str), ...queryOptions }),
  reply: struct('ACLBindingRulesResponse', { ACLBindingRules: map(ACLBindingRule), ...queryMeta }),
});
/** RPC that returns several namespaces at once. */
export const Namespace_GetNamespaces = method(
  'Namespace.GetNamespaces',
  { ...reads('any', 'list'), namespace: 'object' },
  {
    request: struct('NamespaceSetRequest', { Namespaces: list(str), ...queryOptions }),
    reply: struct('NamespaceSetResponse', { Namespaces: map(Namespace), ...queryMeta }),
  },
);
