// SPDX-License-Identifier: MPL-2.0
// Drives a task from "received" to "dead": starts it, waits for it, and restarts it according to its restart policy.
//
//   pending ──release──▶ starting ──▶ running ──ended──▶ (restart? wait, starting) ──▶ dead
//        └───────────────────kill (at any point)──────────────────────────────────────▶ dead

import type { Allocation } from '@serai/api';
import { AppError, type Clock, type Logger, type Metrics, type Random } from '#base';
import type { ExitResult } from '#drivers';
import {
  decideRestart,
  noRestarts,
  type RestartHistory,
  restartsOnSuccess,
  type TaskOutcome,
} from '../task/restart-policy.ts';
import { taskEvents } from '../task/task-events.ts';
import { isRecoverable } from './hook-runner.ts';
import type { TaskRun } from './task-hook.ts';
import type { TaskLaunch } from './task-launch.ts';
import type { TaskProcess } from './task-process.ts';
import { definitionOf, labelsOf } from './task-runner-options.ts';
import type { TaskStateMachine } from './task-state.ts';
import type { TaskStop } from './task-stop.ts';
import type { TaskWishes } from './task-wishes.ts';

/** The dependencies of `TaskLoop`. */
export interface TaskLoopParts {
  readonly taskName: string;
  readonly alloc: () => Allocation;
  readonly clock: Clock;
  readonly random: Random;
  readonly metrics: Metrics;
  readonly log: Logger;
  readonly machine: TaskStateMachine;
  readonly process: TaskProcess;
  readonly launch: TaskLaunch;
  readonly stop: TaskStop;
  readonly wishes: TaskWishes;
  readonly confirmed: (signal: AbortSignal) => Promise<void>;
  /** The process controls that hooks receive. */
  readonly control: TaskRun['process'];
}

type StartResult =
  | { readonly kind: 'started' }
  | { readonly kind: 'failed'; readonly recoverable: boolean }
  | { readonly kind: 'killed' };

/** The run loop of one task. */
export class TaskLoop {
  readonly #parts: TaskLoopParts;
  #restarts: RestartHistory;

  constructor(parts: TaskLoopParts, restarts: RestartHistory = noRestarts) {
    this.#parts = parts;
    this.#restarts = restarts;
  }

  get restarts(): RestartHistory {
    return this.#restarts;
  }

  /** Resolves when the task is dead or detached. */
  async run(): Promise<void> {
    const { machine, process, wishes, confirmed } = this.#parts;
    if (machine.kind === 'dead') return;
    let running = await this.#recover();
    while (!wishes.detached) {
      if (!running) {
        await wishes.untilReleased();
        if (wishes.detached) return;
        if (!wishes.ours) wishes.ours = await wishes.finish(confirmed);
        if (wishes.detached) return;
        if (wishes.kill) return await this.#dieKilled();
        const started = await this.#start();
        if (wishes.detached) return;
        if (started.kind === 'killed') return await this.#dieKilled();
        if (started.kind === 'failed') {
          const outcome = { kind: 'start-failed', recoverable: started.recoverable } as const;
          if (!(await this.#afterEnd(outcome))) return;
          continue;
        }
      }
      const exit = await process.wait(wishes.detachSignal);
      if (exit === undefined) return;
      running = false;
      if (!(await this.#ended(exit))) return;
    }
  }

  /** Recovers the process that a previous agent started. Returns true if it or its exit code was found. */
  async #recover(): Promise<boolean> {
    const { machine, process, launch, log, wishes } = this.#parts;
    const known = process.record;
    if (!known) {
      // The agent may have been killed between starting a process and recording it.
      if (!wishes.ours) await launch.reap();
      return false;
    }
    try {
      wishes.ours = await launch.recover(known.driver, known.setup);
      machine.run({ event: undefined });
      this.#accompany({ recovered: true });
      await machine.changed({ urgent: true });
      // A kill may have been requested during the recovery.
      if (wishes.kill) this.#stopProcess();
      return true;
    } catch (error) {
      const { message } = AppError.from(error);
      log.warn('task could not be recovered', { error });
      process.drop();
      await launch.reap();
      machine.toPending(taskEvents.failedRestoring(message));
      await machine.changed({ urgent: true });
      return false;
    }
  }

  async #start(): Promise<StartResult> {
    const { machine, launch, metrics, wishes } = this.#parts;
    wishes.begin();
    try {
      await launch.start();
    } catch (error) {
      return await this.#startFailed(error);
    }
    machine.run({ event: taskEvents.started() });
    this.#accompany({ recovered: false });
    metrics.incr('nomad.client.allocs.running', 1, this.#labels);
    await machine.changed({ urgent: true });
    // A kill or a restart may have been requested while the driver was starting the task.
    if (wishes.kill) this.#stopProcess();
    else if (!wishes.released) {
      // The whole allocation was restarted, so other tasks must start first.
      machine.newRound();
      wishes.restart = { failure: false };
      this.#stopProcess();
    }
    return { kind: 'started' };
  }

  async #startFailed(error: unknown): Promise<StartResult> {
    const { machine, wishes, log } = this.#parts;
    if (wishes.detached) return { kind: 'killed' };
    const failure = AppError.from(error);
    if (wishes.kill && failure.code === 'canceled') return { kind: 'killed' };
    log.warn('task could not be started', { error: failure.message, code: failure.code });
    machine.tell(taskEvents.driverFailure(failure.message));
    await machine.changed({ urgent: true });
    return { kind: 'failed', recoverable: isRecoverable(failure) };
  }

  #accompany({ recovered }: { readonly recovered: boolean }): void {
    const { wishes, launch, control } = this.#parts;
    if (!wishes.detached) launch.accompany({ recovered, process: control });
  }

  /** Handles the exit of the process. Returns true if the task restarts. */
  async #ended(exit: ExitResult): Promise<boolean> {
    const { machine, process, launch, stop, metrics, wishes } = this.#parts;
    process.markEnded();
    launch.processEnded();
    await stop.settle();
    if (exit.logError !== undefined)
      machine.tell(taskEvents.driver(`Some output of the task is missing from its logs: ${exit.logError}`));
    machine.tell(taskEvents.terminated({ ...exit, message: exit.error ?? '' }));
    if (exit.oomKilled) metrics.incr('nomad.client.allocs.oom_killed', 1, this.#labels);
    await process.clear();
    if (wishes.kill) {
      await this.#dieKilled();
      return false;
    }
    const wish = wishes.restart;
    if (wish) {
      wishes.restart = undefined;
      return await this.#afterEnd(wish.failure ? { kind: 'exited', success: false } : { kind: 'requested' });
    }
    const success = exit.exitCode === 0 && exit.signal === 0 && exit.error === undefined && !exit.oomKilled;
    return await this.#afterEnd({ kind: 'exited', success });
  }

  /** Applies the restart policy. Returns true if the task restarts. */
  async #afterEnd(outcome: TaskOutcome): Promise<boolean> {
    const { machine, clock, random, metrics, wishes, alloc, taskName } = this.#parts;
    const { job, task, group } = definitionOf(alloc(), taskName);
    const decision = decideRestart({
      policy: task?.RestartPolicy ?? group?.RestartPolicy ?? null,
      restartOnSuccess: restartsOnSuccess(job?.Type ?? 'service', task?.Lifecycle ?? null),
      outcome,
      history: this.#restarts,
      nowMs: clock.nowMs(),
      random,
    });
    if (decision.kind === 'end') {
      const plainSuccess = outcome.kind === 'exited' && outcome.success && !decision.failed;
      if (!plainSuccess) machine.add(taskEvents.notRestarting(decision.reason, decision.failed));
      await this.#die(decision.failed);
      return false;
    }
    this.#restarts = decision.history;
    machine.restart(taskEvents.restarting(decision.delayMs, decision.reason));
    metrics.incr('nomad.client.allocs.restart', 1, this.#labels);
    await machine.changed({ urgent: true });
    const { delayMs } = decision;
    if (await wishes.finish((signal) => clock.sleep(delayMs, signal))) return true;
    if (!wishes.detached) await this.#dieKilled();
    return false;
  }

  async #dieKilled(): Promise<void> {
    const { machine, stop, wishes } = this.#parts;
    const event = wishes.kill?.event;
    if (event && !stop.isRunning && !machine.has(event)) machine.add(event);
    if (machine.hasStarted) machine.add(taskEvents.killed());
    await this.#die(event?.fields.FailsTask === true);
  }

  async #die(failed: boolean): Promise<void> {
    const { machine, launch, metrics } = this.#parts;
    await launch.finish();
    machine.die({ failed });
    metrics.incr(`nomad.client.allocs.${failed ? 'failed' : 'complete'}`, 1, this.#labels);
    await machine.changed({ urgent: true });
  }

  #stopProcess(): void {
    this.#parts.stop.begin(this.#parts.alloc(), this.#parts.wishes.kill);
  }

  get #labels(): Readonly<Record<string, string>> {
    return labelsOf(this.#parts.alloc(), this.#parts.taskName);
  }
}
