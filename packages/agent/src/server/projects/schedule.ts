// SPDX-License-Identifier: MPL-2.0
// Starts and stops the runs of scheduled Compose services for the periodic dispatcher. A run and the time of the next one
// are one write, so a change of leader neither repeats nor loses it.

import { isDeepStrictEqual } from 'node:util';
import type { GroupDependency, Job } from '@serai/api';
import { AppError } from '#base';
import {
  findTaskGroup,
  groupRelease,
  hasFinished,
  hasRunOnce,
  isScheduledRun,
  isStoppedGroup,
  isTerminal,
  nextRunMs,
  runsOnce,
  tasksUpdated,
  withDependencies,
} from '#model';
import {
  currentRelease,
  findProject,
  isRunLive,
  isSuccessfulRelease,
  jobOfRelease,
  type NextRun,
  nextRuns,
  recordNextRuns,
  runsOfService,
  type StateReader,
  stopJob,
  type Tx,
  upsertJob,
} from '#state';
import { rerunErrors } from '../admission/rerun.ts';
import { requireNoDeferredDump } from '../backup/dump-waits.ts';
import { jobEvaluation } from '../evals/evaluations.ts';
import { oneOffId } from '../jobs/launch/child-job.ts';
import type { ServiceSchedules } from '../jobs/launch/periodic.ts';
import { isReady } from '../overview/status/failing-checks.ts';
import { scheduledRunJob } from './run.ts';
import { awaitsVolume } from './volume-conflicts.ts';

/** Interval at which a run that is due but has to wait is tried again, in milliseconds. */
const recheckMs = 5_000;

type Writing = Parameters<ServiceSchedules['advance']>[2];

/** The schedules of Compose services, for the periodic dispatcher. */
export const serviceSchedules: ServiceSchedules = { dueMs, advance };

/** Returns when a project's schedules next need `advance`: to stop a run, start one, or retry a postponed one. */
function dueMs(state: StateReader, job: Job, nowMs: number): number | undefined {
  if (runsToStop(state, job).length > 0) return nowMs;

  const recheckAtMs = nowMs - (nowMs % recheckMs) + recheckMs;
  const times = nextRuns(state, job).flatMap(({ DueMs, Waiting }) => (Waiting ? recheckAtMs : (DueMs ?? [])));
  return times.length > 0 ? Math.min(...times) : undefined;
}

/** Stops the scheduled runs of stopped services, launches those that are due, and records the next times. */
function advance(tx: Tx, job: Job, writing: Writing): void {
  const { stamp, trackedVersions } = writing;
  for (const run of runsToStop(tx, job)) {
    const evals = [jobEvaluation(run, { triggeredBy: 'job-deregister' }, stamp)];
    stopJob(tx, { namespace: run.Namespace, jobId: run.ID, evals, nowNs: stamp.nowNs, trackedVersions });
  }

  const before = nextRuns(tx, job);
  const after = before.map((next) =>
    (next.DueMs ?? Infinity) <= stamp.nowMs ? launch(tx, job, next, writing) : next,
  );
  if (!isDeepStrictEqual(before, after)) recordNextRuns(tx, job, after);
}

const runsToStop = (state: StateReader, job: Job): Job[] =>
  state
    .jobsByParent(job.Namespace, job.ID)
    .filter((run) => isScheduledRun(run) && !run.Stop && run.Status !== 'dead')
    .filter((run) => job.Stop || isStoppedGroup(findTaskGroup(job, run.TaskGroups?.[0]?.Name ?? '')));

/** Starts, skips or postpones a run that is due, and returns the next one. Several missed times make one run. */
function launch(tx: Tx, job: Job, due: NextRun, { stamp, trackedVersions }: Writing): NextRun {
  const following = { ...due, DueMs: nextRunMs(due, stamp.nowMs) ?? null, Waiting: '' };
  const live = runsOfService(tx, job, due.Service).find((run) => isRunLive(tx, run));
  if (live && isScheduledRun(live)) return following;

  const Waiting = live ? `the manual run ${live.ID} has not ended` : reasonToPostpone(tx, job, due.Service);
  if (Waiting) return { ...due, Waiting };

  let run: Job;
  try {
    // It is not submitted again, so it keeps the confinement with which its release was admitted.
    run = scheduledRunJob(tx, job, { id: oneOffId(job, stamp, 'scheduled'), service: due.Service });
    requireNoDeferredDump(tx, run);
  } catch (error) {
    return { ...due, Waiting: AppError.from(error).message };
  }
  const errors = rerunErrors(tx, { job: run, accessorId: job.NomadTokenID, nowMs: stamp.nowMs });
  if (errors.length > 0) return { ...due, Waiting: `it is no longer allowed: ${errors.join('; ')}` };

  const evals = [jobEvaluation(run, { triggeredBy: 'periodic-job' }, stamp)];
  upsertJob(tx, { job: { ...run, SubmitTime: stamp.nowNs }, evals, trackedVersions });
  return following;
}

/** Returns what in its project keeps a service from running now. */
function reasonToPostpone(state: StateReader, job: Job, service: string): string | undefined {
  // A release that does not change the service has no effect on it, and a first release has no other version to offer.
  const project = findProject(state, job.Namespace, job.ID);
  const status = currentRelease(project)?.Status;
  const lastSuccessful =
    project && jobOfRelease(state, project, project.Releases.findLast(isSuccessfulRelease));
  const isProven = lastSuccessful !== undefined && !tasksUpdated(lastSuccessful, job, service);
  if (!isProven && status === 'running') return 'a release is in progress';
  const { Pull, IsUnfinished } = groupRelease(job, service) ?? {};
  if ((!isProven && lastSuccessful) || Pull || IsUnfinished) return 'the current release has not succeeded';

  const needed = withDependencies(job, [service]);
  const allocs = state.allocsByJob(job.Namespace, job.ID);
  const migration = job.TaskGroups?.find(
    (group) => needed.has(group.Name) && runsOnce(group) && !hasRunOnce(job, group, allocs),
  );
  if (migration) return `the migration "${migration.Name}" has not completed`;
  if (awaitsVolume(state, job, service)) return 'one of its volumes is being moved or restored';

  const unmet = findTaskGroup(job, service)?.DependsOn?.find((each) => !isDependencyMet(state, job, each));
  return (
    unmet && `its dependency ${unmet.Name} is not ${unmet.Condition === 'started' ? 'running' : 'healthy'}`
  );
}

/** Whether a dependency of a scheduled service has started or is healthy, as its condition requires. */
function isDependencyMet(state: StateReader, job: Job, { Name, Condition }: GroupDependency): boolean {
  // `reasonToPostpone` has already checked that run-once dependencies, such as migrations, have completed.
  if (runsOnce(findTaskGroup(job, Name))) return true;

  const allocs = state.allocsByJob(job.Namespace, job.ID).filter(({ TaskGroup }) => TaskGroup === Name);
  const running = allocs.filter((alloc) => alloc.ClientStatus === 'running' && !isTerminal(alloc));
  if (Condition === 'started') return running.length > 0 || allocs.some(hasFinished);
  return running.some((alloc) => isReady(state, alloc));
}
