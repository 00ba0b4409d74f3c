// SPDX-License-Identifier: MPL-2.0
// Splits a large plan into slices, so that it doesn't block the event loop. A node's changes stay in one slice, and the
// deployment is in the first. Each slice is checked and written separately, in order, so small writes can come between them
// and readers may see a partial plan. After a crash the open evaluation runs again and places the rest. If an allocation and
// its replacement are in different slices, the stop holds even if the replacement is rejected; the evaluation places another.

import type { Allocation } from '@serai/api';
import type { Plan } from '#model';

/** Target number of allocations in each slice of a large scheduler plan. Each takes about 20 us of event loop time. */
export const sliceRows = 200;

interface Slice {
  readonly nodeUpdate: Map<string, readonly Allocation[]>;
  readonly nodeAllocation: Map<string, readonly Allocation[]>;
  readonly nodePreemptions: Map<string, readonly Allocation[]>;
}

const kinds = ['nodeUpdate', 'nodeAllocation', 'nodePreemptions'] as const;

/**
 * Splits a scheduler's plan into slices of about `maxAllocs` allocations, so that applying it doesn't block the event
 * loop. Small and all-at-once plans stay whole.
 */
export function splitPlan(plan: Plan, maxAllocs = sliceRows): readonly Plan[] {
  const most = Math.min(sliceRows, maxAllocs);
  if (plan.allAtOnce || rowsIn(plan) <= most) return [plan];
  const slices: Slice[] = [];
  let rows = most;
  for (const nodeId of nodesOf(plan)) {
    const onNode = kinds.reduce((sum, kind) => sum + (plan[kind].get(nodeId)?.length ?? 0), 0);
    if (rows + onNode > most) {
      slices.push({ nodeUpdate: new Map(), nodeAllocation: new Map(), nodePreemptions: new Map() });
      rows = 0;
    }
    rows += onNode;
    const slice = slices.at(-1);
    for (const kind of kinds) {
      const allocs = plan[kind].get(nodeId);
      if (allocs) slice?.[kind].set(nodeId, allocs);
    }
  }
  const named = namedFollowups(plan);
  return slices.map((slice, at) => {
    const own = namedFollowups(slice);
    const followups = plan.followups.filter(({ ID }) => own.has(ID) || (at === 0 && !named.has(ID)));
    if (at === 0) return { ...plan, ...slice, followups };
    return { ...plan, ...slice, followups, deployment: null, deploymentUpdates: [] };
  });
}

function rowsIn(plan: Plan): number {
  let rows = 0;
  for (const kind of kinds) for (const allocs of plan[kind].values()) rows += allocs.length;
  return rows;
}

function nodesOf(plan: Plan): ReadonlySet<string> {
  const nodes = new Set<string>();
  for (const kind of kinds) for (const nodeId of plan[kind].keys()) nodes.add(nodeId);
  return nodes;
}

/** Returns the IDs of the follow-up evaluations that a plan's allocations refer to. They are written together. */
function namedFollowups(plan: Pick<Plan, 'nodeUpdate' | 'nodeAllocation'>): ReadonlySet<string> {
  const named = new Set<string>();
  for (const byNode of [plan.nodeUpdate, plan.nodeAllocation])
    for (const allocs of byNode.values()) for (const alloc of allocs) named.add(alloc.FollowupEvalID);
  return named;
}
