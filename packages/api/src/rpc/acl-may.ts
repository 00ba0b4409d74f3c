// SPDX-License-Identifier: MPL-2.0
// ACL.May and ACL.Who: check many actions at once, such as all buttons of a page, and list who may perform an action.

import { open, readsShared } from '../permissions/access.ts';
import { bool, int, list, ptr, type Static, str, struct, time } from '../schema.ts';
import { ACLExplanation } from './access.ts';
import { method, queryMeta, queryOptions } from './method.ts';

/**
 * RPC that checks whether the caller's ACL token permits each of several actions, such as `submit-job on namespace
 * prod`. Returns an allow or deny decision with its reason for each, in order. Anonymous callers are not shown rules.
 */
export const ACL_May = method('ACL.May', open, {
  request: struct('ACLMayRequest', { Actions: list(str), ...queryOptions }),
  reply: struct('ACLMayResponse', {
    Answers: list(ACLExplanation),
    /** Always null. It once listed the names of management tokens, which the caller may not read. */
    Grantors: list(str),
    ...queryMeta,
  }),
});

/** One way in which a token, task or policy can perform an action. */
export const ACLAccess = struct('ACLAccess', {
  /**
   * `direct`, or for reading a variable also `task` (it can run or enter a task that may read it) and `node` (it can run
   * unconfined processes on a node).
   */
  Via: str,
  /** For an indirect way: the capabilities that open it, and their namespace. */
  Capabilities: list(str),
  Namespace: str,
  /** The policy and block that grant it. The policy is '' for a management token, and for a task's own variables. */
  Policy: str,
  Block: str,
});
export interface ACLAccess extends Static<typeof ACLAccess> {}

/** Whether there are only indirect ways to perform an action. */
export const isIndirect = (ways: readonly ACLAccess[] | null): boolean =>
  (ways?.[0]?.Via ?? 'direct') !== 'direct';

const Holder = struct('ACLWhoToken', {
  AccessorID: str,
  Name: str,
  Type: str,
  /** Null if the token never expires. */
  ExpirationTime: ptr(time),
  /** The policy that allows the action. Empty for a management token. */
  Policy: str,
  /** The direct way comes first. */
  Access: list(ACLAccess),
});
/**
 * The answer to who may perform an action, such as submitting a job in a namespace: the ACL tokens, roles and policies
 * that permit it.
 */
export const ACLWho = struct('ACLWho', {
  Needed: str,
  Tokens: list(Holder),
  /** The tasks whose workload identity allows it. */
  Tasks: list(
    struct('ACLWhoTask', { Namespace: str, JobID: str, Group: str, Task: str, Access: list(ACLAccess) }),
  ),
  /** Whether there are more tokens or tasks than those listed. */
  More: bool,
  Roles: list(str),
  /** Those of `Roles` that give only indirect access. */
  IndirectRoles: list(str),
  /** Those that allow the action on their own. With Job set, only for the tasks of `namespace/job`. */
  Policies: list(struct('ACLWhoPolicy', { Name: str, Block: str, Job: str, Access: list(ACLAccess) })),
});
/** The ACL tokens, roles and policies that permit a given action, such as submitting a job in a namespace. */
export interface ACLWho extends Static<typeof ACLWho> {}

/**
 * RPC that lists the ACL tokens, roles and policies that permit a given action, such as `submit-job on namespace prod`.
 */
export const ACL_Who = method('ACL.Who', readsShared('operator:audit-read', 'list'), {
  request: struct('ACLWhoRequest', { Action: str, ...queryOptions }),
  reply: struct('ACLWhoResponse', { Who: ptr(ACLWho), ...queryMeta }),
});

/** The result of validating ACL rules: errors, warnings and what each rule grants. */
export const ACLPolicyCheck = struct('ACLPolicyCheck', {
  /** The parse error with line and column, or '' if the policy is valid. */
  Problem: str,
  Warnings: list(str),
  /** Each block, with its capabilities expanded. */
  Rules: list(struct('ACLPolicyRule', { Block: str, Line: int, Grants: list(str) })),
  /** For each action, whether the policy alone allows it. */
  Answers: list(ACLExplanation),
});
export interface ACLPolicyCheck extends Static<typeof ACLPolicyCheck> {}

/** Parses and checks an ACL policy without storing it. */
export const ACL_CheckPolicy = method('ACL.CheckPolicy', readsShared('none'), {
  request: struct('ACLPolicyCheckRequest', { Rules: str, Actions: list(str), ...queryOptions }),
  reply: struct('ACLPolicyCheckResponse', { Check: ptr(ACLPolicyCheck), ...queryMeta }),
});
