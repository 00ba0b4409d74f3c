// SPDX-License-Identifier: MPL-2.0
// Lists every reason why a node can't take another allocation of a group. The scheduler stops at the first reason, but
// an operator needs them all.

import { type Allocation, hasCondition, type Job, type Node, type TaskGroup } from '@serai/api';
import { matchesAnyGlob } from '#base';
import { isDriverUsable, isVolumeRefusal, missingDrivers } from '#model';
import type { NodeCheck } from '../feasible/constraint.ts';
import { allPools } from '../feasible/group-checks.ts';
import type { GroupFit } from '../place/fit.ts';
import type { Placer } from '../placer.ts';
import { JobCounts } from '../rank/job-counts.ts';

/** The category of a reason why a node cannot take an allocation. */
export type ObstacleKind =
  /** down, disconnected, draining, ineligible, unhealthy */
  | 'status'
  | 'pool'
  | 'datacenter'
  | 'constraint'
  | 'driver'
  /** another allocation that is there, or in the same rack */
  | 'neighbour'
  | 'resource';

/** One reason why a node cannot take another allocation of a group. */
export interface Obstacle {
  readonly kind: ObstacleKind;
  /** `${node.class} = gpu`, `draining`, `memory` */
  readonly text: string;
  /** of an amount */
  readonly needed?: number;
  readonly free?: number;
}

/** How much of one resource an allocation needs, and how much a node has free. */
export interface ResourceAmount {
  readonly text: string;
  readonly needed: number;
  readonly free: number;
}

/** The job, task group and name of an allocation for which the scheduler explains why nodes can't take it. */
export interface PlacementTarget {
  readonly job: Job;
  readonly group: TaskGroup;
  /** of the allocation that is wanted */
  readonly name: string;
}

/** Finds all reasons why each node cannot take another allocation of a group. */
export class ObstacleFinder {
  readonly #placer: Placer;
  readonly #of: PlacementTarget;
  readonly #fit: GroupFit;
  readonly #counts: JobCounts;
  readonly #shared: readonly NodeCheck[];
  readonly #unique: readonly NodeCheck[];
  readonly #refuseVolumes: ((node: Node) => string | undefined) | undefined;
  readonly #byClass = new Map<number, readonly Obstacle[]>();

  /** Takes the placer's placements so far into account. */
  constructor(
    of: PlacementTarget,
    { placer, jobAllocs }: { placer: Placer; jobAllocs: readonly Allocation[] },
  ) {
    this.#placer = placer;
    this.#of = of;
    this.#fit = placer.fitFor(of.job, of.group);
    this.#counts = new JobCounts(of.job, of.group, placer.fleet.length);
    const checks = placer.checksFor(of.job, of.group);
    const all = [...checks.job, ...checks.group];
    this.#shared = all.filter(({ unique }) => !unique);
    this.#unique = all.filter(({ unique }) => unique);
    this.#refuseVolumes = placer.volumeRule(of);
    const count = (alloc: Allocation, row: number | undefined): void => {
      if (row !== undefined) this.#counts.count(alloc, { row, node: placer.fleet.rows[row]?.node }, 1);
    };
    for (const alloc of jobAllocs) count(alloc, placer.fleet.rowOf(alloc.NodeID));
    for (const [row, alloc] of placer.proposal.placed()) count(alloc, row);
  }

  /** Allocations of the group on this row. */
  present(row: number): number {
    return this.#counts.collisions[row] ?? 0;
  }

  of(row: number): readonly Obstacle[] {
    const node = this.#placer.fleet.rows[row]?.node;
    if (!node) return [];
    const rules = [...this.#ofClass(row, node), ...refusals(this.#unique, node, this.#of.group)];
    return [
      ...standing(node, this.#of.job),
      ...rules,
      // A missing host volume fails both a node check and the volume rule.
      ...this.#neighbours(row, node).filter(({ text }) => !rules.some((rule) => rule.text === text)),
      ...this.#resources(row),
    ];
  }

  #ofClass(row: number, node: Node): readonly Obstacle[] {
    const classId = this.#placer.fleet.classId[row] ?? 0;
    const known = this.#byClass.get(classId) ?? refusals(this.#shared, node, this.#of.group);
    this.#byClass.set(classId, known);
    return known;
  }

  #neighbours(row: number, node: Node): Obstacle[] {
    const found: string[] = [];
    if (this.#counts.isTakenHost(row)) found.push('distinct_hosts');
    if (this.#counts.properties.length > 0) {
      const values = this.#counts.valuesOf(node);
      const missing = this.#counts.missingProperty(values);
      const refusal = missing === undefined ? this.#counts.propertyRefusal(values) : `${missing} is not set`;
      if (refusal !== undefined) found.push(refusal);
    }
    const refusal = this.#refuseVolumes?.(node);
    if (refusal !== undefined) found.push(refusal);
    return found.map((text) => ({
      kind: isVolumeRefusal(text, 'elsewhere') ? 'constraint' : 'neighbour',
      text,
    }));
  }

  /** Returns an allocation's requested and the node's free resources, in MHz, MiB or cores. */
  amounts(row: number): readonly ResourceAmount[] {
    const { fleet, proposal } = this.#placer;
    const { cores, total } = this.#fit.ask;
    const free = (all: Float64Array, used: Float64Array): number =>
      Math.max(0, (all[row] ?? 0) - (used[row] ?? 0));
    return [
      { text: 'memory', needed: this.#fit.memory, free: free(fleet.memoryTotal, proposal.memoryUsed) },
      { text: 'cpu', needed: this.#fit.cpuOn(row), free: free(fleet.cpuTotal, proposal.cpuUsed) },
      { text: 'disk', needed: total.diskMb, free: free(fleet.diskTotal, proposal.diskUsed) },
      ...(cores > 0 ? [{ text: 'cores', needed: cores, free: proposal.freeCores(row).length }] : []),
    ];
  }

  #resources(row: number): Obstacle[] {
    const lacking = this.amounts(row)
      .filter(({ needed, free }) => needed > free)
      .map((amount): Obstacle => ({ kind: 'resource', ...amount }));
    if (this.#fit.isAtMaxAllocs(row)) lacking.push({ kind: 'resource', text: 'max allocation exceeded' });
    if (!this.#fit.ask.hasPorts) return lacking;
    const ports = this.#fit.exhausted(row);
    return ports?.startsWith('network') ? [...lacking, { kind: 'resource', text: ports }] : lacking;
  }
}

function standing(node: Node, job: Job): Obstacle[] {
  const found: Obstacle[] = [];
  if (node.Status !== 'ready') found.push({ kind: 'status', text: node.Status });
  else if (node.DrainStrategy) found.push({ kind: 'status', text: 'draining' });
  else if (node.SchedulingEligibility !== 'eligible') found.push({ kind: 'status', text: 'ineligible' });
  else if (hasCondition(node, 'failure')) found.push({ kind: 'status', text: 'unhealthy' });
  if (job.NodePool !== allPools && job.NodePool !== '' && job.NodePool !== node.NodePool)
    found.push({ kind: 'pool', text: node.NodePool });
  if (!matchesAnyGlob(job.Datacenters, node.Datacenter))
    found.push({ kind: 'datacenter', text: node.Datacenter });
  return found;
}

function refusals(checks: readonly NodeCheck[], node: Node, group: TaskGroup): Obstacle[] {
  return checks.flatMap((check): Obstacle[] => {
    const reason = check.refuse(node);
    if (reason === undefined) return [];
    if (reason !== missingDrivers)
      return [{ kind: reason.startsWith('driver ') ? 'driver' : 'constraint', text: reason }];
    const names = new Set((group.Tasks ?? []).map(({ Driver }) => Driver));
    return [...names]
      .filter((name) => !isDriverUsable(name, node))
      .map((text): Obstacle => ({ kind: 'driver', text }));
  });
}
