// SPDX-License-Identifier: MPL-2.0
// Finds the data that the tasks of a Compose project's job write to, and how an update moves it. Pure.

import type { Task } from '@serai/api';
import {
  dataWriters,
  isAnonymousVolume,
  mountSources,
  mountsOf,
  type PlacedGroup,
  pinnedHostOf,
  type WritingGroup,
  writableSources,
} from '#model';
import type { AnonymousVolume } from '../convert/service-context.ts';

/**
 * Finds a Docker volume that the tasks would create empty, although one exists whose name differs only in case or
 * punctuation. Swarm and older versions of Compose derive other names from the same project name.
 */
export function similarVolume(
  tasks: readonly Pick<Task, 'Config'>[],
  existing: ReadonlySet<string>,
): { readonly missing: string; readonly found: string } | undefined {
  const plain = (name: string): string => name.toLowerCase().replace(/[^a-z0-9]/g, '');
  const sources = new Set(tasks.flatMap(mountSources).filter((source) => !source.includes('/')));
  const unused = new Map([...existing.difference(sources)].map((name) => [plain(name), name]));
  for (const missing of sources.difference(existing)) {
    const found = unused.get(plain(missing));
    if (found !== undefined) return { missing, found };
  }
  return undefined;
}

/** A Docker volume or host path that a service writes to, and the host that the service is constrained to. */
interface DataMount {
  readonly service: string;
  readonly source: string;
  readonly host: string;
}

/**
 * Returns the first mount that would be used on another host than the one with its data. That host is the one in the
 * previous job's mounts, `before`, or else the one that `hostOf` knows.
 */
export function movedFromData(
  mounts: readonly DataMount[],
  before: readonly DataMount[],
  hostOf: (source: string) => string | undefined,
): (DataMount & { readonly dataHost: string }) | undefined {
  for (const mount of mounts) {
    const earlier = before.filter(({ source }) => source === mount.source).map(({ host }) => host);
    const dataHost = earlier.includes(mount.host) ? mount.host : (earlier[0] ?? hostOf(mount.source));
    if (dataHost !== undefined && dataHost !== mount.host) return { ...mount, dataHost };
  }
  return undefined;
}

/** Lists the Docker volumes and host paths that the tasks of groups write to, if the group is constrained to one host. */
export function dataHosts(groups: readonly PlacedGroup[]): DataMount[] {
  return groups.flatMap((group) => {
    const host = pinnedHostOf(group);
    if (host === undefined) return [];
    return (group.Tasks ?? []).flatMap((task) =>
      writableSources(task).map((source) => ({ service: task.Name, source, host })),
    );
  });
}

/** Returns the Docker volumes that tasks mount by name. */
export const dockerVolumesOf = (tasks: readonly Pick<Task, 'Name' | 'Config'>[]): AnonymousVolume[] =>
  tasks.flatMap((task) =>
    mountsOf(task).flatMap(({ source, target }) =>
      source.includes('/') ? [] : { service: task.Name, name: source, target },
    ),
  );

/**
 * Finds an anonymous volume that a task mounts, although the containers of its service have another one at that path.
 * This happens when Compose recreates the volume after the job took it over, such as after a rollback.
 */
export function replacedAnonymousVolume(
  tasks: readonly Pick<Task, 'Name' | 'Config'>[],
  containerVolumes: readonly AnonymousVolume[],
): (AnonymousVolume & { readonly replacement: string }) | undefined {
  for (const volume of dockerVolumesOf(tasks).filter(({ name }) => isAnonymousVolume(name))) {
    const names = containerVolumes
      .filter(({ service, target }) => service === volume.service && target === volume.target)
      .map(({ name }) => name);
    const [replacement] = names;
    if (replacement !== undefined && !names.includes(volume.name)) return { ...volume, replacement };
  }
  return undefined;
}

/** Returns a service whose replicas would all write to one anonymous volume. In Compose, each has its own. */
export function replicasOnAnonymousVolume(
  groups: readonly (WritingGroup & { readonly Count: number })[],
): string | undefined {
  return dataWriters(groups.filter(({ Count }) => Count > 1)).find(({ source }) => isAnonymousVolume(source))
    ?.service;
}
