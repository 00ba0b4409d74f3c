// SPDX-License-Identifier: MPL-2.0
// After a rollout has succeeded, starts and reports the services that it has left out. Nothing is undone for them.

import type { Job } from '@serai/api';
import { AppError, shellQuote } from '#base';
import { isSkippedGroup, projectLock, withDependencies } from '#model';
import { openOperations, upsertEvals } from '#state';
import { jobEvaluation } from '../evals/evaluations.ts';
import { forceReschedule } from '../jobs/job-writes.ts';
import { jobView } from '../overview/status/service.ts';
import { serviceReports, statusAt } from '../overview/status/status.ts';
import type { ProjectName } from './context.ts';
import { type GroupProblem, groupProblems } from './group-problems.ts';
import { untilJob } from './job-steps.ts';
import { currentObservations } from './observations.ts';
import type { Rollout, RolloutData } from './rollout-data.ts';

/** Milliseconds for which a release waits for another service to start or recover. Then that counts as unhealthy. */
const skippedStartTimeoutMs = 300_000;
/** Milliseconds between two checks of a skipped service. */
const pollIntervalMs = 250;

const descriptions = {
  unhealthy: 'is unhealthy',
  missing: 'is not running all of its instances',
  starting: 'is still starting',
  incomplete: 'has not completed',
  outdated: 'still runs an earlier release',
} as const;

type Run = Rollout<ProjectName>;

/** Whether a rollout has left a group as it was, because it skipped the group or changed nothing at all. */
const isUntouched = (run: Run, job: Job, name: string): boolean =>
  run.stored().Data.Written === undefined || isSkippedGroup(job, name);

/** Returns the problems of the groups that a rollout has left as they were. */
function skippedGroupProblems(run: Run, job: Job): [string, GroupProblem][] {
  const problems = groupProblems(run.context.store.snapshot(), job, run.context.clock.nowMs());
  return [...problems].filter(([name]) => isUntouched(run, job, name));
}

/** Has the failed allocations of these groups replaced, outside any deployment, and waits for the scheduler. */
async function rescheduleFailedAllocs(run: Run, job: Job, names: readonly string[]): Promise<void> {
  let evalId = '';
  await run.save((tx, stamp) => {
    if (forceReschedule(tx, job, stamp, (name) => names.includes(name)) === 0) return;
    const evaluation = jobEvaluation(job, { triggeredBy: 'job-register' }, stamp);
    upsertEvals(tx, [evaluation]);
    evalId = evaluation.ID;
  });
  await untilJob(run, (state) => state.get('evals', evalId)?.Status !== 'pending');
}

/** Restarts the failed services that a release names, after their dependencies, and waits for those that may recover. */
async function awaitNamedServices(
  run: Run,
  job: Job,
  { kept = [], down = [] }: RolloutData['Target'],
): Promise<void> {
  const { store, clock } = run.context;
  const dependenciesOf = (name: string): string[] => [...withDependencies(job, [name])].slice(1);
  const restarted = new Set<string>();

  for (let waitedMs = 0; waitedMs < skippedStartTimeoutMs; waitedMs += pollIntervalMs) {
    const problems = new Map(skippedGroupProblems(run, job).filter(([name]) => !kept.includes(name)));
    const missing = [...problems.keys()].filter(
      (name) => problems.get(name) === 'missing' && !restarted.has(name),
    );
    const due = missing.filter((name) => !dependenciesOf(name).some((each) => problems.has(each)));
    for (const name of due) restarted.add(name);
    if (due.length > 0) {
      await rescheduleFailedAllocs(run, job, due);
      continue;
    }

    // A service needs a moment if the release has interrupted it, or has brought its dependency back.
    const mayRecover = (name: string): boolean =>
      !down.includes(name) || dependenciesOf(name).some((each) => down.includes(each) && !problems.has(each));
    const awaited = [...problems].filter(
      ([name, problem]) => problem === 'starting' || (problem === 'unhealthy' && mayRecover(name)),
    );
    const blocksNextOperation = openOperations(store.snapshot(), projectLock(job)).length > 1;
    if (awaited.length === 0 || blocksNextOperation) return;

    await run.log(...awaited.map(([name]) => `${name}: waiting until it is healthy`));
    await run.waitFor('the other services', clock.sleep(pollIntervalMs, run.signal));
  }
}

/**
 * Describes what is wrong with each group that a rollout has left as it was. A group that runs is described by the
 * status that `compose ps` shows, also if that is no reason to fail the release.
 */
function describeProblems(
  run: Run,
  job: Job,
  problems: readonly [string, GroupProblem][],
): Map<string, string> {
  const state = run.context.store.snapshot();
  const observed = currentObservations(run.context, state);
  const described = new Map<string, string>();
  for (const report of serviceReports(jobView(state, job))) {
    const { Name } = report.service.group;
    const { status, reason } = statusAt(report, observed);
    if (reason !== undefined && isUntouched(run, job, Name)) described.set(Name, `is ${status}`);
  }

  for (const [name, problem] of problems)
    if (problem !== 'unhealthy' || !described.has(name)) described.set(name, descriptions[problem]);
  return described;
}

/** Warns about each skipped service that has a problem. Throws if a release that changed something has selected one. */
export async function reportSkippedServices(run: Run, target: RolloutData['Target']): Promise<void> {
  const job = run.context.store.snapshot().job(run.args.Namespace, run.args.ID);
  if (job?.Type !== 'service' || job.Stop) return;
  const { kept } = target;
  if (kept) await awaitNamedServices(run, job, target);

  const found = skippedGroupProblems(run, job);
  const described = describeProblems(run, job, found);
  for (const [name, description] of described)
    await run.warn(
      `${name}: ${description}, and was not changed. See "serai compose ps -all ${shellQuote(name)}"`,
    );

  const failed = found.filter(([name]) => kept && !kept.includes(name));
  if (failed.length === 0) return;
  await run.save(() => ({ Cause: 'others-unhealthy' }));
  const reasons = failed.map(([name]) => `${name} ${described.get(name)}`);
  if (run.stored().Data.Written !== undefined)
    throw new AppError('unavailable', `the change is in effect, but ${reasons.join(', and ')}`);
}
