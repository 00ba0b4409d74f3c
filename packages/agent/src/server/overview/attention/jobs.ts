// SPDX-License-Identifier: MPL-2.0
// Attention issues for one job. They are cached until its rows change, so nothing here reads the clock.

import { type Allocation, crashRestarts, isRequestedRestart, type Job } from '@serai/api';
import { shellQuote } from '#base';
import {
  isAllocRestartPending,
  isAllocRestartRetried,
  isHeldGroup,
  isOneOffJob,
  isScheduledRun,
  isSystemLike,
  isVolumeHeld,
} from '#model';
import { dependencyWaitMessage, isOrdinaryWait, isReplicaWaiting, stopReason } from '#scheduler';
import type { StateReader } from '#state';
import { mayOutliveAgent } from '../../services/backends.ts';
import { failingCheckIssue } from './checks.ts';
import { deploymentIssues } from './deployments.ts';
import { lastFailure, type TaskFailure, truncateMessage } from './failures.ts';
import type { Issue } from './issue.ts';
import { type JobView, jobCommand, jobIssueSubject, jobView } from './job-view.ts';

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
/** A task that stays up this long after a restart is no longer reported, in milliseconds. */
const calmMs = 15 * minuteMs;
/** How long a single crash that took a whole group down is reported, in milliseconds. */
const singleCrashMs = 2 * minuteMs;
/** Time allowed for downloading images and artifacts before a start counts as slow, in milliseconds. */
const slowStartMs = 2 * minuteMs;
/** How long a failed batch job is reported, in milliseconds. */
const batchMs = 24 * hourMs;
/** Time that the CLI has to print a failed one-off run and stop its job before an alert is sent, in milliseconds. */
const oneOffAlertDelayMs = 30_000;
/** Number of restarts from which a task counts as crashing. */
const manyRestarts = 2;

/**
 * Returns a job's problems that need an operator's attention: unplaced, crashing, failed and slow allocations, and
 * failed evaluations and deployments.
 */
export function jobIssues(state: StateReader, job: Job, view = jobView(state, job)): readonly Issue[] {
  if (job.Stop) return [];
  const unplaced = unplacedIssue(view);
  const found = [
    unplaced,
    crashIssue(view) ?? outageIssue(view),
    unplaced || isScheduledRun(job) ? undefined : failedAllocIssue(view),
    failingCheckIssue(view),
    failedRestartIssue(view),
    slowStartIssue(view),
    evaluationIssue(view),
    ...deploymentIssues(view),
  ].filter((issue) => issue !== undefined);
  return found.filter(({ kind }) => !isCoveredBy(kind, found));
}

/** Whether another issue already covers this one and offers the fix. */
function isCoveredBy(kind: string, all: readonly Issue[]): boolean {
  const has = (...kinds: readonly string[]): boolean => all.some((other) => kinds.includes(other.kind));
  if (kind === 'deployment-unhealthy') return has('job-unplaced', 'task-crashing', 'job-incomplete');
  return kind === 'job-incomplete' && has('deployment-failed');
}

const allocations = (count: number): string => `${count} ${count === 1 ? 'allocation' : 'allocations'}`;

/** Whether a group of a service has no allocation left. For other jobs, only the whole job counts. */
const isDown = ({ job, live }: JobView, group: string): boolean =>
  !live.some(({ TaskGroup }) => job.Type !== 'service' || TaskGroup === group);

function unplacedIssue(view: JobView): Issue | undefined {
  const { state, job, live } = view;
  const blocked = state
    .evalsByJob(job.Namespace, job.ID)
    .filter(({ Status, FailedTGAllocs }) => Status === 'blocked' && FailedTGAllocs !== null);
  const newest = blocked.at(-1);
  if (!newest) return undefined;
  // If the other job has a problem, it is reported there.
  const failed = Object.entries(newest.FailedTGAllocs ?? {}).filter(([, metric]) => {
    const { WaitingFor, ConstraintFiltered } = metric;
    // The end of the move or restore evaluates the job again.
    if (Object.keys(ConstraintFiltered ?? {}).some(isVolumeHeld)) return false;
    if (!WaitingFor) return true;
    // The evaluation's own message may be out of date.
    const Message = dependencyWaitMessage(state, job.Namespace, WaitingFor.JobID);
    return Message !== undefined && !isOrdinaryWait({ ...WaitingFor, Message });
  });
  const count = failed.reduce((sum, [, metric]) => sum + metric.CoalescedFailures + 1, 0);
  const names = failed.map(([name]) => name).sort();
  const down = names.find((name) => isDown(view, name));
  const group = down ?? names[0] ?? '';
  if (count === 0) return undefined;
  const { Namespace, ID } = job;
  const sinceMs = Math.min(...blocked.map(({ CreateTime }) => CreateTime)) / 1e6;
  // After a restore, the members of a replicated volume start in turn.
  const isRebuilding =
    down === undefined &&
    failed.every(([, metric]) => Object.keys(metric.ConstraintFiltered ?? {}).some(isReplicaWaiting));
  // Its task may have outlived its agent.
  const mayServe = view.allocs.some((alloc) => alloc.TaskGroup === down && mayOutliveAgent(state, alloc));
  return {
    ...jobIssueSubject(job),
    kind: 'job-unplaced',
    severity: down === undefined ? 'medium' : 'high',
    what: `${allocations(count)} of ${ID} can't be placed${down !== undefined && live.length > 0 ? `, so group ${down} ${mayServe ? 'may be' : 'is'} down` : ''}`,
    why: '',
    next: '',
    command: jobCommand('job placement', job),
    sinceMs,
    ...(isRebuilding && { fromMs: sinceMs + slowStartMs }),
    count,
    detail: (source) => source.placement(Namespace, ID, group),
  };
}

/** Whether a later version of the job became healthy with a group, which ends the group's crashes in this one. */
function hasStableSuccessor(state: StateReader, job: Job, version: number, group: string): boolean {
  if (version >= job.Version) return false;
  const ends = (each: Job): boolean => each.Stable && each.Version > version && !isHeldGroup(each, group);
  return ends(job) || state.jobVersions(job.Namespace, job.ID).some(ends);
}

/**
 * Returns when a job's crashes stop being reported. A reschedule delay can exceed `calmMs`, so the time counts from the
 * last replacement, and not at all while one is still due.
 */
function crashExpiry(
  view: JobView,
  failed: readonly Allocation[],
  lastCrashMs: number,
): Pick<Issue, 'goneMs'> {
  const isDue = (alloc: Allocation): boolean =>
    alloc.NextAllocation === '' && alloc.DesiredStatus === 'run' && isMissing(alloc, view);
  if (view.job.Status !== 'dead' && failed.some(isDue)) return {};
  const next = new Set(failed.map(({ NextAllocation }) => NextAllocation));
  const replacedMs = view.live.filter(({ ID }) => next.has(ID)).map(({ CreateTime }) => CreateTime / 1e6);
  return { goneMs: Math.max(lastCrashMs, ...replacedMs) + calmMs };
}

function crashIssue(view: JobView): Issue | undefined {
  const { state, job, allocs, live } = view;
  const crashes: { readonly failure: TaskFailure; readonly restarts: number }[] = [];
  const firstExitsMs: number[] = [];
  let waits = false;
  for (const alloc of live) {
    const states = Object.values(alloc.TaskStates ?? {});
    const restarts = states.reduce((sum, state) => sum + crashRestarts(state), 0);
    const isRepeated = states.some((state) => crashRestarts(state) >= manyRestarts);
    const failure = isRepeated ? lastFailure(alloc) : undefined;
    if (!failure) continue;
    crashes.push({ failure, restarts });
    const restarted = states
      .flatMap(({ Events }) => Events ?? [])
      .filter((event) => event.Type === 'Restarting' && !isRequestedRestart(event));
    firstExitsMs.push(...restarted.map(({ Time }) => Time / 1e6));
    waits ||= states.some(({ State, Restarts }) => State === 'pending' && Restarts > 0);
  }
  const replaced = allocs.filter(
    ({ ClientStatus, NextAllocation, FollowupEvalID, DesiredDescription, Job: ran, TaskGroup }) =>
      ClientStatus === 'failed' &&
      // It was replaced because its node was down, and failed only when that tried to start it again.
      DesiredDescription !== stopReason.lost &&
      (NextAllocation !== '' || FollowupEvalID !== '') &&
      !(ran && hasStableSuccessor(state, job, ran.Version, TaskGroup)),
  );
  for (const alloc of replaced) {
    const failure = lastFailure(alloc);
    if (failure) crashes.push({ failure, restarts: 0 });
  }
  const last = crashes.toSorted((a, b) => b.failure.atMs - a.failure.atMs)[0]?.failure;
  if (!last) return undefined;
  const first = Math.min(...firstExitsMs, ...crashes.map(({ failure }) => failure.atMs));
  const restarts = crashes.reduce((sum, crash) => sum + crash.restarts, 0);
  const times = [
    restarts > 0 ? `restarted ${restarts} times` : '',
    replaced.length > 0 ? `${allocations(replaced.length)} replaced` : '',
  ].filter(Boolean);
  // A version that has been healthy is not why a task can't be started.
  const rollback = last.isStartFailure && job.Stable ? '' : '; if the previous version was stable, roll back';
  const runs = live.filter(({ ClientStatus }) => ClientStatus === 'running').length;
  return {
    ...jobIssueSubject(job),
    kind: 'task-crashing',
    severity: waits || runs === 0 ? 'high' : 'medium',
    what: `Task ${last.task} of ${job.ID} ${last.isStartFailure ? 'fails to start' : 'keeps crashing'}`,
    why: `${last.text}; ${times.join(', ')}`,
    next: `${last.isStartFailure ? 'fix the error' : 'check its logs'}${rollback}`,
    command: jobCommand(
      last.isStartFailure ? 'job status' : `alloc logs -stderr -task=${shellQuote(last.task)} -job`,
      job,
    ),
    sinceMs: first,
    count: crashes.length,
    ...(waits ? {} : crashExpiry(view, replaced, last.atMs)),
  };
}

/** Reports the first crash in a group of a service that has no other instance to take over. */
function outageIssue({ job, live }: JobView): Issue | undefined {
  if (job.Type !== 'service') return undefined;
  const isWaiting = ({ TaskStates }: Allocation): boolean =>
    Object.values(TaskStates ?? {}).some(({ State, Restarts }) => State === 'pending' && Restarts > 0);
  const crashes = [...Map.groupBy(live, ({ TaskGroup }) => TaskGroup).values()].flatMap((group) => {
    const started = group.filter((alloc) => alloc.ClientStatus === 'running' || isWaiting(alloc));
    const failed = started.flatMap((alloc) => {
      const failure = lastFailure(alloc);
      return failure ? [{ failure, waits: isWaiting(alloc) }] : [];
    });
    if (failed.length < started.length) return [];
    // The group is down until its first instance is back.
    const back = failed.filter(({ waits }) => !waits);
    return (back.length > 0 ? back : failed).toSorted((a, b) => a.failure.atMs - b.failure.atMs).slice(0, 1);
  });
  const [crash] = crashes.toSorted(
    (a, b) => Number(b.waits) - Number(a.waits) || b.failure.atMs - a.failure.atMs,
  );
  if (!crash) return undefined;
  const { failure, waits } = crash;
  return {
    ...jobIssueSubject(job),
    kind: 'task-crashing',
    severity: waits ? 'high' : 'medium',
    what: `Task ${failure.task} of ${job.ID} ${failure.isStartFailure ? 'failed to start' : 'crashed'}`,
    why: `${failure.text}; ${waits ? 'its group has no other running instance' : 'it was restarted'}`,
    next: failure.isStartFailure ? 'fix the error' : 'check its logs',
    command: jobCommand(
      failure.isStartFailure ? 'job status' : `alloc logs -stderr -task=${shellQuote(failure.task)} -job`,
      job,
    ),
    sinceMs: failure.atMs,
    ...(waits ? {} : { goneMs: failure.atMs + singleCrashMs }),
  };
}

/** Returns a job's failed allocations that won't be rescheduled, and that no later version has made up for. */
export function unreplacedFailures({ job, allocs, live }: JobView): Allocation[] {
  const versions = new Map<string, number>();
  for (const { TaskGroup, Job: ran } of allocs)
    versions.set(TaskGroup, Math.max(versions.get(TaskGroup) ?? 0, ran?.Version ?? 0));
  const isSuperseded = ({ TaskGroup, Job: ran }: Allocation): boolean =>
    job.Type !== 'service' && (ran?.Version ?? 0) !== versions.get(TaskGroup);
  const given = allocs.filter(
    ({ ClientStatus, DesiredStatus, NextAllocation, FollowupEvalID }) =>
      ClientStatus === 'failed' && DesiredStatus === 'run' && NextAllocation === '' && FollowupEvalID === '',
  );
  return given.filter(
    (alloc) => !isSuperseded(alloc) && (isSystemLike(job.Type) || isMissing(alloc, { job, live })),
  );
}

/** Reports failed allocations that won't be rescheduled. */
function failedAllocIssue(view: JobView): Issue | undefined {
  const { job } = view;
  const missing = unreplacedFailures(view);
  const [newest] = missing.toSorted((a, b) => b.ModifyTime - a.ModifyTime);
  if (!newest) return undefined;
  const failure = lastFailure(newest);
  const isBatch = job.Type === 'batch' || job.Type === 'sysbatch';
  const sinceMs = newest.ModifyTime / 1e6;
  const why = failure ? `task ${failure.task}: ${failure.text}` : newest.ClientDescription;
  return {
    ...jobIssueSubject(job),
    kind: isBatch ? 'job-failed' : 'job-incomplete',
    severity: !isBatch && missing.some(({ TaskGroup }) => isDown(view, TaskGroup)) ? 'high' : 'medium',
    what: isBatch
      ? `${job.ParentID === '' ? job.ID : `A launch of ${job.ParentID}`} failed`
      : `${allocations(missing.length)} of ${job.ID} failed and won't be replaced`,
    why: isBatch ? why : `${why}; no reschedule attempts are left`,
    next: isBatch ? 'fix the error, then run the job again' : 'fix the error, then reschedule',
    command: isBatch ? jobCommand('job status', job) : jobCommand('job eval -force-reschedule', job),
    sinceMs,
    count: missing.length,
    ...(isBatch ? { goneMs: sinceMs + batchMs } : {}),
    ...(isOneOffJob(job) ? { notifyFromMs: sinceMs + oneOffAlertDelayMs } : {}),
  };
}

/** Whether the allocation's group is below its count. */
function isMissing(
  { TaskGroup: name }: Allocation,
  { job, live }: { readonly job: Job; readonly live: readonly Allocation[] },
): boolean {
  const wanted = job.TaskGroups?.find((group) => group.Name === name)?.Count ?? 0;
  return live.filter((alloc) => alloc.TaskGroup === name).length < wanted;
}

/** An allocation whose tasks start again after a reboot is timed from its last report, not from its creation. */
function pendingSinceMs({ TaskStates, CreateTime, ModifyTime }: Allocation): number {
  const hasRun = Object.values(TaskStates ?? {}).some(
    ({ State, StartedAt, Events }) =>
      State === 'pending' && (Date.parse(StartedAt) > 0 || Events?.some(({ Type }) => Type === 'Started')),
  );
  return (hasRun ? ModifyTime : CreateTime) / 1e6;
}

function slowStartIssue({ job, allocs, live }: JobView): Issue | undefined {
  const slow = live.filter(
    ({ ClientStatus, TaskStates }) =>
      ClientStatus === 'pending' && Object.values(TaskStates ?? {}).every(({ Restarts }) => Restarts === 0),
  );
  const [first] = slow.toSorted((a, b) => pendingSinceMs(a) - pendingSinceMs(b));
  if (!first) return undefined;
  const sinceMs = pendingSinceMs(first);
  const [task, state] =
    Object.entries(first.TaskStates ?? {}).find(([, { State }]) => State === 'pending') ?? [];
  const lastEvent = state?.Events?.at(-1);
  const own = allocs.filter(({ TaskGroup }) => TaskGroup === first.TaskGroup);
  // It replaces an allocation, and no other of its group runs.
  const isOutage =
    job.Type === 'service' &&
    first.PreviousAllocation !== '' &&
    !own.some(({ ClientStatus }) => ClientStatus === 'running');
  return {
    ...jobIssueSubject(job),
    kind: 'alloc-starting',
    severity: isOutage ? 'high' : 'medium',
    what: `${allocations(slow.length)} of ${job.ID} ${slow.length === 1 ? 'is' : 'are'} slow to start`,
    why:
      task === undefined || !lastEvent
        ? `node ${first.NodeName} has not started it yet`
        : `task ${task}: ${truncateMessage(lastEvent.DisplayMessage || lastEvent.Type)}`,
    next: 'check the task events',
    command: `serai alloc status ${first.ID.slice(0, 8)}`,
    sinceMs,
    fromMs: sinceMs + slowStartMs,
    count: slow.length,
  };
}

function evaluationIssue({ state, job }: JobView): Issue | undefined {
  let newest: ReturnType<StateReader['evalsByJob']>[number] | undefined;
  for (const evaluation of state.evalsByJob(job.Namespace, job.ID))
    if (!newest || evaluation.CreateIndex >= newest.CreateIndex) newest = evaluation;
  if (newest?.Status !== 'failed') return undefined;
  return {
    ...jobIssueSubject(job),
    kind: 'evaluation-failed',
    severity: 'medium',
    what: `An evaluation of ${job.ID} failed`,
    why: newest.StatusDescription || 'no reason was reported',
    next: 'evaluate the job again',
    command: jobCommand('job eval', job),
    sinceMs: newest.ModifyTime / 1e6,
  };
}

/**
 * Reports a changed template whose surge replacement failed. The old allocations stay healthy, so nothing else shows
 * that they still use the old values.
 */
function failedRestartIssue({ job, live }: Pick<JobView, 'job' | 'live'>): Issue | undefined {
  for (const alloc of live) {
    const { Restart } = alloc.DesiredTransition;
    const isFailing = isAllocRestartRetried(alloc) || (Restart?.Failures && isAllocRestartPending(alloc));
    if (!Restart || !isFailing) continue;
    return {
      ...jobIssueSubject(job),
      kind: 'restart-failed',
      severity: 'medium',
      what: `${job.ID} still runs with the old values of a changed template`,
      why: `the rolling restart of an allocation failed: ${Restart.Description || 'it is being retried'}`,
      next: 'fix the error, then wait for the next retry or restart the job',
      command: jobCommand('job restart', job),
      sinceMs: alloc.ModifyTime / 1e6,
    };
  }
  return undefined;
}
