// SPDX-License-Identifier: MPL-2.0
// What the other jobs of a namespace mean for the volumes that a project shares with them.

import type { Job } from '@serai/api';
import { AppError } from '#base';
import {
  externalVolumes,
  implicitlySharedVolumes,
  isProjectJob,
  isSharedVolume,
  projectMounts,
  sharedWriteAdvice,
  sharedWriters,
  volumeBlocksOf,
} from '#model';
import { findProject, ownVolumes, type StateReader } from '#state';
import type { ProjectName } from './context.ts';

const otherJobs = (state: StateReader, { Namespace, ID }: ProjectName): Job[] =>
  [...state.jobs()].filter((job) => job.Namespace === Namespace && job.ID !== ID && job.ParentID !== ID);

/** Returns another job that owns or uses a shared volume, even if it is stopped. A purge keeps such a volume. */
export function otherJobUsingVolume(state: StateReader, name: ProjectName, volume: string): Job | undefined {
  if (!isSharedVolume(volume)) return undefined;
  return otherJobs(state, name).find((job) => {
    const project = findProject(state, job.Namespace, job.ID);
    const isMounted = volumeBlocksOf(job).some(([, { Source }]) => Source === volume);
    return isMounted || (project && ownVolumes(project, job).includes(volume));
  });
}

/** @throws AppError `conflict` if a project would join a volume that another one writes to, without having asked for that */
export function checkSharedWriters(state: StateReader, job: Job): void {
  const agreed = [
    ...externalVolumes(job),
    ...projectMounts(state.job(job.Namespace, job.ID)).map(({ Source }) => Source),
  ];
  const added = sharedWriters(job).filter(({ source }) => !agreed.includes(source));
  if (added.length === 0) return;
  const other = otherJobs(state, job)
    .flatMap((each) => (isProjectJob(each) ? sharedWriters(each) : []))
    .find((theirs) => added.some(({ source }) => source === theirs.source));
  if (other)
    throw new AppError(
      'conflict',
      `${other.service} of the project ${other.project} writes to the volume ${other.source}: give the volume another "name", mount it read-only, or pass -share-data if both can safely write there`,
    );
}

/** Warns of each volume that a project and another one would write to at once, although neither has asked for that. */
export function sharedWriteWarnings(state: StateReader, job: Job): string[] {
  const own = implicitlySharedVolumes(job);
  const theirs =
    own.length > 0 ? otherJobs(state, job).filter(isProjectJob).flatMap(implicitlySharedVolumes) : [];
  return own
    .filter((volume) => theirs.includes(volume))
    .map((volume) => `Another project also writes to the volume ${volume}: ${sharedWriteAdvice}`);
}
