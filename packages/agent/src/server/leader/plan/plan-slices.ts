// SPDX-License-Identifier: MPL-2.0
// A large plan is written in slices, so that a plan of thousands of allocations does not hold the event loop. What happens
// on a node is in one slice; the deployment is in the first one. The slices keep their order, and each is a write of its own,
// checked on the rows of its moment: small writes come between them, a reader may see the first half of a plan, and after a crash
// the evaluation, which is still open, is processed again and finds what is missing. Of an allocation and its replacement
// in different slices the stop always holds: with the replacement refused, the evaluation goes on and places another.

import type { Allocation } from '@serai/api';
import type { Plan } from '#model';

/** Rows of one slice; the changes on one node are never divided. Larger: longer turns of the event loop (about 20 us a row). */
export const sliceRows = 200;

interface Slice {
  readonly nodeUpdate: Map<string, readonly Allocation[]>;
  readonly nodeAllocation: Map<string, readonly Allocation[]>;
  readonly nodePreemptions: Map<string, readonly Allocation[]>;
}

const kinds = ['nodeUpdate', 'nodeAllocation', 'nodePreemptions'] as const;

/** The plan itself when it is small, or all or nothing. `maxAllocs`: of one write on the engine. */
export function slicesOf(plan: Plan, maxAllocs = sliceRows): readonly Plan[] {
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

/** Evaluations that its allocations wait for: they are written with the allocations that name them. */
function namedFollowups(plan: Pick<Plan, 'nodeUpdate' | 'nodeAllocation'>): ReadonlySet<string> {
  const named = new Set<string>();
  for (const byNode of [plan.nodeUpdate, plan.nodeAllocation])
    for (const allocs of byNode.values()) for (const alloc of allocs) named.add(alloc.FollowupEvalID);
  return named;
}
