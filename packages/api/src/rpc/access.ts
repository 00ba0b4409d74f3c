// SPDX-License-Identifier: MPL-2.0
// RPCs with which an agent has the servers authorize its callers, and RPCs that explain ACL decisions. Not in Nomad.

import { open, readsShared } from '../permissions/access.ts';
import { any, bool, int, list, ptr, type Static, str, struct, time } from '../schema.ts';
import { method, queryMeta, queryOptions } from './method.ts';

/**
 * RPC with which an agent has the servers check the ACL token of an HTTP request that it serves itself. `Right` is the
 * required permission, such as `agent:read`, or '' to only identify the caller. `Operation` is the name under which a
 * denial is recorded. A denial is the error "Permission denied".
 */
export const ACL_Authorize = method('ACL.Authorize', open, {
  request: struct('ACLAuthorizeRequest', { Right: str, Operation: str, ...queryOptions }),
  reply: struct('ACLAuthorizeResponse', {
    /** False if the region has ACLs disabled. */
    Enabled: bool,
    AccessorID: str,
    Name: str,
    Management: bool,
    Global: bool,
    Policies: list(str),
    /** Role names. */
    Roles: list(str),
    /** Null if the token never expires. */
    ExpirationTime: ptr(time),
    ...queryMeta,
  }),
});

/** The rule of a policy that decided. */
const decidingRule = struct('ACLDecidingRule', { Policy: str, Block: str, Line: int, Grants: list(str) });

/**
 * Whether an ACL token may perform an action, and why: the required permission, the deciding rule, and a policy that
 * would allow it.
 */
export const ACLExplanation = struct('ACLExplanation', {
  Allowed: bool,
  /** Identifies the token. Empty if there is none. */
  AccessorID: str,
  TokenName: str,
  /** The required permission, in policy syntax. */
  Needed: str,
  /** Null if no rule matches or none is needed. */
  Rule: ptr(decidingRule),
  /** A policy that would allow the action. Empty if it is allowed or requires a management token. */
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

/** The record of one request that the ACL system denied, which operators can look up by request ID. */
export const ACLRefusal = struct('ACLRefusal', {
  /** The X-Request-Id of the denied request. */
  ID: str,
  Time: time,
  /** RPC method, or HTTP route of an agent */
  Operation: str,
  AccessorID: str,
  TokenName: str,
  RemoteAddress: str,
  /** The attempted action, as an `Action` of the ACL module. */
  Action: any,
  /** The required permission, in policy syntax. */
  Needed: str,
  /** The deciding rule, or null if no rule matches. */
  Rule: ptr(decidingRule),
  /** A policy that would allow the action. Empty if it requires a management token. */
  Remedy: str,
});
/** The record of one request that the ACL system denied, which operators can look up by request ID. */
export interface ACLRefusal extends Static<typeof ACLRefusal> {}

/** Returns the record of a denied request by its request ID. */
export const ACL_GetRefusal = method('ACL.GetRefusal', readsShared('operator:audit-read'), {
  request: struct('ACLGetRefusalRequest', { RequestID: str, ...queryOptions }),
  reply: struct('ACLGetRefusalResponse', { Refusal: ptr(ACLRefusal), ...queryMeta }),
});

/** The text of the 404 response for a request ID whose denial no server has kept. */
export const denialNotFound = 'ACL refusal not found';
