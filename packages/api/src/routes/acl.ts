// SPDX-License-Identifier: MPL-2.0
// Routes of policies, tokens and roles. Callers may read their own, which the endpoints enforce.

import {
  ACLPolicy,
  ACLPolicyListStub,
  ACLRole,
  ACLToken,
  ACLTokenListStub,
  ACLTokenResponse,
  OneTimeToken,
} from '../objects/acl.ts';
import { ACL_Explain, ACL_GetRefusal, ACLExplanation, ACLRefusal, denialNotFound } from '../rpc/access.ts';
import {
  ACL_Bootstrap,
  ACL_DeletePolicies,
  ACL_DeleteRolesByID,
  ACL_DeleteTokens,
  ACL_ExchangeOneTimeToken,
  ACL_FinishTokenRotation,
  ACL_GetPolicy,
  ACL_GetRoleByID,
  ACL_GetRoleByName,
  ACL_GetToken,
  ACL_ListPolicies,
  ACL_ListRoles,
  ACL_ListTokens,
  ACL_ResolveToken,
  ACL_RotateToken,
  ACL_UpsertOneTimeToken,
  ACL_UpsertPolicies,
  ACL_UpsertRoles,
  ACL_UpsertTokens,
} from '../rpc/acl.ts';
import { ACL_CheckPolicy, ACL_May, ACL_Who, ACLPolicyCheck, ACLWho } from '../rpc/acl-may.ts';
import { duration, list, ptr, str, struct, uint } from '../schema.ts';
import { route, routeGroup } from './declare.ts';
import { forward, found, listed } from './forward.ts';
import { flag, text } from './query.ts';
import { body, json, optionalBody, remove, write } from './route.ts';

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

/** HTTP route declarations for managing ACL policies. */
export const aclPolicyRoutes = routeGroup('acl-policies', {
  list: forward({
    by: ACL_ListPolicies,
    path: '/v1/acl/policies',
    response: json(list(ACLPolicyListStub)),
    blocking: true,
    result: (reply) => listed(reply.Policies),
  }),
  self: route({
    by: ACL_ListPolicies,
    path: '/v1/acl/policy/self',
    response: json(list(ACLPolicyListStub)),
    blocking: true,
  }),
  get: forward({
    by: ACL_GetPolicy,
    path: '/v1/acl/policy/:name',
    response: json(ACLPolicy),
    blocking: true,
    args: ({ params }) => ({ Name: params.name }),
    result: (reply) => found(reply.Policy, 'ACL policy not found'),
  }),
  put: route({
    by: ACL_UpsertPolicies,
    path: '/v1/acl/policy/:name',
    request: body(ACLPolicy),
    response: json(PolicyWarnings),
    security: { bodyLimitBytes: policyBodyBytes, audit: 'critical' },
  }),
  delete: forward({
    by: ACL_DeletePolicies,
    methods: remove,
    path: '/v1/acl/policy/:name',
    query: { cascade: flag },
    security: { audit: 'critical' },
    args: ({ params, query }) => ({ Names: [params.name], Cascade: query.cascade }),
  }),
});

/** HTTP route declarations for managing ACL tokens. */
export const aclTokenRoutes = routeGroup('acl-tokens', {
  bootstrap: route({
    by: ACL_Bootstrap,
    path: '/v1/acl/bootstrap',
    request: optionalBody(ACLBootstrapBody),
    response: json(ACLTokenResponse),
    security: { callers: 'anyone', audit: 'critical' },
  }),
  list: forward({
    by: ACL_ListTokens,
    path: '/v1/acl/tokens',
    query: { global: flag },
    response: json(list(ACLTokenListStub)),
    blocking: true,
    paginated: true,
    args: ({ query }) => ({ GlobalOnly: query.global }),
    result: (reply) => listed(reply.Tokens),
  }),
  create: route({
    by: ACL_UpsertTokens,
    path: '/v1/acl/token',
    query: { show_once: flag },
    request: body(ACLToken),
    response: json(ACLTokenResponse),
    security: { audit: 'critical' },
  }),
  self: route({
    by: ACL_ResolveToken,
    path: '/v1/acl/token/self',
    response: json(ACLTokenResponse),
    blocking: true,
    security: { audit: 'read' },
  }),
  oneTime: forward({
    by: ACL_UpsertOneTimeToken,
    path: '/v1/acl/token/onetime',
    response: json(OneTimeTokenResponse),
    security: { audit: 'critical' },
  }),
  exchange: route({
    by: ACL_ExchangeOneTimeToken,
    path: '/v1/acl/token/onetime/exchange',
    request: body(OneTimeExchangeBody),
    response: json(OneTimeExchangeResponse),
    security: { callers: 'anyone', audit: 'critical' },
  }),
  get: route({
    by: ACL_GetToken,
    query: { show_once: flag },
    path: '/v1/acl/token/:accessor',
    response: json(ACLTokenResponse),
    blocking: true,
  }),
  put: route({
    by: ACL_UpsertTokens,
    path: '/v1/acl/token/:accessor',
    request: body(ACLToken),
    response: json(ACLTokenResponse),
    security: { audit: 'critical' },
  }),
  delete: forward({
    by: ACL_DeleteTokens,
    methods: remove,
    path: '/v1/acl/token/:accessor',
    query: { cascade: flag },
    security: { audit: 'critical' },
    args: ({ params, query }) => ({ AccessorIDs: [params.accessor], Cascade: query.cascade }),
  }),
  /** Serai extension: returns an additional secret for a token. Store it, and then finish the rotation. */
  rotate: route({
    by: ACL_RotateToken,
    path: '/v1/acl/token/:accessor/rotate',
    query: { force: flag, operator_file: flag },
    response: json(ACLTokenResponse),
    security: { audit: 'critical' },
  }),
  /** Serai extension: lets a token's other secrets expire after the overlap. It can be repeated. */
  finishRotation: forward({
    by: ACL_FinishTokenRotation,
    path: '/v1/acl/token/:accessor/finish-rotation',
    request: body(struct('', { SecretID: str, Overlap: duration })),
    security: { audit: 'critical' },
    args: ({ params, body }) => ({
      AccessorID: params.accessor,
      NewSecretID: body.SecretID,
      Overlap: body.Overlap,
    }),
  }),
  /** Serai extension: deletes the tokens and invitations of a user. */
  deleteOfUser: forward({
    by: ACL_DeleteTokens,
    methods: remove,
    path: '/v1/acl/tokens',
    query: { user: text, cascade: flag, full_access: flag },
    security: { audit: 'critical' },
    args: ({ query }) => ({
      AccessorIDs: null,
      User: query.user ?? '',
      Cascade: query.cascade,
      FullAccess: query.full_access,
    }),
  }),
});

/**
 * Request body that asks whether the caller's ACL token permits each of several actions, such as `submit-job on
 * namespace prod`.
 */
export const ACLMayBody = struct('', { Actions: list(str) });
/** Request body with ACL rules to validate and actions to test against them. */
export const ACLPolicyCheckBody = struct('', { Rules: str, Actions: list(str) });

/** HTTP route declarations for checking and explaining ACL permissions. */
export const aclExplainRoutes = routeGroup('acl', {
  /** Serai extension: reports whether the caller may perform each action, and which rule decides. */
  may: forward({
    by: ACL_May,
    methods: write,
    path: '/v1/acl/may',
    request: body(ACLMayBody),
    response: json(ACL_May.reply),
    security: { callers: 'anyone' },
    args: ({ body }) => ({ Actions: body.Actions }),
    meta: 'none',
  }),
  /** Serai extension: reports what a policy would allow, without storing it. */
  check: forward({
    by: ACL_CheckPolicy,
    methods: write,
    path: '/v1/acl/check',
    request: body(ACLPolicyCheckBody),
    response: json(ACLPolicyCheck),
    security: { bodyLimitBytes: policyBodyBytes },
    args: ({ body }) => body,
    result: (reply) => reply.Check,
    meta: 'none',
  }),
  /** Serai extension: lists who may perform an action. */
  who: forward({
    by: ACL_Who,
    path: '/v1/acl/who',
    query: { action: text },
    response: json(ACLWho),
    args: ({ query }) => ({ Action: query.action ?? '' }),
    result: (reply) => found(reply.Who, 'policy not found'),
  }),
  /** Explains whether the token `accessor` (by default the caller's) may perform `action`. */
  action: forward({
    name: 'acl.explain',
    by: ACL_Explain,
    path: '/v1/acl/explain',
    query: { action: text, accessor: text },
    response: json(ACLExplanation),
    args: ({ query }) => ({ Action: query.action ?? '', AccessorID: query.accessor ?? '' }),
    result: (reply) => found(reply.Explanation, 'ACL token not found'),
  }),
  /** Explains why a request was denied, given the X-Request-Id of its response. */
  refusal: forward({
    by: ACL_GetRefusal,
    path: '/v1/acl/refusal/:id',
    response: json(ACLRefusal),
    args: ({ params }) => ({ RequestID: params.id }),
    result: (reply) => found(reply.Refusal, denialNotFound),
  }),
});

/** HTTP route declarations for managing ACL roles. */
export const aclRoleRoutes = routeGroup('acl-roles', {
  list: forward({
    by: ACL_ListRoles,
    path: '/v1/acl/roles',
    response: json(list(ACLRole)),
    blocking: true,
    result: (reply) => listed(reply.ACLRoles),
  }),
  create: route({
    by: ACL_UpsertRoles,
    path: '/v1/acl/role',
    request: body(ACLRole),
    response: json(ACLRole),
    security: { audit: 'critical' },
  }),
  byName: forward({
    by: ACL_GetRoleByName,
    path: '/v1/acl/role/name/:name',
    response: json(ACLRole),
    blocking: true,
    args: ({ params }) => ({ RoleName: params.name }),
    result: (reply) => found(reply.ACLRole, 'ACL role not found'),
  }),
  get: forward({
    by: ACL_GetRoleByID,
    path: '/v1/acl/role/:id',
    response: json(ACLRole),
    blocking: true,
    args: ({ params }) => ({ RoleID: params.id }),
    result: (reply) => found(reply.ACLRole, 'ACL role not found'),
  }),
  put: route({
    by: ACL_UpsertRoles,
    path: '/v1/acl/role/:id',
    request: body(ACLRole),
    response: json(ACLRole),
    security: { audit: 'critical' },
  }),
  delete: forward({
    by: ACL_DeleteRolesByID,
    methods: remove,
    path: '/v1/acl/role/:id',
    query: { cascade: flag },
    security: { audit: 'critical' },
    args: ({ params, query }) => ({ ACLRoleIDs: [params.id], Cascade: query.cascade }),
  }),
});
