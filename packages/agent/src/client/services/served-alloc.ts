// SPDX-License-Identifier: MPL-2.0
// Adapts an allocation runner's tasks to the view that its services need.

import { AppError } from '#base';
import type { DriverNetwork } from '#drivers';
import type { CheckedContainer } from '../checks/container/monitor.ts';
import { scriptResult } from '../checks/script-session.ts';
import type { AllocDir } from '../task/alloc-dir.ts';
import { type TaskEventDraft, taskEvents } from '../task/task-events.ts';
import { isLongRunning, type TaskView } from '../task/task-view.ts';
import { visiblePaths } from '../task/visible-paths.ts';
import type { ServedAlloc } from './alloc-services.ts';

/**
 * The state and operations (restart, exec, network lookup) of a task that a client needs to register and health-check
 * its services.
 */
export interface ServedTask extends CheckedContainer {
  readonly view: TaskView;
  readonly isFrozen?: boolean;
  readonly env: Readonly<Record<string, string>> | undefined;
  restart(reason: string, options: { readonly failure: boolean }): void;
  network(): Promise<DriverNetwork | string>;
  readonly neverHasNetwork: string | undefined;
  addEvent(event: TaskEventDraft): void;
}

/**
 * The allocation, node, directory and tasks from which a client builds the view used for service registration and
 * health checks.
 */
export interface ServedAllocDependencies
  extends Pick<ServedAlloc, 'region' | 'node' | 'alloc' | 'stage' | 'onCheck'> {
  readonly dir: AllocDir;
  readonly tasks: ReadonlyMap<string, ServedTask>;
}

/**
 * Adapts a running allocation and its tasks to the interface with which the client registers and health-checks its
 * services.
 */
export function servedAlloc({ dir, tasks, ...rest }: ServedAllocDependencies): ServedAlloc {
  return {
    ...rest,
    tasks: () => [...tasks.values()].map((task) => task.view),
    paths: (task) =>
      task === ''
        ? { allocDir: dir.sharedDir, taskDir: '', secretsDir: '' }
        : visiblePaths(dir.taskPaths(task), 'none'),
    startedMs: (name) => startedMs(targets(tasks, name)),
    container: (name) => tasks.get(name),
    envOf: (name) => tasks.get(name)?.env,
    restart: (name, reason) => {
      for (const task of targets(tasks, name)) if (task.isRunning) task.restart(reason, { failure: true });
    },
    neverHasNetwork: (name) => tasks.get(name)?.neverHasNetwork,
    networkOf: async (name) => (await tasks.get(name)?.network()) ?? 'there is no such task',
    emitEvent: (name, message, type) => {
      for (const task of name === undefined ? tasks.values() : targets(tasks, name))
        task.addEvent(taskEvents.hookMessage(message, type));
    },
    isRecovering: (name) =>
      targets(tasks, name).some(({ view, isRunning }) => view.state === 'running' && !isRunning),
    isFrozen: () => [...tasks.values()].some((task) => task.isFrozen),
    runScript: async (name, command, signal) => {
      const task = tasks.get(name);
      if (!task?.isRunning) throw new AppError('unavailable', `task ${JSON.stringify(name)} is not running`);
      return await scriptResult(await task.exec({ command, interpolates: true }), signal);
    },
  };
}

/** Returns the named task, or all long-running tasks if the name is empty. */
function targets(tasks: ReadonlyMap<string, ServedTask>, name: string): readonly ServedTask[] {
  return [...tasks.values()].filter(({ view }) => (name === '' ? isLongRunning(view) : view.name === name));
}

/** Returns the latest start time, or undefined unless all are running. */
function startedMs(of: readonly ServedTask[]): number | undefined {
  if (of.length === 0 || !of.every(({ view }) => view.state === 'running')) return undefined;
  return Math.max(...of.map(({ state }) => Date.parse(state.StartedAt)));
}
