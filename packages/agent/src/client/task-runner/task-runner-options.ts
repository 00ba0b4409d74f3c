// SPDX-License-Identifier: MPL-2.0
// The options and dependencies of a task runner.

import type { Allocation, Job, Node, Task, TaskGroup } from '@serai/api';
import { AppError, type Clock, type Logger, type Metrics, type Random } from '#base';
import type { TaskDriver } from '#drivers';
import { findTaskGroup, jobLabels } from '#model';
import type { TaskDrivers } from '../options.ts';
import type { TaskRecord } from '../store/alloc-record.ts';
import type { AllocDir } from '../task/alloc-dir.ts';
import type { TaskHook } from './task-hook.ts';

export interface TaskRunnerDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly drivers: TaskDrivers;
  /** which drivers this client lets jobs use */
  readonly driverAllowed: (name: string) => boolean;
  readonly allocDir: AllocDir;
  readonly node: () => Node;
  /** in the order in which they run */
  readonly hooks: readonly TaskHook[];
  /** Ends the processes that a start left in a task's private directory, if there are any. */
  readonly reap: (taskStateDir: string) => Promise<unknown>;
  /**
   * Resolves once the servers know this agent as its node's. What is on the disk may be a copy: a task that was told of
   * there, and does not run here, may run on another machine.
   */
  readonly confirmed: (signal: AbortSignal) => Promise<void>;
  /** Called after each change; resolves when the record is on disk, rejects when it could not be written. */
  readonly onChange: (change: { readonly urgent: boolean }) => Promise<void>;
  /** Called before its process is told to end, for good or to start again; it waits for the answer. */
  readonly onStopping?: (signal: AbortSignal) => Promise<void>;
}

export interface TaskRunnerOptions {
  readonly region: string;
  readonly maxKillTimeoutMs: number;
  readonly taskName: string;
  readonly alloc: Allocation;
  /** of a former life of this client */
  readonly record: TaskRecord | undefined;
}

/** Returns the metric labels of a task. */
export function labelsOf(alloc: Allocation, task: string): Readonly<Record<string, string>> {
  return { ...jobLabels(alloc), task_group: alloc.TaskGroup, alloc_id: alloc.ID, task };
}

/** Looks up a task's current definition, with its group and job, in an allocation. */
export function definitionOf(
  alloc: Allocation,
  name: string,
): { job: Job | null; group: TaskGroup | undefined; task: Task | undefined } {
  const job = alloc.Job;
  const group = findTaskGroup(job, alloc.TaskGroup);
  return { job, group, task: group?.Tasks?.find((item) => item.Name === name) };
}

/** Returns a task's driver. It throws if this client's options deny the driver, whatever the servers placed. */
export function findDriver(
  { driverAllowed, drivers }: Pick<TaskRunnerDependencies, 'driverAllowed' | 'drivers'>,
  name: string,
): TaskDriver {
  if (!driverAllowed(name))
    throw new AppError('denied', `driver "${name}" is denied by the options of this client`);
  return drivers.get(name);
}
