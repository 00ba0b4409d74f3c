// SPDX-License-Identifier: MPL-2.0
// Finds the moves that spread a group's allocations evenly over the nodes. Each goes from one of the fullest nodes to a
// node with at least two fewer, so the moves end, and none is undone by a later one.

import { type Allocation, hasCondition, type Job, type Node, type TaskGroup } from '@serai/api';
import type { SlicedWork } from '#base';
import type { SchedulerDeps } from '../contract.ts';
import { newFleet } from '../fleet/fleet.ts';
import type { StateView } from '../fleet/state-view.ts';
import { Placer } from '../placer.ts';
import { type AffinityScorer, affinityScorer } from '../rank/affinity.ts';
import { JobCounts } from '../rank/job-counts.ts';

/** Maximum number of moves in one rebalancing plan. The rest are planned once these are done. */
const maxRebalanceMoves = 500;

/** A group whose allocations may be moved. */
export interface UnevenGroup {
  readonly job: Job;
  readonly group: TaskGroup;
  /** Its running allocations. */
  readonly allocs: readonly Allocation[];
  /** Whether a node may receive them. */
  readonly isTarget: (node: Node) => boolean;
}

/** An allocation, and the node that its replacement should be placed on. */
export interface SpreadMove {
  readonly alloc: Allocation;
  readonly to: Node;
}

/** The input of `planEvenSpread`. */
export interface SpreadRequest {
  readonly state: StateView;
  readonly deps: Pick<SchedulerDeps, 'random' | 'nowNs' | 'region'>;
  readonly groups: readonly UnevenGroup[];
  readonly maxPerGroup: number;
}

/**
 * Returns the moves of each group, in order. A target passes the scheduler's checks without preemption, and suits the
 * group's affinities and spreads no worse than the node that is left. Groups beyond the limit have no entry.
 */
export function* planEvenSpread(request: SpreadRequest): SlicedWork<Map<UnevenGroup, SpreadMove[]>> {
  const { state, deps, groups, maxPerGroup } = request;
  const fleet = newFleet();
  const plan = new Map<UnevenGroup, SpreadMove[]>();
  let placed: [row: number, alloc: Allocation][] = [];
  for (const uneven of groups) {
    if (placed.length >= maxRebalanceMoves) break;
    const { Namespace: namespace, ID } = uneven.job;
    const jobAllocs = state.allocsIncludingPurged(namespace, ID);
    const options = { state, deps: { ...deps, fleet }, evalId: '', namespace, jobAllocs };
    const placer = new Placer({ ...options, preempts: false });
    // Groups move at the same time, so what one frees is not available to another.
    for (const [row, alloc] of placed) placer.proposal.place(row, alloc);
    const spreader = new Spreader(uneven, placer);
    const moves: SpreadMove[] = [];
    while (moves.length < Math.min(maxPerGroup, maxRebalanceMoves - placed.length)) {
      yield;
      const alloc = spreader.nextToMove();
      if (!alloc) break;
      const to = spreader.move(alloc);
      if (to) moves.push({ alloc, to });
    }
    plan.set(uneven, moves);
    placed = [...placer.proposal.placed()];
  }
  return plan;
}

class Spreader {
  readonly #of: UnevenGroup;
  readonly #placer: Placer;
  readonly #counts: JobCounts;
  readonly #affinity: AffinityScorer | undefined;
  /** The allocations that may still move, by node ID. */
  readonly #movable: Map<string, Allocation[]>;
  /** The number of the group's allocations after the moves so far, by node ID. */
  readonly #load: Map<string, number>;

  constructor(of: UnevenGroup, placer: Placer) {
    this.#of = of;
    this.#placer = placer;
    this.#counts = new JobCounts(of.job, of.group, placer.fleet.length);
    this.#affinity = affinityScorer(of.job, of.group);
    const byName = of.allocs.toSorted((a, b) => a.Name.localeCompare(b.Name, 'en', { numeric: true }));
    this.#movable = Map.groupBy(byName, ({ NodeID }) => NodeID);
    this.#load = new Map([...this.#movable].map(([id, { length }]) => [id, length]));
    for (const alloc of of.allocs) this.#count(alloc, 1);
  }

  /** Returns the last allocation of the fullest node that may still give one up. */
  nextToMove(): Allocation | undefined {
    const [fullest] = [...this.#movable]
      .filter(([id, allocs]) => allocs.length > 0 && this.#loadOf(id) >= 2)
      .sort(([a], [b]) => this.#loadOf(b) - this.#loadOf(a));
    return fullest?.[1].at(-1);
  }

  /** Plans a move to the emptiest node that suits. If there is none, nothing more leaves the allocation's node. */
  move(alloc: Allocation): Node | undefined {
    const { proposal } = this.#placer;
    const from = alloc.NodeID;
    this.#count(alloc, -1);
    // With `surge`, it still runs while its replacement is placed.
    if (!this.#of.group.Migrate?.Surge) proposal.stop(alloc);
    const placed = this.#place(alloc);
    this.#count(placed ?? alloc, 1);
    if (!placed) {
      proposal.keep(alloc);
      this.#movable.delete(from);
      return undefined;
    }
    proposal.stop(alloc);
    this.#movable.get(from)?.pop();
    this.#load.set(from, this.#loadOf(from) - 1).set(placed.NodeID, this.#loadOf(placed.NodeID) + 1);
    return this.#nodeOf(placed).node;
  }

  #place(alloc: Allocation): Allocation | undefined {
    const { job, group, isTarget } = this.#of;
    const { node: source } = this.#nodeOf(alloc);
    if (!source) return undefined;
    const affinity = this.#affinityOf(source);
    const spread = this.#spreadOf(source);
    const loads = [...new Set([0, ...this.#load.values()])].sort((a, b) => a - b);
    for (const load of loads.filter((each) => each <= this.#loadOf(source.ID) - 2)) {
      const only = (node: Node): boolean =>
        this.#loadOf(node.ID) === load &&
        isTarget(node) &&
        !hasCondition(node, 'pressure') &&
        this.#affinityOf(node) >= affinity &&
        this.#spreadOf(node) >= spread;
      const outcome = this.#placer.place({ job, group, name: alloc.Name, only, row: {} });
      if (outcome.kind === 'placed') return outcome.alloc;
    }
    return undefined;
  }

  #loadOf(nodeId: string): number {
    return this.#load.get(nodeId) ?? 0;
  }

  #affinityOf(node: Node): number {
    return this.#affinity?.score(node) ?? 0;
  }

  #spreadOf(node: Node): number {
    return this.#counts.spreadBoost(this.#counts.valuesOf(node));
  }

  #nodeOf({ NodeID }: Allocation): { row: number; node: Node | undefined } {
    const { fleet } = this.#placer;
    const row = fleet.rowOf(NodeID) ?? -1;
    return { row, node: fleet.rows[row]?.node };
  }

  #count(alloc: Allocation, change: 1 | -1): void {
    this.#counts.count(alloc, this.#nodeOf(alloc), change);
  }
}
