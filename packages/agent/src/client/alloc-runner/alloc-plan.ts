// SPDX-License-Identifier: MPL-2.0
// The next steps of an allocation, from the states of its tasks. Pure: called again after each change.
//
//   prestart (one-shot tasks must succeed, sidecars must run) → main → poststart → all main tasks dead → poststop
//
// A failed task or a dead leader stops all others. Poststop tasks run in that case too.

import { type TaskEventDraft, taskEvents } from '../task/task-events.ts';
import type { TaskView } from '../task/task-view.ts';

/** The next action of a client's allocation runner: start or kill one named task. */
export type AllocStep =
  | { readonly kind: 'start'; readonly task: string }
  | { readonly kind: 'kill'; readonly task: string; readonly event: TaskEventDraft | undefined };

/** An allocation's task states and whether it must stop, from which a client decides which tasks to start or kill. */
export interface AllocView {
  readonly tasks: readonly TaskView[];
  /** Whether the allocation must stop. */
  readonly stopping: boolean;
  /** Whether all checks of a task's services pass. */
  readonly passesChecks: (task: string) => boolean;
}

/** Returns the tasks of an allocation to start or kill now, following their lifecycle order. */
export function allocSteps({ tasks, stopping, passesChecks }: AllocView): AllocStep[] {
  const cause = stopping ? { event: undefined } : endCause(tasks);
  if (cause) return endSteps(tasks, cause.event);
  // A task that has completed has no checks left to wait for.
  const isHealthy = ({ name, state, started, awaitsDump, awaitsPostStart }: TaskView): boolean =>
    state === 'dead' || (started && !awaitsDump && !awaitsPostStart && passesChecks(name));
  return tasks
    .filter((task) => !task.released && task.state === 'pending' && mayStart(task, tasks))
    .filter((task) => tasks.every((other) => !task.waitForHealthy?.includes(other.name) || isHealthy(other)))
    .map((task) => ({ kind: 'start', task: task.name }));
}

/** Whether all of an allocation's tasks are dead. */
export function isAllocFinished(tasks: readonly TaskView[]): boolean {
  return tasks.every((task) => task.state === 'dead');
}

function mayStart(task: TaskView, tasks: readonly TaskView[]): boolean {
  if (tasks.some((other) => task.after?.includes(other.name) && !isDone(other))) return false;
  switch (task.phase) {
    case 'prestart':
      return true;
    case 'main':
      return prestartDone(tasks);
    case 'poststart':
      return prestartDone(tasks) && mains(tasks).every((main) => main.started);
    case 'poststop':
      return false;
  }
}

function prestartDone(tasks: readonly TaskView[]): boolean {
  return tasks.filter((task) => task.phase === 'prestart').every(isDone);
}

/** Whether the tasks that wait for this one may start. */
function isDone(task: TaskView): boolean {
  return task.sidecar ? task.started : task.state === 'dead' && !task.failed;
}

function mains(tasks: readonly TaskView[]): readonly TaskView[] {
  return tasks.filter((task) => task.phase === 'main');
}

/** Returns why the remaining tasks must stop now, or undefined if they need not. */
function endCause(tasks: readonly TaskView[]): { event: TaskEventDraft } | undefined {
  const failed = tasks.find((task) => task.failed && task.state === 'dead' && task.phase !== 'poststop');
  if (failed) return { event: taskEvents.siblingFailed(failed.name) };
  if (tasks.some((task) => task.leader && task.state === 'dead')) return { event: taskEvents.leaderDead() };
  const main = mains(tasks);
  if (main.length > 0 && main.every((task) => task.state === 'dead')) return { event: taskEvents.mainDead() };
  return undefined;
}

/** Stops the leader first, then the other tasks, then the sidecars in the reverse of their start order, and then starts the poststop tasks. */
function endSteps(tasks: readonly TaskView[], event: TaskEventDraft | undefined): AllocStep[] {
  const others = tasks.filter((task) => task.phase !== 'poststop');
  const leader = others.find((task) => task.leader);
  const kill = (task: TaskView): AllocStep[] =>
    task.state === 'dead' || task.killed ? [] : [{ kind: 'kill', task: task.name, event }];
  if (leader && leader.state !== 'dead' && leader.started) return kill(leader);
  const alive = others.filter((task) => task.state !== 'dead');
  const sharers = alive.filter((task) => task.sharesNetwork);
  if (sharers.some((task) => task.started)) return sharers.flatMap(kill);
  // A task may need its sidecars to shut down cleanly, for example to flush its writes.
  const needsSidecars = alive.some((task) => !task.sidecar && task.started);
  if (needsSidecars) return alive.filter((task) => !(task.sidecar && task.started)).flatMap(kill);
  const needed = predecessorsOf(
    alive.filter((task) => task.started),
    tasks,
  );
  if (alive.length > 0) return alive.filter(({ name }) => !needed.has(name)).flatMap(kill);
  const poststop = tasks.filter((task) => task.phase === 'poststop');
  // An allocation that never ran has nothing to clean up.
  if (!others.some((task) => task.started)) return poststop.flatMap(kill);
  return poststop
    .filter((task) => !task.released && task.state === 'pending')
    .map((task) => ({ kind: 'start', task: task.name }));
}

/** Returns the names of the tasks that the `running` ones started after, directly or not. A valid job has no cycle. */
function predecessorsOf(running: readonly TaskView[], tasks: readonly TaskView[]): Set<string> {
  const names = new Set(running.flatMap(({ after }) => after ?? []));
  // A set's iterator also visits the entries that are added on the way.
  for (const name of names)
    for (const each of tasks.find((task) => task.name === name)?.after ?? []) names.add(each);
  return names;
}
