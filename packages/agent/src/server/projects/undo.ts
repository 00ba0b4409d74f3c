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
import { wasChangedByLegacyLeader } from './legacy.ts';
import { awaitCanceledMigrations, awaitMigrationDeadline, interruptMigrations } from './migrations.ts';
import type { Rollout, RolloutData } from './rollout-data.ts';
import { decideUndo, type UndoDecision } from './undo-decision.ts';

type Run = Rollout<ProjectName>;

/** Returns the project's job now, and as it was before the rollout. */
function versionsOf(
  state: StateReader,
  run: Run,
): { readonly job: Job | undefined; readonly before: Job | undefined } {
  const { Namespace, ID } = run.args;
  return {
    job: state.job(Namespace, ID),
    before: state.jobVersion(Namespace, ID, run.stored().Data.From ?? -1),
  };
}

function decisionFor(state: StateReader, run: Run): UndoDecision {
  const { Data, IsCanceled } = run.stored();
  return decideUndo({ data: Data, isCanceled: IsCanceled, ...versionsOf(state, run) });
}

/** Restores the job that ran before, unless its deployment has done so already, and waits until that is healthy. */
export async function undoRollout(run: Run): Promise<void> {
  const { Data, IsCanceled } = run.stored();
  const state = run.context.store.snapshot();
  const decision = decisionFor(state, run);
  if (decision === 'untouched' || decision === 'keep-change' || wasChangedByLegacyLeader(state, run)) return;

  if (!Data.Back) {
    if (!IsCanceled && decision !== 'superseded') {
      await awaitMigrationDeadline(run);
      if (run.stored().IsUndoCanceled) await interruptMigrations(run);
    }
    await run.save((tx, stamp) => begin(tx, run, stamp));
  }

  // Without a target only the old release has run, and its stop may be what hangs.
  if (Data.Target) await awaitStopped(run);
  if (run.stored().Data.Back === 'begun') await run.save((tx, stamp) => restore(tx, run, stamp));

  await followRollback(run);
  if (IsCanceled && Data.Target) await awaitCanceledMigrations(run, Data.Target);
}

/** Decides again, in the commit that acts on the decision. */
function begin(tx: Tx, run: Run, stamp: Stamp): Partial<RolloutData> | undefined {
  const decision = decisionFor(tx, run);
  if (decision === 'superseded') return undefined;
  const job = must(versionsOf(tx, run).job, 'job');
  recordEnd(tx, run, job);

  if (decision === 'restore') return restore(tx, run, stamp);
  if (decision !== 'stop-first') return undefined;
  const stopped = job.Stop ? job : storeVersion(tx, run, { job: { ...job, Stop: true }, stamp });
  return { Back: 'begun', Written: stopped.Version };
}

/** Records the release as failed or canceled, even if its instances have become healthy. */
function recordEnd(tx: Tx, run: Run, job: Job): void {
  const {
    Data: { Values },
    IsCanceled,
    Error: error,
  } = run.stored();
  markStable(tx, job, false);
  if (job.Stable && Values) updateProject(tx, job, (project) => withUnsettledValues(project, job, Values));
  const end = { Status: IsCanceled ? 'canceled' : 'failed', Error: error };
  updateProject(tx, job, (project) =>
    currentRelease(project)?.OperationID === run.id ? withCurrentRelease(project, end) : project,
  );
}

function restore(tx: Tx, run: Run, stamp: Stamp): Partial<RolloutData> {
  const { job: current, before } = versionsOf(tx, run);
  if (!current || current.Version !== run.stored().Data.Written || !before) return { Back: 'stored' };
  const job = restoredJob(tx, { before, current, nowMs: stamp.nowMs });
  return { Back: 'stored', Written: storeVersion(tx, run, { job, stamp, kind: 'rollback' }).Version };
}

async function followRollback(run: Run): Promise<void> {
  const { job, before } = versionsOf(run.context.store.snapshot(), run);
  if (!job || !before) return;
  if (job.Stop && before.Stop) await run.log('The project is stopped, as it was before');
  if (job.Stop || job.Version === run.stored().Data.Target?.version || !isSameRelease(job, before)) return;

  const status = await followVersion(run, { version: job.Version, suffix: ' (going back)' });
  if (run.stored().IsUndoCanceled) await run.log('The previous release is restored, but was not awaited');
  else if ('reason' in status) await run.log(`The previous release is not serving either: ${status.reason}`);
  else await run.log('The previous release is serving');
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
