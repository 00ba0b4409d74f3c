// SPDX-License-Identifier: MPL-2.0
// What a status is about, and what can be wrong with it.

import type { Allocation, Job, TaskGroup } from '@serai/api';
import { isProjectJob, isTerminal } from '#model';
import type { StateReader } from '#state';
import type { TaskFailure } from './failures.ts';

/** A job and its allocations. */
export interface JobView {
  readonly state: StateReader;
  readonly job: Job;
  /** Excludes allocations of an earlier job with the same ID. */
  readonly allocs: readonly Allocation[];
  readonly live: readonly Allocation[];
}

/** Reads a job's allocations. */
export function jobView(state: StateReader, job: Job): JobView {
  const allocs = state.allocsByJob(job.Namespace, job.ID);
  return { state, job, allocs, live: allocs.filter((alloc) => !isTerminal(alloc)) };
}

/** A service of a Compose project, or a group of another job, with only its own allocations. */
export interface Service extends JobView {
  readonly name: string;
  readonly group: TaskGroup;
  /** Its task, if it shares its group with other Compose services. */
  readonly task?: string;
}

/** Returns the services of a job. */
export function servicesOf({ state, job, allocs }: JobView): Service[] {
  const byGroup = Map.groupBy(allocs, ({ TaskGroup }) => TaskGroup);
  return (job.TaskGroups ?? []).flatMap((group): Service[] => {
    const own = byGroup.get(group.Name) ?? [];
    const whole = { state, job, group, allocs: own, live: own.filter((alloc) => !isTerminal(alloc)) };
    if (!isProjectJob(job)) return [{ ...whole, name: group.Name }];
    const tasks = group.Tasks ?? [];
    return tasks.map(({ Name }) => ({ ...whole, name: Name, ...(tasks.length > 1 && { task: Name }) }));
  });
}

/** Whether a service stands for its group in what belongs to no single task. */
export const isMain = ({ task, group }: Service): boolean =>
  task === undefined ||
  task === (group.Tasks?.find(({ Name }) => Name === group.Name) ?? group.Tasks?.[0])?.Name;

/** How a service is doing. `ProjectService.Status` describes the values. */
export type Status =
  | 'healthy'
  | 'starting'
  | 'degraded'
  | 'crashing'
  | 'unhealthy'
  | 'failing'
  | 'down'
  | 'stopped'
  | 'completed'
  | 'scheduled';

/** What is wrong with a service during some period. It does not depend on the current time, so it can be cached. */
export interface Problem {
  /** The status that it gives the service. */
  readonly status: Status;
  /** The cause in one phrase. */
  readonly reason: string;
  readonly sinceMs: number;
  /** The period in which it counts, unless the job's rows change first. */
  readonly fromMs?: number;
  readonly goneMs?: number;
}

/** Instances have crashed, and are restarted or replaced. */
export interface CrashProblem extends Problem {
  readonly failure: TaskFailure;
  readonly instances: number;
  readonly restarts: number;
  readonly replaced: number;
  readonly isLoop: boolean;
  /** Whether an instance that has been healthy is restarted again and again. */
  readonly loopsAfterBeingHealthy: boolean;
  /** Whether only instances that their deployment has not found healthy are affected. */
  readonly isNotYetHealthy: boolean;
}

/** Instances have a problem that one of them shows. */
export interface InstanceProblem extends Problem {
  readonly alloc: Allocation;
  readonly instances: number;
  /** The cause in full. */
  readonly detail: string;
}
