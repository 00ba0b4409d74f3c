// SPDX-License-Identifier: MPL-2.0
// Invariants that must hold at every commit, even during faults.

import type { Allocation, Deployment, Evaluation, Node } from '@serai/api';
import { findTaskGroup } from '#model';
import type { CommitListener, RowChange, StateSnapshot } from '#state';
import { short, type Trace } from '../trace.ts';
import { hasEnded, overload } from './node-room.ts';

export interface DuringDependencies {
  readonly trace: Trace;
  readonly violation: (rule: string, detail: string) => void;
}

export class DuringChecks {
  readonly #deps: DuringDependencies;
  #index = 0;

  constructor(dependencies: DuringDependencies) {
    this.#deps = dependencies;
  }

  readonly onCommit: CommitListener = ({ index, changes, operations, snapshot }) => {
    const { trace, violation } = this.#deps;
    if (index <= this.#index) violation('index', `commit ${index} after ${this.#index}`);
    this.#index = index;
    trace.add(`commit ${index}: ${operations.map(({ name }) => name).join(', ')}`);
    const nodes = new Set<string>();
    const jobs = new Set<string>();
    for (const change of changes) {
      this.#note(change);
      this.#step(change);
      if (change.table !== 'allocs') continue;
      const { NodeID, Namespace, JobID } = (change.after ?? change.before) as Allocation;
      nodes.add(NodeID);
      jobs.add(`${Namespace}\n${JobID}`);
    }
    for (const nodeId of nodes) {
      const wrong = overload(snapshot, nodeId);
      if (wrong)
        violation('room', `${snapshot.node(nodeId)?.Name} ${short(nodeId)} at index ${index}: ${wrong}`);
    }
    for (const key of jobs) this.#checkNames(snapshot, key);
  };

  #note({ table, before, after }: RowChange): void {
    const { trace } = this.#deps;
    if (table === 'allocs') {
      const alloc = (after ?? before) as Allocation;
      const states = [before, after].map((row) => (row ? statesOf(row as Allocation) : '-'));
      if (states[0] !== states[1]) {
        const node = alloc.NodeName === '' ? short(alloc.NodeID) : alloc.NodeName;
        trace.add(`  alloc ${short(alloc.ID)} ${alloc.Name} on ${node}: ${states.join(' → ')}`);
      }
    } else if (table === 'evals') {
      const row = (after ?? before) as Evaluation;
      const [from, to] = [before, after].map((e) => (e as Evaluation | undefined)?.Status ?? '-');
      if (from !== to)
        trace.add(`  eval ${short(row.ID)} ${row.JobID} (${row.TriggeredBy}): ${from} → ${to}`);
    } else if (table === 'deployments') {
      const row = (after ?? before) as Deployment;
      const [from, to] = [before, after].map((e) => (e as Deployment | undefined)?.Status ?? '-');
      if (from !== to)
        trace.add(`  deployment ${short(row.ID)} ${row.JobID} v${row.JobVersion}: ${from} → ${to}`);
    } else if (table === 'nodes') {
      const row = (after ?? before) as Node;
      const [from, to] = [before, after].map((n) => nodeState(n as Node | undefined));
      if (from !== to) trace.add(`  ${row.Name} ${short(row.ID)}: ${from} → ${to}`);
    }
  }

  /** Checks a row change for illegal state transitions. */
  #step({ table, before, after }: RowChange): void {
    const { violation } = this.#deps;
    if (!before || !after) return;
    if (table === 'allocs') {
      const from = before as Allocation;
      const to = after as Allocation;
      if (['complete', 'failed'].includes(from.ClientStatus) && !hasEnded(to))
        violation('alloc-rises', `alloc ${short(from.ID)} ${from.Name}: ${statesOf(from)} → ${statesOf(to)}`);
      if (from.NodeID !== to.NodeID) violation('alloc-moves', `alloc ${short(from.ID)} ${from.Name}`);
    }
    if (table === 'evals') {
      const from = before as Evaluation;
      const to = after as Evaluation;
      const ended = ['complete', 'failed', 'canceled'].includes(from.Status);
      if (ended && to.Status !== from.Status)
        violation('eval-rises', `eval ${short(from.ID)} ${from.JobID}: ${from.Status} → ${to.Status}`);
    }
    if (table === 'deployments') {
      const from = before as Deployment;
      const to = after as Deployment;
      const ended = ['successful', 'failed', 'cancelled'].includes(from.Status);
      if (ended && to.Status !== from.Status)
        violation(
          'deployment-rises',
          `deployment ${short(from.ID)} ${from.JobID}: ${from.Status} → ${to.Status}`,
        );
    }
  }

  /**
   * Checks that no two running allocations share a name, except for canaries and where a disconnected client may have
   * the other.
   */
  #checkNames(state: StateSnapshot, key: string): void {
    const [namespace = '', jobId = ''] = key.split('\n');
    const job = state.job(namespace, jobId);
    if (!job || job.Type === 'system' || job.Type === 'sysbatch') return;
    const seen = new Map<string, Allocation>();
    for (const alloc of state.allocsIncludingPurged(namespace, jobId)) {
      if (alloc.DesiredStatus !== 'run' || hasEnded(alloc) || alloc.ClientStatus === 'unknown') continue;
      if (alloc.DeploymentStatus?.Canary || alloc.Job?.CreateIndex !== job.CreateIndex) continue;
      const other = seen.get(alloc.Name);
      seen.set(alloc.Name, alloc);
      if (!other || isReconnecting(alloc) || isReconnecting(other)) continue;
      // The evaluation that follows a promotion stops the older allocation with that name, even one updated in place.
      const isUpdate =
        alloc.Job?.Version !== other.Job?.Version || wasCanary(state, alloc) !== wasCanary(state, other);
      if (isUpdate && [alloc, other].some((one) => wasCanary(state, one))) continue;
      if (surgesBeside(alloc, other) || surgesBeside(other, alloc)) continue;
      const pair = [other, alloc].map(({ ID, Job }) => `alloc ${short(ID)} v${Job?.Version}`).join(', ');
      this.#deps.violation('name-twice', `${jobId} ${alloc.Name} at index ${state.index}: ${pair}`);
    }
  }
}

/** Returns whether an allocation starts before the one that it replaces stops. */
const surgesBeside = (next: Allocation, old: Allocation): boolean =>
  next.CreateIndex > old.CreateIndex &&
  Boolean(findTaskGroup(next.Job, next.TaskGroup)?.Update?.Surge) &&
  (next.Job?.Version !== old.Job?.Version || old.DesiredTransition.Migrate === true);

/** Returns whether an allocation was a canary, which ran next to the one that it replaces. */
function wasCanary(state: StateSnapshot, alloc: Allocation): boolean {
  const groups = state.deployment(alloc.DeploymentID)?.TaskGroups;
  return groups?.[alloc.TaskGroup]?.PlacedCanaries?.includes(alloc.ID) ?? false;
}

/**
 * Returns whether an allocation reconnected after being unknown. The reconciler then decides which of the two to keep.
 */
function isReconnecting(alloc: Allocation): boolean {
  return (alloc.AllocStates ?? []).some(({ Value }) => Value === 'unknown');
}

function statesOf(alloc: Allocation): string {
  const health = alloc.DeploymentStatus?.Healthy;
  const mark = health === true ? ' healthy' : health === false ? ' unhealthy' : '';
  const canary = alloc.DeploymentStatus?.Canary ? ' canary' : '';
  const wish = alloc.DesiredTransition.Migrate ? ' migrate' : '';
  return `${alloc.DesiredStatus}/${alloc.ClientStatus}${mark}${canary}${wish} v${alloc.Job?.Version}`;
}

function nodeState(node: Node | undefined): string {
  if (!node) return '-';
  return `${node.Status} ${node.SchedulingEligibility}${node.DrainStrategy ? ' draining' : ''}`;
}
