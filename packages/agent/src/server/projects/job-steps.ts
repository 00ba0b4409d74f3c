// SPDX-License-Identifier: MPL-2.0
// What the operations on a project do with its job: store a version, and wait for its effect.

import type { Allocation, Job } from '@serai/api';
import { must } from '#base';
import {
  composeCommand,
  findTaskGroup,
  handsOver,
  isServerTerminal,
  isStoppedGroup,
  runningMigration,
} from '#model';
import {
  jobKey,
  type StateReader,
  scheduledAllocs,
  setStable,
  type Tx,
  updateProject,
  upsertJob,
  withScope,
} from '#state';
import { admitDerivedJob } from '../admission/admission.ts';
import { interruptedDumpLines } from '../backup/dump-preemption.ts';
import { dumpRetryLines } from '../backup/dump-waits.ts';
import type { Stamp } from '../core/stamp.ts';
import { jobEvaluation } from '../evals/evaluations.ts';
import { submitterOf } from '../jobs/job-permissions.ts';
import { jobNeedsEvaluation } from '../jobs/job-writes.ts';
import { inheritedSubmission } from '../jobs/project-edits.ts';
import { restartGraceMs } from '../nodes/heartbeats.ts';
import type { OperationRun } from '../operations/kind.ts';
import type { ProjectContext, ProjectName } from './context.ts';
import { isActive, lostTaskWarnings, type RolloutStatus, rolloutLines, rolloutStatus } from './progress.ts';

/** Milliseconds for which a service must stay unplaced. The scheduler tries again when an allocation has stopped. */
const blockedForMs = 3_000;

/** An operation on a project, whatever it saves. */
export type Run = Omit<OperationRun<ProjectContext, ProjectName, unknown>, 'save'>;

/**
 * Resolves with the first result of `check`, which runs whenever the project's job, its allocations or an operation
 * changes.
 */
export function untilJob<T>(
  { until, args }: Run,
  check: (state: StateReader) => T | false | undefined,
): Promise<T> {
  const key = jobKey(args.Namespace, args.ID);
  return until((state, watch) => {
    watch
      .table('operations')
      .row('jobs', key)
      .index('allocs', 'job', key)
      .index('evals', 'job', key)
      .index('deployments', 'job', key);
    for (const { ID } of scheduledAllocs(state, args)) watch.row('allocs', ID);
    return check(state);
  });
}

/** Stores a job that is derived from one of its stored versions, whose job file it keeps. */
export function storeVersion(
  tx: Tx,
  { context, stored }: Run,
  of: { readonly job: Job; readonly stamp: Stamp; readonly kind?: 'change' | 'rollback' },
): Job {
  const { job, stamp, kind = 'change' } = of;
  const { Starter } = stored();
  const triggeredBy = job.Stop ? 'job-deregister' : 'job-register';
  // The servers act for the job's submitter, whom policies must still see in the next step.
  const inherited = Starter ? '' : (tx.job(job.Namespace, job.ID)?.NomadTokenID ?? '');
  return upsertJob(tx, {
    job: {
      ...withScope(tx, job, { kind }),
      SubmitTime: stamp.nowNs,
      NomadTokenID: Starter?.Kind === 'token' ? Starter.ID : inherited,
    },
    submission: inheritedSubmission(tx, job),
    evals: jobNeedsEvaluation(job) ? [jobEvaluation(job, { triggeredBy }, stamp)] : [],
    trackedVersions: context.options.jobTrackedVersions,
  });
}

/** Runs the admission rules on a changed job, as if the operation's starter had submitted it. Throws if one rejects it. */
export function checkJobAdmission(state: StateReader, { context, stored }: Run, job: Job): void {
  const caller = context.authorizer.byReference(must(stored().Starter, 'starter'));
  admitDerivedJob(context, state, { job, submitter: submitterOf({ caller }) });
}

/** Records whether a version of a project's job has succeeded. */
export function markStable(tx: Tx, job: Job, isStable: boolean): void {
  setStable(tx, { namespace: job.Namespace, jobId: job.ID, version: job.Version }, isStable);
  updateProject(tx, job);
}

/** If the job is stopped, waits until none of its tasks runs, so that its volumes and ports are free. */
export async function awaitStopped(run: Run): Promise<void> {
  const { Namespace, ID } = run.args;
  const warningsAtExit = exitWatch();
  const stopped = untilJob(run, (state) => {
    if (state.job(Namespace, ID)?.Stop === false) return [];
    return warningsAtExit(state, [
      ...state.allocsIncludingPurged(Namespace, ID),
      ...scheduledAllocs(state, run.args),
    ]);
  });
  await warnOfRemaining(run, await stopped);
}

/** Warns of tasks that may still run. That leaves an operation incomplete if its purpose is to stop them. */
function warnOfRemaining(run: Run, lines: readonly string[]): Promise<void> {
  const isStop = run.stored().Kind === 'project-down' || ('Action' in run.args && run.args.Action === 'stop');
  return isStop ? run.warnIncomplete(...lines) : run.warn(...lines);
}

/**
 * Returns a check that gives false while an awaited allocation is active, and then the warnings about lost ones. It
 * remembers the allocations, since a lost one may be collected while others stop.
 */
function exitWatch(
  isAwaited: (alloc: Allocation) => boolean = () => true,
): (state: StateReader, allocs: readonly Allocation[]) => string[] | false {
  const known = new Map<string, Allocation>();
  return (state, allocs) => {
    for (const alloc of allocs) known.set(alloc.ID, alloc);
    return !allocs.filter(isAwaited).some(isActive) && lostTaskWarnings(state, [...known.values()]);
  };
}

/** Returns the result of a wait for old instances, or undefined if they take too long. */
export async function awaitExit<T>(run: Run, exited: Promise<T>): Promise<T | undefined> {
  const timeout = Promise.withResolvers<undefined>();
  const timer = run.context.clock.after(projectStopTimeoutMs, () => timeout.resolve(undefined));
  return await run.waitFor(
    'the old instances to exit',
    Promise.race([exited, timeout.promise]).finally(() => timer.cancel()),
  );
}

/**
 * Waits until the instances of stopped services, and those that have handed their ports over since `sinceIndex`, have
 * exited. Returns false if that takes too long.
 */
export async function awaitOldInstances(run: Run, sinceIndex: number): Promise<boolean> {
  const { Namespace, ID } = run.args;
  const isRecent = ({ AllocModifyIndex }: Allocation): boolean => AllocModifyIndex >= sinceIndex;
  const warningsAtExit = exitWatch((alloc) => isRecent(alloc) || !isServerTerminal(alloc));
  const exited = untilJob(run, (state) => {
    const job = state.job(Namespace, ID);
    const old = state.allocsIncludingPurged(Namespace, ID).filter((alloc) => {
      const group = findTaskGroup(job, alloc.TaskGroup);
      // A service is told to stop only once its dependents have exited.
      if (!isServerTerminal(alloc)) return job?.Release?.OnlyStops && isStoppedGroup(group);
      return isStoppedGroup(group) || (handsOver(group) && isRecent(alloc));
    });
    const runs = scheduledAllocs(state, run.args).filter(({ TaskGroup }) =>
      isStoppedGroup(findTaskGroup(job, TaskGroup)),
    );
    return runs.every(isServerTerminal) && warningsAtExit(state, [...old, ...runs]);
  });

  const warnings = await awaitExit(run, exited);
  const timedOut = `Old instances are still running: see "${composeCommand(run.args, 'ps -all')}", and check Docker on their nodes.`;
  await warnOfRemaining(run, warnings ?? [timedOut]);
  return warnings !== undefined;
}

/** Logs the steps of a job version's services until it has a result. The deployment's deadlines limit the wait. */
export async function followVersion(
  run: Run,
  { version, sinceIndex = 0 }: { readonly version: number; readonly sinceIndex?: number },
  suffix = '',
): Promise<RolloutStatus> {
  const { Namespace, ID } = run.args;
  const { store, clock } = run.context;
  const logged = new Set<string>();
  const readProgress = (state: StateReader): { status: RolloutStatus; lines: string[] } => {
    const job = state.jobVersion(Namespace, ID, version);
    if (!job) return { status: { kind: 'superseded', reason: 'its job was purged' }, lines: [] };
    if (run.stored().IsUndoCanceled)
      return { status: { kind: 'superseded', reason: 'it was canceled' }, lines: [] };
    const steps = job.JobModifyIndex < sinceIndex ? [] : rolloutLines(state, job);
    const lines = new Set([...steps, ...dumpRetryLines(state, job), ...interruptedDumpLines(state, job)]);
    return { status: rolloutStatus(state, job, sinceIndex), lines: [...lines.difference(logged)] };
  };

  for (;;) {
    const update = untilJob(run, (state) => {
      const progress = readProgress(state);
      return (progress.status.kind !== 'running' || progress.lines.length > 0) && progress;
    });
    const migration = runningMigration(store.snapshot().activeAllocsIncludingPurged(Namespace, ID));
    const awaited = migration ? `the migration "${migration}"` : 'the services';
    const { status, lines } = await run.waitFor(awaited, update);
    for (const line of lines) logged.add(line);
    await run.log(...lines.map((line) => line + suffix));
    if (status.kind === 'running') continue;
    if (status.kind !== 'blocked') return status;

    const isBlocked = (): boolean => readProgress(store.snapshot()).status.kind === 'blocked';
    if (status.awaits === 'node') await awaitExpectedNodes(run, isBlocked);
    await clock.sleep(blockedForMs, run.signal);
    if (isBlocked()) return status;
  }
}

/** Waits for reconnecting nodes, which the scheduler skips, while `isNeeded` and for at most an agent's restart time. */
async function awaitExpectedNodes(run: Run, isNeeded: () => boolean): Promise<void> {
  const { heartbeats, clock } = run.context;
  for (let ms = 0; ms < restartGraceMs && heartbeats.expectsNode && isNeeded(); ms += blockedForMs)
    await run.waitFor('nodes to reconnect', clock.sleep(blockedForMs, run.signal));
}

/** Milliseconds that the tasks of a project have to stop. Then the operation fails. */
export const projectStopTimeoutMs = 3_900_000;
