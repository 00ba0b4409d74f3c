// SPDX-License-Identifier: MPL-2.0
// The volumes of a Compose project that several instances or projects may write to. Pure.

import type { Job, TaskGroup } from '@serai/api';
import { serviceNames, volumeBlocksOf, volumeMountsOf } from '../job-parts.ts';
import { multiWriterMode } from '../release/volume-writers.ts';
import { changedMounts, projectMounts, sharedVolumePrefix } from './mounts.ts';

/** Starts the label of the `volume` block for a shared volume that a project uses, but does not own. */
export const externalLabelPrefix = 'external.';

/** Whether a host volume is one that the projects of its namespace share. */
export const isSharedVolume = (name: string): boolean => name.includes(`/${sharedVolumePrefix}`);

/** Returns the volumes of a group that were filled with the project's files. */
const seededVolumeNames = (group: TaskGroup): string[] =>
  volumeMountsOf(group).flatMap(({ Volume: label, Seed, volume }) =>
    Seed && label.startsWith('files.') ? (volume?.Source ?? []) : [],
  );

/** Returns the shared volumes that a job uses, but does not own. */
export const externalVolumes = (job: Job): string[] =>
  volumeBlocksOf(job).flatMap(([label, { Source }]) =>
    label.startsWith(externalLabelPrefix) && isSharedVolume(Source) ? Source : [],
  );

/** A service that writes to a shared volume. */
export interface SharedWriter {
  readonly project: string;
  readonly service: string;
  readonly source: string;
}

/** Lists the services of a project that write to shared volumes. */
export const sharedWriters = ({ ID, TaskGroups }: Job): SharedWriter[] =>
  (TaskGroups ?? []).flatMap(volumeMountsOf).flatMap(({ service, volume, ReadOnly }) => {
    const source = volume?.Source ?? '';
    return !ReadOnly && isSharedVolume(source) ? { project: ID, service, source } : [];
  });

/** Returns the shared volumes that a running project writes to only because of their `name`. */
export function implicitlySharedVolumes(job: Job): string[] {
  if (job.Stop) return [];
  const TaskGroups = (job.TaskGroups ?? []).filter(({ Count }) => Count > 0);
  const writers = sharedWriters({ ...job, TaskGroups });
  return [...new Set(writers.map(({ source }) => source)).difference(new Set(externalVolumes(job)))];
}

/** What to do about two projects that write to one volume only because they give it the same `name`. */
export const sharedWriteAdvice =
  'give it another "name" in one project, which then starts empty. If both can safely write there, declare it "external" in one';

/** Lets the instances of a scaled service share the project's files, as in Compose. */
export function withSharedFiles(group: TaskGroup): TaskGroup {
  if (group.Count <= 1 || !group.Volumes) return group;
  const volumes = Object.entries(group.Volumes).map(([label, volume]) => {
    const isShared = !volume.ReadOnly && seededVolumeNames(group).includes(volume.Source);
    return [label, isShared ? { ...volume, AccessMode: multiWriterMode } : volume] as const;
  });
  return { ...group, Volumes: Object.fromEntries(volumes) };
}

/** Warns of each mount of a remaining service that is on a seeded or shared volume in `current`, but not in `next`. */
export function leftVolumeWarnings(current: Job, next: Job): string[] {
  const services = serviceNames(next);
  const seeded = (current.TaskGroups ?? []).flatMap(seededVolumeNames);
  return changedMounts(current, next).flatMap(({ from: { Service, Target, Kind, Source }, to }) =>
    Kind === 'host' && services.includes(Service) && (seeded.includes(Source) || isSharedVolume(Source))
      ? `${Service} has its data for ${Target} in the volume ${Source}, and this version runs it ${to ? `on ${to.Source} instead` : 'without that'}`
      : [],
  );
}

/** Describes the data that the services of `current` leave behind, since `next` gives them other volumes in its place. */
export function exchangedVolumeLines(current: Job, next: Job): string[] {
  const mounts = projectMounts(next);
  return changedMounts(current, next).flatMap(({ from: { Service, Target, Source }, to }) =>
    to && !mounts.some((each) => each.Service === Service && each.Source === Source)
      ? `${Service}: its data in ${Target} stays behind in ${Source}, and it runs on ${to.Source} instead`
      : [],
  );
}
