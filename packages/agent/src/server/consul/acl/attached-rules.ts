// SPDX-License-Identifier: MPL-2.0
// The Consul-style rules of region tokens and tasks: catalog policies that apply by their names, and rules that follow from
// the region's own policies.

import { type Authorizer, allows, type ConsulRuleSet, type Rule } from '#consul';
import { findTaskGroup, requestsConsulToken } from '#model';
import { jobKeyPrefix, type StateReader } from '#state';
import type { Principal } from '../../authz/principal.ts';

/**
 * Returns `serai-tasks-<namespace>`, the name of the Consul ACL policy that, if it exists, applies automatically to all
 * tasks of a namespace.
 */
export const taskPolicyName = (namespace: string): string => `serai-tasks-${namespace}`;

/**
 * Returns the names of the Consul ACL policies that, if they exist, apply automatically to a Nomad-style ACL token or a
 * task: `serai-policy-<name>` for each of its Nomad-style policies, and `serai-tasks-<namespace>` for a task.
 */
export function attachedPolicyNames({ namespace, policies = [] }: Principal): readonly string[] {
  const extending = policies.map((policy) => `serai-policy-${policy}`);
  return namespace === undefined ? extending : [taskPolicyName(namespace), ...extending];
}

/**
 * Returns the Consul ACL rules that a caller's Nomad-style permissions imply: one that may read nodes or agents in the
 * Nomad-compatible API may also read them in the Consul-compatible API.
 */
export function impliedRules({ acl }: Principal): readonly ConsulRuleSet[] {
  const rules = (['node', 'agent'] as const)
    .filter((on) => acl.allows({ on, access: 'read' }))
    .map((on): Rule => ({ on, name: '', isPrefix: true, level: 'read', block: `${on}_prefix ""`, line: 0 }));
  return rules.length > 0 ? [{ name: 'policies of the region', rules }] : [];
}

/**
 * Extends a task's Consul ACL permissions with read and list access to its own job's KV prefix,
 * `serai/jobs/<namespace>/<job>/`. No rule can take that access away.
 */
export function withJobKeys<A extends Authorizer>(authorizer: A, { namespace, jobId }: Principal): A {
  if (namespace === undefined || jobId === undefined) return authorizer;
  const prefix = jobKeyPrefix(namespace, jobId);
  // Stored keys, and the templates of stored jobs, may have the ID as it is. Denying them would empty a listing.
  const unescaped = /%2[5F]/.test(jobId) ? prefix : `serai/jobs/${namespace}/${jobId}/`;
  const key: Authorizer['key'] = (path) => {
    const level = authorizer.key(path);
    return (path.startsWith(prefix) || path.startsWith(unescaped)) && !allows(level, 'list') ? 'list' : level;
  };
  return { ...authorizer, key };
}

/** Returns the KV prefix that a caller may write as its job's own. Only a task with a `consul` block has one. */
export function writablePrefixOf(state: StateReader, { id, claims }: Principal): string | undefined {
  if (!claims) return undefined;
  const tasks = findTaskGroup(state.alloc(id)?.Job ?? null, claims.group)?.Tasks;
  const hasBlock = tasks?.some((task) => task.Name === claims.task && requestsConsulToken(task));
  return hasBlock ? jobKeyPrefix(claims.namespace, claims.jobId) : undefined;
}

/** Returns the rule that lets a task write its job's keys. As with any rule, a more specific one wins. */
export function ownKeyRules(name: string): ConsulRuleSet {
  const block = `key_prefix ${JSON.stringify(name)}`;
  return {
    name: "the task's consul block",
    rules: [{ on: 'key', name, isPrefix: true, level: 'write', block, line: 0 }],
  };
}
