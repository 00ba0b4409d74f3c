// SPDX-License-Identifier: MPL-2.0
// Posture.*: the security audit. It collects every agent's configuration and reports findings.

import { type AgentFacts, Posture_Agent, Posture_Report } from '@serai/api';
import { AppError } from '#base';
import { type ClusterFacts, postureReport } from '#posture';
import type { RpcContext } from '#rpc';
import type { StateReader } from '#state';
import { rawExecExposures } from '../acl/raw-exec.ts';
import { callTargetAgent } from '../cluster/agent-endpoints.ts';
import { type Args, type Endpoint, endpoint } from '../core/endpoint.ts';
import { catalogFacts } from './catalog-facts.ts';
import { auditInputFromState } from './cluster-facts.ts';
import type { PostureContext } from './context.ts';

/** Maximum number of agents that the security audit queries concurrently. */
const maxConcurrentAgents = 32;
/** Timeout for one agent's part of the security audit, which includes probing its own ports, in milliseconds. */
const agentTimeoutMs = 4_000;

/** Returns the RPC endpoints of the security audit. */
export function postureEndpoints(context: PostureContext): readonly Endpoint[] {
  return [
    endpoint(Posture_Agent, async (args, rpc) => {
      const elsewhere = await callTargetAgent(context, { method: Posture_Agent, args, rpc });
      if (elsewhere) return elsewhere.reply as { readonly Facts: AgentFacts | null };
      return { Facts: (await context.agentFacts?.(rpc.signal)) ?? null };
    }),
    endpoint(Posture_Report, async (args, rpc) => {
      const state = context.store.snapshot();
      const agents = await queryAgents(context, { args, rpc });
      const { region } = context.options;
      const Report = postureReport({
        ...auditInputFromState(state),
        ...tenantFacts(context, state),
        ...agents,
        region,
        nowMs: context.clock.nowMs(),
      });
      context.metrics.gauge('nomad.posture.score', Report.Score);
      return { Report, Index: state.index, LastContact: 0, KnownLeader: true, NextToken: '' };
    }),
  ];
}

function tenantFacts(
  { authorizer, catalogTokenResolver, options, vaults, clock }: PostureContext,
  state: StateReader,
): Pick<ClusterFacts, 'catalog' | 'identityVaults' | 'rawExecExposures'> {
  const identityVaults = vaults.all
    .filter(({ auth }) => auth.kind === 'identity')
    .map(({ name, server }) => ({ name, address: server.address }));
  // Without ACLs there are no tenants, and another check reports that.
  if (!authorizer.enabled) return { identityVaults };
  const nowMs = clock.nowMs();
  const catalog = options.catalog ? catalogFacts(state, catalogTokenResolver, nowMs) : undefined;
  return { identityVaults, catalog, rawExecExposures: rawExecExposures(state, nowMs) };
}

type AgentResults = Pick<ClusterFacts, 'agents' | 'silent'>;

/** The report request, whose token is used to query the agents. */
interface Call {
  readonly args: Args<typeof Posture_Report>;
  readonly rpc: RpcContext;
}

/** Queries servers first, since a node may also be a server. */
async function queryAgents(context: PostureContext, call: Call): Promise<AgentResults> {
  const { region, name, serverId } = context.options;
  const others = context.servers.livePeers.filter((peer) => peer.region === region);
  const servers = [
    { name, ServerID: serverId },
    ...others.map((peer) => ({ name: peer.name, ServerID: peer.id })),
  ];
  const first = await queryAll(context, call, servers);
  const known = new Set(first.agents.map(({ NodeID }) => NodeID));
  const nodes = [...context.store.snapshot().list('nodes')]
    .filter(({ ID, Status }) => Status === 'ready' && !known.has(ID))
    .map(({ ID, Name }) => ({ name: Name, NodeID: ID }));
  const second = await queryAll(context, call, nodes);
  return { agents: [...first.agents, ...second.agents], silent: [...first.silent, ...second.silent] };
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
  { args, rpc }: Call,
  target: Target,
): Promise<AgentFacts | null> {
  const { ServerID = '', NodeID = '' } = target;
  if (ServerID === context.options.serverId) return (await context.agentFacts?.(rpc.signal)) ?? null;
  const timeout = new AbortController();
  const timer = context.clock.after(agentTimeoutMs, () =>
    timeout.abort(new AppError('timeout', `it did not respond within ${agentTimeoutMs / 1000} s`)),
  );
  try {
    const signal = AbortSignal.any([rpc.signal, timeout.signal]);
    const asked = { ...args, ServerID, NodeID, SecretID: '' };
    const found = await callTargetAgent(context, {
      method: Posture_Agent,
      args: asked,
      rpc: { ...rpc, signal },
    });
    return (found?.reply as { readonly Facts: AgentFacts | null } | undefined)?.Facts ?? null;
  } finally {
    timer.cancel();
  }
}
