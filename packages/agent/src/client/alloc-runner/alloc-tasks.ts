// SPDX-License-Identifier: MPL-2.0
// Manages an allocation's task runners as a group.

import type { Allocation, TaskState } from '@serai/api';
import { AppError, type Clock } from '#base';
import { exceededRunLimit } from '#model';
import type { TaskRecord } from '../store/alloc-record.ts';
import { type TaskEventDraft, taskEvents } from '../task/task-events.ts';
import type { TaskView } from '../task/task-view.ts';
import type { TaskRunner } from '../task-runner/task-runner.ts';
import type { HookedTask } from './alloc-hook.ts';
import { allocSteps, isAllocFinished } from './alloc-plan.ts';
import { type ClientStatus, clientStatusOf } from './client-status.ts';

/** How long a restart request waits for the new processes, in milliseconds. After it, it returns and the restart goes on. */
const restartReplyTimeoutMs = 20_000;

/** The task runners of one allocation, with operations on all of them. */
export class AllocTasks {
  readonly byName: ReadonlyMap<string, TaskRunner>;

  constructor(tasks: readonly TaskRunner[]) {
    this.byName = new Map(tasks.map((task) => [task.name, task]));
  }

  get all(): readonly TaskRunner[] {
    return [...this.byName.values()];
  }
  get views(): readonly TaskView[] {
    return this.all.map((task) => task.view);
  }
  /** Whether all tasks are dead. */
  get areOver(): boolean {
    return isAllocFinished(this.views);
  }
  get areMainsRunning(): boolean {
    return this.all.every((task) => task.isRunning || task.view.phase !== 'main');
  }
  get status(): ClientStatus {
    const status = clientStatusOf(this.hooked);
    const isLate = status.status === 'complete' && exceededRunLimit(this.all.map(({ state }) => state));
    return isLate ? { ...status, description: 'allocation exceeded max_run_duration' } : status;
  }
  get states(): Record<string, TaskState> {
    return Object.fromEntries(this.all.map((task) => [task.name, task.state]));
  }
  get records(): Record<string, TaskRecord> {
    return Object.fromEntries(this.all.map((task) => [task.name, task.record]));
  }
  /** The tasks as allocation hooks see them. */
  get hooked(): readonly HookedTask[] {
    return this.all.map((task) => {
      const { name, phase, sidecar, awaitsDump } = task.view;
      return { name, phase, sidecar, awaitsDump, state: task.state, isAlive: task.isAlive };
    });
  }

  /** The tasks that have not started, and have a `wait_for_healthy`. */
  get awaitingHealth(): readonly TaskRunner[] {
    return this.all.filter(
      ({ view }) => view.waitForHealthy?.length && !view.released && !view.killed && view.state === 'pending',
    );
  }

  /** Records in the events of those tasks what they wait for. */
  reportHealthWaits(): void {
    for (const task of this.awaitingHealth)
      task.addEvent(taskEvents.waitingForChecks(task.view.waitForHealthy ?? []));
  }

  /** Returns a task's runner. @throws AppError with Nomad's message */
  get(name: string): TaskRunner {
    const task = this.byName.get(name);
    if (!task) throw new AppError('invalid', `Could not find task runner for task: ${name}`);
    return task;
  }

  /** Signals one task, or all running tasks if the name is empty. */
  async signal(name: string, signal: string): Promise<void> {
    for (const task of this.#meant(name)) await task.signal(signal);
  }

  /** Restarts one task, or all running tasks, and waits for the new processes, so that the next request reaches them. Returns the late tasks. */
  async restart(name: string, clock: Clock): Promise<string[]> {
    const reason = `User requested ${name === '' ? 'running tasks' : 'task'} to restart`;
    const tasks = this.#meant(name);
    for (const task of tasks) task.restart(reason);
    const late = new AbortController();
    const timer = clock.after(restartReplyTimeoutMs, () => late.abort());
    const pending: string[] = [];
    for (const task of tasks) if (!(await task.untilRestarted(late.signal))) pending.push(task.name);
    timer.cancel();
    return pending;
  }

  /** Adds an event to every task that is not dead. */
  addEvent(event: TaskEventDraft): void {
    for (const task of this.all) if (task.state.State !== 'dead') task.addEvent(event);
  }

  /** Kills every task, including poststop tasks that have not started. */
  killAll(event?: TaskEventDraft): void {
    for (const task of this.all) task.kill(event, { skipShutdownDelay: true });
  }

  /** Makes all tasks start again in lifecycle order. `run` gets those whose loop has ended. */
  requeueAll(reason: string, run: (task: TaskRunner) => void): void {
    for (const task of this.all) {
      const wasDead = task.state.State === 'dead';
      task.requeue(reason);
      if (wasDead) run(task);
    }
  }

  /** Starts and kills the tasks whose turn has come. */
  advance(
    { DesiredTransition }: Allocation,
    {
      stopping,
      services,
    }: { readonly stopping: boolean; readonly services: { passesChecks(task: string): boolean } },
  ): void {
    const options = { skipShutdownDelay: DesiredTransition.NoShutdownDelay === true };
    const passesChecks = (task: string): boolean => services.passesChecks(task);
    for (const step of allocSteps({ tasks: this.views, stopping, passesChecks })) {
      const task = this.byName.get(step.task);
      if (step.kind === 'start') task?.release();
      else task?.kill(step.event, options);
    }
  }

  /** Stops the processes whose turn has come in an interruption. Returns false once none is left. */
  interruptNext(reason: string): boolean {
    const running = this.all.filter((task) => task.isSupervised);
    const tasks = running.map(({ view }) => ({ ...view, killed: false, started: true }));
    const steps = allocSteps({ tasks, stopping: true, passesChecks: () => true });
    for (const { kind, task } of steps) if (kind === 'kill') this.get(task).interrupt(reason);
    return running.length > 0;
  }

  #meant(name: string): readonly TaskRunner[] {
    if (name !== '') return [this.get(name)];
    const running = this.all.filter((task) => task.isRunning);
    if (running.length === 0) throw new AppError('invalid', 'Task not running');
    return running;
  }
}
