// SPDX-License-Identifier: MPL-2.0
// Lists the tokens, jobs, roles and policies that can perform an action, and how.

import { ACLAccess, type ACLWho, isIndirect, type Job, make } from '@serai/api';
import { type Acl, type Decision, denyAll, parseAction, type WorkloadClaims } from '#acl';
import { aclOfPolicy, isTokenExpired, type StateReader } from '#state';
import { AclCache } from '../../authz/acl-cache.ts';
import { versionsInUse } from '../../core/versions-in-use.ts';
import type { AclContext } from '../context.ts';
import { SecretAccess } from '../secret-access.ts';
import { decideAction } from './explain-endpoint.ts';
import { actionsForOperation } from './operation-actions.ts';

/** Maximum number of tokens, and of tasks, that `acl who` lists. It says if there are more. */
const maxListedHolders = 10_000;

interface WhoQuery {
  readonly action: string;
  readonly namespace: string;
  readonly limit?: number;
}

/** Returns the ways in which an ACL can perform the action that was asked for. */
type AccessOf = (acl: Acl) => readonly ACLAccess[];

/** Lists who can perform an action. For reading a variable, that includes those who can get it indirectly. */
export function whoMay(
  { authorizer, clock }: Pick<AclContext, 'authorizer' | 'clock'>,
  state: StateReader,
  { action, namespace, limit = maxListedHolders }: WhoQuery,
): ACLWho {
  const Needed = decideAction(denyAll, action, namespace).needed;
  const accessOf = accessFinder(state, { action, namespace });
  const acls = new AclCache();
  const tokens = [...state.list('aclTokens')].flatMap((token) => {
    const { AccessorID, Type, ExpirationTime, Login } = token;
    // All logins through one auth method can have the same token name.
    const user = Login?.Users?.at(-1);
    const Name = user && !token.Name.includes(user) ? `${token.Name} (${user})` : token.Name;
    const caller = isTokenExpired(token, clock.nowMs()) ? undefined : authorizer.byAccessor(AccessorID);
    const Access = accessOf(caller?.acl ?? denyAll);
    const [first] = Access;
    return caller && first ? [{ AccessorID, Name, Type, ExpirationTime, Policy: first.Policy, Access }] : [];
  });
  const tasks = taskIdentities(state).flatMap((claims) => {
    const Access = accessOf(acls.ofWorkload(state, claims));
    const { namespace: Namespace, jobId: JobID, group: Group, task: Task } = claims;
    return Access.length > 0 ? [{ Namespace, JobID, Group, Task, Access }] : [];
  });
  const Policies = [...state.list('aclPolicies')].flatMap(({ Name, JobACL }) => {
    const Access = accessOf(aclOfPolicy(state, Name));
    const Job = JobACL?.Namespace ? `${JobACL.Namespace}/${JobACL.JobID || '*'}` : '';
    return Access[0] ? [{ Name, Block: Access[0].Block, Job, Access }] : [];
  });
  const roles = [...state.list('aclRoles')].flatMap(({ Name, Policies: linked }) => {
    const access = accessOf(acls.of(state, linked?.map((policy) => policy.Name) ?? []));
    return access.length > 0 ? [{ Name, access }] : [];
  });
  return {
    Needed,
    Tokens: tokens.slice(0, limit),
    Tasks: tasks.slice(0, limit),
    More: tokens.length > limit || tasks.length > limit,
    Roles: roles.map(({ Name }) => Name),
    IndirectRoles: roles.filter(({ access }) => isIndirect(access)).map(({ Name }) => Name),
    Policies,
  };
}

/** Returns a function that lists how an ACL allows an action. A variable may also be readable through other capabilities. */
function accessFinder(state: StateReader, { action, namespace }: WhoQuery): AccessOf {
  const operation = actionsForOperation(action, namespace);
  const need = operation ? operation.need : parseAction(action, namespace);
  const variable = need && 'on' in need && need.on === 'variable' && need.capability === 'read' && need;
  const secrets = new SecretAccess(state);
  const ruleOf = ({ rule }: Decision): Pick<ACLAccess, 'Policy' | 'Block'> => ({
    Policy: rule && state.get('aclPolicies', rule.policy) ? rule.policy : '',
    Block: rule?.block ?? '',
  });
  const direct: AccessOf = (acl) => [
    make(ACLAccess, { Via: 'direct', ...ruleOf(decideAction(acl, action, namespace)) }),
  ];
  const find: AccessOf = (acl) => {
    if (!variable || acl.management) return decideAction(acl, action, namespace).allowed ? direct(acl) : [];
    const ways = secrets.routes(acl, variable).flatMap((route) => {
      if (route.via === 'direct') return direct(acl);
      const { capability, namespace: Namespace } = route.action;
      return [
        { Via: route.via, Capabilities: [capability], Namespace, ...ruleOf(acl.explain(route.action)) },
      ];
    });
    return mergeCapabilities(ways);
  };
  // Many tokens share one compiled ACL.
  const found = new WeakMap<Acl, readonly ACLAccess[]>();
  return (acl) => {
    const access = found.get(acl) ?? find(acl);
    found.set(acl, access);
    return access;
  };
}

/** Merges the ways that differ only in their capabilities. */
function mergeCapabilities(ways: Iterable<ACLAccess>): ACLAccess[] {
  const merged = new Map<string, ACLAccess>();
  for (const way of ways) {
    const key = `${way.Via} ${way.Namespace} ${way.Policy}`;
    const Capabilities = [...(merged.get(key)?.Capabilities ?? []), ...(way.Capabilities ?? [])];
    merged.set(key, { ...way, Capabilities });
  }
  return [...merged.values()];
}

/** Returns the workload identities of all jobs' tasks. A periodic or dispatched job has those of its parent. */
function taskIdentities(state: StateReader): Required<WorkloadClaims>[] {
  const claimsOf = ({ Namespace: namespace, ParentID, ID, TaskGroups }: Job): Required<WorkloadClaims>[] =>
    (TaskGroups ?? []).flatMap(({ Name: group, Tasks }) =>
      (Tasks ?? []).map(({ Name: task }) => ({ namespace, jobId: ParentID || ID, group, task })),
    );
  const all = state.jobs().flatMap((job) => [job, ...versionsInUse(state, job)].flatMap(claimsOf));
  return [...new Map(all.map((claims) => [JSON.stringify(claims), claims])).values()];
}
