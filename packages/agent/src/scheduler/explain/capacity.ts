// SPDX-License-Identifier: MPL-2.0
// Explains capacity: how many more allocations of a group fit (by simulated placement), what blocks the next one, and
// which single changes would let it fit.

import type { Allocation, Job, Node, TaskGroup, UnmetDependency } from '@serai/api';
import type { SlicedWork } from '#base';
import { allocIndex, allocName, isSystemLike, isTerminal } from '#model';
import type { SchedulerDeps } from '../contract.ts';
import type { StateView } from '../fleet/state-view.ts';
import { Placer } from '../placer.ts';
import { type Obstacle, ObstacleFinder, type PlacementTarget, type ResourceAmount } from './obstacles.ts';

/** Simulated placements between two yields to the event loop. */
const perSlice = 50;

/** The task group and cluster state for which the scheduler simulates how many more allocations fit. */
export interface CapacityRequest {
  readonly state: StateView;
  readonly deps: SchedulerDeps;
  readonly job: Job;
  readonly group: TaskGroup;
  /** Stop simulating after this many placements. With 0, only the current obstacles are reported. */
  readonly most: number;
}

/** One reason why an allocation can't be placed, with the number of nodes that it excludes. */
export interface ObstacleCount extends Pick<Obstacle, 'kind' | 'text'> {
  readonly nodes: number;
  /** nodes that nothing else keeps out */
  readonly only: number;
}

/** A resource of which no feasible node has enough free. */
export interface Shortage {
  readonly name: string;
  readonly needed: number;
  /** most that one of them has */
  readonly most: number;
  readonly node: Node;
}

/** A single suggested change that would let an allocation that can't be placed fit on some nodes. */
export interface PlacementRemedy extends Obstacle {
  readonly nodes: number;
  /** the one that is nearest to it */
  readonly node: Node;
}

/** How many more allocations of a group fit in the cluster, and what blocks the next one. */
export interface CapacityReport {
  readonly nodes: number;
  /** Nodes that would be feasible if they had free capacity. */
  readonly suitable: number;
  /** How many more allocations fit without preemption. */
  readonly room: number;
  /** nodes that would take another one after these */
  readonly free: number;
  readonly byDatacenter: Readonly<Record<string, number>>;
  /** names of limits of the namespace's quota that are reached */
  readonly quota: readonly string[];
  /** The job in `depends_on` that new allocations wait for, regardless of capacity. */
  readonly waitingFor?: UnmetDependency | undefined;
  readonly obstacles: readonly ObstacleCount[];
  readonly shortages: readonly Shortage[];
  readonly ways: readonly PlacementRemedy[];
}

/**
 * Computes how many more allocations of a task group fit in the cluster, and what blocks the next one, by simulating
 * placements in batches.
 */
export function* explainCapacity(request: CapacityRequest): SlicedWork<CapacityReport> {
  const { state, deps, job, group, most } = request;
  const jobAllocs = state.allocsIncludingPurged(job.Namespace, job.ID);
  const placer = new Placer({
    state,
    deps,
    evalId: '',
    namespace: job.Namespace,
    jobAllocs,
    preempts: false,
  });
  const names = freeNames(job, group, jobAllocs);
  const byDatacenter: Record<string, number> = {};
  let room = 0;
  while (room < most && !isSystemLike(job.Type)) {
    const outcome = placer.place({ job, group, name: names.next().value, row: {} });
    if (outcome.kind === 'failed') break;
    room += 1;
    const datacenter = state.node(outcome.alloc.NodeID)?.Datacenter ?? '';
    byDatacenter[datacenter] = (byDatacenter[datacenter] ?? 0) + 1;
    if (room % perSlice === 0) yield;
  }
  const next = explainNextPlacement({ job, group, name: names.next().value }, { placer, state, jobAllocs });
  return { ...next, room: isSystemLike(job.Type) ? next.free : room, byDatacenter };
}

/**
 * Explains what prevents placing one more allocation of a task group, given the placements of this scheduling attempt
 * so far.
 */
export function explainNextPlacement(
  of: PlacementTarget,
  world: { readonly placer: Placer; readonly state: StateView; readonly jobAllocs: readonly Allocation[] },
): CapacityReport {
  const { placer } = world;
  const quota = placer.quota?.lacks(of.job, placer.fitFor(of.job, of.group).ask.total) ?? [];
  const summary = summarize(placer, new ObstacleFinder(of, world), isSystemLike(of.job.Type));
  const waitingFor = placer.dependencyFailure(of.job, of.group)?.WaitingFor ?? undefined;
  return { ...summary, room: 0, byDatacenter: {}, quota, waitingFor };
}

/** Names that no allocation of the group has, lowest index first. */
function* freeNames(job: Job, group: TaskGroup, allocs: readonly Allocation[]): Generator<string, string> {
  const taken = new Set(
    allocs
      .filter((alloc) => alloc.TaskGroup === group.Name && !isTerminal(alloc))
      .map(({ Name }) => allocIndex(Name)),
  );
  for (let index = 0; ; index++) if (!taken.has(index)) yield allocName(job.ID, group.Name, index);
}

interface Tally {
  readonly of: Obstacle;
  nodes: number;
  only: number;
  best: { readonly node: Node; readonly of: Obstacle } | undefined;
}

type Summary = Omit<CapacityReport, 'room' | 'byDatacenter' | 'quota'>;

function summarize(placer: Placer, finder: ObstacleFinder, oncePerNode: boolean): Summary {
  const tallies = new Map<string, Tally>();
  const most = new Map<string, Shortage>();
  let nodes = 0;
  let suitable = 0;
  let free = 0;
  for (let row = 0; row < placer.fleet.length; row++) {
    const node = placer.fleet.rows[row]?.node;
    if (!node) continue;
    nodes += 1;
    if (oncePerNode && finder.present(row) > 0) continue;
    const found = finder.of(row);
    if (found.length === 0) free += 1;
    if (found.every(({ kind }) => kind === 'resource' || kind === 'neighbour')) suitable += 1;
    if (found.every(({ kind }) => kind === 'resource')) addMost(most, finder.amounts(row), node);
    for (const of of found) count(tallies, { of, node, isOnly: found.length === 1 });
  }
  const all = [...tallies.values()];
  return {
    nodes,
    suitable,
    free,
    obstacles: all
      .map(({ of: { kind, text }, nodes: ofAll, only }) => ({ kind, text, nodes: ofAll, only }))
      .sort((a, b) => b.nodes - a.nodes),
    shortages: [...most.values()].filter((amount) => amount.most < amount.needed),
    ways: all
      .flatMap(({ only, best }) => (best ? [{ ...best.of, nodes: only, node: best.node }] : []))
      .sort(bySize),
  };
}

function addMost(most: Map<string, Shortage>, amounts: readonly ResourceAmount[], node: Node): void {
  for (const { text: name, needed, free } of amounts) {
    const known = most.get(name);
    if (!known || free > known.most) most.set(name, { name, needed, most: free, node });
  }
}

function count(
  tallies: Map<string, Tally>,
  { of, node, isOnly }: { readonly of: Obstacle; readonly node: Node; readonly isOnly: boolean },
): void {
  const key = `${of.kind} ${of.text}`;
  const tally = tallies.get(key) ?? { of, nodes: 0, only: 0, best: undefined };
  tallies.set(key, tally);
  tally.nodes += 1;
  if (!isOnly) return;
  tally.only += 1;
  if (!tally.best || (of.free ?? 0) > (tally.best.of.free ?? 0)) tally.best = { node, of };
}

/** A node that is half as large as asked for is not yet a small change. */
const largeCut = 0.5;

/** Ranks a remedy by how disruptive it is: smaller resources, then job rules, node status, and another datacenter. */
function size({ kind, needed = 0, free = 0 }: PlacementRemedy): number {
  switch (kind) {
    case 'resource':
      return needed > 0 && free >= needed * largeCut ? 1 - free / needed : 6;
    case 'constraint':
    case 'neighbour':
      return 2;
    case 'status':
      return 3;
    case 'datacenter':
      return 4;
    default:
      return 5;
  }
}

function bySize(a: PlacementRemedy, b: PlacementRemedy): number {
  return size(a) - size(b) || b.nodes - a.nodes;
}
