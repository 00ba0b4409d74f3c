// SPDX-License-Identifier: MPL-2.0
// The checks that a project's job can do what the containers and images on this machine do.

import { existsSync, realpathSync } from 'node:fs';
import type { Job } from '@serai/api';
import { AppError } from '#base';
import { noMemoryLimit, tasksOf } from '#model';
import type { ConvertedStack } from '../convert/stack.ts';
import type { LocalComposeProject } from '../docker/local-docker.ts';
import {
  changedProcessSettings,
  changedVariables,
  connectionsLostByMigration,
  leftBehindByMigration,
  portsAddedByMigration,
  portsOpenedByMigration,
} from './migration-changes.ts';

/** Maps all names of a host path to the same one, and leaves the name of a volume as it is. */
export const canonicalSource = (source: string): string =>
  source.startsWith('/') && existsSync(source) ? realpathSync(source) : source;

/** Throws if the containers were started from other files, variables or profiles than the job was converted from. Returns notes. */
export async function checkMigration(of: {
  readonly stack: ConvertedStack;
  readonly job: Job;
  readonly local: LocalComposeProject;
}): Promise<string[]> {
  const { local } = of;
  if (of.stack.brokenRoutes.length > 0)
    throw new AppError(
      'conflict',
      `the services would not work together, so nothing was changed:\n  ${of.stack.brokenRoutes.join('\n  ')}`,
    );
  const leftBehind = [
    ...leftBehindByMigration(local.containers, tasksOf(of.job), canonicalSource),
    ...portsOpenedByMigration(local.containers, of.job.TaskGroups ?? []),
  ];
  // Only a note, because Docker lists no ports for a container that is restarting.
  const notes = [
    ...portsAddedByMigration(local.containers, of.job.TaskGroups ?? []),
    ...connectionsLostByMigration(await local.networkNeighbors()),
  ];
  for (const [service, [container]] of Map.groupBy(local.containers, (each) => each.service)) {
    const variables = of.stack.environments.get(service);
    if (!container || !variables) continue;
    const image = String(tasksOf(of.job).find(({ Name }) => Name === service)?.Config?.['image']);
    if (!of.stack.builds.has(service) && (await local.imageId(image)) !== container.imageId)
      notes.push(
        `${service}: its container has another image than the current ${image}, which the job starts`,
      );
    const settings = await local.settingsOf(container);
    for (const key of changedProcessSettings(settings, of.stack.processes.get(service) ?? {}))
      notes.push(`${service}: its container has another ${key} than the Compose file, which the job follows`);
    const names = [
      ...changedVariables(settings.environment, variables),
      ...(await local.changedFiles(container, of.stack.variableFiles.get(service) ?? new Map())),
    ];
    if (names.length === 0) continue;
    const text = `${service} was started with other values of ${names.join(', ')}`;
    // A variable such as PGDATA decides which data a service uses.
    if (container.writableMounts.length + container.anonymousVolumes.length > 0) leftBehind.push(text);
    else notes.push(text);
  }
  if (leftBehind.length > 0)
    throw new AppError(
      'conflict',
      `the containers differ from the Compose file, so nothing was changed:\n  ${leftBehind.join('\n  ')}\nUse the same -f files, -profile flags and variables as for "docker compose up". If the file is right, apply it with "docker compose up -d --remove-orphans" first. Stop a Traefik that the ingress replaces with "docker compose stop <service>"`,
    );
  return [...notes, ...(await checkMemory(of.job, local))];
}

/** Throws if a running container uses more memory than its task may, so that the task would be killed. Returns notes. */
export async function checkMemory(
  job: Job,
  local: Pick<LocalComposeProject, 'containers' | 'memoryOf'>,
): Promise<string[]> {
  const notes = new Set<string>();
  for (const container of local.containers.filter(({ isRunning }) => isRunning)) {
    const { service } = container;
    const resources = tasksOf(job).find(({ Name }) => Name === service)?.Resources;
    if (!resources || resources.MemoryMaxMB === noMemoryLimit) continue;
    const limitMb = resources.MemoryMaxMB || resources.MemoryMB;
    const used = await local.memoryOf(container);
    const usedMb = Math.floor((used ?? 0) / 2 ** 20);
    if (used === undefined)
      notes.add(
        `${service}: Docker does not report its memory usage. Its task is killed above ${limitMb} MB`,
      );
    else if (usedMb > limitMb)
      throw new AppError(
        'conflict',
        `${service} uses ${usedMb} MB of memory, but its task would be killed above ${limitMb} MB, so nothing was changed. Set a higher "mem_limit" in the Compose file`,
      );
  }
  return [...notes];
}
