// SPDX-License-Identifier: MPL-2.0
// What a Compose project remembers about its services, so that one that was left out returns to its data. Pure.

import { posix } from 'node:path';
import type { GroupRelease, Job, Task, TaskGroup } from '@serai/api';
import {
  externalVolumes,
  groupRelease,
  hasSharedGroups,
  hostVolumePrefixes,
  isAnonymousVolume,
  mountsOf,
  mountTargets,
  pinnedHostOf,
  pinnedNodeOf,
  sharedVolumePrefix,
  writableSources,
} from '#model';
import type { ProjectRow, ReleaseInputs, ServiceRow } from '../../tables/project-rows.ts';
import { mayBeLaptopPath } from './legacy.ts';

/** Number of services that a project remembers. Those that were left out first are forgotten. */
const keptServices = 200;
/** Number of paths, and of volumes, that are remembered for one service. */
const keptMounts = 32;

/** Remembers the services of a job version. If it succeeded, services with data also remember their image. */
export function withServicesOf(
  known: readonly ServiceRow[] | undefined,
  job: Job | undefined,
  hasSucceeded = false,
): readonly ServiceRow[] {
  if (!job) return known ?? [];
  const rows = new Map(known?.map((row) => [row.Service, row]));
  for (const group of job.TaskGroups ?? [])
    for (const task of group.Tasks ?? []) {
      const row = serviceRow(rows.get(task.Name), { job, group, task });
      const Pin = groupRelease(job, group.Name)?.Images?.[task.Name];
      const hasData = Boolean(task.VolumeMounts?.length) || writableSources(task).length > 0;
      const Image = hasSucceeded &&
        hasData &&
        Pin?.Reference && { Name: String(task.Config?.['image']), Pin };
      rows.delete(task.Name);
      rows.set(task.Name, Image ? { ...row, Image } : row);
    }

  const external = externalVolumes(job);
  return [...rows.values()]
    .slice(-keptServices)
    .map((row) => ({ ...row, OwnVolumes: row.OwnVolumes.filter((name) => !external.includes(name)) }));
}

/** Returns the services that a project's job has, or has had. */
export const knownServices = ({ Services }: ProjectRow, job: Job | undefined): readonly ServiceRow[] =>
  withServicesOf(Services, job);

/** Returns the names of the host volumes that a project has created or adopted, without the index of a replica. */
export const ownVolumes = (project: ProjectRow, job: Job | undefined): string[] => [
  ...new Set(knownServices(project, job).flatMap(({ OwnVolumes }) => OwnVolumes)),
];

/** Merges a release's `PathSources` with the current ones, for the host paths that the project still remembers. */
export function pathSourcesOf(
  project: ProjectRow | undefined,
  { current, job }: { readonly current: Job | undefined; readonly job: Job },
  given: ReleaseInputs['PathSources'],
): Pick<ReleaseInputs, 'PathSources'> {
  const earlier = project?.Releases.find(({ Number: number }) => number === project.Current)?.Inputs
    .PathSources;
  const services = withServicesOf(project && knownServices(project, current), job);
  const paths = new Set(services.flatMap(({ Paths }) => Object.values(Paths ?? {})));
  const known = Object.entries({ ...earlier, ...given }).filter(([path]) => paths.has(path));
  return known.length > 0 ? { PathSources: Object.fromEntries(known) } : {};
}

/** Adds a task's mounts to those that are remembered. One is forgotten when something else is mounted in its place. */
function withMounts(
  known: ServiceRow['Paths'] | undefined,
  task: Task,
  isWanted: (source: string) => boolean,
): Record<string, string> {
  const targets = mountTargets(task);
  const left = Object.entries(known ?? {}).filter(([target]) => !targets.includes(target));
  const mounted = mountsOf(task)
    .filter(({ source }) => isWanted(source))
    .map(({ source, target }) => [posix.resolve('/', target), source] as const);
  return Object.fromEntries([...left, ...mounted].slice(-keptMounts));
}

/** Returns what a project remembers about a service after a job version: its node, mounts, count and volumes. */
function serviceRow(
  old: ServiceRow | undefined,
  { job, group, task }: { readonly job: Job; readonly group: TaskGroup; readonly task: Task },
): ServiceRow {
  const isPath = (source: string): boolean => source.startsWith('/') && !mayBeLaptopPath(job, task, source);
  const [created, older] = hostVolumePrefixes(job.Namespace, job.ID);
  const prefixes = [created, `${job.Namespace}/${sharedVolumePrefix}`];
  const volumes = Object.values(group.Volumes ?? {}).flatMap(({ Create, FromImage, Source }) =>
    FromImage || (Create ? prefixes : [older]).some((prefix) => Source.startsWith(prefix)) ? Source : [],
  );

  const host = pinnedHostOf(group);
  // The image's own volume only fills the place of a mount that the files have left out.
  const declared = {
    ...task,
    VolumeMounts: (task.VolumeMounts ?? []).filter(({ Volume }) => !group.Volumes?.[Volume]?.FromImage),
  };
  return {
    ...old,
    Service: task.Name,
    Host: host ?? old?.Host ?? '',
    NodeID: (host ? pinnedNodeOf(group) : old?.NodeID) ?? '',
    Paths: withMounts(old?.Paths, declared, isPath),
    AnonymousVolumes: withMounts(old?.AnonymousVolumes, declared, isAnonymousVolume),
    Count: hasSharedGroups(job) ? 1 : group.Count || (group.StoppedCount ?? 0),
    OwnVolumes: [...new Set([...(old?.OwnVolumes ?? []), ...volumes])].slice(-keptMounts),
  };
}

/** Gives a returning group the images that last ran on its data, unless a pull was requested. */
export function withEarlierPins(
  release: GroupRelease,
  { Tasks }: TaskGroup,
  known: readonly ServiceRow[],
): GroupRelease {
  if (release.Pull !== 'missing') return release;
  const Images = { ...release.Images };
  for (const { Name, Config } of Tasks ?? []) {
    const image = known.find(({ Service }) => Service === Name)?.Image;
    if (image && image.Name === Config?.['image'] && Images[Name]?.Reference === '') Images[Name] = image.Pin;
  }
  return { ...release, Images };
}
