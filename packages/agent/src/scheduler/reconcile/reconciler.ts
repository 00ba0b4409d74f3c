// SPDX-License-Identifier: MPL-2.0
// Service and batch jobs: what has to be placed, stopped, updated or noted so that the allocations become what the job
// asks for. A function of its input; no node is chosen here.

import type { Allocation } from '@serai/api';
import { findTaskGroup, groupsStoppedLater, isSkippedGroup, runsOnce } from '#model';
import { ReconcileCollector, type ReconcileInput } from './collector.ts';
import { DeploymentProgress } from './deployment-progress.ts';
import { reconcileGroup } from './group.ts';
import type { GroupContext } from './group-allocs.ts';
import { holdGroup } from './hold.ts';
import { ReleaseGates } from './release-gates.ts';
import type { ReconcileResult } from './result.ts';
import { reconcileRun } from './run-once.ts';
import { isUnreachable } from './taint.ts';

/** Computes the placements, stops and updates that bring a service or batch job to its desired state. */
export function reconcile(input: ReconcileInput): ReconcileResult {
  const progress = new DeploymentProgress(input.deployment, input.job);
  const collected = new ReconcileCollector(input, progress);
  const groups = allocsByGroup(input);
  const { job } = input;
  if (!job || job.Stop || job.Release?.OnlyStops) {
    const reachable = input.allocs.filter((alloc) => !isUnreachable(alloc, input.tainted));
    const later = job && groupsStoppedLater(job, reachable);
    for (const [name, allocs] of groups)
      if (job && !job.Stop && isSkippedGroup(job, name)) holdGroup(name, { input, job, allocs, collected });
      else if (!later?.has(name)) collected.stopGroup(name, allocs);
    return collected.result();
  }
  const gates = new ReleaseGates({ input, job, progress, groups });
  const waiting: Record<string, string> = {};
  let complete = true;
  for (const [name, allocs] of groups) {
    const group = findTaskGroup(job, name);
    // A rollback to a version that skips a schema migration ends the newer version's run.
    if (runsOnce(group) && isSkippedGroup(job, name)) collected.stopGroup(name, allocs);
    else if (group && isSkippedGroup(job, name))
      holdGroup(name, { input, job, allocs, collected }, () => gates.mayStart(group));
    else if (group) {
      const outcome = reconcileInOrder({ input, job, group, allocs, collected }, gates);
      if (typeof outcome === 'string') waiting[name] = outcome;
      complete &&= outcome === true;
    } else if (gates.keepsRemovedGroup(name, allocs, complete)) {
      // Removed groups come last, so `complete` covers all of the job's own.
      holdGroup(name, { input, job, allocs, collected });
    } else collected.stopGroup(name, allocs);
  }
  progress.wait({ job, waiting, priority: input.evaluation.Priority, newId: input.newId });
  if (complete) progress.complete();
  return collected.result();
}

/** Reconciles a group if its turn has come, and returns whether it is done. Otherwise returns what it waits for. */
function reconcileInOrder(
  from: Omit<GroupContext, 'state' | 'counts'>,
  gates: ReleaseGates,
): boolean | string {
  const wait = gates.waitOf(from.group);
  if (runsOnce(from.group)) return reconcileRun(from, wait);
  if (wait === undefined) return reconcileGroup(from);
  holdGroup(from.group.Name, from);
  return wait;
}

/** Groups of the job in order, then those that only have allocations left. */
function allocsByGroup(input: ReconcileInput): Map<string, Allocation[]> {
  const groups = new Map<string, Allocation[]>();
  if (input.job && !input.job.Stop)
    for (const group of input.job.TaskGroups ?? []) groups.set(group.Name, []);
  for (const alloc of input.allocs) {
    const list = groups.get(alloc.TaskGroup);
    if (list) list.push(alloc);
    else groups.set(alloc.TaskGroup, [alloc]);
  }
  return groups;
}
