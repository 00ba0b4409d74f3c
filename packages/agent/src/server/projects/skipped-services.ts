// SPDX-License-Identifier: MPL-2.0
// After a rollout has succeeded, starts and reports the services that it has left out. Nothing is undone for them.

import type { Job } from '@serai/api';
import { AppError, shellQuote } from '#base';
import { composeCommand, isSkippedGroup, projectLock, withDependencies } from '#model';
import { openOperations, upsertEvals } from '#state';
import { jobEvaluation } from '../evals/evaluations.ts';
import { forceReschedule } from '../jobs/job-writes.ts';
import { jobView } from '../overview/status/service.ts';
import { type ServiceReport, serviceReports, statusAt } from '../overview/status/status.ts';
import type { ProjectName } from './context.ts';
import { untilJob } from './job-steps.ts';
import { currentObservations } from './observations.ts';
import { releaseVerdicts, verdicts } from './release-verdict.ts';
import type { Rollout, RolloutData } from './rollout-data.ts';

/** Milliseconds for which a release waits for another service to start or recover. Then that counts as unhealthy. */
const skippedStartTimeoutMs = 300_000;
/** Milliseconds between two checks of a skipped service. */
const pollIntervalMs = 250;

type Run = Rollout<ProjectName>;

/** Examines the services that a rollout has left as they were, because it skipped them or changed nothing at all. */
function untouchedServices(run: Run, job: Job): ServiceReport[] {
  const hasChangedNothing = run.stored().Data.Written === undefined;
  return serviceReports(jobView(run.context.store.snapshot(), job)).filter(
    ({ service }) => hasChangedNothing || isSkippedGroup(job, service.group.Name),
  );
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

/**
 * Restarts the failed services that a release names, after their dependencies, and waits for those that may recover.
 * Returns the groups that it restarted.
 */
async function awaitNamedServices(
  run: Run,
  job: Job,
  { kept = [], down = [] }: RolloutData['Target'],
): Promise<ReadonlySet<string>> {
  const { store, clock } = run.context;
  const dependenciesOf = (name: string): string[] => [...withDependencies(job, [name])].slice(1);
  const restarted = new Set<string>();

  for (let waitedMs = 0; waitedMs < skippedStartTimeoutMs; waitedMs += pollIntervalMs) {
    const named = untouchedServices(run, job).filter(({ service }) => !kept.includes(service.group.Name));
    const problems = releaseVerdicts(named, clock.nowMs());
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
    if (awaited.length === 0 || blocksNextOperation) break;

    await run.log(...awaited.map(([name]) => `${name}: waiting until it is healthy`));
    await run.waitFor('the other services', clock.sleep(pollIntervalMs, run.signal));
  }
  return restarted;
}

/** What a release reports about a service that it has left as it was. */
interface Finding {
  readonly group: string;
  readonly service: string;
  /** Completes a sentence that starts with the service's name. */
  readonly text: string;
}

/** Warns about each skipped service that has a problem. Throws if a release that changed something has selected one. */
export async function reportSkippedServices(run: Run, target: RolloutData['Target']): Promise<void> {
  const job = run.context.store.snapshot().job(run.args.Namespace, run.args.ID);
  if (job?.Type !== 'service' || job.Stop) return;
  const { kept } = target;
  const restarted = kept && (await awaitNamedServices(run, job, target));

  const reports = untouchedServices(run, job);
  const observed = currentObservations(run.context, run.context.store.snapshot());
  const problems = releaseVerdicts(reports, observed.nowMs);
  const statuses = reports.flatMap((report): Finding[] => {
    const { name, group } = report.service;
    const { status, reason } = statusAt(report, observed);
    return reason === undefined ? [] : [{ group: group.Name, service: name, text: `is ${status}` }];
  });
  const serious = [...problems].flatMap(([group, problem]): Finding[] => {
    const own = problem === 'unhealthy' ? statuses.filter((each) => each.group === group) : [];
    return own.length > 0 ? own : [{ group, service: group, text: verdicts[problem] }];
  });
  // The status of a service that has just been restarted still shows its last crash.
  const minor = statuses.filter(({ group }) => !problems.has(group) && !restarted?.has(group));
  for (const { service, text } of [...serious, ...minor])
    await run.warn(
      `${service}: ${text}, and was not changed. See "${composeCommand(job, `ps -all ${shellQuote(service)}`)}"`,
    );

  const failed = serious.filter(({ group }) => kept && !kept.includes(group));
  if (failed.length === 0) return;
  await run.save(() => ({ Cause: 'others-unhealthy' }));
  const reasons = failed.map(({ service, text }) => `${service} ${text}`);
  if (run.stored().Data.Written !== undefined)
    throw new AppError('unavailable', `the change is in effect, but ${reasons.join(', and ')}`);
}
