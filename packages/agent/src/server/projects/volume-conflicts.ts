// SPDX-License-Identifier: MPL-2.0
// The volumes on which a project's operations conflict with moves and restores. Names also cover deleted volumes. Pure.

import type { Job } from '@serai/api';
import { findTaskGroup, projectLock, volumeUses, withoutReplicaIndex } from '#model';
import { findProject, openOperations, ownVolumes, type StateReader } from '#state';

function volumesOf(job: Job, groupName: string): string[] {
  const group = findTaskGroup(job, groupName);
  return group ? volumeUses(job, group, '[0]').map(({ name }) => withoutReplicaIndex(name)) : [];
}

/** Returns the names of the volumes that a project has, or gets from its unfinished operations or its `next` job. */
export function usedVolumes(state: StateReader, name: Pick<Job, 'Namespace' | 'ID'>, next?: Job): string[] {
  const job = state.job(name.Namespace, name.ID);
  const project = findProject(state, name.Namespace, name.ID);
  const mounted = [job, next].flatMap(
    (each) => each?.TaskGroups?.flatMap(({ Name }) => volumesOf(each, Name)) ?? [],
  );
  const coming = openOperations(state, projectLock(name)).flatMap(({ UsesVolumes = [] }) => UsesVolumes);
  return [...new Set([...mounted, ...coming, ...(project ? ownVolumes(project, job) : [])])];
}

/** Whether a volume of a group is being moved or restored, so that a failure to place the group says nothing about capacity. */
export const awaitsVolume = (state: StateReader, job: Job, groupName: string): boolean =>
  openOperations(state).some(
    ({ Namespace, Status, TakesVolumes }) =>
      Namespace === job.Namespace &&
      Status !== 'queued' &&
      TakesVolumes?.some((name) => volumesOf(job, groupName).includes(name)),
  );
