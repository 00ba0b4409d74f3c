// SPDX-License-Identifier: MPL-2.0
// Where the services of a Compose project keep their data. Pure.

import { posix } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Constraint, Job, ProjectVolume, Task, VolumeRequest } from '@serai/api';
import { isSystemPath } from '../drivers/system-paths.ts';
import { volumeBlocksOf, volumeMountsOf } from '../job-parts.ts';
import { singleWriterMode } from '../release/volume-writers.ts';
import { hostVolumePrefixes, legacyVolumeName } from './legacy.ts';

/** The key of a pinned group's metadata with the host name that its node had when it was chosen. */
export const pinnedHostKey = 'compose_host';

/** A Docker volume or host path, and its path in the container. */
export type Mount = { readonly source: string; readonly target: string };

/** Returns the Docker volumes and host paths that a task converted from a Compose service mounts. */
export const mountSources = (task: Pick<Task, 'Config'>): string[] =>
  mountsOf(task).map(({ source }) => source);

/** Returns the Docker volumes and host paths that a task mounts, each with its path in the container. */
export const mountsOf = (task: Pick<Task, 'Config'>): Mount[] =>
  configuredMounts(task).filter(({ source }) => source !== '');

/** Returns all paths in a task's container at which something is mounted. */
export const mountTargets = (task: Pick<Task, 'Config' | 'VolumeMounts'>): string[] =>
  [
    ...configuredMounts(task).map(({ target }) => target),
    ...(task.VolumeMounts ?? []).map(({ Destination }) => Destination),
  ].map((path) => posix.resolve('/', path));

/** Returns the `mount` and `volumes` entries of a task's config. A tmpfs or a new anonymous volume has the source ''. */
function configuredMounts({ Config }: Pick<Task, 'Config'>): Mount[] {
  const mounts = (Config?.['mount'] ?? []) as readonly Partial<Mount>[];
  const binds = ((Config?.['volumes'] ?? []) as readonly string[]).map((bind) => bind.split(':'));
  return [
    ...mounts.map(({ source = '', target = '' }) => ({ source, target })),
    ...binds.map(([source = '', target = '']) => ({ source, target })),
  ];
}

/** The fields of a group that say where it runs. */
export interface PlacedGroup {
  readonly Meta?: Readonly<Record<string, string>> | null;
  readonly Constraints?: readonly Pick<Constraint, 'LTarget' | 'Operand' | 'RTarget'>[] | null;
  readonly Tasks?: readonly Pick<Task, 'Name' | 'Config'>[] | null;
}

/** Returns the host name of the node that a group is constrained to, as it was when that node was chosen. */
export const pinnedHostOf = ({ Meta, Constraints }: PlacedGroup): string | undefined =>
  Meta?.[pinnedHostKey] ??
  Constraints?.find(({ LTarget, Operand }) => LTarget === '${attr.unique.hostname}' && Operand === '=')
    ?.RTarget;

/** Returns the ID of the node that a group is constrained to. */
export const pinnedNodeOf = ({ Constraints }: PlacedGroup): string | undefined =>
  Constraints?.find(({ LTarget, Operand }) => LTarget === '${node.unique.id}' && Operand === '=')?.RTarget;

/** Returns the Docker volumes and host paths with data that a task can write to. */
export function writableSources({ Config }: Pick<Task, 'Config'>): string[] {
  const mounts = (Config?.['mount'] ?? []) as readonly { readonly readonly?: boolean }[];
  const binds = (Config?.['volumes'] ?? []) as readonly string[];
  const writable = {
    mount: mounts.filter((each) => !each.readonly),
    volumes: binds.filter((bind) => bind.startsWith('/') && !/[:,]ro(,|$)/.test(bind)),
  };
  return mountSources({ Config: writable }).filter((source) => !isSystemPath(source));
}

/** The fields of a group that say what its tasks write to. */
export interface WritingGroup {
  readonly Name: string;
  readonly Volumes?: Readonly<
    Record<string, { readonly Source: string; readonly AccessMode?: string }>
  > | null;
  readonly Tasks?:
    | readonly (Pick<Task, 'Name' | 'Config'> & {
        readonly VolumeMounts?: readonly { readonly Volume: string; readonly ReadOnly: boolean }[] | null;
      })[]
    | null;
}

/** Lists who writes to each volume and path for which no client enforces a single writer. */
export function dataWriters(
  groups: readonly WritingGroup[],
): { group: string; service: string; source: string }[] {
  return groups.flatMap(({ Name: group, Volumes, Tasks }) =>
    (Tasks ?? []).flatMap((task) => {
      const hostVolumes = (task.VolumeMounts ?? []).flatMap(({ Volume, ReadOnly }) =>
        // The client itself waits for a single writer. The servers put the namespace before a created volume's name.
        ReadOnly || Volumes?.[Volume]?.AccessMode === singleWriterMode
          ? []
          : (Volumes?.[Volume]?.Source.replace(/^.*\//, '') ?? []),
      );
      return [...writableSources(task), ...hostVolumes].map((source) => ({
        group,
        service: task.Name,
        source,
      }));
    }),
  );
}

/**
 * Returns a volume or path that an update hands over from a task of one group to a task of another. An allocation waits
 * only for its predecessor in the same group, so both tasks would write to it while the old one shuts down.
 */
export function dataChangingGroup(
  previous: readonly WritingGroup[],
  next: readonly WritingGroup[],
): string | undefined {
  const before = dataWriters(previous);
  const after = dataWriters(next);
  const added = after.filter((writer) => !before.some((other) => isDeepStrictEqual(writer, other)));
  const removed = before.filter((writer) => !after.some((other) => isDeepStrictEqual(writer, other)));
  return added.find(({ group, source }) =>
    removed.some((old) => old.source === source && old.group !== group),
  )?.source;
}

/** Starts the name of a volume that the projects of a namespace share, because their files give it a `name`. */
export const sharedVolumePrefix = 'shared.';

/** Returns a host volume's name without the index of its replica. */
export const withoutReplicaIndex = (name: string): string => name.replace(/\[\d+\]$/, '');

/** Returns the names of the volumes that stand for a job's anonymous volumes. */
const anonymousHostVolumes = (job: Job | undefined): string[] =>
  volumeBlocksOf(job).flatMap(([, { PerAlloc, Source }]) => (PerAlloc ? Source : []));

/** Whether a host volume may hold a project's data, by its name. */
export const isProjectVolume = (
  name: string,
  { Namespace, ID }: Pick<Job, 'Namespace' | 'ID'>,
  job: Job | undefined,
): boolean =>
  hostVolumePrefixes(Namespace, ID).some((prefix) => name.startsWith(prefix)) ||
  anonymousHostVolumes(job).includes(withoutReplicaIndex(name));

/** Reports whether a Docker volume has a generated name. */
export const isAnonymousVolume = (name: string): boolean => /^[0-9a-f]{64}$/.test(name);

/** Whether a host volume is one of a project's `own` volumes, or a replica of one. */
export const isPurgedVolume = (name: string, own: readonly string[]): boolean =>
  own.includes(withoutReplicaIndex(name));

const isBindMountVolume = (name: string): boolean => /--(path|files)\.[\w-]*-[0-9a-f]{8}$/.test(name);

/** Whether a volume stands for a project's directory that was missing or empty at its first release. */
export const startedEmpty = (volume: VolumeRequest | undefined): boolean =>
  volume !== undefined &&
  !volume.PerAlloc &&
  volume.Name.startsWith('path.') &&
  isBindMountVolume(volume.Source);

/** Whether a purge deletes a directory's volume that no task has written to: not if a version of its job declares data. */
export function isPurgedIfUnwritten(name: string, versions: readonly Job[]): boolean {
  const mounts = versions.flatMap(({ TaskGroups }) => TaskGroups ?? []).flatMap(volumeMountsOf);
  const isData = mounts.some(({ volume, SeedMode }) => volume?.Source === name && SeedMode === 'data');
  return isBindMountVolume(name) && !isData;
}

/**
 * Returns the names that `compose down -purge` deletes: the job's anonymous volumes, and those `inFiles` that replace
 * no bind mount. Each is listed in its current, legacy and shared form.
 */
export const selectedVolumes = (inFiles: readonly string[], job: Job | undefined): string[] =>
  [...inFiles.filter((name) => !isBindMountVolume(name)), ...anonymousHostVolumes(job)].flatMap((name) => [
    name,
    legacyVolumeName(name),
    name.replace(/^([^/]*)\/.*?--name\./, `$1/${sharedVolumePrefix}`),
  ]);

/** Returns why `compose down -volumes` keeps one of a project's own host volumes, if it does. */
export function whyVolumeOutlastsDown(name: string, job: Job | undefined): string | undefined {
  if (isBindMountVolume(name)) return 'stands for a directory of the project';
  const blocks = volumeBlocksOf(job).filter(([, { Source }]) => Source === withoutReplicaIndex(name));
  if (blocks.length === 0) return 'the current release does not mount';
  return blocks.some(([label]) => label.startsWith('external.')) ? 'is external' : undefined;
}

type DataMount = Omit<ProjectVolume, 'VolumeIDs'>;

/** Lists the host volumes that a job mounts, and the Docker volumes and paths that it writes to. */
export function projectMounts(job: Job | undefined): DataMount[] {
  return (job?.TaskGroups ?? []).flatMap((group) =>
    (group.Tasks ?? []).flatMap((task) => {
      const mount = (Kind: string, Source: string, target: string): DataMount => ({
        Service: task.Name,
        Target: posix.resolve('/', target),
        Kind,
        Source,
        Host: pinnedHostOf(group) ?? '',
      });
      const written = writableSources(task);
      return [
        ...(task.VolumeMounts ?? []).map(({ Volume, Destination }) =>
          mount('host', group.Volumes?.[Volume]?.Source ?? '', Destination),
        ),
        ...mountsOf(task)
          .filter(({ source }) => written.includes(source))
          .map(({ source, target }) => mount(source.includes('/') ? 'path' : 'docker', source, target)),
      ];
    }),
  );
}

/** Lists the mounts of `previous` that have other data in `next`. `to` is undefined if nothing is mounted there. */
export function changedMounts(
  previous: Job,
  next: Job,
): { readonly from: DataMount; readonly to: DataMount | undefined }[] {
  const after = new Map(projectMounts(next).map((each) => [`${each.Service}:${each.Target}`, each]));
  return projectMounts(previous)
    .map((from) => ({ from, to: after.get(`${from.Service}:${from.Target}`) }))
    .filter(({ from, to }) => from.Source !== to?.Source);
}
