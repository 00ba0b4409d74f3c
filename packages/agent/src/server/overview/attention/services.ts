// SPDX-License-Identifier: MPL-2.0
// The issues of one failing service or group. Its status decides whether and how long it fails; this file only says so.

import type { Job } from '@serai/api';
import { shellQuote } from '#base';
import { composeCommand, isProjectJob } from '#model';
import { shouldServe } from '../status/absence.ts';
import { lastFailure, type TaskFailure } from '../status/failures.ts';
import { type RequestFailures, requestProblem } from '../status/requests.ts';
import type { CrashProblem, InstanceProblem, JobView, Problem, Service } from '../status/service.ts';
import { isOutage, type ServiceReport, serviceReports } from '../status/status.ts';
import { compareIssues, type Issue, isIssueActive } from './issue.ts';
import { instancesText, jobCommand, jobIssueSubject, statusCommand } from './job-words.ts';
import { ofKind } from './kinds.ts';
import { rollbackTarget } from './releases.ts';

/** How long a check must fail before a notification is sent, in milliseconds. Restarts and reloads cause shorter gaps. */
const checkAlertDelayMs = 30_000;
/** How long some of a service's requests must fail before a notification is sent, in milliseconds. */
const errorAlertDelayMs = 60_000;
/** Maximum number of failing services of one job that have their own issues. One more issue counts the rest. */
const maxListedServices = 10;

/** Whether an issue is a fault of its service itself, unlike the lack of a machine. */
export const isOwnFault = ({ service, group }: Issue): boolean =>
  service !== undefined && group !== undefined;

/** Returns the issues of a service that crashes, has failed for good, or fails its checks. */
export function serviceIssues({
  service,
  crashing,
  givenUp,
  failingCheck,
  flappingCheck,
}: ServiceReport): Issue[] {
  return [
    ...crashing.map((problem) => crashIssue(service, problem)),
    givenUp && givenUpIssue(service, givenUp),
    failingCheck && failingCheckIssue(service, failingCheck),
    flappingCheck && flappingCheckIssue(service, flappingCheck),
  ].filter((issue) => issue !== undefined);
}

function issueOf(
  { job, name, group }: Service,
  { status, sinceMs, fromMs, goneMs }: Problem,
): Omit<Issue, 'kind' | 'what' | 'why' | 'next'> {
  return {
    ...jobIssueSubject(job),
    service: name,
    group: group.Name,
    severity: isOutage(status) ? 'high' : 'medium',
    sinceMs,
    ...(fromMs !== undefined && { fromMs }),
    ...(goneMs !== undefined && { goneMs }),
  };
}

/** Names a service within a sentence. A job's only group goes by the job's name. */
function nameOf({ job, name }: Service): string {
  if (isProjectJob(job)) return `service ${name} of ${job.ID}`;
  return job.TaskGroups?.length === 1 ? job.ID : `group ${name} of ${job.ID}`;
}

const logsCommand = (job: Job, task: string): string =>
  isProjectJob(job)
    ? composeCommand(job, `logs -tail=100 ${shellQuote(task)}`)
    : jobCommand(`alloc logs -stderr -task=${shellQuote(task)} -job`, job);

/** Returns the advice to read what a task wrote up to its crash. It may have been restarted or replaced since. */
function lastLinesAdvice(
  job: Job,
  { allocId, task, atMs }: TaskFailure,
): Pick<Issue, 'next' | 'command' | 'lastLines'> {
  // The last output can be stored a moment after the exit.
  const until = new Date(Math.ceil(atMs / 1_000 + 0.5) * 1_000).toISOString().replace('.000', '');
  const command = isProjectJob(job)
    ? composeCommand(job, `logs -tail=100 -until=${until} ${shellQuote(task)}`)
    : jobCommand(
        `job logs -alloc=${allocId.slice(0, 8)} -task=${shellQuote(task)} -limit=100 -until=${until}`,
        job,
      );
  return {
    next: 'check its logs',
    command: logsCommand(job, task),
    lastLines: { Alloc: allocId, Task: task, Until: until, Command: command },
  };
}

/** Returns the first step after a failure. A task that was killed or never ran has logged nothing about that. */
function adviceFor(job: Job, failure: TaskFailure): Pick<Issue, 'next' | 'command' | 'lastLines'> {
  const { isStartFailure, memoryLimitMb } = failure;
  if (memoryLimitMb === undefined && !isStartFailure) return lastLinesAdvice(job, failure);
  const command = statusCommand(job);
  if (memoryLimitMb === undefined) return { next: 'fix the error', command };

  const [limit, reservation] = isProjectJob(job)
    ? ['"mem_limit" in the Compose file', '"mem_reservation" in the Compose file']
    : ['"memory" or "memory_max" in its resources', '"memory" in its resources'];
  const next = memoryLimitMb > 0 ? `raise ${limit}` : `its node ran out of memory: raise ${reservation}`;
  return { next: `${next}, or make it use less`, command };
}

/** Returns the clause that suggests a rollback, or '' if the job's last change left this service as it was. */
function rollbackAdvice(service: Service): string {
  const target = rollbackTarget(service, service.group.Name);
  return target ? `; if the last change is the cause, roll back to ${target.name}` : '';
}

function crashIssue(service: Service, problem: CrashProblem): Issue {
  const { job, name } = service;
  const { failure, isLoop, restarts, replaced, status } = problem;
  const [once, often] = failure.isStartFailure
    ? ['failed to start', 'fails to start']
    : ['crashed', 'keeps crashing'];
  const subject = isProjectJob(job)
    ? `Service ${name} of ${job.ID}`
    : `Task ${failure.task} of ${failure.task === name ? job.ID : nameOf(service)}`;
  const history = [
    isLoop && restarts > 0 ? `restarted ${restarts} ${restarts === 1 ? 'time' : 'times'}` : '',
    replaced > 0 ? `${instancesText(job, replaced)} replaced` : '',
  ].filter(Boolean);
  const outcome =
    history.join(', ') || (status === 'crashing' ? 'no other instance is running' : 'it was restarted');

  // A deployment has its own outcome, and a version that has been healthy is not why a task can't be started.
  const mayHelp = isLoop && !problem.isNotYetHealthy && !(failure.isStartFailure && job.Stable);
  const advice = adviceFor(job, failure);
  return {
    ...issueOf(service, problem),
    ...(problem.loopsAfterBeingHealthy && { severity: 'high' }),
    kind: 'task-crashing',
    what: `${subject} ${isLoop ? often : once}`,
    why: `${failure.text}; ${outcome}`,
    ...advice,
    ...(mayHelp && { next: advice.next + rollbackAdvice(service) }),
    count: problem.instances,
  };
}

function givenUpIssue(service: Service, problem: InstanceProblem): Issue | undefined {
  const { state, job } = service;
  const { alloc, instances, reason, detail } = problem;
  const deployment = state.latestDeployment(job.Namespace, job.ID);
  // The issue of the deployment has the same cause, and offers the fix.
  const isCovered =
    alloc.ClientStatus === 'failed' &&
    deployment?.Status === 'failed' &&
    deployment.JobVersion === job.Version &&
    deployment.ID === alloc.DeploymentID;
  if (!shouldServe(job) || isCovered) return undefined;

  const issue = {
    ...issueOf(service, problem),
    kind: 'job-incomplete' as const,
    what: `${instancesText(job, instances)} of ${nameOf(service)} failed and won't be replaced`,
    count: instances,
  };
  const failure = lastFailure(alloc, service.task);
  const advice = failure ? adviceFor(job, failure) : { next: 'fix the error', command: statusCommand(job) };
  if (isProjectJob(job)) {
    const why = `${reason}; its restart policy allows no further attempt`;
    if (alloc.ClientStatus !== 'running')
      return { ...issue, why, ...advice, next: `${advice.next}, then release it again` };

    // The service whose network it shares still runs, so a release would change nothing.
    const { Name } = service.group;
    const command = composeCommand(job, `restart ${shellQuote(Name)}`);
    return { ...issue, why, next: `${advice.next}, then restart it together with ${Name}`, command };
  }
  return {
    ...issue,
    why: `${detail}; no reschedule attempts are left`,
    next: `${failure?.memoryLimitMb === undefined ? 'fix the error' : advice.next}, then reschedule`,
    command: jobCommand('job eval -force-reschedule', job),
  };
}

const checksCommand = ({ job, name }: Service, { alloc }: InstanceProblem): string =>
  isProjectJob(job) ? logsCommand(job, name) : `serai alloc checks ${alloc.ID.slice(0, 8)}`;

function failingCheckIssue(service: Service, problem: InstanceProblem): Issue {
  const { instances, detail, sinceMs } = problem;
  return {
    ...issueOf(service, problem),
    kind: 'check-failing',
    what: `${instancesText(service.job, instances)} of ${nameOf(service)} ${instances === 1 ? 'fails' : 'fail'} a health check`,
    why: detail,
    next: "read the check's output and the logs",
    command: checksCommand(service, problem),
    notifyFromMs: sinceMs + checkAlertDelayMs,
    count: instances,
  };
}

function flappingCheckIssue(service: Service, problem: InstanceProblem): Issue {
  return {
    ...issueOf(service, problem),
    kind: 'check-flapping',
    what: `A health check of ${nameOf(service)} keeps failing and recovering`,
    why: problem.detail,
    next: "read the logs, and check whether the check's timeout is too short",
    command: checksCommand(service, problem),
  };
}

/** Returns the title and first step for a service whose requests fail although it runs. */
export function requestTexts(service: Service): Pick<Issue, 'what' | 'next' | 'command'> {
  const { job, group, task } = service;
  const main = task ?? group.Tasks?.find(({ Lifecycle }) => !Lifecycle)?.Name ?? group.Name;
  return {
    what: `Requests to ${nameOf(service)} are failing`,
    next: `check its logs${rollbackAdvice(service)}`,
    command: logsCommand(job, main),
  };
}

/** Returns the issues of a job's services of which some requests fail. If all do, the route has an issue instead. */
export function requestIssues(view: JobView, failures: RequestFailures): Issue[] {
  return serviceReports(view).flatMap(({ service, working }) => {
    const problem = requestProblem(service, working, failures);
    if (problem?.status !== 'degraded') return [];
    return {
      ...issueOf(service, problem),
      ...ofKind('requests-failing'),
      why: problem.reason,
      ...requestTexts(service),
      notifyFromMs: problem.sinceMs + errorAlertDelayMs,
    };
  });
}

/** Replaces the current issues of a job's failing services beyond the limit with one that counts them. */
export function withServiceLimit(issues: readonly Issue[], nowMs: number): readonly Issue[] {
  if (issues.length <= maxListedServices) return issues;
  const faults = issues.filter((issue) => isOwnFault(issue) && isIssueActive(issue, nowMs));
  const names = [...new Set(faults.map(({ service }) => service))];
  const unlisted = new Set(names.slice(maxListedServices));
  const rest = new Set(faults.filter(({ service }) => unlisted.has(service)));
  const [worst] = [...rest].sort(compareIssues);
  if (!worst) return issues;

  const what = `${unlisted.size} more ${unlisted.size === 1 ? 'service' : 'services'} of ${worst.id} ${unlisted.size === 1 ? 'is' : 'are'} failing`;
  const summary = {
    ...worst,
    service: undefined,
    what,
    why: `${worst.what}: ${worst.why}`,
    count: unlisted.size,
  };
  return [...issues.filter((issue) => !rest.has(issue)), summary];
}
