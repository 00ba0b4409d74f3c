// SPDX-License-Identifier: MPL-2.0
// Node.*: what an operator does to a node: evaluate, drain, eligibility, purge.

import {
  type DrainStrategy,
  type Evaluation,
  type Node,
  Node_BatchDeregister,
  Node_Deregister,
  Node_Evaluate,
  Node_UpdateDrain,
  Node_UpdateEligibility,
  writes,
  zeroTime,
} from '@serai/api';
import { AppError } from '#base';
import { type StateReader, type Tx, updateNodeDrain, updateNodeEligibility, upsertEvals } from '#state';
import { type Args, type Endpoint, endpoint, type Reply } from '../core/endpoint.ts';
import { type Stamp, stampFor } from '../core/stamp.ts';
import type { NodeContext } from './context.ts';
import { cancelPendingMoves } from './drain/start-first.ts';
import { nodeEvaluations } from './node-evaluations.ts';
import { clusterSubsystem } from './node-registration.ts';
import { evalFields, nodeResponse } from './node-response.ts';
import { purgeNodes } from './node-status.ts';

/** The `Subsystem` of node events about drains. */
const drainSubsystem = 'Drain';

/** Maximum number of nodes that one request may purge. */
const maxDeregisteredNodes = 1_000;

/** Returns the RPC endpoints that evaluate, drain and purge nodes and set their eligibility. */
export function nodeOperationEndpoints(context: NodeContext): readonly Endpoint[] {
  const _operator = writes('node:write', 'none');
  return [
    endpoint(Node_Evaluate, (args) => evaluate(context, args)),
    endpoint(Node_UpdateDrain, (args, { guard }) => {
      // A node may drain itself before it shuts down (`drain_on_shutdown`).
      const { kind, id } = guard.caller;
      if (kind === 'node' && id !== args.NodeID) guard.require('node:write');
      return updateDrain(context, args);
    }),
    endpoint(Node_UpdateEligibility, (args) => updateEligibility(context, args)),
    endpoint(Node_Deregister, (args) => deregister(context, [args.NodeID])),
    endpoint(Node_BatchDeregister, (args) => deregister(context, args.NodeIDs ?? [])),
  ];
}

function knownNode(state: StateReader, nodeId: string): Node {
  const node = state.node(nodeId);
  if (!node) throw new AppError('not-found', 'node not found', { status: 500 });
  return node;
}

async function evaluate(
  context: NodeContext,
  args: Args<typeof Node_Evaluate>,
): Promise<Reply<typeof Node_Evaluate>> {
  const stamp = stampFor(context);
  const { index, result } = await context.writes.write('evaluate node', (tx) => {
    const node = knownNode(tx, args.NodeID);
    const evals = nodeEvaluations(tx, node, stamp());
    upsertEvals(tx, evals);
    return { evals, nodeIndex: node.ModifyIndex };
  });
  const answer = nodeResponse(context, { index, ttlMs: 0, evals: result.evals });
  return { ...answer, NodeModifyIndex: result.nodeIndex };
}

async function updateDrain(
  context: NodeContext,
  args: Args<typeof Node_UpdateDrain>,
): Promise<Reply<typeof Node_UpdateDrain>> {
  const stamp = stampFor(context);
  const { index, result: evals } = await context.writes.write('update node drain', (tx) =>
    changeDrain(tx, args, stamp()),
  );
  return { NodeModifyIndex: index, ...evalFields({ index, evals }), Index: index };
}

/** Returns the evaluations it made. Operation. */
function changeDrain(tx: Tx, args: Args<typeof Node_UpdateDrain>, stamp: Stamp): Evaluation[] {
  const node = knownNode(tx, args.NodeID);
  const drain = args.DrainStrategy && dated(args.DrainStrategy, stamp);
  if (node.DrainStrategy && !drain) cancelPendingMoves(tx, node.ID, stamp.nowNs);
  // Evaluations are only needed if the node becomes eligible again.
  const opens = !drain && args.MarkEligible;
  const evals = opens ? nodeEvaluations(tx, node, stamp) : [];
  updateNodeDrain(tx, {
    nodeId: node.ID,
    drain,
    markEligible: args.MarkEligible,
    meta: args.Meta,
    evals,
    nowIso: stamp.nowIso,
    event: {
      message: drainMessage(node, drain),
      subsystem: drainSubsystem,
      timestamp: stamp.nowIso,
    },
  });
  return evals;
}

/** Sets a drain's start time and absolute deadline. Unlimited (0) and forced (negative) drains get no deadline date. */
function dated(asked: DrainStrategy, stamp: Stamp): DrainStrategy {
  const deadlineMs = stamp.nowMs + asked.Deadline / 1e6;
  const limited = asked.Deadline > 0 && deadlineMs < maxDateMs;
  return {
    ...asked,
    StartedAt: stamp.nowIso,
    ForceDeadline: limited ? new Date(deadlineMs).toISOString() : zeroTime,
  };
}

/** The last instant that a Date can hold, in Unix milliseconds. */
const maxDateMs = 8.64e15;

function drainMessage(node: Node, drain: DrainStrategy | null): string {
  if (!drain) return 'Node drain disabled';
  return node.DrainStrategy ? 'Node drain strategy updated' : 'Node drain strategy set';
}

async function updateEligibility(
  context: NodeContext,
  args: Args<typeof Node_UpdateEligibility>,
): Promise<Reply<typeof Node_UpdateEligibility>> {
  const { Eligibility: eligibility } = args;
  if (eligibility !== 'eligible' && eligibility !== 'ineligible') {
    throw new AppError('invalid', `invalid scheduling eligibility ${JSON.stringify(eligibility)}`, {
      status: 500,
    });
  }
  const stamp = stampFor(context);
  const { index, result: evals } = await context.writes.write('update node eligibility', (tx) => {
    const at = stamp();
    const node = knownNode(tx, args.NodeID);
    const opens = node.SchedulingEligibility !== eligibility && eligibility === 'eligible';
    const made = opens ? nodeEvaluations(tx, node, at) : [];
    updateNodeEligibility(tx, {
      nodeId: node.ID,
      eligibility,
      evals: made,
      event: {
        message: `Node marked as ${eligibility} for scheduling`,
        subsystem: clusterSubsystem,
        timestamp: at.nowIso,
      },
    });
    return made;
  });
  return { NodeModifyIndex: index, ...evalFields({ index, evals }), Index: index };
}

async function deregister(
  context: NodeContext,
  nodeIds: readonly string[],
): Promise<Reply<typeof Node_Deregister>> {
  if (nodeIds.length === 0)
    throw new AppError('invalid', 'missing node IDs for client deregistration', { status: 500 });
  if (nodeIds.length > maxDeregisteredNodes) {
    throw new AppError(
      'limit',
      `too many nodes in one request: ${nodeIds.length} (the limit is ${maxDeregisteredNodes})`,
    );
  }
  const ids = [...new Set(nodeIds)];
  const stamp = stampFor(context);
  const { index, result: evals } = await context.writes.write('deregister nodes', (tx) => {
    const nodes = ids.map((id) => knownNode(tx, id));
    return purgeNodes(tx, nodes, stamp());
  });
  for (const id of ids) context.heartbeats.clear(id);
  return { ...nodeResponse(context, { index, ttlMs: 0, evals }), NodeModifyIndex: index };
}
