// SPDX-License-Identifier: MPL-2.0
// Agent.*: logs, profiles, host details and certificates of this server, another server or a node.

import {
  Agent_Host,
  Agent_Monitor,
  Agent_MonitorExport,
  Agent_Profile,
  AgentTls_Status,
  type RpcMethod,
  type StreamMethod,
} from '@serai/api';
import { AppError } from '#base';
import {
  noDiagnostics,
  type RpcContext,
  type RpcStream,
  serveHost,
  serveLogExport,
  serveMonitor,
  serveProfile,
} from '#rpc';
import type { CoreContext } from '../core/context.ts';
import {
  type Endpoint,
  endpoint,
  type Reply,
  type StreamEndpoint,
  streamEndpoint,
} from '../core/endpoint.ts';
import type { ClusterContext } from './context.ts';
import type { Peer } from './peers.ts';
import { copyFrames } from './pipe.ts';
import { callNode, streamNode } from './to-node.ts';

type RoutingContext = CoreContext & Pick<ClusterContext, 'calls' | 'servers'>;

/** Returns the RPC endpoints for an agent's profiles, host details and TLS status. */
export function agentEndpoints(context: ClusterContext): readonly Endpoint[] {
  const diagnostics = context.diagnostics ?? noDiagnostics;
  return [
    endpoint(Agent_Profile, async (args, rpc) => {
      const elsewhere = await callTargetAgent(context, { method: Agent_Profile, args, rpc });
      if (elsewhere) return elsewhere.reply as Reply<typeof Agent_Profile>;
      return serveProfile(args, { diagnostics, agentId: context.options.serverId, signal: rpc.signal });
    }),
    endpoint(Agent_Host, async (args, rpc) => {
      const elsewhere = await callTargetAgent(context, { method: Agent_Host, args, rpc });
      if (elsewhere) return elsewhere.reply as Reply<typeof Agent_Host>;
      return serveHost(diagnostics, context.options.serverId);
    }),
    endpoint(AgentTls_Status, async (args, rpc) => {
      const elsewhere = await callTargetAgent(context, { method: AgentTls_Status, args, rpc });
      if (elsewhere) return elsewhere.reply as Reply<typeof AgentTls_Status>;
      return { Status: (await context.tlsStatus?.(rpc.signal)) ?? null };
    }),
  ];
}

/** Returns the streaming endpoints for an agent's live and stored log. */
export function agentStreams(context: ClusterContext): readonly StreamEndpoint[] {
  const diagnostics = context.diagnostics ?? noDiagnostics;
  return [
    streamEndpoint(Agent_Monitor, async (args, stream, rpc) => {
      const remote = await openTarget(context, { method: Agent_Monitor, args, rpc });
      if (remote) return await copyFrames(remote, stream, rpc);
      const signal = AbortSignal.any([rpc.signal, context.stopping]);
      return await serveMonitor(args, stream, { diagnostics, clock: context.clock, signal });
    }),
    streamEndpoint(Agent_MonitorExport, async (args, stream, rpc) => {
      const remote = await openTarget(context, { method: Agent_MonitorExport, args, rpc });
      if (remote) return await copyFrames(remote, stream, rpc);
      const signal = AbortSignal.any([rpc.signal, context.stopping]);
      return await serveLogExport(args, stream, { diagnostics, clock: context.clock, signal });
    }),
  ];
}

interface TargetArgs {
  readonly NodeID: string;
  readonly ServerID: string;
}

/** Forwards a call to the node or server that it targets. Returns undefined if the target is this server. */
export async function callTargetAgent(
  context: RoutingContext,
  call: { readonly method: RpcMethod; readonly args: TargetArgs; readonly rpc: RpcContext },
): Promise<{ readonly reply: unknown } | undefined> {
  const { method, args, rpc } = call;
  const target = targetOf(context, args);
  if (!target) return undefined;
  if (target.kind === 'node') {
    return { reply: await callNode(context, { nodeId: target.id, from: method, to: method, args, rpc }) };
  }
  const { signal } = rpc;
  const forwarded = { ...args, ServerID: target.peer.id, Forwarded: true };
  return { reply: await context.calls.to(target.peer).call(method, forwarded as never, { signal }) };
}

async function openTarget(
  context: RoutingContext,
  {
    method,
    args,
    rpc,
  }: { readonly method: StreamMethod; readonly args: TargetArgs; readonly rpc: RpcContext },
): Promise<RpcStream | undefined> {
  const target = targetOf(context, args);
  if (!target) return undefined;
  if (target.kind === 'node') {
    return await streamNode(context, { nodeId: target.id, from: method, to: method, args, rpc });
  }
  const forwarded = { ...args, ServerID: target.peer.id, Forwarded: true };
  return await context.calls.to(target.peer).stream(method, forwarded, { signal: rpc.signal });
}

type Target =
  | { readonly kind: 'node'; readonly id: string }
  | { readonly kind: 'server'; readonly peer: ServerAddress };

/** Resolves the target. Returns undefined for this server. */
function targetOf(context: RoutingContext, args: TargetArgs): Target | undefined {
  const { NodeID: nodeId, ServerID: serverId } = args;
  if (nodeId !== '' && serverId !== '')
    throw new AppError('invalid', 'Cannot target node and server simultaneously');
  if (nodeId !== '') {
    if (!context.store.snapshot().node(nodeId))
      throw new AppError('not-found', `Unknown node ${JSON.stringify(nodeId)}`);
    return { kind: 'node', id: nodeId };
  }
  const { name, serverId: ownId, region } = context.options;
  if (['', name, `${name}.${region}`, ownId].includes(serverId)) return undefined;
  if (serverId === 'leader') {
    const leader = context.isLeader() ? undefined : context.servers.contact.known;
    return leader && { kind: 'server', peer: { ...leader, region } };
  }
  const peer = context.servers.livePeers.find((each) => isNamed(each, serverId));
  // Nomad responds with 500 here.
  if (!peer) throw new AppError('invalid', `unknown Nomad server ${serverId.slice(0, 100)}`, { status: 500 });
  return { kind: 'server', peer };
}

type ServerAddress = Pick<Peer, 'id' | 'region' | 'address'>;

const isNamed = ({ id, name, region }: Peer, wanted: string): boolean =>
  [id, name].includes(wanted) || name === `${wanted}.${region}`;
