// SPDX-License-Identifier: MPL-2.0
// The endpoints that start and cancel a node's drain, with or without its volumes.

import {
  Backup_Drain,
  type DrainStrategy,
  type Evaluation,
  type Node,
  Node_UpdateDrain,
  zeroTime,
} from '@serai/api';
import { AppError } from '#base';
import { type Tx, updateNodeDrain } from '#state';
import type { BackupContext } from '../backup/context.ts';
import { queueOperation } from '../backup/writes.ts';
import { type Args, type Endpoint, endpoint, type Reply } from '../core/endpoint.ts';
import { hasRebootDrain } from '../core/reboot-turn.ts';
import { type Stamp, stampFor } from '../core/stamp.ts';
import { drainedVolumes } from '../moves/requests.ts';
import type { NodeContext } from '../nodes/context.ts';
import { nodeEvaluations } from '../nodes/node-evaluations.ts';
import { knownNode } from '../nodes/node-operations.ts';
import { evalFields } from '../nodes/node-response.ts';
import { startOperation } from '../operations/start.ts';
import { evaluateFailedUpdates } from './drainer.ts';
import { cancelPendingMoves } from './start-first.ts';
import { cancelVolumeDrains, drainArgs, volumeDrain } from './volume-drain.ts';

/** The `Subsystem` of node events about drains. */
const drainSubsystem = 'Drain';

/** Returns the endpoints that start and cancel drains. */
export function drainEndpoints(context: NodeContext & BackupContext): readonly Endpoint[] {
  const { store } = context;
  return [
    endpoint(Node_UpdateDrain, (args, { guard }) => {
      // A node may drain itself before it shuts down (`drain_on_shutdown`).
      const { kind, id } = guard.caller;
      if (kind === 'node' && id !== args.NodeID) guard.require('node:write');
      return updateDrain(context, args);
    }),
    endpoint(Backup_Drain, ({ Drain }, { guard }) => {
      const allowed = drainedVolumes(context, guard, Drain.NodeID);
      const node = store.snapshot().node(Drain.NodeID);
      if (!node) throw new AppError('not-found', 'node not found');

      const request = {
        kind: volumeDrain,
        namespace: '',
        description: `drain of node ${node.Name} with its volumes`,
        locks: [`node/${node.ID}`],
        args: drainArgs(store.snapshot(), Drain, allowed),
        by: guard.caller,
      };
      return queueOperation(context, (tx, stamp) => startOperation(tx, request, stamp));
    }),
  ];
}

async function updateDrain(
  context: NodeContext,
  args: Args<typeof Node_UpdateDrain>,
): Promise<Reply<typeof Node_UpdateDrain>> {
  const stamp = stampFor(context);
  const { index, result: evals } = await context.writes.write('update node drain', (tx) => {
    if (!args.DrainStrategy) cancelVolumeDrains(tx, args.NodeID);
    return changeDrain(tx, args, stamp());
  });
  return { NodeModifyIndex: index, ...evalFields({ index, evals }), Index: index };
}

/** Starts, changes or cancels a node's drain. Returns the evaluations that it made. */
export function changeDrain(
  tx: Tx,
  args: Pick<Args<typeof Node_UpdateDrain>, 'NodeID' | 'DrainStrategy' | 'MarkEligible' | 'Meta'>,
  stamp: Stamp,
): Evaluation[] {
  const node = knownNode(tx, args.NodeID);
  const drain = args.DrainStrategy && withDeadline(args.DrainStrategy, stamp);
  if (node.DrainStrategy && !drain) cancelPendingMoves(tx, node.ID, stamp.nowNs);

  // Evaluations are only needed if the node becomes eligible again.
  const becomesEligible = !drain && args.MarkEligible;
  const evals = becomesEligible ? nodeEvaluations(tx, node, stamp) : [];
  updateNodeDrain(tx, {
    nodeId: node.ID,
    drain,
    markEligible: args.MarkEligible,
    // An operator's drain replaces that of a reboot, and must not inherit its mark.
    meta: args.Meta ?? (drain && hasRebootDrain(node) ? {} : null),
    evals,
    nowIso: stamp.nowIso,
    event: {
      message: drainMessage(node, drain),
      subsystem: drainSubsystem,
      timestamp: stamp.nowIso,
    },
  });

  if (drain) evaluateFailedUpdates(tx, node.ID, stamp);
  return evals;
}

/** Sets a drain's start time and absolute deadline. Unlimited (0) and forced (negative) drains get no deadline date. */
function withDeadline(asked: DrainStrategy, stamp: Stamp): DrainStrategy {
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
