// SPDX-License-Identifier: MPL-2.0
// The host volumes that the servers create for jobs: those with `create = true`, and those for images' `VOLUME`s. Their
// names start with `<namespace>/`, which no volume of another namespace can. Pure.

import { posix } from 'node:path';
import { type Job, make, type Task, type TaskGroup, VolumeMount, VolumeRequest } from '@serai/api';
import { hash32 } from '#base';
import { records, strings } from '../drivers/request-values.ts';
import { mapGroups } from '../job-parts.ts';
import { groupRelease } from './release.ts';
import { singleWriterMode } from './volume-writers.ts';

/** Returns a volume's name without the prefix of its own namespace. */
export const unqualifiedVolumeName = (name: string, namespace: string): string =>
  namespace !== '' && name.startsWith(`${namespace}/`) ? name.slice(namespace.length + 1) : name;

/** Qualifies the sources of a submitted job's created volumes, makes them single-writer by default, and drops `FromImage` ones. */
export function withCreatedVolumes(job: Job): Job {
  const isOurs = ({ Create, FromImage }: VolumeRequest): boolean => Boolean(Create || FromImage);
  const qualified = (volume: VolumeRequest): VolumeRequest => ({
    ...volume,
    Source: `${job.Namespace}/${unqualifiedVolumeName(volume.Source, job.Namespace)}`,
    AccessMode: volume.AccessMode || singleWriterMode,
  });
  return mapGroups(job, (submitted) => {
    if (!Object.values(submitted.Volumes ?? {}).some(isOurs)) return submitted;
    const group = withoutImageVolumes(submitted);
    const volumes = Object.entries(group.Volumes ?? {}).map(
      ([name, volume]) => [name, volume.Create ? qualified(volume) : volume] as const,
    );
    return { ...group, Volumes: volumes.length > 0 ? Object.fromEntries(volumes) : null };
  });
}

/** Whether a group has a volume for a `VOLUME` of one of its images. */
export const hasImageVolume = ({ Volumes }: Pick<TaskGroup, 'Volumes'>): boolean =>
  Object.values(Volumes ?? {}).some(({ FromImage }) => FromImage);

/** Returns a group without the volumes for its images' `VOLUME`s, and without their mounts. */
export function withoutImageVolumes(group: TaskGroup): TaskGroup {
  if (!hasImageVolume(group)) return group;
  const kept = Object.entries(group.Volumes ?? {}).filter(([, { FromImage }]) => !FromImage);
  const Tasks = (group.Tasks ?? []).map((task) => {
    const mounts = (task.VolumeMounts ?? []).filter(({ Volume }) => !group.Volumes?.[Volume]?.FromImage);
    return { ...task, VolumeMounts: mounts.length > 0 ? mounts : null };
  });
  return { ...group, Tasks, Volumes: kept.length > 0 ? Object.fromEntries(kept) : null };
}

/** Gives each instance of a group with `keep_image_volumes` a volume for every `VOLUME` where it mounts nothing itself. */
export function withImageVolumes(job: Job): Job {
  return mapGroups(job, (stored) => {
    const group = withoutImageVolumes(stored);
    if (!group.KeepImageVolumes) return group;
    const Volumes: Record<string, VolumeRequest> = { ...group.Volumes };
    const Tasks = (group.Tasks ?? []).map((task) => {
      const mounted = mountTargetsOf(task);
      const paths = groupRelease(job, group.Name)?.Images?.[task.Name]?.Volumes ?? [];
      const added = paths
        .filter((path) => !mounted.has(path))
        .map((Destination) => {
          const request = imageVolume(job, [job.ID, group.Name, task.Name, Destination]);
          Volumes[request.Name] = request;
          return make(VolumeMount, { Volume: request.Name, Destination, PropagationMode: 'private' });
        });
      return added.length > 0 ? { ...task, VolumeMounts: [...(task.VolumeMounts ?? []), ...added] } : task;
    });
    return hasImageVolume({ Volumes }) ? { ...group, Tasks, Volumes } : group;
  });
}

/** Returns the volume for an image's `VOLUME`. Its name is readable, with a hash that keeps similar ones apart. */
function imageVolume({ Namespace }: Pick<Job, 'Namespace'>, identity: readonly string[]): VolumeRequest {
  const words = [...new Set(identity)].join('-').replace(/[^\w.]+/g, '-');
  const Name = `${words.slice(0, 80)}-${hash32(JSON.stringify(identity)).toString(16).padStart(8, '0')}`;
  return make(VolumeRequest, {
    Name,
    Type: 'host',
    Source: `${Namespace}/${Name}`,
    AccessMode: singleWriterMode,
    PerAlloc: true,
    Create: true,
    FromImage: true,
  });
}

/** Maximum number of words after the job's ID in the name of an image's volume that is recognized without its job. */
const maxGuessedWords = 10;

/**
 * Whether a volume was created for an image's `VOLUME` in a job that may be gone. Its name could also be that of a job
 * with a longer ID, so this looks for a group, task and path that give its hash.
 */
export function isImageVolumeOf(name: string, job: Pick<Job, 'Namespace' | 'ID'>): boolean {
  const source = name.replace(/\[\d+\]$/, '');
  const prefix = `${job.Namespace}/${job.ID}-`;
  const words = source.slice(prefix.length).split('-').slice(0, -1);
  if (source === name || !source.startsWith(prefix) || words.length > maxGuessedWords) return false;
  const pathsOf = ([first, ...rest]: readonly string[]): string[] =>
    rest.length === 0
      ? [first ?? '']
      : pathsOf(rest).flatMap((tail) => [`${first}/${tail}`, `${first}-${tail}`]);
  // The name is job-group-task-path-hash[replica] without repeated parts, so a missing group or task equals the part before it.
  for (let end = 0; end < words.length; end++)
    for (let split = 0; split <= end; split++) {
      const group = words.slice(0, split).join('-') || job.ID;
      const task = words.slice(split, end).join('-') || group;
      const isIt = (path: string): boolean =>
        imageVolume(job, [job.ID, group, task, `/${path}`]).Source === source;
      if (pathsOf(words.slice(end)).some(isIt)) return true;
    }
  return false;
}

function mountTargetsOf({ VolumeMounts, Config }: Task): Set<string> {
  const blocks = [...records(Config?.['mount']), ...records(Config?.['mounts'])];
  const targets = [
    ...['/alloc', '/local', '/secrets'],
    ...(VolumeMounts ?? []).map(({ Destination }) => Destination),
    ...blocks.flatMap(({ target }) => strings(target)),
    ...strings(Config?.['tmpfs']),
    ...[Config?.['volumes'] ?? []].flat().map((entry) => String(entry).split(':')[1] ?? ''),
  ];
  return new Set(targets.map((target) => posix.resolve('/', target)));
}
