// SPDX-License-Identifier: MPL-2.0
// The checks that keep `compose up` from starting a service without its data, or beside another writer of that data.

import { hostname } from 'node:os';
import type { Job } from '@serai/api';
import { AppError } from '#base';
import { isAnonymousVolume, projectMounts, tasksOf } from '#model';
import type { ConvertedStack } from '../convert/stack.ts';
import { canonicalSource, checkMigration } from './container-checks.ts';
import {
  dataHosts,
  dockerVolumesOf,
  movedFromData,
  replacedAnonymousVolume,
  replicasOnAnonymousVolume,
  similarVolume,
} from './data-mounts.ts';
import type { Inspection } from './inspect.ts';
import { sameServiceOnSameData } from './migration-changes.ts';
import { otherJobContainers, otherJobOnData } from './other-jobs.ts';
import type { ReleasePlan } from './plan.ts';
import type { ComposeSession } from './session.ts';

/** Throws if running a Compose project's job would leave data behind, or share it with a service that is running. Returns notes. */
export async function checkProjectData(
  session: ComposeSession,
  existing: Inspection,
  { stack, job }: Pick<ReleasePlan, 'stack' | 'job'>,
): Promise<string[]> {
  const { request, isMigration } = existing;
  if (stack.usesLocalData) await checkSwarmStacks(job, existing);
  checkReplacedVolumes(job, existing);
  checkVolumesAvailable(stack, existing);
  checkSimilarVolumes(job, existing);
  if (request.hostname === '') checkDataHost(job, existing);

  const notes = isMigration && existing.local ? await checkMigration(stack, job, existing.local) : [];
  if (stack.usesLocalData) await checkOneOffContainers(job, existing);
  if (stack.usesLocalData && !request.isNamed) await checkOtherProjects(job, existing);
  if (stack.usesLocalData && !request.sharesData) await checkOtherJobs(session, job, existing);
  if (!request.sharesData) checkReplicas(job);

  const isUnchecked = stack.usesLocalData && !existing.local && !existing.job;
  return isUnchecked
    ? [
        'Docker was not checked: make sure that Compose does not run on the same data, and that external volumes exist',
      ]
    : notes;
}

/** Throws if a Compose project now needs another type of job, which an update cannot change. */
export function checkJobType(previous: Job | undefined, next: Job): void {
  if (!previous || previous.Type === next.Type) return;

  const leavesData = next.Type !== 'service' && projectMounts(previous).some(({ Kind }) => Kind === 'host');
  const choice = leavesData
    ? 'Global services cannot use its host volumes: to keep that data, remove "deploy.mode". To start with empty Docker volumes, which the nodes must allow'
    : 'To change that';
  throw new AppError(
    'conflict',
    `the project runs as a ${previous.Type} job, but its "deploy.mode" now makes it a ${next.Type} job. ${choice}, ${purgeAdvice(previous)}`,
  );
}

/** Explains how to purge a job without losing the anonymous volumes that only it remembers, other than `unwanted`. */
function purgeAdvice(job: Job, unwanted?: string): string {
  const purge = `run "serai job stop -purge -namespace ${job.Namespace} ${job.ID}", which keeps named volumes and secrets`;
  const remembered = dockerVolumesOf(tasksOf(job))
    .filter(({ name }) => isAnonymousVolume(name) && name !== unwanted)
    .map(({ service, name, target }) => `${name} at ${target} of ${service}`);
  if (remembered.length === 0) return purge;
  return `first declare the job's anonymous volumes as external volumes in the Compose file, or their services may start empty (${remembered.join('; ')}). Then ${purge}`;
}

/** Throws if the previous job and a Compose container have different anonymous volumes, so either could be the current one. */
function checkReplacedVolumes(job: Job, { job: previous, local, isMigration }: Inspection): void {
  // An update of a running job keeps the data that it is using.
  if (!previous || !(previous.Stop || isMigration)) return;
  const replaced = replacedAnonymousVolume(
    tasksOf(job),
    (local?.containers ?? []).flatMap(({ anonymousVolumes }) => anonymousVolumes),
  );
  if (!replaced) return;
  const { service, target, name, replacement } = replaced;
  throw new AppError(
    'conflict',
    `${service} has two anonymous volumes for ${target}, so nothing was changed:
  Compose's container has ${replacement}. To use it, ${purgeAdvice(previous, name)}.
  The job has ${name}. To use it, remove the container with "docker compose rm -s ${service}".`,
  );
}

/** Throws if a service would start on a new volume, although its data is probably in one with a similar name. */
function checkSimilarVolumes(job: Job, { local }: Inspection): void {
  const similar = local && similarVolume(tasksOf(job), local.allVolumes);
  if (similar)
    throw new AppError(
      'conflict',
      `the job would start with the new, empty volume ${similar.missing}, but Docker has ${similar.found}. To use its data, add "name: ${similar.found}" to the volume in the file. Otherwise, run "docker volume create ${similar.missing}"`,
    );
}

/** Throws if the replicas of a service would share the anonymous volume of one container. */
function checkReplicas(job: Job): void {
  const service = replicasOnAnonymousVolume(job.TaskGroups ?? []);
  if (service !== undefined)
    throw new AppError(
      'conflict',
      `the replicas of ${service} would all write to the anonymous volume of one container. To keep the data, make each replica a service with its volume declared as external. To start them with empty volumes, remove the containers with "docker compose rm -s ${service}", or rename the service if the job already has the volume. If they can safely share it, pass -share-data`,
    );
}

/** Throws if the job would start on volumes that are missing or in use. */
function checkVolumesAvailable(stack: ConvertedStack, { isMigration, local, hostVolumes }: Inspection): void {
  if (stack.hostVolumes.length > 0 && !hostVolumes)
    throw new AppError(
      'denied',
      'the project has volumes: the token needs host-volume-read and host-volume-create in its namespace',
    );
  if (isMigration && !local?.containers.length)
    throw new AppError(
      'not-found',
      'Docker on this machine has no containers of this project, or this user has no access to it. If you ran "docker compose -p", pass -project-name',
    );
  if (!local) return;
  const missing = stack.requiredVolumes.filter((name) => !local.allVolumes.has(name));
  if (missing.length > 0)
    throw new AppError(
      'not-found',
      `Docker has no volume ${missing.join(', ')}: create it, or correct its name`,
    );
  if (stack.usesLocalData && !isMigration && local.containers.some(({ isRunning }) => isRunning))
    throw new AppError(
      'conflict',
      'Docker Compose is running this project on the same data: take it over with -migrate, or run "docker compose stop"',
    );
}

/** Throws if a container of `docker compose run`, which `-migrate` does not stop, runs a service on the job's data. */
async function checkOneOffContainers(job: Job, { local, project }: Inspection): Promise<void> {
  const oneOffs = ((await local?.otherProjects()) ?? []).filter((each) => each.project === project);
  const found = sameServiceOnSameData(oneOffs, tasksOf(job), canonicalSource);
  if (found)
    throw new AppError(
      'conflict',
      `a container of "docker compose run" is running ${found.service} on the same data (${found.source}): wait until it exits, or stop it with "docker stop"`,
    );
}

/** Throws if Docker Compose runs the stack under another project name, on data that the job would use too. */
async function checkOtherProjects(job: Job, { local }: Inspection): Promise<void> {
  const found = sameServiceOnSameData((await local?.otherProjects()) ?? [], tasksOf(job), canonicalSource);
  if (found)
    throw new AppError(
      'conflict',
      `Docker Compose is running ${found.service} on the same data (${found.source}) in the project "${found.project}": take it over with -project-name=${found.project} -migrate, or run both with -project-name=${job.ID}`,
    );
}

/** Throws if another job, such as the same project in another namespace, runs one of the services on the same data. */
async function checkOtherJobs(
  session: ComposeSession,
  job: Job,
  { job: previous, local }: Inspection,
): Promise<void> {
  const others = await otherJobContainers(session, local, previous);
  // Docker shows the jobs that the token can't read, and the cluster shows the tasks that have no container right now.
  const running = sameServiceOnSameData(others, tasksOf(job), canonicalSource);
  const found =
    (await otherJobOnData(session, job)) ??
    (running && {
      ...running,
      owner: `allocation ${running.project.slice(0, 8)} of another job or namespace`,
    });
  if (found)
    throw new AppError(
      'conflict',
      `${found.owner} is running ${found.service} on the same data (${found.source}). To update that project, pass its -namespace and -project-name. If both can safely write there, pass -share-data`,
    );
}

/** Throws if Docker Swarm runs one of the job's services on the same data. */
async function checkSwarmStacks(job: Job, { local }: Inspection): Promise<void> {
  const found = sameServiceOnSameData((await local?.swarmStacks()) ?? [], tasksOf(job), canonicalSource);
  if (found)
    throw new AppError(
      'conflict',
      `Docker Swarm is running ${found.service} on the same data (${found.source}): run "docker stack rm ${found.project}", which keeps the volumes, wait until its containers have stopped, and run this command without -migrate`,
    );
}

/** Throws if the job would run a service on another node than the one with its data, where Docker creates empty volumes. */
function checkDataHost(job: Job, { job: previous, local, isMigration }: Inspection): void {
  const before = isMigration ? [] : dataHosts(previous?.TaskGroups ?? []);
  const here = new Set([
    ...(local?.ownVolumes ?? []),
    ...(local?.containers ?? []).flatMap(({ writableMounts, anonymousVolumes }) => [
      ...writableMounts.map(({ source }) => canonicalSource(source)),
      ...anonymousVolumes.map(({ name }) => name),
    ]),
  ]);
  const hostOf = (source: string) => (here.has(canonicalSource(source)) ? hostname() : undefined);
  const moved = movedFromData(dataHosts(job.TaskGroups ?? []), before, hostOf);
  if (!moved) return;

  const { service, source, host, dataHost } = moved;
  const keep =
    host === hostname()
      ? `pass -hostname=${dataHost}, and check any node.hostname in "deploy.placement"`
      : 'change the node.hostname in "deploy.placement" of its group';
  throw new AppError(
    'conflict',
    `${service} would run on ${host}, but its data (${source}) is on ${dataHost}. To keep the data, ${keep}. To use what ${host} has instead, pass -hostname=${host}${isMigration ? ' without -migrate' : ''}`,
  );
}
