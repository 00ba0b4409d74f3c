// SPDX-License-Identifier: MPL-2.0
// Finds the instances that a service lacks: given up, unplaced, failed on schedule, or not running for another reason. Pure.

import type { Allocation, Evaluation, Job, TaskState } from '@serai/api';
import { findTaskGroup, hasFinished, isSystemLike, isVolumeRefusal, runsOnce } from '#model';
import { dependencyWaitMessage, isOrdinaryWait } from '#scheduler';
import { lastRuns, runOutcome, type StateReader } from '#state';
import { lastFailure } from './failures.ts';
import type { InstanceProblem, JobView, Problem, Service } from './service.ts';

/** How long a group may run nothing, or a node may be silent, before that is reported, in milliseconds. */
export const outageGraceMs = 20_000;
/** Time allowed for downloading images and artifacts before a start counts as slow, in milliseconds. */
export const slowStartMs = 2 * 60_000;

/** Whether a job is meant to keep running. */
export const shouldServe = ({ Type, Stop }: Job): boolean =>
  !Stop && (Type === 'service' || Type === 'system');

/** Whether a group of a service job has no allocation left. For other jobs, only the whole job counts. */
const isDown = ({ job, live }: Service, whole: JobView): boolean =>
  (job.Type === 'service' ? live : whole.live).length === 0;

/** Returns the failed allocations that won't be rescheduled, and that no later version has made up for. */
export function unreplacedFailures({ job, allocs, live }: JobView): Allocation[] {
  const versions = new Map<string, number>();
  for (const { TaskGroup, Job: ran } of allocs)
    versions.set(TaskGroup, Math.max(versions.get(TaskGroup) ?? 0, ran?.Version ?? 0));
  const isSuperseded = ({ TaskGroup, Job: ran }: Allocation): boolean =>
    job.Type !== 'service' && (ran?.Version ?? 0) !== versions.get(TaskGroup);
  const isMissing = ({ TaskGroup: name }: Allocation): boolean =>
    live.filter(({ TaskGroup }) => TaskGroup === name).length < (findTaskGroup(job, name)?.Count ?? 0);
  const given = allocs.filter(
    ({ ClientStatus, DesiredStatus, NextAllocation, FollowupEvalID }) =>
      ClientStatus === 'failed' && DesiredStatus === 'run' && NextAllocation === '' && FollowupEvalID === '',
  );
  return given.filter((alloc) => !isSuperseded(alloc) && (isSystemLike(job.Type) || isMissing(alloc)));
}

/** Returns the state of a service's task if that has ended while the rest of its shared group runs on. */
export function endedTask(
  { task }: Service,
  { ClientStatus, TaskStates }: Allocation,
): TaskState | undefined {
  const state = task === undefined ? undefined : TaskStates?.[task];
  return ClientStatus === 'running' && state?.State === 'dead' ? state : undefined;
}

/** Whether a service's task has failed for good without failing its allocation, so that nothing replaces it. */
export function isAbandoned(service: Service, alloc: Allocation): boolean {
  const state = endedTask(service, alloc);
  const failure = state && !state.Failed ? lastFailure(alloc, service.task) : undefined;
  return failure !== undefined && failure.restartedMs === undefined;
}

/** Returns the problem of a service's failed instances that won't be replaced. */
export function givenUpProblem(service: Service, whole: JobView): InstanceProblem | undefined {
  const { task, group, live } = service;
  const failed = unreplacedFailures(service).filter(
    (alloc) => task === undefined || task === (lastFailure(alloc)?.task ?? group.Tasks?.[0]?.Name),
  );
  const abandoned = live.filter((alloc) => isAbandoned(service, alloc));
  const missing = [...failed, ...abandoned];
  const [alloc] = missing.toSorted((a, b) => b.ModifyTime - a.ModifyTime);
  if (!alloc) return undefined;
  const failure = lastFailure(alloc, task);
  const isGone = abandoned.length > 0 ? abandoned.length === live.length : isDown(service, whole);
  return {
    status: isGone ? 'down' : 'degraded',
    reason: failure?.text ?? alloc.ClientDescription,
    detail: failure ? `task ${failure.task}: ${failure.text}` : alloc.ClientDescription,
    sinceMs: failure && abandoned.includes(alloc) ? failure.atMs : alloc.ModifyTime / 1e6,
    alloc,
    instances: missing.length,
  };
}

/** Instances of a group can't be placed. */
export interface UnplacedProblem extends Problem {
  readonly instances: number;
}

/** What is known about the placement of a job's groups. It is read once for all of them. */
export interface Placement {
  readonly blocked: readonly Evaluation[];
  /** What each group of the latest deployment waits for, unless that has failed. */
  readonly waits: ReadonlyMap<string, string>;
}

/** Reads what keeps a job's groups from being placed. */
export function placementOf({ state, job }: JobView): Placement {
  const deployment = state.latestDeployment(job.Namespace, job.ID);
  return {
    blocked: state.evalsByJob(job.Namespace, job.ID).filter(({ Status }) => Status === 'blocked'),
    waits: new Map(Object.entries((deployment?.Status !== 'failed' && deployment?.Waiting) || {})),
  };
}

/** Returns the problem of a service's instances that no node can run. */
export function unplacedProblem(
  service: Service,
  whole: JobView,
  { blocked }: Placement,
): UnplacedProblem | undefined {
  const { state, job, group } = service;
  const failed = blocked.filter(({ FailedTGAllocs }) => FailedTGAllocs !== null);
  const metrics = failed.at(-1)?.FailedTGAllocs ?? {};
  const metric = Object.hasOwn(metrics, group.Name) ? metrics[group.Name] : undefined;
  if (!metric) return undefined;

  const { WaitingFor, ConstraintFiltered, CoalescedFailures } = metric;
  const constraints = Object.keys(ConstraintFiltered ?? {});
  // The end of the move or restore evaluates the job again.
  if (constraints.some((text) => isVolumeRefusal(text, 'held'))) return undefined;
  if (WaitingFor) {
    // The evaluation's own message may be out of date. If the other job has a problem, it is reported there.
    const Message = dependencyWaitMessage(state, job.Namespace, WaitingFor.JobID);
    if (Message === undefined || isOrdinaryWait({ ...WaitingFor, Message })) return undefined;
  }

  const status = isDown(service, whole) ? 'down' : 'degraded';
  const sinceMs = Math.min(...failed.map(({ CreateTime }) => CreateTime)) / 1e6;
  // After a restore, the members of a replicated volume start in turn.
  const isRebuilding =
    status === 'degraded' && constraints.some((text) => isVolumeRefusal(text, 'replica-waiting'));
  const hasLostNode = service.allocs.some(
    ({ NodeID, NextAllocation, ClientStatus }) =>
      ClientStatus !== 'complete' && !NextAllocation && state.node(NodeID)?.Status === 'down',
  );
  return {
    status,
    reason: hasLostNode ? "its node is down, and it can't be placed elsewhere" : "it can't be placed",
    sinceMs,
    ...(isRebuilding && { fromMs: sinceMs + slowStartMs }),
    instances: CoalescedFailures + 1,
  };
}

/** Returns the problem of a service that should run but doesn't. If it starts or waits, that is no failure yet. */
export function outageProblem(service: Service, whole: JobView, placement: Placement): Problem | undefined {
  const { state, job, group, allocs } = service;
  if (!shouldServe(job) || group.Count === 0 || runsOnce(group) || allocs.some(hasFinished)) return undefined;
  // Each group of a system job may be meant for other nodes.
  if ((job.Type === 'system' ? whole.allocs : allocs).some(({ ClientStatus }) => ClientStatus === 'running'))
    return undefined;

  const wantedMs = wantedSinceMs(state.jobVersions(job.Namespace, job.ID), group.Name);
  const sinceMs = allocs.reduce((ms, alloc) => Math.max(ms, servedUntilMs(alloc)), wantedMs);
  return { ...outageCause(service, placement), sinceMs, fromMs: sinceMs + outageGraceMs };
}

/** Why a service is down whose group waits for its disconnected node. */
export const unreplacedReason = 'its node is disconnected, and it was not replaced';

function outageCause(
  { job, group, allocs }: Service,
  { blocked, waits }: Placement,
): Pick<Problem, 'status' | 'reason'> {
  const hasWanted = (status: string): boolean =>
    allocs.some(({ ClientStatus, DesiredStatus }) => ClientStatus === status && DesiredStatus === 'run');
  if (waits.has(group.Name)) return { status: 'starting', reason: `it is ${waits.get(group.Name)}` };
  if (hasWanted('pending')) return { status: 'starting', reason: 'it is still starting' };
  if (hasWanted('unknown')) return { status: 'down', reason: unreplacedReason };
  if (blocked.length > 0) return { status: 'starting', reason: 'it waits for another job or for capacity' };
  if (job.Type === 'system' && allocs.length === 0)
    return { status: 'starting', reason: 'no node has received it' };
  return { status: 'down', reason: 'nothing is running or starting' };
}

/** Returns since when every version of the job has asked for the group. `versions` starts with the newest. */
export function wantedSinceMs(versions: readonly Job[], group: string): number {
  const unwanted = versions.findIndex(
    ({ Stop, TaskGroups }) => Stop || !TaskGroups?.some(({ Name, Count }) => Name === group && Count > 0),
  );
  return (versions.at(unwanted < 0 ? -1 : unwanted - 1)?.SubmitTime ?? 0) / 1e6;
}

/** Returns when an allocation that doesn't run now last ran, or 0 if it never did. */
export function servedUntilMs({ ClientStatus, TaskStates, ModifyTime }: Allocation): number {
  const started = Object.values(TaskStates ?? {}).filter(({ StartedAt }) => Date.parse(StartedAt) > 0);
  if (started.length === 0) return 0;
  const modifiedMs = ModifyTime / 1e6;
  // Its node had been silent for some time before the servers noticed.
  if (ClientStatus === 'lost' || ClientStatus === 'unknown') return modifiedMs - outageGraceMs;
  const finishedMs = Math.max(...started.map(({ FinishedAt }) => Date.parse(FinishedAt)));
  return ClientStatus !== 'pending' && finishedMs > 0 ? Math.min(finishedMs, modifiedMs) : modifiedMs;
}

/** Returns a scheduled service's last run that has ended, if that failed. */
export function failedRun(
  state: StateReader,
  job: Job,
  service: string,
): { readonly run: Job; readonly cause: string; readonly sinceMs: number } | undefined {
  const { ended: run } = lastRuns(state, job, service);
  if (!run) return undefined;
  const { status, alloc } = runOutcome(state, run);
  if (status !== 'failed') return undefined;
  const cause = (alloc && lastFailure(alloc)?.text) ?? 'it was interrupted';
  return { run, cause, sinceMs: (alloc?.ModifyTime ?? run.SubmitTime) / 1e6 };
}
