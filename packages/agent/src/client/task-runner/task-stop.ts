// SPDX-License-Identifier: MPL-2.0
// Stops a task's process: deregisters its services, waits for in-flight callers, then has the driver stop it.

import type { Allocation } from '@serai/api';
import { AppError, type Clock, type Logger } from '#base';
import { taskEvents } from '../task/task-events.ts';
import { shutdownDelayMs, stopParameters } from './kill-options.ts';
import type { TaskProcess } from './task-process.ts';
import type { KillRequest, TaskRequests } from './task-requests.ts';
import { taskDefinition } from './task-runner-options.ts';
import type { TaskStateMachine } from './task-state.ts';

/** The process, state and kill timeout limit that a task runner needs to stop a task. */
export interface TaskStopDependencies {
  readonly taskName: string;
  readonly maxKillTimeoutMs: number;
  readonly process: TaskProcess;
  readonly clock: Clock;
  readonly log: Logger;
  readonly onStopping?: (signal: AbortSignal) => Promise<void>;
  readonly machine: TaskStateMachine;
  readonly requests: TaskRequests;
}

/** The shutdown sequence of a task's process. */
export class TaskStop {
  readonly #deps: TaskStopDependencies;
  /** Aborted to skip the shutdown delay. */
  readonly #hurry = new AbortController();
  #running: Promise<void> | undefined;

  constructor(deps: TaskStopDependencies) {
    this.#deps = deps;
  }

  get isRunning(): boolean {
    return this.#running !== undefined;
  }

  /** Starts the shutdown, at most once per process. `kill` is set if the task will not restart. */
  begin(alloc: Allocation, kill: KillRequest | undefined): void {
    const { log, machine } = this.#deps;
    this.#running ??= this.#stop(alloc, kill).catch((error: unknown) => {
      log.error('stopping the task failed', { error });
      machine.publish(taskEvents.killed(AppError.from(error).message));
    });
  }

  hurry(): void {
    this.#hurry.abort();
  }

  /** Sends SIGKILL now, also while a graceful stop is in progress. */
  force(): void {
    const { process, log } = this.#deps;
    process.stop({ signal: 'SIGKILL', timeoutMs: 0 }).catch((error: unknown) => {
      log.warn('could not kill the task', { error });
    });
  }

  /** Waits for the shutdown sequence to finish after the process has exited. */
  async settle(): Promise<void> {
    await this.#running;
    this.#running = undefined;
  }

  async #stop(alloc: Allocation, kill: KillRequest | undefined): Promise<void> {
    const { process, clock, machine, requests, onStopping, taskName, maxKillTimeoutMs } = this.#deps;
    const { task } = taskDefinition(alloc, taskName);
    if (kill?.event) machine.publish(kill.event);
    const cut = AbortSignal.any([requests.detachSignal, this.#hurry.signal]);
    await onStopping?.(cut);
    const delayMs = shutdownDelayMs(task);
    if (kill && delayMs > 0) {
      if (kill.skipShutdownDelay) machine.publish(taskEvents.skippingShutdownDelay(delayMs));
      else {
        machine.publish(taskEvents.waitingShutdownDelay(delayMs));
        await clock.sleep(delayMs, cut).catch(() => {});
      }
    }
    if (requests.detached || !process.attached) return;
    const parameters = stopParameters(task, maxKillTimeoutMs);
    if (kill) machine.publish(taskEvents.killing(parameters.timeoutMs));
    await process.stop(parameters);
  }
}
