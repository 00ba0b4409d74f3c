// SPDX-License-Identifier: MPL-2.0
// The volumes of a Compose project that several instances or projects may write to. Pure.

import type { Job, TaskGroup } from '@serai/api';
import { multiWriterMode } from '../release/volume-writers.ts';
import { changedMounts, sharedVolumePrefix } from './mounts.ts';

/** Starts the label of the `volume` block for a shared volume that a project uses, but does not own. */
export const externalLabelPrefix = 'external.';

/** Whether a host volume is one that the projects of its namespace share. */
export const isSharedVolume = (name: string): boolean => name.includes(`/${sharedVolumePrefix}`);

/** Returns the volumes of a group that were filled with the project's files. */
const seededSources = ({ Tasks, Volumes }: TaskGroup): string[] =>
  (Tasks ?? [])
    .flatMap(({ VolumeMounts }) => VolumeMounts ?? [])
    .flatMap(({ Volume, Seed }) =>
      Seed && Volume.startsWith('files.') ? (Volumes?.[Volume]?.Source ?? []) : [],
    );

/** Returns the shared volumes that a job uses, but does not own. */
export const externalVolumes = ({ TaskGroups }: Job): string[] =>
  (TaskGroups ?? [])
    .flatMap(({ Volumes }) => Object.entries(Volumes ?? {}))
    .flatMap(([label, { Source }]) =>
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
  (TaskGroups ?? []).flatMap(({ Tasks, Volumes }) =>
    (Tasks ?? []).flatMap(({ Name, VolumeMounts }) =>
      (VolumeMounts ?? []).flatMap(({ Volume, ReadOnly }) => {
        const source = Volumes?.[Volume]?.Source ?? '';
        return !ReadOnly && isSharedVolume(source) ? { project: ID, service: Name, source } : [];
      }),
    ),
  );

/** Returns the shared volumes that a running project writes to only because of their `name`. */
export function implicitlySharedVolumes(job: Job): string[] {
  if (job.Stop) return [];
  const writers = sharedWriters({
    ...job,
    TaskGroups: (job.TaskGroups ?? []).filter(({ Count }) => Count > 0),
  });
  return [...new Set(writers.map(({ source }) => source)).difference(new Set(externalVolumes(job)))];
}

/** What to do about two projects that write to one such volume. */
export const sharedWriteAdvice =
  'give it another "name" in one project, which then starts empty. If both can safely write there, declare it "external" in one';

/** Lets the instances of a scaled service share the project's files, as in Compose. */
export function withSharedFiles(group: TaskGroup): TaskGroup {
  if (group.Count <= 1 || !group.Volumes) return group;
  const volumes = Object.entries(group.Volumes).map(([label, volume]) => {
    const isShared = !volume.ReadOnly && seededSources(group).includes(volume.Source);
    return [label, isShared ? { ...volume, AccessMode: multiWriterMode } : volume] as const;
  });
  return { ...group, Volumes: Object.fromEntries(volumes) };
}

/** Returns a message for each mount that is on a seeded or shared volume in `current`, but not in `next`. */
export function leftVolumeWarnings(current: Job, next: Job): string[] {
  const services = (next.TaskGroups ?? []).flatMap(({ Tasks }) => Tasks ?? []).map(({ Name }) => Name);
  const seeded = (current.TaskGroups ?? []).flatMap(seededSources);
  return changedMounts(current, next).flatMap(({ from: { Service, Target, Kind, Source }, to }) =>
    Kind === 'host' && services.includes(Service) && (seeded.includes(Source) || isSharedVolume(Source))
      ? `${Service} has its data for ${Target} in the volume ${Source}, and this version runs it ${to ? `on ${to.Source} instead` : 'without that'}`
      : [],
  );
}
