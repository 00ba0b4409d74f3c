// SPDX-License-Identifier: MPL-2.0
// The options of a run, derived from its seed. Each can be overridden to minimize a failing run.

import { seededRandom } from '#base';

export const faultKinds = [
  'network', // lost, late and repeated messages
  'partition', // clients that can't reach the server
  'client', // agents and machines that die
  'server', // the server's power fails, at any write
  'disk', // syncs and writes that fail, a full disk
  'slow', // a slow disk
  'clock', // clocks that jump
] as const;
export type FaultKind = (typeof faultKinds)[number];

export const workloads = [
  'service',
  'batch',
  'system',
  'sysbatch',
  'periodic',
  'dispatch',
  'canary',
  'bad',
  'disconnect',
  'drain',
  'preemption',
  'gc',
] as const;
export type Workload = (typeof workloads)[number];

export interface SimOptions {
  readonly seed: number;
  readonly nodes: number;
  /** How long users and faults are active. */
  readonly busyMs: number;
  readonly faults: ReadonlySet<FaultKind>;
  readonly workloads: ReadonlySet<Workload>;
  readonly jobs: number;
  /** The numbers of the steps of a run with Compose projects, which replace the workloads and recurring faults. */
  readonly steps?: readonly number[];
}

export interface SimOverrides {
  readonly nodes?: number;
  readonly minutes?: number;
  readonly jobs?: number;
  readonly faults?: readonly FaultKind[];
  readonly workloads?: readonly Workload[];
}

const minute = 60_000;

/** Returns the options of a run with Compose projects. */
export function projectOptionsFor(seed: number, steps: readonly number[] = [1, 2, 3, 4]): SimOptions {
  return {
    seed,
    steps,
    nodes: 3,
    busyMs: (1 + steps.length) * 60 * minute,
    jobs: 0,
    faults: new Set(),
    workloads: new Set(),
  };
}

/**
 * Returns the options for a seed. Most runs are small, so that many can be done; every tenth has hundreds of clients.
 */
export function optionsFor(seed: number, overrides: SimOverrides = {}): SimOptions {
  const random = seededRandom(`options/${seed}`);
  const size = seed % 10;
  const nodes = size === 0 ? 150 + random.int(150) : size < 5 ? 2 + random.int(6) : 6 + random.int(20);
  const minutes = size === 0 ? 4 : 8 + random.int(10);
  const some = <T>(all: readonly T[], chance: number): Set<T> =>
    new Set(all.filter(() => random.float() < chance));
  // Every fifth run has no faults, so a failure there would affect every user.
  const faults = some(faultKinds, seed % 5 === 4 ? 0 : 0.6);
  const work = some(workloads, 0.7);
  work.add('service');
  return {
    seed,
    nodes: overrides.nodes ?? nodes,
    busyMs: (overrides.minutes ?? minutes) * minute,
    jobs: overrides.jobs ?? (size === 0 ? 20 : 4 + random.int(8)),
    faults: overrides.faults ? new Set(overrides.faults) : faults,
    workloads: overrides.workloads ? new Set(overrides.workloads) : work,
  };
}
