// SPDX-License-Identifier: MPL-2.0
// Attention issues for jobs that don't serve, whatever the cause. They back up the issues that name a cause, so that no
// outage stays unlisted for a minute.

import type { Job } from '@serai/api';
import { isProjectJob } from '#model';
import type { StateReader } from '#state';
import { shouldServe, unreplacedReason } from '../status/absence.ts';
import type { JobView } from '../status/service.ts';
import type { ServiceReport } from '../status/status.ts';
import { type Issue, isSuppressed, onlyService } from './issue.ts';
import { jobIssueSubject, servicesTitle, statusCommand } from './job-words.ts';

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

/** Returns the groups of a service or system job that have running allocations. */
export function runningGroups({ job, allocs }: JobView): RunningGroup[] {
  const running = shouldServe(job) ? allocs.filter(({ ClientStatus }) => ClientStatus === 'running') : [];
  return [...Map.groupBy(running, ({ TaskGroup }) => TaskGroup)].map(([name, own]) => {
    const nodeIds = [...new Set(own.map(({ NodeID }) => NodeID))].slice(0, sampledNodes);
    return { job, name, count: own.length, nodeIds };
  });
}

/**
 * Reports the services that should run but don't, unless a lasting issue among `others` explains that. One that is
 * starting or waiting is of low severity, since that is no failure yet.
 */
export function notServingIssues(
  job: Job,
  reports: readonly ServiceReport[],
  others: readonly Issue[],
): Issue[] {
  const lasting = others.filter(({ fromMs, goneMs }) => fromMs === undefined && goneMs === undefined);
  const found = reports.flatMap(({ service: { name }, outage }) => {
    if (!outage || isSuppressed({ kind: 'job-down', service: name }, lasting)) return [];
    return outage.status === 'starting' && lasting.length > 0 ? [] : { name, ...outage };
  });
  return [...Map.groupBy(found, ({ status }) => status).values()].flatMap((same): Issue[] => {
    const [first] = same.toSorted((a, b) => a.sinceMs - b.sinceMs);
    if (!first) return [];
    const names = same.map(({ name }) => name);
    return [
      {
        ...jobIssueSubject(job),
        service: onlyService(names),
        kind: 'job-down',
        severity: first.status === 'down' ? 'high' : 'low',
        what: `${servicesTitle(job, names)} ${names.length === 1 ? 'has' : 'have'} no running ${isProjectJob(job) ? 'instance' : 'allocation'}`,
        why: first.reason,
        next: outageAdvice(job, first.reason),
        command: statusCommand(job),
        sinceMs: first.sinceMs,
        fromMs: first.fromMs ?? 0,
      },
    ];
  });
}

function outageAdvice(job: Job, reason: string): string {
  if (reason === unreplacedReason)
    return 'bring that node back. If its tasks no longer run, replace the allocation with "serai alloc stop"';
  return isProjectJob(job) ? 'check its state' : "check the job's allocations and evaluations";
}

/**
 * Reports the jobs with groups that run only on unreachable nodes, such as after a restore on new machines.
 * `unreachable` has the time of each such node's last sign of life, by ID.
 */
export function unreachableGroupIssues(
  state: StateReader,
  groups: readonly RunningGroup[],
  unreachable: ReadonlyMap<string, number>,
): Issue[] {
  if (unreachable.size === 0) return [];
  const isLost = ({ job, name, nodeIds }: RunningGroup): boolean =>
    nodeIds.every((id) => unreachable.has(id)) &&
    !state
      .allocOutlinesIncludingPurged(job.Namespace, job.ID)
      .some(
        (each) => each.TaskGroup === name && each.ClientStatus === 'running' && !unreachable.has(each.NodeID),
      );
  return [...Map.groupBy(groups.filter(isLost), ({ job }) => job)].map(([job, lost]) => {
    const names = lost.map(({ name }) => name);
    return {
      ...jobIssueSubject(job),
      service: onlyService(names),
      kind: 'job-down',
      severity: 'high',
      what: `${servicesTitle(job, names)} may be down`,
      why: 'all instances are on nodes that send no heartbeats',
      next: 'bring those nodes back, or remove them so that the instances are replaced at once',
      command: statusCommand(job),
      sinceMs: Math.max(...lost.flatMap(({ nodeIds }) => nodeIds).map((id) => unreachable.get(id) ?? 0)),
    };
  });
}
