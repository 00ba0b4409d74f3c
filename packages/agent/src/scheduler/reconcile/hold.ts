// SPDX-License-Identifier: MPL-2.0
// Keeps a group running at the job version that it has, while a deployment leaves it out or makes it wait, or after that
// has failed. Nothing is updated, but failed, lost and drained allocations are replaced as usual.

import type { Allocation, Job } from '@serai/api';
import { findTaskGroup, groupRelease, isServerTerminal, isSinceStart, runsOnce, tasksUpdated } from '#model';
import { stopOldCanaries } from './canaries.ts';
import { ReconcileCollector, type ReconcileInput } from './collector.ts';
import { DeploymentProgress } from './deployment-progress.ts';
import { reconcileGroup } from './group.ts';
import type { GroupContext } from './group-allocs.ts';
import { DesiredCounts } from './result.ts';
import { unreplacedAllocs } from './standing.ts';

/** Reconciles a group against the job version that it runs, instead of the current one. */
export function holdGroup(
  name: string,
  from: Omit<GroupContext, 'group' | 'state' | 'counts'>,
  mayStart = (): boolean => false,
): void {
  const { job, collected } = from;
  const allocs = stopOldCanaries(from.allocs, from, new DesiredCounts());
  const instances = wantedInstances(allocs, job);
  // A group that is the same in the current version also gets the instances of which no allocation is left.
  const { HeldVersion, IsUnfinished } = groupRelease(job, name) ?? {};
  const same = HeldVersion === job.Version && !IsUnfinished ? findTaskGroup(job, name) : undefined;
  const models = same ? instances.filter(({ Job }) => Job && !tasksUpdated(job, Job, name)) : instances;
  const version = servingVersion(models) ?? (same && mayStart() ? job : undefined);
  const stored = findTaskGroup(version, name);
  if (!version || !stored || runsOnce(stored)) return;

  // A finished allocation is not updated, so its version may have a count from before the group was scaled down.
  const Count = same?.Count ?? Math.min(stored.Count, new Set(instances.map(({ Name }) => Name)).size);
  const group = { ...stored, Count };
  const input: ReconcileInput = { ...from.input, updateVerdict: () => ({ kind: 'ignore' }) };
  const held = new ReconcileCollector(input, new DeploymentProgress(undefined, version));
  reconcileGroup({ input, job: version, group, allocs, collected: held });
  collected.include(held.result(), version);
}

/** Returns the allocations that should run, including those that were lost, drained or preempted and have no replacement yet. */
function wantedInstances(allocs: readonly Allocation[], job: Job): Allocation[] {
  const running = allocs
    .filter((alloc) => isSinceStart(alloc, job) && !alloc.DeploymentStatus?.Canary)
    .filter((alloc) => alloc.NextAllocation === '' && !isServerTerminal(alloc));
  return [...running, ...unreplacedAllocs(job, allocs).values()];
}

/** Returns the newest job version that has been healthy, or else the newest one. */
function servingVersion(allocs: readonly Allocation[]): Job | undefined {
  const healthy = allocs.filter(({ DeploymentStatus }) => DeploymentStatus?.Healthy === true);
  const versions = (healthy.length > 0 ? healthy : allocs).flatMap(({ Job }) => Job ?? []);
  return versions.sort((a, b) => b.Version - a.Version)[0];
}
