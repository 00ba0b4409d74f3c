// SPDX-License-Identifier: MPL-2.0
// `compose down`: stops a project's job, and deletes it or hands the project back to Docker Compose.

import { type HostVolumeStub, type Job, routes } from '@serai/api';
import { AppError } from '#base';
import {
  isPurgedIfUnwritten,
  isPurgedVolume,
  projectVariablePath,
  selectedVolumes,
  tasksOf,
  whyVolumeOutlastsDown,
} from '#model';
import { type ComposeProject, convertCompose } from '../convert/convert.ts';
import type { ConvertedStack } from '../convert/stack.ts';
import { LocalComposeProject } from '../docker/local-docker.ts';
import { canonicalSource } from './container-checks.ts';
import { composeJobOf } from './converted-job.ts';
import { dockerVolumesOf } from './data-mounts.ts';
import { otherJobContainers } from './other-jobs.ts';
import { conflictingContainer, containersToRestart } from './restart-containers.ts';
import { type ComposeSession, checkComposeOwner, findComposeJob } from './session.ts';
import { awaitContainersRemoved, checkNoTaskRuns, stopComposeJob } from './stop.ts';
import { listHostVolumes, purgedHostVolumes } from './volumes.ts';

interface DownRequest {
  readonly project: string;
  /** The ID of its job. */
  readonly id: string;
  readonly isNamed: boolean;
  readonly purge: boolean;
  /** Whether the named and anonymous volumes are deleted, or in a purge all. */
  readonly volumes: boolean;
  /** Whether the containers of Docker Compose are started again. */
  readonly rollback: boolean;
  /** Shows what is deleted, and throws if the user declines. */
  readonly confirm: (lines: readonly string[]) => Promise<void>;
  /** Reads the project's files, if there are any. */
  readonly read: () => Promise<ComposeProject | undefined>;
}

/** Stops a Compose project. Returns false if containers may still run on a node that is down, or `volumes` has left data. */
export async function composeDown(session: ComposeSession, request: DownRequest): Promise<boolean> {
  const { project, id, purge } = request;
  const local = request.rollback ? await LocalComposeProject.find(project, session) : undefined;
  if (request.rollback && !local?.containers.length)
    throw new AppError(
      'not-found',
      `Docker on this machine has no containers of the Compose project "${project}"`,
    );
  const job = await findComposeJob(session, id);
  if (!request.isNamed) checkComposeOwner(job, project);
  if (local) await checkRollback(session, id, job, local);

  const { volumes, kept } = purge ? await confirmPurge(session, request, job) : { volumes: [], kept: [] };
  const KeptVolumes = kept.map(({ Name }) => Name);
  const Volumes = request.volumes && !purge && (await confirmVolumes(session, request, job));

  const awaitRemoval = await containerRemovalWait(session, project, job);
  // The containers to start are chosen by the job's allocations, so a purge then comes last.
  const isStopped =
    (!job && !purge) || (await stopComposeJob(session, id, { Purge: purge && !local, Volumes, KeptVolumes }));
  if (job && local) await checkNoTaskRuns(session, local, id);
  if (isStopped) await awaitRemoval?.();
  session.step(
    job ? `Job "${id}" is stopped` : `There is no job "${id}" in namespace "${session.namespace}"`,
  );
  if (local) await restartDockerComposeContainers(session, request, { job, local });

  const inDocker = request.volumes ? [...new Set(dockerVolumesOf(tasksOf(job)).map(({ name }) => name))] : [];
  if (inDocker.length > 0)
    session.warn(
      `Docker volumes keep their data. To delete them, run "docker volume rm ${inDocker.join(' ')}" on their node.`,
    );
  const isComplete = isStopped && inDocker.length === 0;
  if (!purge) return isComplete;
  if (local) await stopComposeJob(session, id, { Purge: true, KeptVolumes });
  const left = kept.length > 0 ? await listHostVolumes(session) : [];
  for (const { ID, Name } of kept.filter((volume) => left?.some((each) => each.ID === volume.ID)))
    session.note(
      `kept host volume ${Name}, which is for a directory or for none of the selected services. To delete it: serai volume delete -type host -namespace ${session.namespace} ${ID}`,
    );
  // The servers delete only those of a project that they know.
  for (const { ID, Name } of job ? [] : volumes) {
    await session.client.value(routes.volumes.deleteHost, { params: { id: ID } });
    session.step(`Deleted host volume ${Name}`);
  }

  const path = projectVariablePath(id);
  if (job) session.step(`Deleted job "${id}" and variable ${path}`);
  else
    session.note(
      `if the project had secrets, delete them with "serai var purge -namespace=${session.namespace} ${path}"`,
    );
  return isComplete;
}

/**
 * Returns the wait for this machine's node to remove a project's containers, if they mount Docker volumes: a script may go
 * on with `docker volume rm`. Call it before a purge deletes the allocations.
 */
async function containerRemovalWait(
  session: ComposeSession,
  project: string,
  job: Job | undefined,
): Promise<(() => Promise<void>) | undefined> {
  if (!job || dockerVolumesOf(tasksOf(job)).length === 0) return undefined;
  // A project can be stopped without this machine's Docker.
  const local = await LocalComposeProject.find(project, session).catch(() => undefined);
  if (!local) return undefined;
  const allocs = await session.client.value(routes.jobs.allocations, { params: { id: job.ID } });
  return () =>
    awaitContainersRemoved(
      session,
      local,
      (allocs ?? []).map(({ ID }) => ID),
    );
}

/** Asks the user to confirm what `-volumes` deletes, and returns whether the project has any host volumes. */
async function confirmVolumes(
  session: ComposeSession,
  { id, confirm }: DownRequest,
  job: Job | undefined,
): Promise<boolean> {
  const own = await purgedHostVolumes(session, id);
  if (!own) throw new AppError('denied', '-volumes needs a token that may list host volumes');
  if (!job && own.length > 0)
    throw new AppError('not-found', `there is no job "${id}": delete its volumes with -purge`);
  const lines = own.flatMap(({ Name }) => (whyVolumeOutlastsDown(Name, job) ? [] : `  host volume ${Name}`));
  if (lines.length > 0)
    await confirm([
      `This permanently deletes the data of these volumes of project "${id}" in namespace "${session.namespace}".`,
      ...lines,
    ]);
  return own.length > 0;
}

/** Asks the user to confirm `-purge`, and returns the host volumes that it deletes and those that it keeps. */
async function confirmPurge(
  session: ComposeSession,
  request: DownRequest,
  job: Job | undefined,
): Promise<Record<'volumes' | 'kept', readonly HostVolumeStub[]>> {
  const { id, confirm } = request;
  const own = await purgedHostVolumes(session, id);
  if (!own && job?.TaskGroups?.some(({ Volumes }) => Object.keys(Volumes ?? {}).length > 0))
    throw new AppError(
      'denied',
      '-purge needs a token that may list host volumes, to delete those of the project',
    );
  const stack = own?.length && !request.volumes ? await convertFilesIfAny(session, request) : undefined;
  const selected = stack && selectedVolumes(stack.hostVolumes, job);
  const volumes = (own ?? []).filter(({ Name }) => !selected || isPurgedVolume(Name, selected));
  const kept = (own ?? []).filter((each) => !volumes.includes(each));
  const lines = [
    ...volumes.map(({ Name }) => `  host volume ${Name}`),
    ...kept.flatMap(({ Name }) =>
      job && isPurgedIfUnwritten(Name, [job]) ? `  host volume ${Name}, if it holds only uploaded files` : [],
    ),
  ];
  if (job || volumes.length > 0)
    await confirm([
      `This permanently deletes project "${id}" in namespace "${session.namespace}" with its releases, images and secrets${lines.length > 0 ? ', and the data of these volumes' : ''}.`,
      ...lines,
    ]);
  return { volumes, kept };
}

async function convertFilesIfAny(
  { namespace }: ComposeSession,
  { read }: DownRequest,
): Promise<ConvertedStack | undefined> {
  const source = await read();
  return source && convertCompose({ ...source, ingress: false, namespace, volumes: 'host' });
}

async function restartDockerComposeContainers(
  session: ComposeSession,
  request: DownRequest,
  { job, local }: { readonly job: Job | undefined; readonly local: LocalComposeProject },
): Promise<void> {
  const stack = job ? undefined : await convertFilesIfAny(session, request);
  const stopped = job ?? (stack && composeJobOf(stack, session.cwd).job);
  if (!stopped)
    throw new AppError(
      'not-found',
      'the project has neither a job nor a Compose file: run "docker compose start" instead',
    );

  const finishing = (stopped.TaskGroups ?? []).flatMap(({ Run, Tasks }) => (Run ? (Tasks ?? []) : []));
  const services = {
    tasks: tasksOf(stopped),
    isBatch: stopped.Type.endsWith('batch'),
    mayFinish: finishing.map(({ Name }) => Name),
  };
  const allocs = job && (await session.client.value(routes.jobs.allocations, { params: { id: job.ID } }));
  const { start, skip } = containersToRestart(local.containers, services, allocs ?? []);
  await local.change('start', start);
  session.step('Started the containers of Docker Compose');

  const left = new Set(skip.filter(({ isRunning }) => !isRunning).map(({ service }) => service));
  if (left.size > 0)
    session.note(
      `${[...left].join(', ')}: not started, as they run once or are not part of the job. If needed, use "docker compose start <service>"`,
    );
}

/**
 * Throws if `compose down -rollback` would start Docker Compose's containers on data that stays in use. The command
 * stops only `job`, so a job with another name or namespace would keep writing there.
 */
async function checkRollback(
  session: ComposeSession,
  id: string,
  job: Job | undefined,
  local: LocalComposeProject,
): Promise<void> {
  const sharing = !job || job.Stop ? await local.otherUsersOfVolumes() : [];
  if (sharing.length > 0)
    throw new AppError(
      'conflict',
      `job "${id}" does not run in namespace "${session.namespace}", but its volumes are in use by ${sharing.join(', ')}: check -namespace`,
    );
  const others = await otherJobContainers(session, local, job);
  const conflict = conflictingContainer(local.containers, others, canonicalSource);
  if (conflict)
    throw new AppError(
      'conflict',
      `allocation ${conflict.project.slice(0, 8)} of another job or namespace is running ${conflict.service} on the same data (${conflict.source}), so nothing was changed: check -namespace. If both can safely write there, run "${session.suggested('down')}" and "docker compose start"`,
    );
}
