// SPDX-License-Identifier: MPL-2.0
// The steps that a release, a rollback, a scaling and an edit of the environment share, and the way back from them.

import type { Job, Requirement } from '@serai/api';
import { AppError } from '#base';
import { isSameRelease, mustStopBetween, withRevertedRelease } from '#model';
import {
  currentRelease,
  deploymentOfVersion,
  findProject,
  isTerminalDeployment,
  type StateReader,
  setStable,
  type Tx,
  updateProject,
  type ValueRecords,
  withCurrentRelease,
  withUnsettledValues,
} from '#state';
import { checkMigrationSurvives } from '../admission/project-jobs.ts';
import { checkRegistrationAllowed } from '../admission/requests.ts';
import { rerunErrors } from '../admission/rerun.ts';
import type { Stamp } from '../core/stamp.ts';
import type { OperationKind, OperationRun } from '../operations/kind.ts';
import type { ProjectContext, ProjectName } from './context.ts';
import {
  awaitCanceledMigrations,
  awaitMigration,
  awaitOldInstances,
  awaitStopped,
  checkNotOvertaken,
  followVersion,
  isOvertaken,
  projectStopTimeoutMs,
  storeVersion,
  untilJob,
} from './job-steps.ts';
import { type RolloutStatus, rolloutStatus, staleIngressWarnings } from './progress.ts';

/** What the steps of a rollout save. */
interface RolloutData {
  /** The job version before the operation, or -1 if there was no job. */
  readonly From: number;
  /** The newest job version that the operation has written. */
  readonly Written: number;
  /** The version to roll out, and the index at which that began. */
  readonly Target: { readonly version: number; readonly sinceIndex: number };
  /** As they were before its release, which may be canceled after its instances have become healthy. */
  readonly Values: ValueRecords;
  readonly Notes: readonly string[];
  readonly Outcome: RolloutStatus['kind'] | 'still-running';
  readonly Cause: 'unplaced' | 'unplaced-undone';
  readonly Back: 'begun' | 'stored';
}

/** A rollout as its steps see it. */
export type Rollout<Args> = OperationRun<ProjectContext, Args, RolloutData>;

/** The change that a rollout would make now. */
export interface Change {
  readonly job: Job;
  readonly notes?: readonly string[];
  /** Makes the change, and returns the job as it is stored. */
  readonly store: (tx: Tx, stamp: Stamp) => Job;
}

interface RolloutSpec<Args> {
  readonly name: string;
  readonly needs: Requirement;
  /** Derives the change from the project's state when it has its turn. Throws if it is not possible. */
  readonly plan: (state: StateReader, run: Rollout<Args>) => Change | undefined;
  readonly check?: (run: Rollout<Args>) => Promise<void>;
}

/** A kind of operation that gives a project's job a new version. */
export type RolloutKind<Args> = OperationKind<ProjectContext, Args, RolloutData>;

/** Declares a kind of rollout. */
export function rolloutKind<Args extends ProjectName>(spec: RolloutSpec<Args>): RolloutKind<Args> {
  return {
    name: spec.name,
    permissions: () => ({ read: 'read-job', write: spec.needs }),
    steps: {
      check: {
        description: 'Check the project',
        run: (run) => awaitOthers(run).then(() => spec.check?.(run)),
      },
      stop: {
        description: 'Stop what must stop first',
        stallMs: projectStopTimeoutMs,
        run: (run) => stopFirst(run, spec),
      },
      store: { description: 'Store the job', run: (run) => store(run, spec) },
      deploy: { description: 'Start the services', run: deploy },
    },
    undo: goBack,
  };
}

/** Returns the job of a project. @throws AppError `not-found` */
export function projectJob(state: StateReader, { Namespace, ID }: ProjectName): Job {
  const job = findProject(state, Namespace, ID) && state.job(Namespace, ID);
  if (job) return job;
  throw new AppError(
    'not-found',
    `there is no project "${ID}" in namespace "${Namespace}": start it with "serai compose up"`,
  );
}

/** Whether a job's deployment is paused. A new version of the same code would roll it out. */
export const isPaused = (state: StateReader, job: Job): boolean =>
  deploymentOfVersion(state, job)?.Status === 'paused';

/** @throws AppError `conflict` if the job's deployment is paused */
export function checkNotPaused(state: StateReader, job: Job): void {
  if (isPaused(state, job))
    throw new AppError(
      'conflict',
      'its deployment is paused: end that with "serai deployment resume" or "serai deployment fail"',
    );
}

const hasStoppedFirst = ({ From = -1, Target }: Partial<RolloutData>): boolean =>
  Target !== undefined && Target.version > From + 1;

/** A job that was registered directly has a deployment, but no operation to queue behind. */
export async function awaitOthers(run: Rollout<ProjectName>): Promise<void> {
  const { Namespace, ID } = run.args;
  const isIdle = (state: StateReader): boolean => {
    const job = state.job(Namespace, ID);
    const deployment = job && deploymentOfVersion(state, job);
    return (
      !job ||
      !deployment ||
      isTerminalDeployment(deployment) ||
      deployment.Status === 'paused' ||
      rolloutStatus(state, job).kind !== 'running'
    );
  };
  const state = run.context.store.snapshot();
  if (!isIdle(state)) {
    const by = state.get('aclTokens', state.job(Namespace, ID)?.NomadTokenID ?? '')?.Name;
    const what = `the running deployment${by ? `, started by ${by}` : ''}`;
    await run.log(`Waiting for ${what}`);
    await run.waitFor(what, untilJob(run, isIdle));
  }
  await awaitMigration(run);
}

async function stopFirst<Args extends ProjectName>(
  run: Rollout<Args>,
  { plan }: RolloutSpec<Args>,
): Promise<void> {
  if (run.stored().Data.From === undefined)
    await run.save((tx, stamp) => {
      checkRegistrationAllowed(tx);
      checkNotOvertaken(tx, run);
      const [current, next] = [tx.job(run.args.Namespace, run.args.ID), plan(tx, run)?.job];
      const From = current?.Version ?? -1;
      if (!current || current.Stop || !next || !mustStopBetween(current, next)) return { From };
      checkMigrationSurvives(tx, current);
      return { From, Written: storeVersion(tx, run, { job: { ...current, Stop: true }, stamp }).Version };
    });
  if (run.stored().Data.Written !== undefined)
    await run.log('Services move to other groups, so the project stops first');
  await awaitStopped(run);
}

async function store<Args extends ProjectName>(
  run: Rollout<Args>,
  { plan }: RolloutSpec<Args>,
): Promise<void> {
  const { Data, StartedBy } = run.stored();
  if (!Data.Target)
    await run.save((tx, stamp) => {
      const current = tx.job(run.args.Namespace, run.args.ID);
      checkNotOvertaken(tx, run);
      const change = plan(tx, run);
      if (!change) return undefined;
      if ((current?.Version ?? -1) !== (Data.Written ?? Data.From))
        throw new AppError('conflict', 'its job was changed by another command');
      checkMigrationSurvives(tx, current);
      const { Edits = [], Kept = [], FileKeys = [] } = findProject(tx, run.args.Namespace, run.args.ID) ?? {};
      const job = change.store(tx, stamp);
      const Target = { version: job.Version, sinceIndex: tx.index };
      const Notes = change.notes ?? [];
      if (job.Version === current?.Version) return { Target, Notes: [...Notes, 'Nothing has changed'] };
      const release = currentRelease(findProject(tx, job.Namespace, job.ID));
      if (release?.JobVersion !== job.Version) return { Target, Notes, Written: job.Version };
      updateProject(tx, job, (project) =>
        withCurrentRelease(project, { OperationID: run.id, By: StartedBy }),
      );
      const Values = { Edits, Kept, FileKeys };
      const changes = (current && release.Changes) ?? [];
      return { Target, Values, Notes: [...Notes, ...changes], Written: job.Version };
    });
  await run.log(...(run.stored().Data.Notes ?? []));
}

async function deploy(run: Rollout<ProjectName>): Promise<void> {
  const { Target } = run.stored().Data;
  if (!Target) return;
  const status = await followVersion(run, Target);
  const isLate = status.kind === 'done' && !(await awaitOldInstances(run, Target.sinceIndex));
  const state = run.context.store.snapshot();
  const current = state.job(run.args.Namespace, run.args.ID);
  if (current) await run.warn(...staleIngressWarnings(state, current, Target.sinceIndex));
  await run.save((tx) => {
    const job = tx.jobVersion(run.args.Namespace, run.args.ID, Target.version);
    // A change without a deployment has nothing else that marks it.
    if (status.kind === 'done' && job && isProven(tx, job)) markStable(tx, job, true);
    if (isLate && job?.Release?.OnlyStops) return { Outcome: 'still-running' };
    const Cause = hasStoppedFirst(run.stored().Data) ? 'unplaced-undone' : 'unplaced';
    const isUnplaced = status.kind === 'blocked' && status.awaits === 'node';
    return isUnplaced ? { Outcome: status.kind, Cause } : { Outcome: status.kind };
  });
  if (run.stored().Data.Outcome === 'still-running')
    throw new AppError('unavailable', 'its containers have not exited. Their nodes keep trying to stop them');
  if (status.kind === 'blocked' && !hasStoppedFirst(run.stored().Data))
    throw new AppError(
      'unavailable',
      `${status.reason}. The change takes effect when ${status.awaits === 'node' ? 'one can' : 'the dump is loaded'}`,
    );
  if ('reason' in status) throw new AppError('unavailable', status.reason);
}

/** Stopping services does not make a good release of one that has failed. */
const isProven = (state: StateReader, { Namespace, ID, Stop, Release }: Job): boolean =>
  !Stop &&
  (!Release?.OnlyStops || currentRelease(findProject(state, Namespace, ID))?.Status === 'successful');

function markStable(tx: Tx, job: Job, isStable: boolean): void {
  setStable(tx, { namespace: job.Namespace, jobId: job.ID, version: job.Version }, isStable);
  updateProject(tx, job);
}

/** Restores the job that ran before, unless its deployment has done so already, and waits until that is healthy. */
async function goBack(run: Rollout<ProjectName>): Promise<void> {
  const { Data, IsCanceled } = run.stored();
  if (Data.Written === undefined || isOvertaken(run.context.store.snapshot(), run)) return;
  if (Data.Outcome === 'still-running' && !IsCanceled) return;
  if (Data.Outcome === 'blocked' && !IsCanceled && !hasStoppedFirst(Data)) return;
  if (!IsCanceled && !Data.Back) await awaitMigration(run);
  if (!Data.Back) await run.save((tx, stamp) => beginWayBack(tx, run, stamp));
  // Otherwise only the old release has run, and its stop may be what hangs.
  if (Data.Target) await awaitStopped(run);
  if (run.stored().Data.Back === 'begun') await run.save((tx, stamp) => restore(tx, run, stamp));
  await followWayBack(run);
  if (IsCanceled && Data.Target) await awaitCanceledMigrations(run, Data.Target);
}

async function followWayBack(run: Rollout<ProjectName>): Promise<void> {
  const { Namespace, ID } = run.args;
  const { Data } = run.stored();
  const state = run.context.store.snapshot();
  const [job, before] = [state.job(Namespace, ID), state.jobVersion(Namespace, ID, Data.From ?? -1)];
  if (job?.Stop && before?.Stop) await run.log('The project is stopped, as it was before');
  if (!job || job.Stop || job.Version === Data.Target?.version || !before || !isSameRelease(job, before))
    return;
  const status = await followVersion(run, { version: job.Version, suffix: ' (going back)' });
  await run.log(
    'reason' in status
      ? `The previous release is not serving either: ${status.reason}`
      : 'The previous release is serving',
  );
}

/** Records the release's end. If the operation itself must go back, stops the job first where that is needed. */
function beginWayBack(tx: Tx, run: Rollout<ProjectName>, stamp: Stamp): Partial<RolloutData> | undefined {
  const { Data, IsCanceled, Error: error } = run.stored();
  const job = tx.job(run.args.Namespace, run.args.ID);
  if (!job || job.Version !== Data.Written) return undefined;
  markStable(tx, job, false);
  const { Values } = Data;
  if (job.Stable && Values) updateProject(tx, job, (project) => withUnsettledValues(project, job, Values));
  const end = { Status: IsCanceled ? 'canceled' : 'failed', Error: error };
  updateProject(tx, job, (project) =>
    currentRelease(project)?.OperationID === run.id ? withCurrentRelease(project, end) : project,
  );
  const before = tx.jobVersion(job.Namespace, job.ID, Data.From ?? -1);
  const mustStop = !before || before.Stop || mustStopBetween(job, before);
  // One sick service of an unchanged project is no reason to stop the others again.
  if (!IsCanceled && before?.Stop && isSameRelease(before, job)) return undefined;
  // Where no stop is needed, `auto_revert` has already decided.
  if (!IsCanceled && !job.Stop && !(before && mustStop)) return undefined;
  if (job.Stop) return { Back: 'begun' };
  if (!mustStop) return restore(tx, run, stamp);
  return { Back: 'begun', Written: storeVersion(tx, run, { job: { ...job, Stop: true }, stamp }).Version };
}

function restore(tx: Tx, run: Rollout<ProjectName>, stamp: Stamp): Partial<RolloutData> {
  const { From = -1, Written } = run.stored().Data;
  const { Namespace, ID } = run.args;
  const [current, before] = [tx.job(Namespace, ID), tx.jobVersion(Namespace, ID, From)];
  if (!current || current.Version !== Written || !before) return { Back: 'stored' };
  const job = restoredJob(tx, { before, current, nowMs: stamp.nowMs });
  return { Back: 'stored', Written: storeVersion(tx, run, { job, stamp }).Version };
}

/** Returns the version with which the servers go back by themselves. @throws AppError `denied` */
export function restoredJob(
  state: StateReader,
  { before, current, nowMs }: { readonly before: Job; readonly current: Job; readonly nowMs: number },
): Job {
  const errors = rerunErrors(state, { job: before, accessorId: current.NomadTokenID, nowMs });
  if (errors.length > 0)
    throw new AppError('denied', `the previous release is no longer allowed: ${errors.join('; ')}`);
  return withRevertedRelease(before, current);
}
