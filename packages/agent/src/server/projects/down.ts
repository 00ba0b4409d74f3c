// SPDX-License-Identifier: MPL-2.0
// Stops a project, and for a purge deletes its volumes, variable, images, job and record.

import {
  HostVolume_Delete,
  type Job,
  Job_Deregister,
  make,
  Project_Down,
  Variable,
  Variables_Apply,
} from '@serai/api';
import { AppError, poll } from '#base';
import {
  isOneOffJob,
  isProjectJob,
  isProjectVolume,
  isPurgedVolume,
  projectVariablePath,
  pushedNameOf,
  tasksOf,
  whyVolumeOutlastsDown,
} from '#model';
import {
  activeRelocation,
  deleteJob,
  findProject,
  findVariable,
  imagesOf,
  ownVolumes,
  type StateReader,
  type Tx,
  unnameImage,
} from '#state';
import type { OperationKind, OperationRun } from '../operations/kind.ts';
import type { ProjectContext, ProjectName } from './context.ts';
import {
  awaitMigration,
  awaitStopped,
  checkNotOvertaken,
  projectStopTimeoutMs,
  untilJob,
} from './job-steps.ts';
import { otherUser } from './shared-volumes.ts';

/** A node gets 15 seconds to report that a deleted volume is gone. After that, the operation warns and goes on. */
const withdrawalWait = { everyMs: 100, retries: 150 };

interface DownArgs extends ProjectName {
  /** Whether the data that Docker Compose would keep outside the project's volumes remains. */
  readonly OnlyVolumes?: boolean;
  readonly KeptVolumes?: readonly string[];
}

type Run = OperationRun<ProjectContext, DownArgs, unknown>;

/** The operation behind `compose down`. The last two steps are taken only on request. */
export const downKind: OperationKind<ProjectContext, DownArgs> = {
  name: 'project-down',
  permissions: () => ({ read: 'read-job', write: Project_Down.access.capability }),
  steps: {
    check: { description: 'Check the project', run: awaitMigration },
    stop: {
      description: 'Stop the services',
      isIrreversible: true,
      stallMs: projectStopTimeoutMs,
      run: stop,
    },
    volumes: { description: 'Delete the volumes', run: deleteVolumes },
    purge: { description: 'Delete the project', run: purge },
  },
};

/** Serai 0.4.0 collected a stopped project's job, so volumes may be left without one. */
function jobIfAny(state: StateReader, { Namespace, ID }: ProjectName): Job | undefined {
  const job = state.job(Namespace, ID);
  if (job && !isProjectJob(job)) throw new AppError('conflict', `job "${ID}" is not a Compose project`);
  return job;
}

function stoppedJob(state: StateReader, name: ProjectName): Job | undefined {
  const job = jobIfAny(state, name);
  if (job?.Stop === false) throw new AppError('conflict', 'another command has started the project again');
  return job;
}

async function stop(run: Run): Promise<void> {
  checkNotOvertaken(run.context.store.snapshot(), run);
  if (jobIfAny(run.context.store.snapshot(), run.args))
    await run.call(Job_Deregister, { JobID: run.args.ID });
  await awaitStopped(run);
  stoppedJob(run.context.store.snapshot(), run.args);
}

async function deleteVolumes(run: Run): Promise<void> {
  const { context, args, call, log } = run;
  const state = context.store.snapshot();
  checkNotOvertaken(state, run);
  const [project, job] = [findProject(state, args.Namespace, args.ID), state.job(args.Namespace, args.ID)];
  if (!project) return;
  const own = ownVolumes(project, job);
  for (const { ID, Name, NodeID } of state.hostVolumesOf(args.Namespace)) {
    if (args.KeptVolumes?.includes(Name)) continue;
    if (!isPurgedVolume(Name, own)) {
      if (isProjectVolume(Name, args, job))
        await log(`Kept host volume ${Name}, which the project is not known to have created`);
      continue;
    }
    const user = otherUser(context.store.snapshot(), args, Name);
    const why = user ? `the job ${user.ID} uses too` : args.OnlyVolumes && whyVolumeOutlastsDown(Name, job);
    if (why) {
      await log(`Kept host volume ${Name}, which ${why}`);
      continue;
    }
    // The load of a dump ends once it notices the stop.
    await untilJob(run, (now) => !activeRelocation(now, ID));
    stoppedJob(context.store.snapshot(), args);
    await call(HostVolume_Delete, { VolumeID: ID });
    await log(`Deleted host volume ${Name}`);
    // While its node still offers it, a release can't create a volume of that name.
    const isWithdrawn = await poll(
      { clock: context.clock, signal: run.signal },
      withdrawalWait,
      async () => context.store.snapshot().node(NodeID)?.HostVolumes?.[Name]?.ID !== ID,
    );
    if (!isWithdrawn)
      await run.warn(
        `The node of host volume ${Name} has not reported its deletion yet. Until it does, the volume can't be created again`,
      );
  }
}

async function purge(run: Run): Promise<void> {
  const { context, args, call, save } = run;
  const { Namespace: namespace, ID } = args;
  const [state, path] = [context.store.snapshot(), projectVariablePath(ID)];
  // Without the job, nothing shows that the variable belongs to a Compose project.
  if (!stoppedJob(state, args)) return;
  checkNotOvertaken(state, run);
  if (findVariable(state, { namespace, path })) {
    const { Result } = await call(Variables_Apply, {
      Op: 'delete',
      Var: make(Variable, { Namespace: namespace, Path: path }),
    });
    if (Result !== 'ok') throw new AppError('conflict', `the variable ${path} is locked`);
  }
  await save((tx, { nowNs }) => {
    if (!stoppedJob(tx, args)) return undefined;
    const services = [
      ...tasksOf(tx.job(namespace, ID)).map(({ Name }) => Name),
      ...(findProject(tx, namespace, ID)?.Services ?? []).map(({ Service }) => Service),
    ];
    for (const child of tx.jobsByParent(namespace, ID))
      if (isOneOffJob(child) && child.Status === 'dead') deleteJob(tx, { namespace, jobId: child.ID });
    deleteJob(tx, { namespace, jobId: ID });
    releaseImages(tx, args, { services, nowNs });
    return undefined;
  });
}

/** Deletes the images and files that `compose up` has pushed, unless they have another name or user. */
function releaseImages(
  tx: Tx,
  { Namespace, ID }: ProjectName,
  { services, nowNs }: { readonly services: readonly string[]; readonly nowNs: number },
): void {
  const own = new Set(
    services.flatMap((name) => [pushedNameOf(ID, name, 'image'), pushedNameOf(ID, name, 'files')]),
  );
  const isOwn = (name: string): boolean => own.has(name.replace(/:latest$/, ''));
  for (const image of imagesOf(tx, Namespace)) {
    const names = image.Names.filter(isOwn);
    if (names.length > 0 || isOwn(image.LastName)) unnameImage(tx, image, { names, nowNs });
  }
}
