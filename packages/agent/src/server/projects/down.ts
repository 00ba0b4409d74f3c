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
import { AppError } from '#base';
import {
  isOneOffJob,
  isProjectJob,
  isProjectVolume,
  projectVariablePath,
  pushedNameOf,
  tasksOf,
} from '#model';
import { deleteJob, findVariable, imagesOf, type StateReader, type Tx, unnameImage } from '#state';
import type { OperationKind, OperationRun } from '../operations/kind.ts';
import type { ProjectContext, ProjectName } from './context.ts';
import { awaitMigration, awaitStopped, projectStopTimeoutMs } from './job-steps.ts';

interface DownArgs extends ProjectName {
  /** IDs of host volumes. */
  readonly KeepVolumes: readonly string[];
}

type Run = OperationRun<ProjectContext, DownArgs, unknown>;

/** The operation behind `compose down`. Only a purge takes the last two steps. */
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
  if (jobIfAny(run.context.store.snapshot(), run.args))
    await run.call(Job_Deregister, { JobID: run.args.ID });
  await awaitStopped(run);
  stoppedJob(run.context.store.snapshot(), run.args);
}

async function deleteVolumes({ context, args, call, log }: Run): Promise<void> {
  const state = context.store.snapshot();
  const job = state.job(args.Namespace, args.ID);
  for (const { ID, Name } of state.hostVolumesOf(args.Namespace)) {
    if (!isProjectVolume(Name, args, job) || args.KeepVolumes.includes(ID)) continue;
    stoppedJob(context.store.snapshot(), args);
    await call(HostVolume_Delete, { VolumeID: ID });
    await log(`Deleted host volume ${Name}`);
  }
}

async function purge({ context, args, call, save }: Run): Promise<void> {
  const { Namespace: namespace, ID } = args;
  const [state, path] = [context.store.snapshot(), projectVariablePath(ID)];
  // Without the job, nothing shows that the variable belongs to a Compose project.
  if (!stoppedJob(state, args)) return;
  if (findVariable(state, { namespace, path })) {
    const { Result } = await call(Variables_Apply, {
      Op: 'delete',
      Var: make(Variable, { Namespace: namespace, Path: path }),
    });
    if (Result !== 'ok') throw new AppError('conflict', `the variable ${path} is locked`);
  }
  await save((tx, { nowNs }) => {
    if (!stoppedJob(tx, args)) return undefined;
    const versions = tx.jobVersions(namespace, ID);
    for (const child of tx.jobsByParent(namespace, ID))
      if (isOneOffJob(child) && child.Status === 'dead') deleteJob(tx, { namespace, jobId: child.ID });
    deleteJob(tx, { namespace, jobId: ID });
    releaseImages(tx, args, { versions, nowNs });
    return undefined;
  });
}

/** Removes the names of the images and files that `compose up` has pushed, so that they are garbage-collected. */
function releaseImages(
  tx: Tx,
  { Namespace, ID }: ProjectName,
  { versions, nowNs }: { readonly versions: readonly Job[]; readonly nowNs: number },
): void {
  const own = new Set(
    versions
      .flatMap(tasksOf)
      .flatMap(({ Name }) => [pushedNameOf(ID, Name, 'image'), pushedNameOf(ID, Name, 'files')]),
  );
  for (const image of imagesOf(tx, Namespace)) {
    const names = image.Names.filter((name) => own.has(name.replace(/:latest$/, '')));
    if (names.length > 0) unnameImage(tx, image, { names, nowNs });
  }
}
