// SPDX-License-Identifier: MPL-2.0
// RPCs with which an agent has the servers authorize its callers, and RPCs that explain ACL decisions. Not in Nomad.

import { open, readsShared } from '../permissions/access.ts';
import { any, bool, int, list, ptr, type Static, str, struct, time } from '../schema.ts';
import { method, queryMeta, queryOptions } from './method.ts';

/**
 * Authorizes a request that an agent serves itself. `Right` is an `AgentPermission`, or '' to only identify the caller.
 * `Operation` is the name under which a denial is recorded. A denial is the error "Permission denied".
 */
export const ACL_Authorize = method('ACL.Authorize', open, {
  request: struct('ACLAuthorizeRequest', { Right: str, Operation: str, ...queryOptions }),
  reply: struct('ACLAuthorizeResponse', {
    /** false: the region has no ACLs */
    Enabled: bool,
    AccessorID: str,
    Name: str,
    Management: bool,
    Global: bool,
    Policies: list(str),
    /** names */
    Roles: list(str),
    /** null: never */
    ExpirationTime: ptr(time),
    ...queryMeta,
  }),
});

/** The rule of a policy that decided. */
const decidingRule = struct('ACLDecidingRule', { Policy: str, Block: str, Line: int, Grants: list(str) });

/** An ACL decision with its explanation. */
export const ACLExplanation = struct('ACLExplanation', {
  Allowed: bool,
  /** of the token; '' for none */
  AccessorID: str,
  TokenName: str,
  /** what it needs, in the words of a policy */
  Needed: str,
  /** null: no rule speaks of it, or none has to */
  Rule: ptr(decidingRule),
  /** a policy that would allow it; '' when it is allowed, or when only a management token may */
  Remedy: str,
});
export interface ACLExplanation extends Static<typeof ACLExplanation> {}

/**
 * Explains whether a token may perform an action, such as `submit-job on namespace prod`. An `AccessorID` of '' means
 * the caller's token. Other tokens require a management token.
 */
export const ACL_Explain = method('ACL.Explain', readsShared('none'), {
  request: struct('ACLExplainRequest', { Action: str, AccessorID: str, ...queryOptions }),
  reply: struct('ACLExplainResponse', { Explanation: ptr(ACLExplanation), ...queryMeta }),
});

/** The record of one denied request, for operators. */
export const ACLRefusal = struct('ACLRefusal', {
  /** X-Request-Id of the refused request */
  ID: str,
  Time: time,
  /** RPC method, or HTTP route of an agent */
  Operation: str,
  AccessorID: str,
  TokenName: str,
  RemoteAddress: str,
  /** what was asked for, as `Action` of the ACL module */
  Action: any,
  /** what it needs, in the words of a policy */
  Needed: str,
  /** the rule that decided; null: none speaks of it */
  Rule: ptr(decidingRule),
  /** a policy that would allow it; '' when only a management token may */
  Remedy: str,
});
export interface ACLRefusal extends Static<typeof ACLRefusal> {}

/** Returns the record of a denied request by its request ID. Requires a management token. */
export const ACL_GetRefusal = method('ACL.GetRefusal', readsShared('management'), {
  request: struct('ACLGetRefusalRequest', { RequestID: str, ...queryOptions }),
  reply: struct('ACLGetRefusalResponse', { Refusal: ptr(ACLRefusal), ...queryMeta }),
});
