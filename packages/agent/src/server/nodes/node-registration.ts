// SPDX-License-Identifier: MPL-2.0
// Node.Register and Node.UpdateStatus: client registration and heartbeats.

import { type Evaluation, heldByOther, type Node, Node_Register, Node_UpdateStatus } from '@serai/api';
import { AppError, rejected500 } from '#base';
import { computeNodeClass, isClientTerminal, isNomadNode, wasResumed } from '#model';
import type { RpcContext } from '#rpc';
import { looksLikeToken } from '#secrets';
import {
  clusterMetadata,
  isNodeAlive,
  type NodeEventInput,
  type StateReader,
  type Tx,
  upsertNode,
} from '#state';
import { serverIdOf } from '../cluster/node-server.ts';
import { type Args, type Endpoint, endpoint, type Reply } from '../core/endpoint.ts';
import { type Stamp, stampFor } from '../core/stamp.ts';
import { isDifferentAgent, rejectDuplicateAgent } from './clients/duplicate-agent.ts';
import { claimMigratedNode, rejectForeignNode, rejectForeignTasks } from './clients/foreign-node.ts';
import { rejectOldAgent, rejectOldRegistration } from './clients/old-agent.ts';
import type { NodeContext } from './context.ts';
import { abandonIfExpelled, abandonIfRebooted, isNodeAwaited, resumeLostAllocs } from './lost-allocs.ts';
import { replaceMovedAllocs } from './moved-allocs.ts';
import { nodeDescriptions } from './node-descriptions.ts';
import { changesPlacement, nodeEvaluations, transitionNeedsEvaluation } from './node-evaluations.ts';
import { renewedNodeIdentity } from './node-identity.ts';
import { checkIntroduction } from './node-introduction.ts';
import { nodeResponse } from './node-response.ts';
import { changeNodeStatus } from './node-status.ts';

/** The `Subsystem` of node events about registration, heartbeats and eligibility. */
export const clusterSubsystem = 'Cluster';

/** Returns the RPC endpoints for client registration and heartbeats. */
export function nodeRegistrationEndpoints(context: NodeContext): readonly Endpoint[] {
  return [
    endpoint(Node_Register, (args, rpc) => register(context, args, rpc)),
    endpoint(Node_UpdateStatus, (args, rpc) => updateStatus(context, args, rpc)),
  ];
}

const nodeStatuses = ['initializing', 'ready', 'down', 'disconnected'];

/** Validates the node in a registration request, with Nomad's errors in Nomad's order. */
export function checkRegistration(node: Node | null): Node {
  if (!node) throw rejected500('missing node for client registration');
  if (node.ID === '') throw rejected500('missing node ID for client registration');
  if (node.Datacenter === '') throw rejected500('missing datacenter for client registration');
  if (node.Name === '') throw rejected500('missing node name for client registration');
  if (Object.keys(node.Attributes ?? {}).length === 0) {
    throw rejected500('missing attributes for client registration');
  }
  if (node.SecretID === '') throw rejected500('missing node secret ID for client registration');
  if (node.NodePool === 'all' || !/^[A-Za-z0-9_-]{0,128}$/.test(node.NodePool)) {
    throw rejected500(`invalid node pool: invalid name ${JSON.stringify(node.NodePool)}`);
  }
  if (node.Status !== '') checkStatus(node.Status);
  return node;
}

function checkStatus(status: string): void {
  if (!nodeStatuses.includes(status)) throw rejected500(`invalid status ${JSON.stringify(status)} for node`);
}

async function register(
  context: NodeContext,
  args: Args<typeof Node_Register>,
  rpc: RpcContext,
): Promise<Reply<typeof Node_Register>> {
  const given = withDefaults(checkRegistration(args.Node));
  const state = context.store.snapshot();
  if (!state.node(given.ID)) {
    rejectForeignNode(state, given, args.AuthToken);
    rejectForeignTasks(state, given, args.TasksOfCluster ?? '');
    checkIntroduction(context, { node: given, token: args.AuthToken }, rpc);
  }
  await rejectDuplicateAgent(context, given, rpc);
  await rejectOldAgent(context, given);
  const { index, evals } = await context.heartbeats.whileServing(given.ID, () =>
    storeRegistration(context, given, args.HostAddresses ?? []),
  );
  if (!args.Forwarded) rpc.bindNode(given.ID);
  // Registering proves that the node is alive, whatever its status. Its next heartbeat updates the status.
  const ttlMs = resetHeartbeat(context, given.ID);
  // A client of Nomad 1.11 authenticates with what it gets here, in place of the identity from its old servers.
  const credential = isNomadNode(given) &&
    looksLikeToken(args.AuthToken) && { SignedIdentity: given.SecretID };
  const ClusterID = clusterMetadata(state)?.ClusterID;
  return {
    ...nodeResponse(context, { index, ttlMs, evals }),
    NodeModifyIndex: index,
    ...credential,
    ...(ClusterID !== undefined && { ClusterID }),
  };
}

/** Stores a node. `addresses` are those of its machine, or empty if its agent does not report them. */
async function storeRegistration(
  context: NodeContext,
  given: Node,
  addresses: readonly string[],
): Promise<{ index: number; evals: readonly Evaluation[] }> {
  const stamp = stampFor(context);
  const present = new Set(addresses);
  const { region } = context.options;
  const { index, result } = await context.writes.write('register node', (tx) => {
    const at = stamp();
    const evals = [...resumeAtRegistration(tx, given, region, at), ...registerNode(tx, given, at)];
    const moved = present.size > 0 ? replaceMovedAllocs(tx, given, { present, region, stamp: at }) : 0;
    return { evals, moved };
  });
  if (result.moved > 0)
    context.log.info('node has a new address: replacing allocations', {
      node_id: given.ID,
      allocs: result.moved,
    });
  return { index, evals: result.evals };
}

/**
 * Brings back a node that allocations await, without waiting for its heartbeat. A restarted agent requests their
 * addresses and identities, and sends their services, as soon as it is registered.
 */
function resumeAtRegistration(tx: Tx, given: Node, region: string, stamp: Stamp): Evaluation[] {
  const node = tx.node(given.ID);
  if (node?.SecretID !== given.SecretID) return [];
  abandonIfExpelled(tx, node, stamp);
  if (!isNodeAlive(node)) abandonIfRebooted(tx, node, given, stamp);
  if (!isNodeAwaited(tx, node)) return [];
  resumeLostAllocs(tx, node, region, stamp);
  const event = { message: 'Node re-registered', subsystem: clusterSubsystem, timestamp: stamp.nowIso };
  return changeNodeStatus(tx, { nodeId: node.ID, status: 'initializing', event }, stamp);
}

/** An imported client that still runs Nomad gets more time, so that its tasks survive while an operator replaces its agent. */
function resetHeartbeat({ store, heartbeats, engine }: NodeContext, nodeId: string): number {
  const state = store.snapshot();
  const node = state.node(nodeId);
  if (node?.Imported === true && isNomadNode(node)) return heartbeats.reset(nodeId, 'nomad');
  const isServer = engine.shared === true && node !== undefined && serverIdOf(state, node) !== undefined;
  return heartbeats.reset(nodeId, isServer ? 'server' : 'client');
}

function withDefaults(given: Node): Node {
  const completed: Node = {
    ...given,
    Status: given.Status === '' ? 'initializing' : given.Status,
    SchedulingEligibility: given.SchedulingEligibility === '' ? 'eligible' : given.SchedulingEligibility,
    NodePool: given.NodePool === '' ? 'default' : given.NodePool,
  };
  return { ...completed, ComputedClass: computeNodeClass(completed) };
}

/** Stores a registering node in a cluster state transaction, and returns the evaluations that this created. */
export function registerNode(tx: Tx, given: Node, stamp: Stamp): Evaluation[] {
  const existing = tx.node(given.ID);
  const { Imported: _, ...reported } = given;
  const description = existing?.StatusDescription ?? given.StatusDescription;
  const node: Node = {
    ...reported,
    ...(existing?.Imported && { Imported: true }),
    // A known node keeps the status that its heartbeats gave it.
    Status: existing?.Status ?? given.Status,
    StatusDescription: Object.values<string>(nodeDescriptions).includes(description) ? '' : description,
    // An imported node has no secret until its first registration here, whose time `withNodeSecret` needs.
    StatusUpdatedAt: existing?.SecretID ? existing.StatusUpdatedAt : Math.floor(stamp.nowMs / 1000),
  };
  const changesOffer = existing !== undefined && node.Status === 'ready' && changesPlacement(existing, node);
  const evals =
    changesOffer || transitionNeedsEvaluation(existing?.Status, node.Status)
      ? nodeEvaluations(tx, node, stamp)
      : [];
  upsertNode(tx, { node, evals, nowIso: stamp.nowIso });
  return evals;
}

async function updateStatus(
  context: NodeContext,
  args: Args<typeof Node_UpdateStatus>,
  rpc: RpcContext,
): Promise<Reply<typeof Node_UpdateStatus>> {
  const { NodeID: nodeId, Status: wanted } = args;
  if (nodeId === '') throw rejected500('missing node ID for client status update');
  checkStatus(wanted);
  const snapshot = context.store.snapshot();
  const node = snapshot.node(nodeId);
  if (!node) throw new AppError('not-found', 'node not found', { status: 500 });
  if (isDifferentAgent(node, args.Instance))
    throw new AppError('conflict', heldByOther, { status: 500, reason: 'node-identity-in-use' });
  await claimMigratedNode(context, nodeId, args.AuthToken);
  if (args.Stopping) return await recordStop(context, nodeId, args.Stopping);
  rejectOldRegistration(node);
  if (!args.Forwarded) rpc.bindNode(nodeId);
  // Most heartbeats change nothing and must cost no write.
  const changed =
    nextNodeStatus(snapshot, node, wanted) === node.Status
      ? { index: 0, evals: [] }
      : await context.heartbeats.whileServing(nodeId, () => changeStatus(context, nodeId, wanted));
  const stored = context.store.snapshot().node(nodeId);
  const ttlMs = stored === undefined || stored.Status === 'down' ? 0 : resetHeartbeat(context, nodeId);
  const SignedIdentity = renewedNodeIdentity(context, args);
  return {
    ...nodeResponse(context, { ...changed, ttlMs }),
    ...(SignedIdentity && { SignedIdentity }),
    SchedulingEligibility: stored?.SchedulingEligibility ?? '',
  };
}

/** Handles an agent's last heartbeat. The reason is stored, because the agent may be that of the leader. */
async function recordStop(
  context: NodeContext,
  nodeId: string,
  reason: string,
): Promise<Reply<typeof Node_UpdateStatus>> {
  if (reason !== 'restart' && reason !== 'reset')
    throw rejected500(`invalid reason ${JSON.stringify(reason)} for stopping`);
  const stamp = stampFor(context);
  const { index, result: restarts } = await context.writes.write('update node status', (tx) => {
    const node = tx.node(nodeId);
    if (node && reason === 'reset')
      changeNodeStatus(tx, { nodeId, status: 'down', description: nodeDescriptions.reset }, stamp());
    if (reason === 'reset' || node?.Status !== 'ready') return false;
    tx.put('nodes', { ...node, StatusDescription: nodeDescriptions.restarting, ModifyIndex: tx.index });
    return true;
  });
  if (restarts) context.heartbeats.reset(nodeId, 'restarting');
  return nodeResponse(context, { index, ttlMs: 0, evals: [] });
}

async function changeStatus(
  context: NodeContext,
  nodeId: string,
  wanted: string,
): Promise<{ index: number; evals: readonly Evaluation[] }> {
  const stamp = stampFor(context);
  const { index, result: evals } = await context.writes.write('update node status', (tx) => {
    const node = tx.node(nodeId);
    if (!node) throw new AppError('not-found', 'node not found', { status: 500 });
    const status = nextNodeStatus(tx, node, wanted);
    if (status === node.Status) return [];
    const at = stamp();
    if (status === 'ready' || status === 'initializing')
      resumeLostAllocs(tx, node, context.options.region, at);
    return changeNodeStatus(tx, { nodeId, status, ...eventOf(node, status, at) }, at);
  });
  return { index, evals };
}

/** Returns a node's status after a heartbeat. A returning node is ready only once it has reported its allocations. */
export function nextNodeStatus(state: StateReader, node: Node, wanted: string): string {
  if (wanted !== 'ready' || node.Status === 'ready') return wanted;
  if (node.LastAllocUpdateIndex >= node.LastMissedHeartbeatIndex) return 'ready';
  const mustReport = state
    .allocsByNode(node.ID)
    .some((alloc) => !isClientTerminal(alloc) && !wasResumed(alloc));
  return mustReport ? 'initializing' : 'ready';
}

function eventOf(node: Node, status: string, stamp: Stamp): { event?: NodeEventInput } {
  if (node.Status !== 'down' && node.Status !== 'disconnected') return {};
  if (status === 'down' || status === 'disconnected') return {};
  return {
    event: {
      message: 'Node reregistered by heartbeat',
      subsystem: clusterSubsystem,
      timestamp: stamp.nowIso,
    },
  };
}
