// SPDX-License-Identifier: MPL-2.0
// The services that run on the volumes of a move or restore, and whether they are ready. Pure.

import type { Allocation, Job, TaskGroup } from '@serai/api';
import { availabilityOf, hasFinished, isTerminal, keepsCrashing, runsOnce } from '#model';
import { type StateReader, volumeNodeId } from '#state';
import { groupsUsing, isUnreachable, usersOn } from '../volumes/sources.ts';

/** A group of a service or system job that should run on some volumes. */
export interface VolumeService {
  /** Names it in messages and in the operation's record. */
  readonly label: string;
  readonly job: Job;
  readonly group: TaskGroup;
  /** Its allocations on the volumes that have not ended, unless their node is cut off. */
  readonly allocs: readonly Allocation[];
}

/** Returns the groups that should run on these volumes. Those whose work is done don't start again. */
export function servicesOn(state: StateReader, volumeIds: readonly string[]): VolumeService[] {
  const services = new Map<string, VolumeService>();
  for (const row of volumeIds.flatMap((id) => state.get('backupSources', id) ?? [])) {
    const nodeId = volumeNodeId(state, row);
    const users = isUnreachable(state, nodeId) ? [] : usersOn(state, row, nodeId);

    for (const { job, group, index } of groupsUsing(state, row)) {
      if (!['service', 'system'].includes(job.Type) || runsOnce(group) || index >= group.Count) continue;
      const isOwn = ({ JobID, TaskGroup }: Allocation): boolean =>
        JobID === job.ID && TaskGroup === group.Name;
      const allocs = users.filter((alloc) => isOwn(alloc) && !isTerminal(alloc));
      // It may run on another node's volume of the same name.
      const isSettled = (alloc: Allocation): boolean =>
        hasFinished(alloc) || (!row.ReplicaOf && !isTerminal(alloc) && !isUnreachable(state, alloc.NodeID));
      const settled = state
        .allocsByJob(job.Namespace, job.ID)
        .filter((each) => isOwn(each) && isSettled(each));
      if (allocs.length === 0 && settled.length >= group.Count) continue;

      const label = `group ${group.Name} of job ${job.ID}`;
      services.set(label, { label, job, group, allocs });
    }
  }
  return [...services.values()];
}

/** Returns whether one of a group's instances serves on the volumes, or else why none does. */
export function serviceStatus(
  state: StateReader,
  { allocs }: VolumeService,
): 'ready' | 'unplaced' | 'crashing' | 'starting' {
  if (allocs.length === 0) return 'unplaced';
  if (allocs.some((alloc) => ['available', 'impaired'].includes(availabilityOf(state, alloc))))
    return 'ready';
  const isCrashing = allocs.every(({ TaskStates }) => Object.values(TaskStates ?? {}).some(keepsCrashing));
  return isCrashing ? 'crashing' : 'starting';
}

/** Returns the groups that should serve on these volumes, but don't. */
export const unreadyServices = (state: StateReader, volumeIds: readonly string[]): VolumeService[] =>
  servicesOn(state, volumeIds).filter((service) => serviceStatus(state, service) !== 'ready');
