// SPDX-License-Identifier: MPL-2.0
// Drives a task from "received" to "dead": starts it, waits for it, and restarts it according to its restart policy.
//
//   pending ──release──▶ starting ──▶ running ──ended──▶ (restart? wait, starting) ──▶ dead
//        └───────────────────kill (at any point)──────────────────────────────────────▶ dead

import type { Allocation } from '@serai/api';
import { AppError, type Clock, type Logger, type Metrics, type Random } from '#base';
import type { ExitResult } from '#drivers';
import { isServerTerminal, mayFinish } from '#model';
import { retryWhileDaemonIsDown } from '../task/daemon-wait.ts';
import {
  decideRestart,
  noRestarts,
  type RestartHistory,
  restartsOnSuccess,
  type TaskOutcome,
} from '../task/restart-policy.ts';
import { taskEvents } from '../task/task-events.ts';
import type { TaskRun } from '../task/task-hook.ts';
import { isRecoverable } from './hook-runner.ts';
import type { PostStart } from './task-commands.ts';
import type { TaskLaunch } from './task-launch.ts';
import type { TaskProcess } from './task-process.ts';
import type { TaskRequests } from './task-requests.ts';
import { taskDefinition, taskMetricLabels } from './task-runner-options.ts';
import type { TaskStateMachine } from './task-state.ts';
import type { TaskStop } from './task-stop.ts';

/** The components and services used by the loop that starts a task, waits for it and restarts it. */
export interface TaskLoopDependencies {
  readonly taskName: string;
  readonly alloc: () => Allocation;
  readonly clock: Clock;
  readonly random: Random;
  readonly metrics: Metrics;
  readonly log: Logger;
  readonly machine: TaskStateMachine;
  readonly process: TaskProcess;
  readonly launch: TaskLaunch;
  readonly postStart: PostStart;
  readonly stop: TaskStop;
  readonly requests: TaskRequests;
  readonly confirmed: (signal: AbortSignal) => Promise<void>;
  /** The process controls that hooks receive. */
  readonly control: TaskRun['process'];
}

/** Time in milliseconds after which a task that waits for the servers says so. */
const confirmationNoticeMs = 10_000;

type StartResult =
  | { readonly kind: 'started' }
  | { readonly kind: 'failed'; readonly recoverable: boolean }
  | { readonly kind: 'killed' };

/**
 * Drives one task until it is dead: starts it, waits for it to exit, and restarts it according to its restart policy.
 */
export class TaskLoop {
  readonly #deps: TaskLoopDependencies;
  #restarts: RestartHistory;

  constructor(deps: TaskLoopDependencies, restarts: RestartHistory = noRestarts) {
    this.#deps = deps;
    this.#restarts = restarts;
  }

  get restarts(): RestartHistory {
    return this.#restarts;
  }

  /** Resolves when the task is dead or detached. */
  async run(): Promise<void> {
    const { machine, process, requests } = this.#deps;
    if (machine.kind === 'dead') return;
    let running = await this.#recover();
    while (!requests.detached) {
      if (!running) {
        await requests.untilReleased();
        if (requests.detached) return;
        if (!requests.isConfirmed) await this.#untilConfirmed();
        if (requests.detached) return;
        if (requests.kill) return await this.#dieKilled();
        const started = await this.#start();
        if (requests.detached) return;
        if (started.kind === 'killed') return await this.#dieKilled();
        if (started.kind === 'failed') {
          const outcome = { kind: 'start-failed', recoverable: started.recoverable } as const;
          if (!(await this.#afterEnd(outcome))) return;
          continue;
        }
      }
      const exit = await process.wait(requests.detachSignal);
      if (exit === undefined) return;
      running = false;
      if (!(await this.#ended(exit))) return;
    }
  }

  /**
   * Waits until the servers confirm that the task still belongs on this node. A long wait is reported in an event. If
   * they have stopped its allocation, it waits for the kill, which follows the group's shutdown delay and ingress drain.
   */
  async #untilConfirmed(): Promise<void> {
    const { machine, requests, confirmed, clock, alloc, taskName } = this.#deps;
    const timer = clock.after(confirmationNoticeMs, () => machine.publish(taskEvents.waitingForServers()));
    requests.isConfirmed = await requests.finish(confirmed).finally(() => timer.cancel());
    const isPoststop = taskDefinition(alloc(), taskName).task?.Lifecycle?.Hook === 'poststop';
    if (isPoststop || !isServerTerminal(alloc())) return;
    requests.holdBack();
    await requests.untilReleased();
  }

  /** Recovers the process that a previous agent started. Returns true if it or its exit code was found. */
  async #recover(): Promise<boolean> {
    const { machine, process, launch, stop, log, requests, clock } = this.#deps;
    const known = process.record;
    if (!known) {
      // The agent may have been killed between starting a process and recording it.
      if (!requests.isConfirmed) await launch.reap();
      return false;
    }
    try {
      requests.isConfirmed = await retryWhileDaemonIsDown(() => launch.recover(known.driver, known.setup), {
        clock,
        // A kill does not end the wait: the container may still run, and only its daemon can stop it.
        signal: requests.detachSignal,
        isKilled: () => requests.kill !== undefined,
        onWait: (message) =>
          machine.publish(taskEvents.driver(`Waiting to reattach to the task: ${message}`)),
      });
      machine.run({ event: undefined, image: process.image });
      this.#startRunningHooks('recovered');
      await machine.changed({ urgent: true });
      // A kill may have been requested during the recovery.
      if (requests.kill) stop.begin();
      return true;
    } catch (error) {
      // The next agent needs the record.
      if (requests.detached) return false;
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
    const { machine, process, launch, stop, metrics, requests } = this.#deps;
    requests.begin();
    try {
      await launch.start();
    } catch (error) {
      return await this.#startFailed(error);
    }
    const start = machine.hasStarted ? 'again' : 'first';
    machine.run({ event: taskEvents.started(), image: process.image });
    requests.restart = undefined;
    this.#startRunningHooks(start);
    metrics.incr('nomad.client.allocs.running', 1, this.#labels);
    await machine.changed({ urgent: true });
    // A kill or a restart may have been requested while the driver was starting the task.
    if (requests.kill) stop.begin();
    else if (!requests.released) {
      // The whole allocation was restarted, so other tasks must start first.
      machine.newRound();
      requests.restart = {};
      stop.hurry();
      stop.begin();
    }
    return { kind: 'started' };
  }

  async #startFailed(error: unknown): Promise<StartResult> {
    const { machine, requests, log } = this.#deps;
    requests.restart = undefined;
    if (requests.detached) return { kind: 'killed' };
    const failure = AppError.from(error);
    if (requests.kill && failure.code === 'canceled') return { kind: 'killed' };
    log.warn('task could not be started', { error: failure.message, code: failure.code });
    machine.publish(taskEvents.driverFailure(failure.message));
    await machine.changed({ urgent: true });
    return { kind: 'failed', recoverable: isRecoverable(failure) };
  }

  #startRunningHooks(start: Parameters<PostStart['run']>[0]): void {
    const { requests, launch, postStart, control, machine, log } = this.#deps;
    const startedMs = Date.parse(machine.state.StartedAt);
    const recovered = start === 'recovered';
    if (!requests.detached) launch.startRunningHooks({ recovered, startedMs, process: control });
    postStart.run(start).catch((error: unknown) => log.error('running post_start failed', { error }));
  }

  /** Handles the exit of the process. Returns true if the task restarts. */
  async #ended(exit: ExitResult): Promise<boolean> {
    const { machine, process, launch, stop, metrics, requests } = this.#deps;
    process.markEnded();
    launch.processEnded();
    this.#deps.postStart.processEnded();
    await stop.settle();
    if (exit.logError !== undefined)
      machine.publish(
        taskEvents.driver(`Some output of the task is missing from its logs: ${exit.logError}`),
      );
    machine.publish(taskEvents.terminated({ ...exit, message: exit.error ?? '' }));
    if (exit.oomKilled) metrics.incr('nomad.client.allocs.oom_killed', 1, this.#labels);
    await process.clear();
    if (requests.kill) {
      await this.#dieKilled();
      return false;
    }
    if (requests.restart && !requests.restart.failure) return await this.#afterEnd({ kind: 'requested' });
    const isClean = exit.exitCode === 0 && exit.signal === 0 && exit.error === undefined && !exit.oomKilled;
    return await this.#afterEnd({ kind: 'exited', success: isClean && !requests.restart });
  }

  /** Applies the restart policy. Returns true if the task restarts. */
  async #afterEnd(outcome: TaskOutcome): Promise<boolean> {
    const { machine, clock, random, metrics, requests, alloc, taskName } = this.#deps;
    const { job, task, group } = taskDefinition(alloc(), taskName);
    const jobType = mayFinish(group) ? 'batch' : (job?.Type ?? 'service');
    const decision = decideRestart({
      policy: task?.RestartPolicy ?? group?.RestartPolicy ?? null,
      restartOnSuccess: restartsOnSuccess(jobType, task?.Lifecycle ?? null),
      outcome,
      history: this.#restarts,
      nowMs: clock.nowMs(),
      random,
    });
    if (decision.kind === 'end') {
      const plainSuccess = outcome.kind === 'exited' && outcome.success && !decision.failed;
      const failed = decision.failed && !(outcome.kind === 'exited' && task?.Lifecycle?.IgnoreFailure);
      if (!plainSuccess) machine.add(taskEvents.notRestarting(decision.reason, failed));
      await this.#die(failed);
      return false;
    }
    this.#restarts = decision.history;
    machine.restart(taskEvents.restarting(decision.delayMs, decision.reason));
    metrics.incr('nomad.client.allocs.restart', 1, this.#labels);
    await machine.changed({ urgent: true });
    const { delayMs } = decision;
    if (await requests.finish((signal) => clock.sleep(delayMs, signal))) return true;
    if (!requests.detached) await this.#dieKilled();
    return false;
  }

  async #dieKilled(): Promise<void> {
    const { machine, stop, requests } = this.#deps;
    const event = requests.kill?.event;
    if (event && !stop.isRunning && !machine.has(event)) machine.add(event);
    if (machine.hasStarted) machine.add(taskEvents.killed());
    await this.#die(event?.fields.FailsTask === true);
  }

  async #die(failed: boolean): Promise<void> {
    const { machine, launch, metrics } = this.#deps;
    await launch.finish();
    machine.die({ failed });
    metrics.incr(`nomad.client.allocs.${failed ? 'failed' : 'complete'}`, 1, this.#labels);
    await machine.changed({ urgent: true });
  }

  get #labels(): Readonly<Record<string, string>> {
    return taskMetricLabels(this.#deps.alloc(), this.#deps.taskName);
  }
}
