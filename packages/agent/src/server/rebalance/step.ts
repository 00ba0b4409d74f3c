// SPDX-License-Identifier: MPL-2.0
// Starts the moves of a rebalancing plan, for an operator or because a node has returned.

import type { DesiredTransition, Job, Node } from '@serai/api';
import { runCooperatively } from '#base';
import { type Tx, updateAllocDesiredTransition } from '#state';
import type { CoreContext } from '../core/context.ts';
import { type Stamp, stampFor } from '../core/stamp.ts';
import { jobEvaluation } from '../evals/evaluations.ts';
import { acceptsAllocs } from '../nodes/node-evaluations.ts';
import { dueMoves, type GroupPlan, planRebalance } from './plan.ts';

/** How long a node must have been back before allocations move to it automatically, in milliseconds. */
const settleMs = 60_000;
/** How long after its return a node receives automatic moves, in milliseconds. */
const returnWindowMs = 30 * 60_000;

/** Starts the moves that are allowed now. Returns the IDs of the allocations that it marked for migration. */
export async function startMoves(
  context: CoreContext,
  plan: readonly GroupPlan[],
): Promise<ReadonlySet<string>> {
  if (!plan.some(({ status }) => status === 'ready')) return new Set();
  const stamp = stampFor(context);
  const { result } = await context.writes.write('rebalance', (tx) => markMoves(tx, plan, stamp()));
  if (result.size > 0) context.log.info('rebalancing: migrating allocations', { count: result.size });
  return result;
}

function markMoves(tx: Tx, plan: readonly GroupPlan[], stamp: Stamp): Set<string> {
  const transitions = new Map<string, DesiredTransition>();
  const jobs = new Set<Job>();
  for (const each of plan)
    for (const { alloc, to } of dueMoves(tx, each)) {
      jobs.add(each.job);
      transitions.set(alloc.ID, {
        Migrate: true,
        Reschedule: null,
        ForceReschedule: null,
        NoShutdownDelay: null,
        Surge: Boolean(each.group.Migrate?.Surge),
        MoveTo: to.ID,
      });
    }
  const evals = [...jobs].map((job) => jobEvaluation(job, { triggeredBy: 'rebalance' }, stamp));
  updateAllocDesiredTransition(tx, { transitions, evals, nowNs: stamp.nowNs });
  return new Set(transitions.keys());
}

/** Returns the milliseconds since a node joined, came back or was made eligible again. */
function sinceReturnMs(node: Node, nowMs: number): number {
  const event = node.Events?.findLast(({ Subsystem }) => Subsystem === 'Cluster' || Subsystem === 'Drain');
  return nowMs - Math.max(node.StatusUpdatedAt * 1_000, Date.parse(event?.Timestamp ?? '') || 0);
}

/**
 * Takes one step of moving allocations onto returned nodes while `AutoRebalance` is on, and returns whether more may
 * follow. It keeps nothing between steps, so a new leader continues.
 */
export async function rebalanceAutomatically(context: CoreContext, signal: AbortSignal): Promise<boolean> {
  const state = context.store.snapshot();
  if (!state.schedulerConfig().AutoRebalance) return false;
  const nowMs = context.clock.nowMs();
  const returned = [...state.nodes()].filter(
    (node) => acceptsAllocs(node) && sinceReturnMs(node, nowMs) <= returnWindowMs,
  );
  const settled = new Set(
    returned.filter((node) => sinceReturnMs(node, nowMs) >= settleMs).map(({ ID }) => ID),
  );
  if (settled.size > 0) {
    const isTarget = ({ ID }: Node): boolean => settled.has(ID);
    const scope = { region: context.options.region, jobs: state.jobs(), isTarget };
    const plan = await runCooperatively(planRebalance(state, scope));
    if (!signal.aborted) await startMoves(context, plan);
  }
  return returned.length > 0;
}
