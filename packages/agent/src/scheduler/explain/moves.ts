// SPDX-License-Identifier: MPL-2.0
// Simulates a drain: where allocations would be placed if they left their nodes now.

import type { Allocation, Node } from '@serai/api';
import type { SlicedWork } from '#base';
import { findTaskGroup } from '#model';
import type { SchedulerDeps } from '../contract.ts';
import { newFleet } from '../fleet/fleet.ts';
import type { StateView } from '../fleet/state-view.ts';
import { Placer } from '../placer.ts';
import { overlayState } from '../state-overlay.ts';
import { type CapacityReport, explainNextPlacement } from './capacity.ts';

/**
 * The input of a node drain simulation: the allocations to move, the nodes that accept no new ones, and the cluster
 * state.
 */
export interface MoveRequest {
  readonly state: StateView;
  readonly deps: Pick<SchedulerDeps, 'random' | 'nowNs' | 'region'>;
  readonly allocs: readonly Allocation[];
  /** IDs of the nodes that accept no new allocations. */
  readonly leaving: ReadonlySet<string>;
  /** Whether others may be preempted, if the scheduler's settings allow that. */
  readonly preempts?: boolean;
}

/** Where one allocation would be placed in a simulated drain, or why it fits nowhere. */
export interface Move {
  readonly alloc: Allocation;
  /** The target node, or undefined if the allocation fits nowhere. */
  readonly to: Node | undefined;
  /** why none does */
  readonly room: CapacityReport | undefined;
}

/**
 * Simulates where allocations would be placed if they left their nodes. Each uses the capacity that earlier ones left.
 */
export function* simulateMoves({
  state,
  deps,
  allocs,
  leaving,
  preempts,
}: MoveRequest): SlicedWork<readonly Move[]> {
  const view = without(state, leaving);
  const fleet = newFleet();
  let placed: [row: number, alloc: Allocation][] = [];
  const moves: Move[] = [];
  for (const ofJob of byJob(allocs)) {
    const [{ Namespace: namespace, JobID }] = ofJob;
    const jobAllocs = view.allocsIncludingPurged(namespace, JobID);
    const placer = new Placer({
      state: view,
      deps: { ...deps, fleet },
      evalId: '',
      namespace,
      jobAllocs,
      ...(!preempts && { preempts: false }),
    });
    for (const [row, alloc] of placed) placer.proposal.place(row, alloc);
    // Those that have moved must not count toward their quota twice.
    for (const { alloc, to } of moves) if (to) placer.proposal.stop(alloc);
    for (const alloc of ofJob) placer.proposal.stop(alloc);
    const full = new Map<string, CapacityReport>();
    for (const alloc of ofJob) moves.push(moveOf(alloc, { placer, state: view, jobAllocs, full }));
    // With those of the jobs before it.
    placed = [...placer.proposal.placed()];
    yield;
  }
  return moves;
}

function moveOf(
  alloc: Allocation,
  world: {
    readonly placer: Placer;
    readonly state: StateView;
    readonly jobAllocs: readonly Allocation[];
    /** groups for which there is no room, and why */
    readonly full: Map<string, CapacityReport>;
  },
): Move {
  const { placer, state, full } = world;
  const { Job: job, Name: name } = alloc;
  const group = findTaskGroup(job, alloc.TaskGroup);
  if (!job || !group) return { alloc, to: undefined, room: undefined };
  const known = full.get(group.Name);
  if (known) return { alloc, to: undefined, room: known };
  const outcome = placer.place({ job, group, name, row: {} });
  if (outcome.kind === 'placed') return { alloc, to: state.node(outcome.alloc.NodeID), room: undefined };
  const room = explainNextPlacement({ job, group, name }, world);
  full.set(group.Name, room);
  return { alloc, to: undefined, room };
}

function byJob(allocs: readonly Allocation[]): [Allocation, ...Allocation[]][] {
  const jobs = new Map<string, [Allocation, ...Allocation[]]>();
  for (const alloc of allocs) {
    const key = JSON.stringify([alloc.Namespace, alloc.JobID]);
    const known = jobs.get(key);
    if (known) known.push(alloc);
    else jobs.set(key, [alloc]);
  }
  return [...jobs.values()];
}

/** The same state, but that these nodes are ineligible. */
function without(state: StateView, leaving: ReadonlySet<string>): StateView {
  const seen = (node: Node): Node =>
    leaving.has(node.ID) ? { ...node, SchedulingEligibility: 'ineligible' } : node;
  return overlayState(state, {
    *nodes() {
      for (const node of state.nodes()) yield seen(node);
    },
    node: (id) => {
      const node = state.node(id);
      return node && seen(node);
    },
  });
}
