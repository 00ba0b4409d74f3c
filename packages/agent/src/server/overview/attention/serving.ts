// SPDX-License-Identifier: MPL-2.0
// Attention issues for jobs that don't serve, whatever the cause. They back up the issues that name a cause, so that no
// outage stays unlisted for a minute.

import type { Allocation, Job } from '@serai/api';
import { hasFinished, runsOnce } from '#model';
import type { StateReader } from '#state';
import type { Issue } from './issue.ts';
import { type JobView, jobCommand, jobIssueSubject } from './job-view.ts';

/** How long a group may run nothing, or a node may be silent, before that is reported, in milliseconds. */
export const outageGraceMs = 20_000;
/** Number of a group's nodes that are remembered. Only if all of these are unreachable are the others looked up. */
const sampledNodes = 3;

/** A group of a service or system job that has running allocations. */
export interface RunningGroup {
  readonly job: Job;
  readonly name: string;
  readonly count: number;
  /** Some of their nodes, and at least two if there are several. */
  readonly nodeIds: readonly string[];
}

/** Whether a job is meant to keep running. */
export const shouldServe = ({ Type, Stop }: Job): boolean =>
  !Stop && (Type === 'service' || Type === 'system');

/** Returns the groups of a service or system job that have running allocations. */
export function runningGroups({ job, allocs }: JobView): RunningGroup[] {
  const running = shouldServe(job) ? allocs.filter(({ ClientStatus }) => ClientStatus === 'running') : [];
  return [...Map.groupBy(running, ({ TaskGroup }) => TaskGroup)].map(([name, own]) => {
    const nodeIds = [...new Set(own.map(({ NodeID }) => NodeID))].slice(0, sampledNodes);
    return { job, name, count: own.length, nodeIds };
  });
}

/**
 * Reports the groups that should run but don't, unless a lasting issue among `others` is at least as severe. A group that
 * is starting or waiting is of low severity, since that is no failure yet.
 */
export function notServingIssues(
  view: JobView,
  running: readonly RunningGroup[],
  others: readonly Issue[],
): Issue[] {
  const { state, job, allocs } = view;
  // Each group of a system job may be meant for other nodes.
  if (!shouldServe(job) || (job.Type === 'system' && running.length > 0)) return [];
  const served = new Set(running.map(({ name }) => name));
  const down = (job.TaskGroups ?? [])
    .filter((group) => group.Count > 0 && !served.has(group.Name) && !runsOnce(group))
    .filter(
      ({ Name, Run }) => !Run || !allocs.some((alloc) => alloc.TaskGroup === Name && hasFinished(alloc)),
    );
  if (down.length === 0) return [];
  const byGroup = Map.groupBy(allocs, ({ TaskGroup }) => TaskGroup);
  const versions = state.jobVersions(job.Namespace, job.ID);
  const isBlocked = state.evalsByJob(job.Namespace, job.ID).some(({ Status }) => Status === 'blocked');
  const deployment = state.latestDeployment(job.Namespace, job.ID);
  const waits = new Map(Object.entries((deployment?.Status !== 'failed' && deployment?.Waiting) || {}));
  const found = down.map(({ Name: name }) => {
    const own = byGroup.get(name) ?? [];
    const sinceMs = own.reduce(
      (ms, alloc) => Math.max(ms, servedUntilMs(alloc)),
      wantedSinceMs(versions, name),
    );
    const cause = waits.has(name)
      ? { severity: 'low' as const, why: `it is ${waits.get(name)}` }
      : causeOf(job, own, isBlocked);
    return { name, sinceMs, ...cause };
  });
  const lasting = others.filter(({ fromMs, goneMs }) => fromMs === undefined && goneMs === undefined);
  return [...Map.groupBy(found, ({ severity }) => severity).values()].flatMap((same): Issue[] => {
    const [first] = same.toSorted((a, b) => a.sinceMs - b.sinceMs);
    if (!first || lasting.some(({ severity }) => severity === 'high' || first.severity === 'low')) return [];
    const { name, sinceMs, severity, why } = first;
    const groups =
      same.length === 1 ? `Group ${name} of ${job.ID} has` : `${same.length} groups of ${job.ID} have`;
    return [
      {
        ...jobIssueSubject(job),
        kind: 'job-down',
        severity,
        why,
        sinceMs,
        fromMs: sinceMs + outageGraceMs,
        what: `${groups} no running allocation`,
        next: "check the job's allocations and evaluations",
        command: jobCommand('job status', job),
      },
    ];
  });
}

function causeOf(
  job: Job,
  allocs: readonly Allocation[],
  isBlocked: boolean,
): Pick<Issue, 'severity' | 'why'> {
  const hasWanted = (status: string): boolean =>
    allocs.some(({ ClientStatus, DesiredStatus }) => ClientStatus === status && DesiredStatus === 'run');
  if (hasWanted('pending')) return { severity: 'low', why: 'it is still starting' };
  if (hasWanted('unknown'))
    return { severity: 'high', why: 'its node is disconnected, and the allocation was not replaced' };
  if (isBlocked) return { severity: 'low', why: 'it waits for another job or for capacity' };
  if (job.Type === 'system' && allocs.length === 0)
    return { severity: 'low', why: 'no node has received it' };
  return { severity: 'high', why: 'nothing is starting either' };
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

/**
 * Reports the groups whose running allocations are all on unreachable nodes, such as after a restore on new machines.
 * `unreachable` has the time of each such node's last sign of life, by ID.
 */
export function unreachableGroupIssues(
  state: StateReader,
  groups: readonly RunningGroup[],
  unreachable: ReadonlyMap<string, number>,
): Issue[] {
  if (unreachable.size === 0) return [];
  return groups.flatMap(({ job, name, nodeIds }): Issue[] => {
    if (!nodeIds.every((id) => unreachable.has(id))) return [];
    const isReachable = state
      .allocOutlinesByJob(job.Namespace, job.ID)
      .some(
        (each) => each.TaskGroup === name && each.ClientStatus === 'running' && !unreachable.has(each.NodeID),
      );
    if (isReachable) return [];
    return [
      {
        ...jobIssueSubject(job),
        kind: 'job-down',
        severity: 'high',
        what: `Group ${name} of ${job.ID} may be down`,
        why: 'all its allocations are on nodes that send no heartbeats',
        next: 'bring those nodes back, or remove them so that the allocations are replaced at once',
        command: jobCommand('job status', job),
        sinceMs: Math.max(...nodeIds.map((id) => unreachable.get(id) ?? 0)),
      },
    ];
  });
}
