// SPDX-License-Identifier: MPL-2.0
// Node.*: what an operator does to a node: evaluate, eligibility, purge.

import {
  type Node,
  Node_BatchDeregister,
  Node_Deregister,
  Node_Evaluate,
  Node_UpdateEligibility,
} from '@serai/api';
import { AppError } from '#base';
import { type StateReader, updateNodeEligibility, upsertEvals } from '#state';
import { type Args, type Endpoint, endpoint, type Reply } from '../core/endpoint.ts';
import { stampFor } from '../core/stamp.ts';
import type { NodeContext } from './context.ts';
import { nodeEvaluations } from './node-evaluations.ts';
import { clusterSubsystem } from './node-registration.ts';
import { evalFields, nodeResponse } from './node-response.ts';
import { purgeNodes } from './node-status.ts';

/** Maximum number of nodes that one request may purge. */
const maxDeregisteredNodes = 1_000;

/** Returns the RPC endpoints that evaluate and purge nodes and set their eligibility. */
export function nodeOperationEndpoints(context: NodeContext): readonly Endpoint[] {
  return [
    endpoint(Node_Evaluate, (args) => evaluate(context, args)),
    endpoint(Node_UpdateEligibility, (args) => updateEligibility(context, args)),
    endpoint(Node_Deregister, (args) => deregister(context, [args.NodeID])),
    endpoint(Node_BatchDeregister, (args) => deregister(context, args.NodeIDs ?? [])),
  ];
}

/** Returns a node. @throws AppError `not-found`, with the status that Nomad gives it */
export function knownNode(state: StateReader, nodeId: string): Node {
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
