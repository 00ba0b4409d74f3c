// SPDX-License-Identifier: MPL-2.0
// The steps that a release, a rollback, a scaling and an edit of the environment share.

import type { Job, Requirement } from '@serai/api';
import { AppError } from '#base';
import { mustStopBetween } from '#model';
import {
  currentRelease,
  deploymentOfVersion,
  findProject,
  isTerminalDeployment,
  mayBecomeStable,
  type StateReader,
  type Tx,
  updateProject,
  withCurrentRelease,
} from '#state';
import { checkMigrationSurvives } from '../admission/project-jobs.ts';
import { checkRegistrationAllowed } from '../admission/requests.ts';
import type { Stamp } from '../core/stamp.ts';
import type { OperationKind } from '../operations/kind.ts';
import type { ProjectContext, ProjectName } from './context.ts';
import {
  awaitOldInstances,
  awaitStopped,
  followVersion,
  markStable,
  projectStopTimeoutMs,
  storeVersion,
  untilJob,
} from './job-steps.ts';
import { awaitMigration } from './migrations.ts';
import { rolloutStatus, staleIngressWarnings } from './progress.ts';
import { downGroups } from './release-verdict.ts';
import { hasStoppedFirst, type Rollout, type RolloutData } from './rollout-data.ts';
import { reportSkippedServices } from './skipped-services.ts';
import { undoRollout } from './undo.ts';

const takesEffect = {
  node: 'when one can',
  dump: 'when the dump is loaded',
  return: 'on the data from before the restore',
  retry: 'when a retry succeeds',
};

/** The change that a rollout would make now. */
export interface Change {
  readonly job: Job;
  readonly notes?: readonly string[];
  /** For a release: the groups that it does not name. It ends with an error if any other is unhealthy. */
  readonly kept?: readonly string[];
  /** Makes the change, and returns the job as it is stored. */
  readonly store: (tx: Tx, stamp: Stamp) => Job;
}

/** Derives a rollout's change from the project's current state. Throws if it is not possible. */
type Planner<Args> = (state: StateReader, run: Rollout<Args>) => Change | undefined;

/** A kind of operation that gives a project's job a new version. */
export type RolloutKind<Args> = OperationKind<ProjectContext, Args, RolloutData>;

/** Declares an operation that deploys the job version that `plan` derives, and rolls it back if it fails or is canceled. */
export function rolloutKind<Args extends ProjectName>(
  name: string,
  needs: Requirement,
  plan: Planner<Args>,
  check?: (run: Rollout<Args>) => Promise<void>,
): RolloutKind<Args> {
  return {
    name,
    auditedAs: ({ ID }) => ({ operation: name.replace('-', '.'), object: ID }),
    permissions: () => ({ read: 'read-job', write: needs }),
    steps: {
      check: {
        description: 'Check the project',
        run: (run) => awaitRunningDeployment(run).then(() => check?.(run)),
      },
      stop: {
        description: 'Stop what must stop first',
        stallMs: projectStopTimeoutMs,
        run: (run) => stopFirst(run, plan),
      },
      store: { description: 'Store the job', run: (run) => storeJob(run, plan) },
      deploy: { description: 'Start the services', run: deploy },
    },
    undo: undoRollout,
    hasCancelableUndo: true,
  };
}

/** Returns the job of a project. @throws AppError `not-found` */
export function projectJob(state: StateReader, { Namespace, ID }: ProjectName): Job {
  const job = findProject(state, Namespace, ID) && state.job(Namespace, ID);
  if (job) return job;
  throw new AppError(
    'not-found',
    `there is no project "${ID}" in namespace "${Namespace}": start it with "compose up"`,
  );
}

/** Whether a job's deployment is paused. A new version of the same code would roll it out. */
export const isPaused = (state: StateReader, job: Job): boolean =>
  deploymentOfVersion(state, job)?.Status === 'paused';

/** @throws AppError `conflict` if the job's deployment is paused */
export function checkNotPaused(state: StateReader, job: Job): void {
  const target = `-namespace=${job.Namespace} ${deploymentOfVersion(state, job)?.ID.slice(0, 8)}`;
  if (isPaused(state, job))
    throw new AppError(
      'conflict',
      `its deployment is paused: end that with "serai deployment resume ${target}" or "serai deployment fail ${target}"`,
    );
}

/** Whether a version returns to the last successful release. A fix need not wait until that is healthy. */
const isRollingBack = (state: StateReader, job: Job): boolean =>
  job.Release?.IsRollback === true &&
  currentRelease(findProject(state, job.Namespace, job.ID))?.Status === 'successful';

/**
 * Waits for a running deployment, unless that is blocked or rolls back to the last successful release, and then for
 * schema migrations. A job that was registered directly has no operation to queue behind.
 */
export async function awaitRunningDeployment(run: Rollout<ProjectName>): Promise<void> {
  const { Namespace, ID } = run.args;
  const isIdle = (state: StateReader): boolean => {
    const job = state.job(Namespace, ID);
    const deployment = job && deploymentOfVersion(state, job);
    if (!job || !deployment || isTerminalDeployment(deployment) || deployment.Status === 'paused')
      return true;
    return isRollingBack(state, job) || rolloutStatus(state, job).kind !== 'running';
  };

  const state = run.context.store.snapshot();
  if (!isIdle(state)) {
    const by = state.get('aclTokens', state.job(Namespace, ID)?.NomadTokenID ?? '')?.Name;
    const what = `the running deployment${by ? `, started by ${by}` : ''}`;
    const id = state.latestDeployment(Namespace, ID)?.ID.slice(0, 8);
    await run.log(
      `Waiting for ${what}`,
      `To end it, run "serai deployment fail -namespace=${Namespace} ${id}"`,
    );
    await run.waitFor(what, untilJob(run, isIdle));
  }
  await awaitMigration(run);
}

/** Records the job version before a rollout, and stops the whole project if old and new tasks must not overlap. */
async function stopFirst<Args extends ProjectName>(run: Rollout<Args>, plan: Planner<Args>): Promise<void> {
  if (run.stored().Data.From === undefined)
    await run.save((tx, stamp) => {
      checkRegistrationAllowed(tx);
      const current = tx.job(run.args.Namespace, run.args.ID);
      const next = plan(tx, run)?.job;
      const From = current?.Version ?? -1;
      if (!current || current.Stop || !next || !mustStopBetween(current, next)) return { From };
      checkMigrationSurvives(tx, current);
      return { From, Written: storeVersion(tx, run, { job: { ...current, Stop: true }, stamp }).Version };
    });
  if (run.stored().Data.Written !== undefined)
    await run.log('The services cannot be replaced one at a time, so the project stops first');
  await awaitStopped(run);
}

/** Stores a rollout's planned job version once, with what the deploy step and a rollback need, and logs its notes. */
async function storeJob<Args extends ProjectName>(run: Rollout<Args>, plan: Planner<Args>): Promise<void> {
  const { Data, StartedBy } = run.stored();
  if (!Data.Target)
    await run.save((tx, stamp) => {
      const current = tx.job(run.args.Namespace, run.args.ID);
      const change = plan(tx, run);
      if (!change) return undefined;
      if ((current?.Version ?? -1) !== (Data.Written ?? Data.From))
        throw new AppError('conflict', 'its job was changed by another command');
      checkMigrationSurvives(tx, current);

      const project = findProject(tx, run.args.Namespace, run.args.ID);
      const { Edits = [], Kept = [], FileKeys = [], NameEdits = [] } = project ?? {};
      const job = change.store(tx, stamp);
      const Target = {
        version: job.Version,
        sinceIndex: tx.index,
        ...(change.kept && { kept: change.kept, down: current ? downGroups(tx, current, stamp.nowMs) : [] }),
      };
      const Notes = change.notes ?? [];
      if (job.Version === current?.Version) return { Target, Notes: [...Notes, 'Nothing has changed'] };

      const release = currentRelease(findProject(tx, job.Namespace, job.ID));
      if (release?.JobVersion !== job.Version) return { Target, Notes, Written: job.Version };
      updateProject(tx, job, (project) =>
        withCurrentRelease(project, { OperationID: run.id, By: StartedBy }),
      );
      const Values = { Edits, Kept, FileKeys, NameEdits };
      const changes = (current && release.Changes) ?? [];
      return { Target, Values, Notes: [...Notes, ...changes], Written: job.Version };
    });
  await run.log(...(run.stored().Data.Notes ?? []));
}

/** Follows the stored job version until it has a result, and records that. Throws unless the rollout has succeeded. */
async function deploy(run: Rollout<ProjectName>): Promise<void> {
  const { Target } = run.stored().Data;
  if (!Target) return;
  const status = await followVersion(run, Target);
  const isStillRunning = status.kind === 'done' && !(await awaitOldInstances(run, Target.sinceIndex));
  const state = run.context.store.snapshot();
  const current = state.job(run.args.Namespace, run.args.ID);

  if (current) await run.warn(...staleIngressWarnings(state, current, Target.sinceIndex));

  await run.save((tx) => {
    const job = tx.jobVersion(run.args.Namespace, run.args.ID, Target.version);
    // A change without a deployment has nothing else that marks it.
    if (status.kind === 'done' && job && !job.Stop && mayBecomeStable(tx, job)) markStable(tx, job, true);
    if (isStillRunning && job?.Release?.OnlyStops) return { Outcome: 'still-running' };
    const Cause = hasStoppedFirst(run.stored().Data) ? 'unplaced-undone' : 'unplaced';
    const isUnplaced = status.kind === 'blocked' && status.awaits === 'node';
    return isUnplaced ? { Outcome: status.kind, Cause } : { Outcome: status.kind };
  });

  if (run.stored().Data.Outcome === 'still-running')
    throw new AppError('unavailable', 'its containers have not exited. Their nodes keep trying to stop them');
  if (status.kind === 'blocked' && !hasStoppedFirst(run.stored().Data))
    throw new AppError(
      'unavailable',
      `${status.reason}. The change takes effect ${takesEffect[status.awaits]}`,
    );
  if ('reason' in status) throw new AppError('unavailable', status.reason);
  await reportSkippedServices(run, Target);
}
