// SPDX-License-Identifier: MPL-2.0
// Finds who can run raw_exec tasks, and thereby control a node, without a management token.

import { type ContextGrant, type Job, nodeSupports } from '@serai/api';
import type { Acl } from '#acl';
import {
  allowsDriver,
  allowsPool,
  confinesTenants,
  enableDriversCommand,
  grantsRawExec,
  isDriverUsable,
  usesRawExec,
} from '#model';
import {
  abbreviateNames,
  type ClusterFacts,
  confineTenantsCommand,
  disableRawExecCommand,
  type RawExecExposure,
} from '#posture';
import { aclRoleByName, isTokenExpired, rolesOf, type StateReader, type TaskAccess } from '#state';
import { AclCache } from '../authz/acl-cache.ts';
import { versionsInUse } from '../core/versions-in-use.ts';

type Reach = Omit<RawExecExposure, 'submitters'>;

/** Namespaces whose jobs can be placed on a node that runs their raw_exec tasks unconfined. Nodes that are down count: they may come back. */
function reachingNamespaces(state: StateReader): Reach[] {
  const usable = [...state.nodes()].filter((node) => isDriverUsable('raw_exec', node));
  const unconfining = usable.filter((node) => !nodeSupports(node, 'confinedRawExec'));
  const pools = [...new Set(usable.map(({ NodePool }) => NodePool))];
  return [...state.list('namespaces')].flatMap((namespace) => {
    const isConfined = confinesTenants(state.schedulerConfig(), namespace.Name);
    // A job in the built-in pool "all" can be placed on any node.
    const allowed = new Set(
      pools.filter((pool) => allowsPool(namespace, 'all') || allowsPool(namespace, pool)),
    );
    const hasDriver = isConfined ? grantsRawExec(namespace) : allowsDriver(namespace, 'raw_exec');
    if (!hasDriver) return [];
    const nodes = (isConfined ? unconfining : usable).filter(({ NodePool }) => allowed.has(NodePool));
    return nodes.length > 0 ? [{ namespace: namespace.Name, nodes: nodes.map(({ Name }) => Name) }] : [];
  });
}

/**
 * Namespaces that deny or confine new raw_exec jobs but still have unconfined ones. These keep running and being rescheduled, and their
 * variables, artifacts and dispatch payloads decide what they run.
 */
function namespacesWithRemainingJobs(state: StateReader, reaching: readonly Reach[]): Reach[] {
  const usable = [...state.nodes()].filter((node) => isDriverUsable('raw_exec', node));
  const nodes = usable.map(({ Name }) => Name);
  if (nodes.length === 0) return [];
  const reported = new Set(reaching.map(({ namespace }) => namespace));
  const allConfine = usable.every((node) => nodeSupports(node, 'confinedRawExec'));
  const hasFormerUser = ({ Namespace, ConfinedUsers }: Job): boolean =>
    (ConfinedUsers ?? []).some(
      (user) => !state.namespace(Namespace)?.Capabilities?.AllowedUsers?.includes(user),
    );
  const isExposed = (job: Job): boolean =>
    usesRawExec(job) && (!(job.ConfinedAs && allConfine) || hasFormerUser(job));
  const remaining = state
    .jobs()
    .filter((job) => !reported.has(job.Namespace) && runnableVersions(state, job).some(isExposed));
  return [...Map.groupBy(remaining, ({ Namespace }) => Namespace)].map(([namespace, jobs]) => ({
    namespace,
    nodes,
    remainingJobs: jobs.map(({ ID }) => ID),
  }));
}

/** Returns the versions of a job that are in use, or that its namespace lets a deployer start again or revert to. */
function runnableVersions(state: StateReader, job: Job): readonly Job[] {
  const namespace = state.namespace(job.Namespace);
  const revivable =
    namespace && allowsDriver(namespace, 'raw_exec')
      ? state.jobVersions(job.Namespace, job.ID).filter(({ NodePool }) => allowsPool(namespace, NodePool))
      : [];
  return [...versionsInUse(state, job), ...revivable];
}

const submitting = ['submit-job', 'register-job'] as const;

const maySubmit = (acl: Acl, namespace: string): boolean =>
  submitting.some((capability) => acl.allows({ on: 'namespace', namespace, capability }));

/** Returns the capabilities that each allow an unconfined raw_exec process on one of today's nodes. */
export function nodeControllingAccess(state: StateReader): TaskAccess[] {
  if (![...state.nodes()].some((node) => isDriverUsable('raw_exec', node))) return [];
  const ofSubmitters = reachingNamespaces(state).flatMap(({ namespace }) =>
    submitting.map((capability): TaskAccess => ({ on: 'namespace', namespace, capability })),
  );
  const ofOperators = [...state.list('namespaces')]
    .filter((namespace) => allowsDriver(namespace, 'raw_exec'))
    .map(({ Name }): TaskAccess => ({ on: 'namespace', namespace: Name, capability: 'alloc-node-exec' }));
  return [...ofSubmitters, ...ofOperators];
}

/** Returns the names of the ACL policies that an invitation grants, directly or through roles. */
export function grantedPolicies(state: StateReader, { Policies, Roles }: ContextGrant): string[] {
  const ofRoles = (Roles ?? []).flatMap((name) => aclRoleByName(state, name)?.Policies ?? []);
  return [...(Policies ?? []), ...ofRoles.map(({ Name }) => Name)];
}

/** Everyone who holds policies or can get them by logging in, with the names of those policies. */
function* policyHolders(state: StateReader, nowMs: number): Generator<readonly [string, readonly string[]]> {
  yield ['anonymous requests', ['anonymous']];
  for (const token of state.list('aclTokens')) {
    if (token.Type === 'management' || isTokenExpired(token, nowMs)) continue;
    const ofRoles = rolesOf(state, token).flatMap(({ Policies }) => (Policies ?? []).map(({ Name }) => Name));
    const name = `token ${token.AccessorID.slice(0, 8)}${token.Name ? ` ${JSON.stringify(token.Name)}` : ''}`;
    yield [name, [...(token.Policies ?? []), ...ofRoles]];
  }
  for (const { Grant, Expires } of state.list('joinTokens'))
    if (Grant && Date.parse(Expires) > nowMs)
      yield [`invitation of ${Grant.Name}`, grantedPolicies(state, Grant)];
  const policies = [...state.list('aclPolicies')];
  for (const { Name, JobACL } of policies) if (JobACL?.Namespace) yield [`tasks with policy ${Name}`, [Name]];
  for (const { AuthMethod, BindType, BindName } of state.list('aclBindingRules')) {
    // A bind name that interpolates a claim can match any name with the same prefix.
    const [prefix = '', claim] = BindName.split('${');
    const isBound = ({ Name }: { readonly Name: string }): boolean =>
      claim === undefined ? Name === BindName : Name.startsWith(prefix);
    const who = `logins with ${AuthMethod}`;
    if (BindType === 'policy') for (const { Name } of policies.filter(isBound)) yield [who, [Name]];
    if (BindType === 'role')
      for (const { Policies } of [...state.list('aclRoles')].filter(isBound))
        yield [who, (Policies ?? []).map(({ Name }) => Name)];
  }
}

/** Lists the namespaces in which callers without a management token can run raw_exec tasks, with the nodes and callers. */
export function rawExecExposures(state: StateReader, nowMs: number): RawExecExposure[] {
  const open = reachingNamespaces(state);
  const reaching = [...open, ...namespacesWithRemainingJobs(state, open)];
  if (reaching.length === 0) return [];
  const aclCache = new AclCache();
  const holders = Map.groupBy(policyHolders(state, nowMs), ([, policies]) => aclCache.of(state, policies));
  return reaching.flatMap((reach) => {
    const names = [...holders].flatMap(([acl, all]) =>
      maySubmit(acl, reach.namespace) ? all.map(([name]) => name) : [],
    );
    return names.length > 0 ? [{ ...reach, submitters: [...new Set(names)] }] : [];
  });
}

/** Lists the namespaces that allow raw_exec in confined jobs, each with the command that withdraws that permission. */
export function rawExecGrants(state: StateReader): NonNullable<ClusterFacts['rawExecGrants']> {
  return [...state.list('namespaces')].filter(grantsRawExec).map((namespace) => {
    const drivers = namespace.Capabilities?.EnabledTaskDrivers ?? [];
    // Replace raw_exec instead of removing it, since an empty list would allow every other driver.
    const others = drivers.map((name) => (name === 'raw_exec' ? 'exec' : name));
    return { namespace: namespace.Name, withdrawal: enableDriversCommand(namespace, others) };
  });
}

/**
 * Returns a warning if a set of ACL policies allows running raw_exec tasks, and thereby taking control of a node.
 * `subject` names the policy or token in the message.
 */
export function rawExecWarnings(state: StateReader, subject: string, policies: readonly string[]): string[] {
  const acl = new AclCache().of(state, policies);
  const reached = reachingNamespaces(state).filter(({ namespace }) => maySubmit(acl, namespace));
  const [first] = reached;
  if (!first)
    return namespacesWithRemainingJobs(state, [])
      .filter(({ namespace }) => maySubmit(acl, namespace))
      .map(
        ({ namespace, remainingJobs = [] }) =>
          `${subject} can influence what the unconfined raw_exec job ${abbreviateNames(remainingJobs)} in namespace ${namespace} runs, which gives control of its nodes. Keep such jobs in a namespace of their own`,
      );
  const namespaces = abbreviateNames(reached.map(({ namespace }) => namespace));
  const nodes = abbreviateNames([...new Set(reached.flatMap(({ nodes }) => nodes))]);
  const remedy = confinesTenants(state.schedulerConfig(), first.namespace)
    ? `Only a Serai agent that runs as root confines such tasks. Disable the driver in each namespace: ${disableRawExecCommand(first.namespace)}`
    : `Confine such tasks: ${confineTenantsCommand}`;
  return [
    `${subject} allows raw_exec tasks in namespace ${namespaces}, which gives full control of node ${nodes}. ${remedy}`,
  ];
}
