// SPDX-License-Identifier: MPL-2.0
// Keeps a service running on its old version while its update waits for a job in `depends_on`.

import type { Allocation, Job } from '@serai/api';
import { findTaskGroup, isServerTerminal, tasksUpdated } from '#model';
import { type Placement, stopReason } from './result.ts';

/**
 * Returns a function that changes the replacement of a failed, lost or drained allocation to that allocation's job
 * version. It returns undefined for any other placement.
 */
export function oldVersionReplacer(
  job: Job,
  allocs: readonly Allocation[],
): (placement: Placement) => Placement | undefined {
  const newest = new Map(allocs.toSorted((a, b) => a.CreateIndex - b.CreateIndex).map((it) => [it.Name, it]));
  const wantedVersions = new Set(allocs.filter((it) => !isServerTerminal(it)).map(({ Job }) => Job?.Version));
  /** Finds the allocation that an earlier evaluation stopped but could not replace. */
  const unreplaced = (name: string): Allocation | undefined => {
    const alloc = newest.get(name);
    const reason = alloc?.DesiredDescription;
    if (reason !== stopReason.lost && reason !== stopReason.migrating) return undefined;
    // Otherwise a version in between may have stopped the job.
    const version = alloc?.Job?.Version;
    return version === job.Version - 1 || wantedVersions.has(version) ? alloc : undefined;
  };
  return (placement) => {
    if (job.Type !== 'service' || placement.canary || placement.stopPrevious === stopReason.updating)
      return undefined;
    const old = (placement.previous ?? unreplaced(placement.name))?.Job;
    if (!old || old.CreateIndex !== job.CreateIndex) return undefined;
    const group = findTaskGroup(old, placement.group.Name);
    return group && tasksUpdated(job, old, group.Name) ? { ...placement, job: old, group } : undefined;
  };
}
