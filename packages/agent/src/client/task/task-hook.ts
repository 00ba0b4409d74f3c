// SPDX-License-Identifier: MPL-2.0
// The interface of task hooks.
//
//   prestart (each start) → driver starts the task → whileRunning → task exits → restart, or stop

import type { Allocation, Job, Node, Task, TaskGroup } from '@serai/api';
import type { Logger } from '#base';
import type { DriverNetwork, ExecSession, TaskDriver, TaskExec, TaskPaths, TaskSetup } from '#drivers';
import type { AllocDir } from './alloc-dir.ts';
import type { TaskEventDraft } from './task-events.ts';
import type { KeptServices, RestartRequest } from './task-view.ts';

/**
 * The task, allocation and node that a client's task setup or teardown step (hook) works on. Other dependencies are
 * passed when the hook is built (hooks/list.ts).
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
  /** Aborted when the step is canceled. */
  readonly signal: AbortSignal;
  readonly emit: (event: TaskEventDraft) => void;
  /** Registers secret values that must not appear in the task's events and log lines. */
  readonly redact: (values: Iterable<string>) => void;
  /** False for a restart. */
  readonly first: boolean;
}

/**
 * A running task as task hooks see it: what it was started with, and the operations to restart, signal or fail it or
 * run commands in it.
 */
export interface TaskRun {
  readonly setup: TaskSetup;
  /** True if a previous agent process started it. */
  readonly recovered: boolean;
  /** When the process started, as Unix time in milliseconds. */
  readonly startedMs?: number;
  /** Variables that were renewed since the process started. */
  readonly renewed?: RenewedVariables;
  /** Publishes `Listeners` in the task's state. */
  readonly reportListeners?: (ports: readonly string[]) => void;
  /** Controls the process. */
  readonly process: {
    restart(reason: string, request?: RestartRequest): void;
    /** Restarts it when the servers grant its allocation a turn, unless `exited` is aborted first. `reason` defaults to a template's change. */
    restartInTurn?(exited: AbortSignal, kept: KeptServices, reason?: string): void;
    signal(signal: string): Promise<void>;
    exec(options: Pick<TaskExec, 'command' | 'terminal'>): Promise<ExecSession>;
    /** Returns its address in the driver's network, or why it has none. */
    network?(): Promise<DriverNetwork | string>;
    /** Returns the cgroup file that freezes it, if it has one. */
    freezer?(): Promise<string | undefined>;
    /** Stops the task permanently and marks it as failed. */
    fail(reason: string): void;
  };
}

/** A named setup or teardown step that a client runs around a task's process, such as downloading artifacts. */
export interface TaskHook {
  readonly name: string;
  /**
   * Runs before each start. Receives the setup so far and returns additions: variables override existing ones, and
   * mounts are appended.
   * @throws AppError; the codes `unavailable`, `timeout` and `limit` are retried
   */
  prestart?(context: TaskContext, setup: TaskSetup): Promise<Partial<TaskSetup>>;
  /** Runs before a host process starts, with its v2 cgroup if it has one. */
  beforeProcess?(context: TaskContext, setup: TaskSetup, cgroup: string | undefined): Promise<void>;
  /** Repeats the permission checks of `prestart` for a running task, and changes nothing. @throws AppError */
  checkAllowed?(context: TaskContext, setup: TaskSetup): void;
  /** Runs once the process has started or been recovered. The context's signal is aborted when it exits. */
  whileRunning?(context: TaskContext, run: TaskRun): Promise<void>;
  /** Runs once the task is dead and will not restart. */
  stop?(context: TaskContext): Promise<void>;
}

type Variables = Readonly<Record<string, string>>;

/** The newer values of a running task's environment variables, such as a replaced `VAULT_TOKEN`, for its templates. */
export class RenewedVariables {
  #values: Variables = {};
  #listener: (values: Variables) => void = () => {};

  set(values: Variables): void {
    this.#values = { ...this.#values, ...values };
    this.#listener(this.#values);
  }

  /** Calls `listener` with all renewed variables, now and after each change. */
  follow(listener: (values: Variables) => void): void {
    this.#listener = listener;
    listener(this.#values);
  }
}

/** What a hook returns for variables that hold secrets. */
export const secretVariables = (env: TaskSetup['env']): Partial<TaskSetup> => ({
  env,
  secretNames: Object.keys(env),
});
