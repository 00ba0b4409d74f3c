// SPDX-License-Identifier: MPL-2.0
// Routes of policies, tokens and roles.

import {
  ACLPolicy,
  ACLPolicyListStub,
  ACLRole,
  ACLToken,
  ACLTokenListStub,
  ACLTokenResponse,
  OneTimeToken,
} from '../objects/acl.ts';
import { ACL_Explain, ACL_GetRefusal, ACLExplanation, ACLRefusal } from '../rpc/access.ts';
import {
  ACL_Bootstrap,
  ACL_DeletePolicies,
  ACL_DeleteRolesByID,
  ACL_DeleteTokens,
  ACL_ExchangeOneTimeToken,
  ACL_GetPolicy,
  ACL_GetRoleByID,
  ACL_GetRoleByName,
  ACL_GetToken,
  ACL_ListPolicies,
  ACL_ListRoles,
  ACL_ListTokens,
  ACL_ResolveToken,
  ACL_UpsertOneTimeToken,
  ACL_UpsertPolicies,
  ACL_UpsertRoles,
  ACL_UpsertTokens,
} from '../rpc/acl.ts';
import { ACL_CheckPolicy, ACL_May, ACL_Who, ACLPolicyCheck, ACLWho } from '../rpc/acl-may.ts';
import { list, ptr, str, struct, uint } from '../schema.ts';
import { flag, text } from './query.ts';
import {
  body,
  emptyResponse,
  json,
  noBody,
  optionalBody,
  read,
  remove,
  route,
  type Security,
  smallBodyBytes,
  write,
} from './route.ts';

/**
 * Maximum size in bytes of a request body that holds an ACL policy, with its rules escaped as JSON. Larger requests get
 * a 413.
 */
export const policyBodyBytes = 256 * 1024;

/**
 * The HTTP response to creating or updating an ACL policy that has warnings. Without any, the response has no body, as
 * in Nomad.
 */
export const PolicyWarnings = struct('', { Warnings: list(str) });
/** Request body that creates the first ACL management token, optionally with a secret that the operator chose. */
export const ACLBootstrapBody = struct('', { BootstrapSecret: str });
/** Request body that exchanges a one-time token for its ACL token. */
export const OneTimeExchangeBody = struct('', { OneTimeSecretID: str });
/** The HTTP response with a newly created one-time token, which can be exchanged once for the caller's ACL token. */
export const OneTimeTokenResponse = struct('OneTimeTokenUpsertResponse', {
  OneTimeToken: ptr(OneTimeToken),
  Index: uint,
});
/** The ACL token for which a one-time token was exchanged. */
export const OneTimeExchangeResponse = struct('OneTimeTokenExchangeResponse', {
  Token: ptr(ACLTokenResponse),
  Index: uint,
});

/** Callers may read their own policies, tokens and roles. The endpoints enforce that. */
const reads: Security = {
  callers: 'user',
  bodyLimitBytes: 0,
  rate: 'read',
  audit: 'read',
};
const manages: Security = {
  callers: 'user',
  bodyLimitBytes: smallBodyBytes,
  rate: 'write',
  audit: 'critical',
};
const deletes: Security = { ...manages, bodyLimitBytes: 0 };
const reading = {
  methods: read,
  query: {},
  request: noBody,
  blocking: true,
  paginated: false,
  security: reads,
} as const;
const changing = {
  methods: write,
  query: {},
  blocking: false,
  paginated: false,
  security: manages,
} as const;
const deleting = {
  ...changing,
  methods: remove,
  request: noBody,
  response: emptyResponse,
  security: deletes,
} as const;

/** HTTP route declarations for managing ACL policies. */
export const aclPolicyRoutes = {
  list: route({
    ...reading,
    name: 'acl-policies.list',
    by: ACL_ListPolicies,
    path: '/v1/acl/policies',
    response: json(list(ACLPolicyListStub)),
  }),
  self: route({
    ...reading,
    name: 'acl-policies.self',
    by: ACL_ListPolicies,
    path: '/v1/acl/policy/self',
    response: json(list(ACLPolicyListStub)),
  }),
  get: route({
    ...reading,
    name: 'acl-policies.get',
    by: ACL_GetPolicy,
    path: '/v1/acl/policy/:name',
    response: json(ACLPolicy),
  }),
  put: route({
    ...changing,
    name: 'acl-policies.put',
    by: ACL_UpsertPolicies,
    path: '/v1/acl/policy/:name',
    request: body(ACLPolicy),
    response: json(PolicyWarnings),
    security: { ...manages, bodyLimitBytes: policyBodyBytes },
  }),
  delete: route({
    ...deleting,
    name: 'acl-policies.delete',
    by: ACL_DeletePolicies,
    query: { cascade: flag },
    path: '/v1/acl/policy/:name',
  }),
} as const;

/** HTTP route declarations for managing ACL tokens. */
export const aclTokenRoutes = {
  bootstrap: route({
    ...changing,
    name: 'acl-tokens.bootstrap',
    by: ACL_Bootstrap,
    path: '/v1/acl/bootstrap',
    request: optionalBody(ACLBootstrapBody),
    response: json(ACLTokenResponse),
    security: { ...manages, callers: 'anyone' },
  }),
  list: route({
    ...reading,
    name: 'acl-tokens.list',
    by: ACL_ListTokens,
    path: '/v1/acl/tokens',
    query: { global: flag },
    response: json(list(ACLTokenListStub)),
    paginated: true,
    security: reads,
  }),
  create: route({
    ...changing,
    name: 'acl-tokens.create',
    by: ACL_UpsertTokens,
    path: '/v1/acl/token',
    request: body(ACLToken),
    response: json(ACLTokenResponse),
  }),
  self: route({
    ...reading,
    name: 'acl-tokens.self',
    by: ACL_ResolveToken,
    path: '/v1/acl/token/self',
    response: json(ACLTokenResponse),
    security: reads,
  }),
  oneTime: route({
    ...changing,
    name: 'acl-tokens.one-time',
    by: ACL_UpsertOneTimeToken,
    path: '/v1/acl/token/onetime',
    request: noBody,
    response: json(OneTimeTokenResponse),
    security: deletes,
  }),
  exchange: route({
    ...changing,
    name: 'acl-tokens.exchange',
    by: ACL_ExchangeOneTimeToken,
    path: '/v1/acl/token/onetime/exchange',
    request: body(OneTimeExchangeBody),
    response: json(OneTimeExchangeResponse),
    security: { ...manages, callers: 'anyone' },
  }),
  get: route({
    ...reading,
    name: 'acl-tokens.get',
    by: ACL_GetToken,
    path: '/v1/acl/token/:accessor',
    response: json(ACLTokenResponse),
  }),
  put: route({
    ...changing,
    name: 'acl-tokens.put',
    by: ACL_UpsertTokens,
    path: '/v1/acl/token/:accessor',
    request: body(ACLToken),
    response: json(ACLTokenResponse),
  }),
  delete: route({
    ...deleting,
    name: 'acl-tokens.delete',
    by: ACL_DeleteTokens,
    path: '/v1/acl/token/:accessor',
    query: { cascade: flag },
  }),
  /** Serai extension: deletes the tokens and invitations of a user. */
  deleteOfUser: route({
    ...deleting,
    name: 'acl-tokens.delete-of-user',
    by: ACL_DeleteTokens,
    path: '/v1/acl/tokens',
    query: { user: text, cascade: flag },
  }),
} as const;

/**
 * Request body that asks whether the caller's ACL token permits each of several actions, such as `submit-job on
 * namespace prod`.
 */
export const ACLMayBody = struct('', { Actions: list(str) });
/** Request body with ACL rules to validate and actions to test against them. */
export const ACLPolicyCheckBody = struct('', { Rules: str, Actions: list(str) });

/** HTTP route declarations for checking and explaining ACL permissions. */
export const aclExplainRoutes = {
  /** Serai extension: reports whether the caller may perform each action, and which rule decides. */
  may: route({
    ...changing,
    name: 'acl.may',
    by: ACL_May,
    path: '/v1/acl/may',
    request: body(ACLMayBody),
    response: json(ACL_May.reply),
    security: { callers: 'anyone', bodyLimitBytes: smallBodyBytes, rate: 'read', audit: 'none' },
  }),
  /** Serai extension: reports what a policy would allow, without storing it. */
  check: route({
    ...changing,
    name: 'acl.check',
    by: ACL_CheckPolicy,
    path: '/v1/acl/check',
    request: body(ACLPolicyCheckBody),
    response: json(ACLPolicyCheck),
    security: { ...reads, bodyLimitBytes: policyBodyBytes },
  }),
  /** Serai extension: lists who may perform an action. */
  who: route({
    ...reading,
    name: 'acl.who',
    by: ACL_Who,
    path: '/v1/acl/who',
    query: { action: text },
    response: json(ACLWho),
    blocking: false,
    security: reads,
  }),
  /** Explains whether the token `accessor` (by default the caller's) may perform `action`. */
  action: route({
    ...reading,
    name: 'acl.explain',
    by: ACL_Explain,
    path: '/v1/acl/explain',
    query: { action: text, accessor: text },
    response: json(ACLExplanation),
    blocking: false,
    security: reads,
  }),
  /** Explains why a request was denied, given the X-Request-Id of its response. */
  refusal: route({
    ...reading,
    name: 'acl.refusal',
    by: ACL_GetRefusal,
    path: '/v1/acl/refusal/:id',
    response: json(ACLRefusal),
    blocking: false,
    security: reads,
  }),
} as const;

/** HTTP route declarations for managing ACL roles. */
export const aclRoleRoutes = {
  list: route({
    ...reading,
    name: 'acl-roles.list',
    by: ACL_ListRoles,
    path: '/v1/acl/roles',
    response: json(list(ACLRole)),
  }),
  create: route({
    ...changing,
    name: 'acl-roles.create',
    by: ACL_UpsertRoles,
    path: '/v1/acl/role',
    request: body(ACLRole),
    response: json(ACLRole),
  }),
  byName: route({
    ...reading,
    name: 'acl-roles.by-name',
    by: ACL_GetRoleByName,
    path: '/v1/acl/role/name/:name',
    response: json(ACLRole),
  }),
  get: route({
    ...reading,
    name: 'acl-roles.get',
    by: ACL_GetRoleByID,
    path: '/v1/acl/role/:id',
    response: json(ACLRole),
  }),
  put: route({
    ...changing,
    name: 'acl-roles.put',
    by: ACL_UpsertRoles,
    path: '/v1/acl/role/:id',
    request: body(ACLRole),
    response: json(ACLRole),
  }),
  delete: route({ ...deleting, name: 'acl-roles.delete', by: ACL_DeleteRolesByID, path: '/v1/acl/role/:id' }),
} as const;
