// SPDX-License-Identifier: MPL-2.0
// A named step in the life of a task.
//
//   prestart (each start) → driver starts → beside, as long as it runs → driver says it ended → restart, or stop and dead

import type { Allocation, Job, Node, Task, TaskGroup } from '@serai/api';
import type { Logger } from '#base';
import type { ExecSession, TaskDriver, TaskExec, TaskPaths, TaskSetup } from '#drivers';
import type { AllocDir } from '../task/alloc-dir.ts';
import type { TaskHappening } from '../task/task-events.ts';

/**
 * The task, allocation and node that a task hook works on. Other dependencies are passed when the hook is built
 * (hooks/list.ts).
 */
export interface TaskContext {
  readonly alloc: Allocation;
  readonly job: Job;
  readonly group: TaskGroup;
  readonly task: Task;
  readonly node: Node;
  readonly region: string;
  readonly driver: TaskDriver;
  readonly allocDir: AllocDir;
  readonly paths: TaskPaths;
  readonly log: Logger;
  /** aborted when nobody waits for the step any more */
  readonly signal: AbortSignal;
  readonly emit: (event: TaskHappening) => void;
  /** Registers secret values that must not appear in the task's events and log lines. */
  readonly redact: (values: Iterable<string>) => void;
  /** not a restart */
  readonly first: boolean;
}

/** The running task process that a hook accompanies. */
export interface TaskRun {
  readonly setup: TaskSetup;
  /** an agent before this one has started it */
  readonly recovered: boolean;
  /** what can be done to it */
  readonly process: {
    restart(reason: string): void;
    signal(signal: string): Promise<void>;
    exec(program: Pick<TaskExec, 'command' | 'terminal'>): Promise<ExecSession>;
    /** ends it for good, as a failure */
    fail(reason: string): void;
  };
}

export interface TaskHook {
  readonly name: string;
  /**
   * Before each start: gets what the task is started with so far and returns what it adds: variables are laid over those
   * there are, mounts come after them. @throws AppError; codes `unavailable`, `timeout` and `limit` count as worth another try.
   */
  prestart?(context: TaskContext, setup: TaskSetup): Promise<Partial<TaskSetup>>;
  /** From the moment when the process exists, or was found again, until it ends: then the context's signal is aborted. */
  beside?(context: TaskContext, run: TaskRun): Promise<void>;
  /** Once the task is dead for good. */
  stop?(context: TaskContext): Promise<void>;
}
