// SPDX-License-Identifier: MPL-2.0
// Undoes a rollout that has failed or was canceled. Canceling the undo ends its waits, but skips none of its writes.

import type { Job } from '@serai/api';
import { AppError, must } from '#base';
import { isSameRelease, withRevertedRelease } from '#model';
import {
  currentRelease,
  type StateReader,
  type Tx,
  updateProject,
  withCurrentRelease,
  withUnsettledValues,
} from '#state';
import { rerunErrors } from '../admission/rerun.ts';
import type { Stamp } from '../core/stamp.ts';
import type { ProjectName } from './context.ts';
import { awaitStopped, followVersion, markStable, storeVersion } from './job-steps.ts';
import { awaitCanceledMigrations, awaitMigrationDeadline, interruptMigrations } from './migrations.ts';
import type { Rollout, RolloutData } from './rollout-data.ts';
import { decideUndo, type UndoDecision } from './undo-decision.ts';

type Run = Rollout<ProjectName>;

/** Returns the project's job now, and as it was before the rollout. */
function versionsOf(state: StateReader, run: Run): Record<'job' | 'before', Job | undefined> {
  const { Namespace, ID } = run.args;
  return {
    job: state.job(Namespace, ID),
    before: state.jobVersion(Namespace, ID, run.stored().Data.From ?? -1),
  };
}

function undoDecisionFor(state: StateReader, run: Run): UndoDecision {
  const { Data, IsCanceled } = run.stored();
  return decideUndo({ data: Data, isCanceled: IsCanceled, ...versionsOf(state, run) });
}

/** Restores the job that ran before, unless its deployment has done so already, and waits until that is healthy. */
export async function undoRollout(run: Run): Promise<void> {
  const { Data, IsCanceled } = run.stored();
  const state = run.context.store.snapshot();
  const decision = undoDecisionFor(state, run);
  if (decision === 'untouched' || decision === 'keep-change') return;

  if (!Data.Back) {
    if (!IsCanceled && decision !== 'superseded') {
      await awaitMigrationDeadline(run);
      if (run.stored().IsUndoCanceled) await interruptMigrations(run);
    }
    await run.save((tx, stamp) => beginRollback(tx, run, stamp));
  }

  // Without a target only the old release has run, and its stop may be what hangs.
  if (Data.Target) await awaitStopped(run);
  if (run.stored().Data.Back === 'begun') await run.save((tx, stamp) => restorePreviousJob(tx, run, stamp));

  await awaitAndLogRollback(run);
  if (IsCanceled && Data.Target) await awaitCanceledMigrations(run, Data.Target);
}

/** Records a rollout's failure, and in the same commit restores the previous job or stops the project, if either is due. */
function beginRollback(tx: Tx, run: Run, stamp: Stamp): Partial<RolloutData> | undefined {
  const decision = undoDecisionFor(tx, run);
  if (decision === 'superseded') return undefined;
  const job = must(versionsOf(tx, run).job, 'job');
  recordEnd(tx, run, job);

  if (decision === 'restore') return restorePreviousJob(tx, run, stamp);
  if (decision !== 'stop-first') return undefined;
  const stopped = job.Stop ? job : storeVersion(tx, run, { job: { ...job, Stop: true }, stamp });
  return { Back: 'begun', Written: stopped.Version };
}

/** Records the release as failed or canceled, even if its instances have become healthy. */
function recordEnd(tx: Tx, run: Run, job: Job): void {
  const { Data, IsCanceled, Error: error } = run.stored();
  const { Values } = Data;
  markStable(tx, job, false);
  if (job.Stable && Values) updateProject(tx, job, (project) => withUnsettledValues(project, job, Values));
  const end = { Status: IsCanceled ? 'canceled' : 'failed', Error: error };
  updateProject(tx, job, (project) =>
    currentRelease(project)?.OperationID === run.id ? withCurrentRelease(project, end) : project,
  );
}

function restorePreviousJob(tx: Tx, run: Run, stamp: Stamp): Partial<RolloutData> {
  const { job: current, before } = versionsOf(tx, run);
  if (!current || current.Version !== run.stored().Data.Written || !before) return { Back: 'stored' };
  const job = restoredJob(tx, before, current, stamp.nowMs);
  return { Back: 'stored', Written: storeVersion(tx, run, { job, stamp, kind: 'rollback' }).Version };
}

async function awaitAndLogRollback(run: Run): Promise<void> {
  const { job, before } = versionsOf(run.context.store.snapshot(), run);
  if (!job || !before) return;
  if (job.Stop && before.Stop) await run.log('The project is stopped, as it was before');
  if (job.Stop || job.Version === run.stored().Data.Target?.version || !isSameRelease(job, before)) return;

  const status = await followVersion(run, { version: job.Version }, ' (going back)');
  if (run.stored().IsUndoCanceled) await run.log('The previous release is restored, but was not awaited');
  else if ('reason' in status) await run.log(`The previous release is not serving either: ${status.reason}`);
  else await run.log('The previous release is serving');
}

/** Returns the job version for an automatic rollback to `before`. @throws AppError `denied` if it is no longer allowed */
export function restoredJob(state: StateReader, before: Job, current: Job, nowMs: number): Job {
  const errors = rerunErrors(state, { job: before, accessorId: current.NomadTokenID, nowMs });
  if (errors.length > 0)
    throw new AppError('denied', `the previous release is no longer allowed: ${errors.join('; ')}`);
  return withRevertedRelease(before, current);
}
