// SPDX-License-Identifier: MPL-2.0
// Node.Register and Node.UpdateStatus: client registration and heartbeats.

import { type Evaluation, heldByOther, type Node, Node_Register, Node_UpdateStatus } from '@serai/api';
import { AppError } from '#base';
import { computeNodeClass, isClientTerminal, isNomadNode } from '#model';
import type { RpcContext } from '#rpc';
import { looksLikeToken } from '#secrets';
import { type NodeEventInput, type StateReader, type Tx, upsertNode } from '#state';
import { type Args, type Endpoint, endpoint, type Reply } from '../core/endpoint.ts';
import { type Stamp, stampFor } from '../core/stamp.ts';
import { isDifferentAgent, rejectDuplicateAgent } from './clients/duplicate-agent.ts';
import { claimMigratedNode, rejectForeignNode } from './clients/foreign-node.ts';
import type { NodeContext } from './context.ts';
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

const refused = (text: string): AppError => new AppError('invalid', text, { status: 500 });

/** Validates the node in a registration request, with Nomad's errors in Nomad's order. */
export function checkRegistration(node: Node | null): Node {
  if (!node) throw refused('missing node for client registration');
  if (node.ID === '') throw refused('missing node ID for client registration');
  if (node.Datacenter === '') throw refused('missing datacenter for client registration');
  if (node.Name === '') throw refused('missing node name for client registration');
  if (Object.keys(node.Attributes ?? {}).length === 0) {
    throw refused('missing attributes for client registration');
  }
  if (node.SecretID === '') throw refused('missing node secret ID for client registration');
  if (node.NodePool === 'all' || !/^[A-Za-z0-9_-]{0,128}$/.test(node.NodePool)) {
    throw refused(`invalid node pool: invalid name ${JSON.stringify(node.NodePool)}`);
  }
  if (node.Status !== '') checkStatus(node.Status);
  return node;
}

function checkStatus(status: string): void {
  if (!nodeStatuses.includes(status)) throw refused(`invalid status ${JSON.stringify(status)} for node`);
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
    checkIntroduction(context, { node: given, token: args.AuthToken }, rpc);
  }
  await rejectDuplicateAgent(context, given, rpc);
  const stamp = stampFor(context);
  const { index, result: evals } = await context.writes.write('register node', (tx) =>
    registerNode(tx, given, stamp()),
  );
  if (!args.Forwarded) rpc.bindNode(given.ID);
  // Registering proves that the node is alive, whatever its status. Its next heartbeat updates the status.
  const ttlMs = resetHeartbeat(context, given.ID);
  // A client of Nomad 1.11 authenticates with what it gets here, in place of the identity from its old servers.
  const credential = isNomadNode(given) &&
    looksLikeToken(args.AuthToken) && { SignedIdentity: given.SecretID };
  return { ...nodeResponse(context, { index, ttlMs, evals }), NodeModifyIndex: index, ...credential };
}

/** An imported client that still runs Nomad gets more time, so that its tasks survive while an operator replaces its agent. */
function resetHeartbeat({ store, heartbeats }: NodeContext, nodeId: string): number {
  const node = store.snapshot().node(nodeId);
  return heartbeats.reset(nodeId, { awaitsReplacement: node?.Imported === true && isNomadNode(node) });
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
  const node: Node = {
    ...reported,
    ...(existing?.Imported && { Imported: true }),
    // A known node keeps the status that its heartbeats gave it.
    Status: existing?.Status ?? given.Status,
    StatusDescription: existing?.StatusDescription ?? given.StatusDescription,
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
  if (nodeId === '') throw refused('missing node ID for client status update');
  checkStatus(wanted);
  const snapshot = context.store.snapshot();
  const node = snapshot.node(nodeId);
  if (!node) throw new AppError('not-found', 'node not found', { status: 500 });
  if (isDifferentAgent(node, args.Instance)) throw new AppError('conflict', heldByOther, { status: 500 });
  await claimMigratedNode(context, nodeId, args.AuthToken);
  if (!args.Forwarded) rpc.bindNode(nodeId);
  // Most heartbeats change nothing and must cost no write.
  const changed =
    nextNodeStatus(snapshot, node, wanted) === node.Status
      ? { index: 0, evals: [] }
      : await changeStatus(context, nodeId, wanted);
  const stored = context.store.snapshot().node(nodeId);
  const ttlMs = stored === undefined || stored.Status === 'down' ? 0 : resetHeartbeat(context, nodeId);
  const SignedIdentity = renewedNodeIdentity(context, args);
  return {
    ...nodeResponse(context, { ...changed, ttlMs }),
    ...(SignedIdentity && { SignedIdentity }),
    SchedulingEligibility: stored?.SchedulingEligibility ?? '',
  };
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
    return changeNodeStatus(tx, { nodeId, status, ...eventOf(node, status, at) }, at);
  });
  return { index, evals };
}

/** Returns a node's status after a heartbeat. A returning node is ready only once it has reported its allocations. */
export function nextNodeStatus(state: StateReader, node: Node, wanted: string): string {
  if (wanted !== 'ready' || node.Status === 'ready') return wanted;
  if (node.LastAllocUpdateIndex >= node.LastMissedHeartbeatIndex) return 'ready';
  const mustReport = state.allocsByNode(node.ID).some((alloc) => !isClientTerminal(alloc));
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
