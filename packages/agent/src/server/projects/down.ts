// SPDX-License-Identifier: MPL-2.0
// Stops a project, and for a purge deletes its volumes, variable, images, job and record.

import { type HostVolume, HostVolume_Delete, type Job, Job_Deregister, Project_Down } from '@serai/api';
import { AppError, must, poll, retry } from '#base';
import {
  crashedDuringDeployment,
  isProjectJob,
  isProjectVolume,
  isPurgedIfUnwritten,
  isPurgedVolume,
  isServerTerminal,
  projectVariablePath,
  pushedNameOf,
  runningMigration,
  serviceNames,
  whyVolumeOutlastsDown,
} from '#model';
import { hasReason } from '#rpc';
import {
  activeRelocation,
  blockerOf,
  deleteJob,
  deleteVariable,
  findProject,
  imagesOf,
  ownVolumes,
  type StateReader,
  type Tx,
  unnameImage,
  updateOperation,
} from '#state';
import type { OperationKind, OperationRun } from '../operations/kind.ts';
import { preemptOperation } from '../operations/start.ts';
import { isUnwrittenVolume } from '../volumes/seed-check.ts';
import type { ProjectContext, ProjectName } from './context.ts';
import { awaitStopped, projectStopTimeoutMs, untilJob } from './job-steps.ts';
import { awaitMigration } from './migrations.ts';
import { otherJobUsingVolume } from './shared-volumes.ts';

/** A node gets a minute, which covers a retry, to report that a deleted volume is gone. After that, the operation warns and goes on. */
const unlistingWait = { everyMs: 250, retries: 240 };
/** A node that is ready gets two minutes to connect again, as it must after a server has stopped. Then the operation fails. */
const reconnectWait = { everyMs: 3_000, retries: 40 };

interface DownArgs extends ProjectName {
  /** Whether the data that Docker Compose would keep outside the project's volumes remains. */
  readonly OnlyVolumes?: boolean;
  /** A purge deletes those of them that hold only the project's uploaded files. */
  readonly KeptVolumes?: readonly string[];
}

type Run = OperationRun<ProjectContext, DownArgs, unknown>;

/** The operation behind `compose down`. The last two steps are taken only on request. */
export const downKind: OperationKind<ProjectContext, DownArgs> = {
  name: 'project-down',
  auditedAs: ({ ID }) => ({ operation: 'project.down', object: ID }),
  permissions: () => ({ read: 'read-job', write: Project_Down.access.capability }),
  steps: {
    check: { description: 'Check the project', run: awaitMigration },
    stop: {
      description: 'Stop the services',
      isIrreversible: true,
      stallMs: projectStopTimeoutMs,
      run: stopProject,
    },
    volumes: { description: 'Delete the volumes', run: deleteVolumes },
    purge: { description: 'Delete the project', run: purgeProject },
  },
};

/**
 * Returns a project's job, if any.
 * @throws AppError `conflict` if the job of that name is not a Compose project
 */
function findProjectJob(state: StateReader, { Namespace, ID }: ProjectName): Job | undefined {
  const job = state.job(Namespace, ID);
  if (job && !isProjectJob(job)) throw new AppError('conflict', `job "${ID}" is not a Compose project`);
  return job;
}

function requireJobStoppedIfAny(state: StateReader, name: ProjectName): Job | undefined {
  const job = findProjectJob(state, name);
  if (job?.Stop === false) throw new AppError('conflict', 'another command has started the project again');
  return job;
}

async function stopProject(run: Run): Promise<void> {
  if (findProjectJob(run.context.store.snapshot(), run.args))
    await run.call(Job_Deregister, { JobID: run.args.ID });
  await awaitStopped(run);
  requireJobStoppedIfAny(run.context.store.snapshot(), run.args);
}

/**
 * Deletes a project's own host volumes, except those that the request keeps or another job uses. `down -volumes` also
 * keeps directories, external volumes and volumes that are no longer mounted.
 */
async function deleteVolumes(run: Run): Promise<void> {
  const { context, args, log } = run;
  const state = context.store.snapshot();
  const project = findProject(state, args.Namespace, args.ID);
  const job = state.job(args.Namespace, args.ID);
  if (!project) return;

  const own = ownVolumes(project, job);
  for (const volume of state.hostVolumesOf(args.Namespace)) {
    const { ID, Name } = volume;
    const isKept = args.KeptVolumes?.includes(Name);
    if (isLeftAlone(state, args, Name)) continue;
    if (!isPurgedVolume(Name, own)) {
      if (isProjectVolume(Name, args, job))
        await log(`Kept host volume ${Name}, which the project is not known to have created`);
      continue;
    }

    const user = otherJobUsingVolume(context.store.snapshot(), args, Name);
    const why = user ? `the job ${user.ID} uses too` : args.OnlyVolumes && whyVolumeOutlastsDown(Name, job);
    if (why) await log(`Kept host volume ${Name}, which ${why}`);
    else if (isKept) await deleteIfUnwritten(run, volume);
    else {
      // The load of a dump ends once it notices the stop.
      await untilJob(run, (now) => !activeRelocation(now, ID));
      await deleteVolumeWithRetries(run, volume);
      await log(`Deleted host volume ${Name}`);
    }
  }

  await awaitVolumesUnlisted(run, (name) => isPurgedVolume(name, own));
}

/** Cancels a rollout ahead of a shutdown if one of its instances has crashed, unless that would interrupt a migration. */
export function endFailingRelease(tx: Tx, { Namespace, ID }: ProjectName, downId: string): void {
  const down = must(tx.get('operations', downId), 'operation');
  const ahead = blockerOf(tx, down);
  const allocs = tx.allocsByJob(Namespace, ID).filter((alloc) => !isServerTerminal(alloc));
  const isFailing = allocs.some((alloc) =>
    Object.keys(alloc.TaskStates ?? {}).some((task) => crashedDuringDeployment(alloc, task)),
  );
  if (ahead?.Kind !== 'project-release' || !isFailing || runningMigration(allocs) !== undefined) return;
  preemptOperation(tx, ahead, down);
  updateOperation(tx, ahead.ID, { IsUndoCanceled: true });
}

/** Whether `compose down` would try to delete any of the project's host volumes, given those that the request keeps. */
export function deletesVolumes(state: StateReader, args: DownArgs): boolean {
  const project = findProject(state, args.Namespace, args.ID);
  const job = state.job(args.Namespace, args.ID);
  const own = project ? ownVolumes(project, job) : [];
  return state.hostVolumesOf(args.Namespace).some(({ Name }) => {
    const reasonToKeep = args.OnlyVolumes && whyVolumeOutlastsDown(Name, job);
    return isPurgedVolume(Name, own) && !reasonToKeep && !isLeftAlone(state, args, Name);
  });
}

/** Whether the caller keeps a volume, and it can't be one that holds only uploaded files. */
const isLeftAlone = (state: StateReader, args: DownArgs, name: string): boolean =>
  args.KeptVolumes?.includes(name) === true &&
  (args.OnlyVolumes || !isPurgedIfUnwritten(name, state.jobVersions(args.Namespace, args.ID)));

/** Deletes a directory's volume if its node confirms that no task has written to it. A failure only keeps the volume. */
async function deleteIfUnwritten(run: Run, { ID, Name, NodeID }: HostVolume): Promise<void> {
  const { context } = run;
  if (activeRelocation(context.store.snapshot(), ID)) return;

  try {
    if (!(await isUnwrittenVolume(context, { ID, NodeID }, run.signal))) return;

    await deleteVolumeWithRetries(run, { ID, NodeID });
    await run.log(`Deleted host volume ${Name}, which held only uploaded files`);
  } catch (error) {
    run.signal.throwIfAborted();
    await run.log(`Could not check or delete host volume ${Name}: ${AppError.from(error).message}`);
  }
}

/** Waits until no ready node still lists one of the project's deleted volumes, which would block creating it again. */
async function awaitVolumesUnlisted(run: Run, isOwn: (name: string) => boolean): Promise<void> {
  const { store, clock } = run.context;
  const offered = (state = store.snapshot()): string[] =>
    [...state.nodes()]
      .filter(({ Status }) => Status === 'ready')
      .flatMap(({ HostVolumes }) => Object.entries(HostVolumes ?? {}))
      .flatMap(([name, { ID }]) => (ID && !state.hostVolume(ID) && isOwn(name) ? name : []));
  await poll({ clock, signal: run.signal }, unlistingWait, async () => offered().length === 0);
  for (const name of offered())
    await run.warn(
      `The node of host volume ${name} has not reported its deletion yet. Until it does, the volume can't be created again`,
    );
}

async function deleteVolumeWithRetries(
  run: Run,
  { ID, NodeID }: Pick<HostVolume, 'ID' | 'NodeID'>,
): Promise<void> {
  const { store, clock } = run.context;
  // The leader also finishes an interrupted deletion by itself.
  const isGone = (): boolean => !store.snapshot().hostVolume(ID);
  const mayReconnect = (error: unknown): boolean =>
    (hasReason(error, 'no-path-to-node') || AppError.from(error).code === 'unavailable') &&
    store.snapshot().node(NodeID)?.Status === 'ready';
  await retry({ clock, signal: run.signal }, { ...reconnectWait, when: mayReconnect }, async () => {
    requireJobStoppedIfAny(store.snapshot(), run.args);
    await run.call(HostVolume_Delete, { VolumeID: ID }).catch((error: unknown) => {
      if (!isGone()) throw error;
    });
  });
}

async function purgeProject(run: Run): Promise<void> {
  const { args, save } = run;
  const { Namespace: namespace, ID } = args;
  const path = projectVariablePath(ID);

  await save((tx, { nowNs }) => {
    // Without the job, nothing shows that the variable belongs to a Compose project.
    if (!requireJobStoppedIfAny(tx, args)) return undefined;
    if (deleteVariable(tx, { namespace, path }, { lockId: '' }).kind !== 'ok')
      throw new AppError('conflict', `the variable ${path} is locked`);

    const remembered = (findProject(tx, namespace, ID)?.Services ?? []).map(({ Service }) => Service);
    const services = [...serviceNames(tx.job(namespace, ID)), ...remembered];
    for (const child of tx.jobsByParent(namespace, ID))
      if (child.OneOff && child.Status === 'dead') deleteJob(tx, { namespace, jobId: child.ID });
    deleteJob(tx, { namespace, jobId: ID });
    deletePushedImages(tx, args, services, nowNs);
    return undefined;
  });
}

/** Deletes the images and files that `compose up` has pushed, unless they have another name or user. */
function deletePushedImages(tx: Tx, { Namespace, ID }: ProjectName, services: string[], nowNs: number): void {
  const own = new Set(
    services.flatMap((name) => [pushedNameOf(ID, name, 'image'), pushedNameOf(ID, name, 'files')]),
  );
  const isOwn = (name: string): boolean => own.has(name.replace(/:latest$/, ''));
  for (const image of imagesOf(tx, Namespace)) {
    const names = image.Names.filter(isOwn);
    if (names.length > 0 || isOwn(image.LastName)) unnameImage(tx, image, { names, nowNs });
  }
}
