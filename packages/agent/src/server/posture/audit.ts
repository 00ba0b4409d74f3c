// SPDX-License-Identifier: MPL-2.0
// The security audit: collects every agent's configuration, and checks it together with the state.

import { type AgentFacts, make, Posture_Agent, Posture_AgentForServer, type PostureReport } from '@serai/api';
import { AppError } from '#base';
import { ingressHostProblem } from '#ingress';
import { confinesNetwork, usesNodeAccess } from '#model';
import { type ClusterFacts, postureReport } from '#posture';
import { ingressSettingsRow, type StateReader } from '#state';
import { rawExecExposures, rawExecGrants } from '../acl/raw-exec.ts';
import { callNode } from '../cluster/to-node.ts';
import { recentLeftovers } from '../core/dependents.ts';
import { unfinishedCaRotation, unfinishedLockouts } from '../keyring/unfinished-lockouts.ts';
import { hasRelyingParties } from '../keyring/withdrawal.ts';
import { auditInputFromState, catalogFacts } from './cluster-facts.ts';
import type { PostureContext } from './context.ts';
import { MisplacedAllocFinder } from './misplaced-allocs.ts';

/** Maximum number of agents that the security audit queries concurrently. */
export const maxConcurrentAgents = 32;
/** Timeout for one agent's part of the security audit, which includes probing its own ports, in milliseconds. */
const agentTimeoutMs = 4_000;

/** Runs the security checks on a region's state and the settings of its agents. A caller that repeats them keeps `misplaced`. */
export function auditCluster(
  context: PostureContext,
  state: StateReader,
  agents: AgentResults,
  misplaced = new MisplacedAllocFinder(),
): PostureReport {
  const report = postureReport({
    ...auditInputFromState(state),
    ...tenantFacts(context, state),
    unfinishedLockouts: unfinishedLockouts(state, hasRelyingParties(context)),
    unfinishedRotations: unfinishedCaRotation(state),
    unreservedHosts: unreservedHosts(state),
    openPorts: [...state.list('openPorts')],
    ...agents,
    misplacedAllocs: misplaced.find(state),
    region: context.options.region,
    nowMs: context.clock.nowMs(),
  });
  context.metrics.gauge('nomad.posture.score', report.Score);
  return report;
}

/** Collects the security settings of a region's agents with the server's own certificate instead of a user's token. */
export function queryAgentsAsServer(context: PostureContext, signal: AbortSignal): Promise<AgentResults> {
  return queryAgents(context, { ask: askAsServer(context), signal });
}

/** Returns the facts of one agent, with the server's own certificate. */
export function queryAgentAsServer(
  context: PostureContext,
  target: Omit<Target, 'name'>,
  signal: AbortSignal,
): Promise<AgentFacts | null> {
  return queryAgent(context, { ask: askAsServer(context), signal }, target);
}

function askAsServer(context: PostureContext): AskAgent {
  const from = Posture_AgentForServer;
  return async (target, signal) => {
    const args = make(from.request, { ...target, Region: context.options.region, AllowStale: true });
    const peer = context.servers.livePeers.find(({ id }) => id === target.ServerID);
    if (peer) return await context.calls.to(peer).call(from, args, { signal });
    return await callNode(context, { nodeId: target.NodeID, from, to: Posture_Agent, args, rpc: { signal } });
  };
}

function openNetworkJobs(state: StateReader): string[] | undefined {
  if (confinesNetwork(state.schedulerConfig())) return undefined;
  return [...state.jobs()]
    .filter((job) => job.ConfinedAs && job.ParentID === '' && !job.Stop)
    .filter((job) => job.TaskGroups?.some(({ Networks }) => (Networks?.[0]?.Mode || 'host') === 'host'))
    .map(({ Namespace, ID }) => `${Namespace}/${ID}`);
}

function tenantFacts(
  { authorizer, catalogTokenResolver, options, vaults, clock }: PostureContext,
  state: StateReader,
): Pick<
  ClusterFacts,
  | 'catalog'
  | 'confinesTenants'
  | 'exemptNamespaces'
  | 'identityVaults'
  | 'rawExecExposures'
  | 'rawExecGrants'
  | 'unconfinedJobs'
  | 'openNetworkJobs'
  | 'leftovers'
> {
  const identityVaults = vaults.all
    .filter(({ auth }) => auth.kind === 'identity')
    .map(({ name, server }) => ({ name, address: server.address }));
  // Without ACLs there are no tenants, and another check reports that.
  if (!authorizer.enabled) return { identityVaults };
  const nowMs = clock.nowMs();
  const confinesTenants = state.schedulerConfig().ConfineTenants === true;
  const catalog = options.catalog ? catalogFacts(state, catalogTokenResolver, nowMs) : undefined;
  return {
    identityVaults,
    catalog,
    rawExecExposures: rawExecExposures(state, nowMs),
    rawExecGrants: rawExecGrants(state),
    openNetworkJobs: openNetworkJobs(state),
    leftovers: recentLeftovers(state),
    confinesTenants,
    exemptNamespaces: state.schedulerConfig().ExemptNamespaces ?? {},
    ...(!confinesTenants && {
      unconfinedJobs: [...state.jobs()]
        .filter((job) => job.ParentID === '' && !job.Stop && usesNodeAccess(job))
        .map(({ Namespace, ID }) => `${Namespace}/${ID}`),
    }),
  };
}

/** The security settings that a region's agents reported, and the agents that did not respond. */
export type AgentResults = Pick<ClusterFacts, 'agents' | 'silent'>;

/** Asks one other agent for its settings. */
type AskAgent = (
  target: { readonly ServerID: string; readonly NodeID: string },
  signal: AbortSignal,
) => Promise<unknown>;

interface Call {
  readonly ask: AskAgent;
  /** Whether the agents also list their machines' ports. */
  readonly withPorts?: boolean;
  readonly signal: AbortSignal;
}

/** Collects the security settings of a region's agents. Servers are asked first, since a node may also be a server. */
export async function queryAgents(context: PostureContext, call: Call): Promise<AgentResults> {
  const { region, name, serverId } = context.options;
  const others = context.servers.livePeers.filter((peer) => peer.region === region);
  const servers = [
    { name, ServerID: serverId },
    ...others.map((peer) => ({ name: peer.name, ServerID: peer.id })),
  ];
  const first = await queryAll(context, call, servers);
  const known = new Set(first.agents.map(({ NodeID }) => NodeID));
  const nodes = [...context.store.snapshot().list('nodes')].filter(({ ID }) => !known.has(ID));
  const ready = nodes
    .filter(({ Status }) => Status === 'ready')
    .map(({ ID, Name }) => ({ name: Name, NodeID: ID }));
  const second = await queryAll(context, call, ready);
  // These can't be asked, but may still run tasks and hold the cluster's keys.
  const unreachable = [
    ...context.servers.members
      .filter(({ status }) => status === 'failed')
      .map(({ name }) => ({ name, error: 'its server has failed' })),
    ...nodes
      .filter(({ Status }) => Status === 'down' || Status === 'disconnected')
      .map(({ Name, Status }) => ({ name: Name, error: `its node is ${Status}` })),
  ];
  return {
    agents: [...first.agents, ...second.agents],
    silent: [...first.silent, ...second.silent, ...unreachable],
  };
}

interface Target {
  readonly name: string;
  readonly ServerID?: string;
  readonly NodeID?: string;
}

async function queryAll(
  context: PostureContext,
  call: Call,
  targets: readonly Target[],
): Promise<AgentResults> {
  const agents: AgentFacts[] = [];
  const silent: { name: string; error: string }[] = [];
  const waiting = [...targets];
  const work = async (): Promise<void> => {
    for (let target = waiting.shift(); target; target = waiting.shift()) {
      const { name } = target;
      await queryAgent(context, call, target).then(
        (facts) =>
          facts ? agents.push(facts) : silent.push({ name, error: 'it did not report its configuration' }),
        (error: unknown) => silent.push({ name, error: AppError.from(error).message }),
      );
    }
  };
  await Promise.all(Array.from({ length: Math.min(maxConcurrentAgents, targets.length) }, work));
  return { agents, silent };
}

async function queryAgent(
  context: PostureContext,
  { ask, signal, withPorts }: Call,
  target: Omit<Target, 'name'>,
): Promise<AgentFacts | null> {
  const { ServerID = '', NodeID = '' } = target;
  if (ServerID === context.options.serverId) return (await context.agentFacts?.(signal, withPorts)) ?? null;
  const timeout = new AbortController();
  const timer = context.clock.after(agentTimeoutMs, () =>
    timeout.abort(new AppError('timeout', `it did not respond within ${agentTimeoutMs / 1000} s`)),
  );
  try {
    const reply = await ask({ ServerID, NodeID }, AbortSignal.any([signal, timeout.signal]));
    return (reply as { readonly Facts: AgentFacts | null } | undefined)?.Facts ?? null;
  } finally {
    timer.cancel();
  }
}

function unreservedHosts(state: StateReader): NonNullable<ClusterFacts['unreservedHosts']> {
  const settings = { ...ingressSettingsRow(state).Settings, RequireReservation: true };
  return [...state.list('ingressHosts')].filter(
    ({ Name, Namespace: namespace }) =>
      namespace !== 'default' &&
      ingressHostProblem(Name, { namespace, holder: namespace, settings }) !== undefined,
  );
}
