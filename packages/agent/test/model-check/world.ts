// SPDX-License-Identifier: MPL-2.0
// One state of the model: the servers' real tables with one service, and what really runs on the nodes.

import type { Allocation, Deployment, Job, Node } from '@serai/api';
import { must } from '#base';
import { isAllocRestartPending, isClientTerminal } from '#model';
import { type RowChange, Tx } from '#state';
import { harnessStartNs, TestState } from '#testing';
import type { Stamp } from '../../src/server/core/stamp.ts';
import { healthChanged } from '../../src/server/deployments/deployment-watcher.ts';

/** The service under test. Its `update` and `migrate` blocks have `max_parallel = 1`. */
export interface Setting {
  readonly count: number;
  /** Whether all instances begin on one node. */
  readonly packed?: boolean;
  /** Whether only the nodes that are in use are eligible at first, so that a replacement may have to wait for a node. */
  readonly full?: boolean;
  readonly canary?: number;
  readonly updateSurge?: number;
  readonly migrateSurge?: number;
  readonly autoRevert?: boolean;
  /** Whether it is a Compose service, whose drains start first if its updates do. */
  readonly compose?: boolean;
}

/** What a process does. One that is `failing` has been serving, and will recover. One that is `broken` never serves. */
export type Phase = 'starting' | 'serving' | 'failing' | 'broken';

/** Something that can happen next. It changes the world that it is given. */
export interface Step {
  readonly name: string;
  readonly run: (world: World) => void;
}

export class World {
  readonly setting: Setting;
  state: Tx;
  /** By allocation ID. A process stays here from its start until it has exited. */
  readonly processes: Map<string, Phase>;
  /** IDs of the allocations that a drain's deadline has forced off their node, or that stopped while failing. */
  readonly forced: Set<string>;
  /** The deployment that the leader's watcher has yet to advance. */
  dueDeployment: string | undefined;
  /** What the last step has violated. */
  readonly violations: string[] = [];
  /** Time stands still, except when a step lets the timers fire. */
  nowMs: number;
  #ids: number;

  constructor(setting: Setting, from?: World) {
    this.setting = setting;
    this.state = from?.state ?? new TestState().write((tx) => tx);
    this.processes = new Map(from?.processes);
    this.forced = new Set(from?.forced);
    this.dueDeployment = from?.dueDeployment;
    this.nowMs = from?.nowMs ?? harnessStartNs / 1e6;
    this.#ids = from ? from.#ids : 0;
  }

  get stamp(): Stamp {
    const uuid = () => `${(++this.#ids).toString(16).padStart(8, '0')}-0000-4000-8000-000000000000`;
    const { nowMs } = this;
    return { nowMs, nowNs: nowMs * 1e6, nowIso: new Date(nowMs).toISOString(), uuid };
  }
  get job(): Job {
    return must(this.state.job('default', 'app'), 'job');
  }
  get deployment(): Deployment | undefined {
    return this.state.latestDeployment('default', 'app');
  }
  get allocs(): readonly Allocation[] {
    return this.state.allocsIncludingPurged('default', 'app');
  }
  get nodes(): Node[] {
    return [...this.state.nodes()];
  }

  isReachable({ NodeID }: Allocation): boolean {
    return this.state.node(NodeID)?.Status === 'ready';
  }

  write<T>(operation: (tx: Tx, stamp: Stamp) => T): T {
    const { index, tables, tableIndexes } = this.state;
    const tx = new Tx({ index: index + 1, tables, tableIndexes, freezeRows: false });
    const result = operation(tx, this.stamp);
    this.state = tx;

    for (const change of tx.changes.values()) {
      if (change.table !== 'allocs') continue;
      const { before, after } = change as RowChange<'allocs'>;
      const id = healthChanged(before, after);
      if (id && tx.deployment(id)?.Status === 'running') this.dueDeployment = id;
    }
    return result;
  }

  check(rule: string, violation: string | undefined | false): void {
    if (violation) this.violations.push(`${rule}: ${violation}`);
  }

  /** Describes the state without IDs, indexes and finished history. Worlds with the same description are explored once. */
  describe(): string {
    const { job, deployment } = this;
    const group = deployment?.TaskGroups?.['web'];
    const evals = this.state
      .evalsByJob('default', 'app')
      .map((each) => `${each.Status} ${Date.parse(each.WaitUntil) > this.nowMs}`);
    const allocs = this.allocs.toSorted(
      (a, b) => a.Name.localeCompare(b.Name) || a.CreateIndex - b.CreateIndex,
    );
    const matters = (alloc: Allocation, at: number): boolean =>
      alloc.DesiredStatus === 'run' ||
      !isClientTerminal(alloc) ||
      this.processes.has(alloc.ID) ||
      isAllocRestartPending(alloc) ||
      allocs[at + 1]?.Name !== alloc.Name;
    return [
      `job v${job.Version} ${codeOf(job)}, evaluations ${[...new Set(evals)].sort()}`,
      `deployment v${deployment?.JobVersion} ${deployment?.Status} ${this.dueDeployment ? 'due' : ''}`,
      `${group?.HealthyAllocs}/${group?.DesiredTotal} healthy, ${group?.UnhealthyAllocs} unhealthy, promoted ${group?.Promoted}`,
      ...this.nodes.map(
        (it) => `${it.Name} ${it.Status} ${it.SchedulingEligibility} ${it.DrainStrategy?.Deadline ?? ''}`,
      ),
      ...allocs.filter(matters).map((alloc) => this.#describeAlloc(alloc)),
    ].join('\n');
  }

  #describeAlloc(alloc: Allocation): string {
    const { Migrate, Surge, Reschedule, Restart } = alloc.DesiredTransition;
    return [
      `${alloc.Name} v${alloc.Job?.Version} ${codeOf(alloc.Job)} ${alloc.NodeName}`,
      `${alloc.DesiredStatus}/${alloc.ClientStatus} healthy=${alloc.DeploymentStatus?.Healthy ?? null}`,
      this.processes.get(alloc.ID),
      alloc.DeploymentStatus?.Canary && 'canary',
      alloc.DeploymentID === this.deployment?.ID && 'deployed',
      alloc.NextAllocation && 'replaced',
      alloc.RescheduleTracker?.Events?.length,
      this.forced.has(alloc.ID) && 'forced',
      Migrate && 'migrate',
      Surge && 'surge',
      Reschedule && 'reschedule',
      Restart?.Status,
    ]
      .filter(Boolean)
      .join(' ');
  }
}

/** Returns whether a job version's code is `good` or `bad`. */
export const codeOf = (job: Job | null): string | undefined =>
  job?.TaskGroups?.[0]?.Tasks?.[0]?.Env?.['CODE'];
