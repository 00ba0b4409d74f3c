// SPDX-License-Identifier: MPL-2.0
// Stops a task's process, whoever asks: drains it, runs its `pre_stop` commands, then has the driver signal it. The task's
// loop observes the exit.

import type { TaskCommand, TaskState } from '@serai/api';
import { AppError, backoffMs, type Logger } from '#base';
import { isAllocRestarting, preStopsOf } from '#model';
import type { DrainRequest } from '../task/drain.ts';
import { taskEvents } from '../task/task-events.ts';
import { longestStopMs, stopParameters } from './kill-options.ts';
import { type CommandDependencies, runTaskCommand } from './task-commands.ts';
import { taskDefinition } from './task-runner-options.ts';

const retryBackoff = { minMs: 1_000, maxMs: 30_000 };

/** The process, state and kill timeout limit that a task runner needs to stop a task. */
export interface TaskStopDependencies extends CommandDependencies {
  readonly maxKillTimeoutMs: number;
  readonly log: Logger;
  readonly drain: (request: DrainRequest) => Promise<void>;
}

/** Whether the current process's `pre_stop` command was started already, by an agent that has since restarted. */
function hasBegunPreStop({ Events }: TaskState): boolean {
  const last = Events?.findLast(({ Type, Details }) => Type === 'Started' || Details?.['pre_stop_once']);
  return last !== undefined && last.Type !== 'Started';
}

/** The shutdown sequence of a task's process. */
export class TaskStop {
  readonly #deps: TaskStopDependencies;
  /** Aborted to skip the shutdown delay. */
  #hurry = new AbortController();
  #exited = new AbortController();
  #running: Promise<void> | undefined;

  constructor(deps: TaskStopDependencies) {
    this.#deps = deps;
  }

  get isRunning(): boolean {
    return this.#running !== undefined;
  }

  /** Starts the shutdown, at most once per process. */
  begin(): void {
    const { log, machine } = this.#deps;
    this.#running ??= this.#stop().catch((error: unknown) => {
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
    this.#exited.abort();
    await this.#running;
    this.#exited = new AbortController();
    this.#running = undefined;
    this.#hurry = new AbortController();
  }

  async #stop(): Promise<void> {
    const { process, machine, requests, alloc, drain, taskName, maxKillTimeoutMs } = this.#deps;
    const { task } = taskDefinition(alloc(), taskName);
    if (requests.kill?.event) machine.publish(requests.kill.event);
    const hurry = this.#hurry.signal;
    await drain({
      task,
      isFinal: requests.kill !== undefined,
      hurry,
      signal: AbortSignal.any([requests.detachSignal, hurry]),
      emit: (event) => machine.publish(event),
    });
    if (task && !hasBegunPreStop(machine.state))
      await this.#preStop(preStopsOf(task), requests.kill !== undefined || isAllocRestarting(alloc()));
    if (requests.detached || !process.attached) return;
    const longestMs = Math.min(maxKillTimeoutMs, longestStopMs(alloc(), task, machine.state));
    const parameters = stopParameters(task, longestMs);
    if (requests.kill) machine.publish(taskEvents.killing(parameters.timeoutMs));
    await this.#signal(parameters);
  }

  /** Has the driver stop the process, and repeats that until it works, as when a container engine responds again. */
  async #signal(parameters: ReturnType<typeof stopParameters>): Promise<void> {
    const { process, machine, requests, clock, log } = this.#deps;
    const over = AbortSignal.any([this.#exited.signal, requests.detachSignal]);
    for (let failures = 0; !over.aborted; failures++) {
      try {
        return await process.stop(parameters);
      } catch (error) {
        if (over.aborted) return;
        log.error('stopping the task failed', { error });
        const { message } = AppError.from(error);
        if (failures === 0)
          machine.publish(taskEvents.driver(`Failed to stop the task, retrying: ${message}`));
      }
      await clock.sleep(backoffMs(retryBackoff, failures), over).catch(() => {});
    }
  }

  /**
   * Runs the `pre_stop` commands until one fails, which does not prevent the stop. Their output is discarded, since it may
   * contain secrets.
   * @param isResumable whether a restarted agent would continue this stop, and must then not repeat the commands
   */
  async #preStop(commands: readonly TaskCommand[], isResumable: boolean): Promise<void> {
    const { machine, process, requests, maxKillTimeoutMs } = this.#deps;
    for (const command of commands) {
      if (requests.detached || !process.attached) return;
      machine.add(taskEvents.runningPreStop(command.Command, isResumable));
      await machine.changed({ urgent: true });
      const outcome = await runTaskCommand(command, this.#deps, {
        signal: requests.detachSignal,
        maxKillTimeoutMs,
      });
      if (outcome.kind === 'failed') machine.publish(taskEvents.hookFailed('pre_stop', outcome.problem));
      if (outcome.kind !== 'done') return;
    }
  }
}
