// SPDX-License-Identifier: MPL-2.0
// Changes a node's status together with its evaluations and lost allocations, in one commit.

import { type Allocation, allocStateField, type Evaluation, type Node } from '@serai/api';
import { isClientTerminal, isServerTerminal } from '#model';
import {
  deleteNodes,
  type NodeEventInput,
  type StateReader,
  type Tx,
  updateNodeStatus,
  upsertPlanResults,
} from '#state';
import type { Stamp } from '../core/stamp.ts';
import { nodeEvaluations, transitionNeedsEvaluation } from './node-evaluations.ts';

/** A node's new status. Without a description, the current one stays. */
interface StatusChange {
  readonly nodeId: string;
  readonly status: string;
  readonly description?: string;
  readonly event?: NodeEventInput;
}

/** Changes a node's status in a cluster state transaction, and returns the evaluations that this created. */
export function changeNodeStatus(tx: Tx, change: StatusChange, stamp: Stamp): Evaluation[] {
  const { nodeId, status } = change;
  const node = tx.node(nodeId);
  const evals =
    node && transitionNeedsEvaluation(node.Status, status)
      ? nodeEvaluations(tx, { ...node, Status: status }, stamp)
      : [];
  updateNodeStatus(tx, { ...change, updatedAt: Math.floor(stamp.nowMs / 1000), evals });
  if (status === 'down') markAllocsLost(tx, unconfirmedStoppedAllocs(tx, nodeId), stamp);
  return evals;
}

/** Deletes nodes in a cluster state transaction, and returns the evaluations that replace their allocations. */
export function purgeNodes(tx: Tx, nodes: readonly Node[], stamp: Stamp): Evaluation[] {
  const evals = nodes.flatMap((node) => nodeEvaluations(tx, node, stamp, { isRemoved: true }));
  const ids = nodes.map(({ ID }) => ID);
  for (const id of ids) markAllocsLost(tx, unconfirmedStoppedAllocs(tx, id), stamp);
  deleteNodes(tx, ids, evals);
  return evals;
}

/** Returns a node's allocations that the server has stopped but the client has not confirmed. */
export function unconfirmedStoppedAllocs(state: StateReader, nodeId: string): Allocation[] {
  return state.allocsByNode(nodeId).filter((alloc) => isServerTerminal(alloc) && !isClientTerminal(alloc));
}

/**
 * Sets the client status of already stopped allocations to `lost` in a cluster state transaction, which no scheduler
 * would do.
 */
export function markAllocsLost(tx: Tx, allocs: readonly Allocation[], stamp: Stamp): void {
  if (allocs.length === 0) return;
  const lost = allocs.map((alloc) => ({
    ...alloc,
    ClientStatus: 'lost',
    ClientDescription: 'alloc is lost since its node is down',
    AllocStates: [
      ...(alloc.AllocStates ?? []),
      { Field: allocStateField.clientStatus, Value: 'lost', Time: stamp.nowIso },
    ],
  }));
  const nothing = new Map<string, readonly Allocation[]>();
  upsertPlanResults(tx, {
    result: {
      nodeUpdate: new Map([['', lost]]),
      nodeAllocation: nothing,
      nodePreemptions: nothing,
      deployment: null,
      deploymentUpdates: [],
    },
    job: null,
    evalId: '',
    nowNs: stamp.nowNs,
  });
}
