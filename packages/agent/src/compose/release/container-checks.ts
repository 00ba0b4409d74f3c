// SPDX-License-Identifier: MPL-2.0
// The checks that a project's job can do what the containers and images on this machine do.

import { existsSync, realpathSync } from 'node:fs';
import { hostname } from 'node:os';
import { type Job, routes } from '@serai/api';
import { AppError } from '#base';
import { findServiceTask, noMemoryLimit, tasksOf } from '#model';
import type { ConvertedStack } from '../convert/stack.ts';
import type { LocalComposeProject } from '../docker/local-docker.ts';
import { dataHosts } from './data-mounts.ts';
import {
  changedProcessSettings,
  changedVariables,
  connectionsLostByMigration,
  leftBehindByMigration,
  portsAddedByMigration,
  portsOpenedByMigration,
} from './migration-changes.ts';
import type { ComposeSession } from './session.ts';

/** Maps all names of a host path to the same one, and leaves the name of a volume as it is. */
export const canonicalSource = (source: string): string =>
  source.startsWith('/') && existsSync(source) ? realpathSync(source) : source;

/**
 * Checks a migration from Docker Compose, and returns notes. Throws if the containers were started from other files,
 * variables or profiles than the job was converted from.
 */
export async function checkMigration(
  stack: ConvertedStack,
  job: Job,
  local: LocalComposeProject,
): Promise<string[]> {
  if (stack.brokenRoutes.length > 0)
    throw new AppError(
      'conflict',
      `the services would not work together, so nothing was changed:\n  ${stack.brokenRoutes.join('\n  ')}`,
    );

  const leftBehind = [
    ...leftBehindByMigration(local.containers, tasksOf(job), canonicalSource),
    ...portsOpenedByMigration(local.containers, job.TaskGroups ?? []),
  ];
  // Only a note, because Docker lists no ports for a container that is restarting.
  const notes = [
    ...portsAddedByMigration(local.containers, job.TaskGroups ?? []),
    ...connectionsLostByMigration(await local.networkNeighbors()),
  ];

  for (const [service, [container]] of Map.groupBy(local.containers, (each) => each.service)) {
    const variables = stack.environments.get(service);
    if (!container || !variables) continue;
    const image = String(findServiceTask(job, service)?.Config?.['image']);
    if (!stack.builds.has(service) && (await local.imageId(image)) !== container.imageId)
      notes.push(
        `${service}: its container has another image than the current ${image}, which the job starts`,
      );
    const settings = await local.settingsOf(container);
    for (const key of changedProcessSettings(settings, stack.processes.get(service) ?? {}))
      notes.push(`${service}: its container has another ${key} than the Compose file, which the job follows`);
    const names = [
      ...changedVariables(settings.environment, variables),
      ...(await local.changedFiles(container, stack.variableFiles.get(service) ?? new Map())),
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
  return [...notes, ...(await checkMemory(job, local))];
}

/** Throws if a running container uses more memory than its task may, so that the task would be killed. Returns notes. */
export async function checkMemory(
  job: Job,
  local: Pick<LocalComposeProject, 'containers' | 'memoryOf'>,
): Promise<string[]> {
  const notes = new Set<string>();
  for (const container of local.containers.filter(({ isRunning }) => isRunning)) {
    const { service } = container;
    const resources = findServiceTask(job, service)?.Resources;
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

/**
 * Throws if a running group should use a volume of the local daemon, but has no container there. The agent's daemon
 * has then created an empty volume of the same name.
 */
export async function checkSameDaemon(
  { client }: ComposeSession,
  job: Job,
  local: LocalComposeProject,
): Promise<void> {
  // The containers of a batch job may have exited already.
  if (job.Type === 'batch' || job.Type === 'sysbatch') return;
  const allocations = await client.value(routes.jobs.allocations, { params: { id: job.ID } });
  const localIds = new Set((await local.jobContainers()).map(({ project }) => project));
  for (const group of job.TaskGroups ?? []) {
    const volume = dataHosts([group]).find(
      ({ source, host }) => host === hostname() && local.allVolumes.has(source),
    );
    const running = (allocations ?? []).filter(
      ({ TaskGroup, ClientStatus }) => TaskGroup === group.Name && ClientStatus === 'running',
    );
    if (volume && running.length > 0 && !running.some(({ ID }) => localIds.has(ID)))
      throw new AppError(
        'conflict',
        `${volume.service} started without its data: the agent uses another Docker daemon than the one with the volume ${volume.source}. Set "endpoint" in the config of plugin "docker" to the daemon in DOCKER_HOST, or copy the volumes to the agent's daemon and run this command without -migrate`,
      );
  }
}
