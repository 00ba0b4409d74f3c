// SPDX-License-Identifier: MPL-2.0
// Decides whether a service is registered, and whether it is ready for requests. Pure.

import { isLongRunning, stageOf, type TaskView } from '../task/task-view.ts';

/** A service, and the tasks of its allocation. */
export interface ReadinessInput {
  readonly tasks: readonly TaskView[];
  readonly name?: string;
  /** The service's task. Undefined for a group service. */
  readonly task: string | undefined;
  /** Whether it is the allocation's turn in a rolling restart. */
  readonly isRestarting?: boolean;
  /** Whether the ingress publishes the service. Its requests may pass through other tasks, as from a proxy to an application. */
  readonly isPublished?: boolean;
}

/**
 * Whether a service is ready for requests. A task's service is while the task serves. A group's service is from when all
 * long-running tasks have started once until the first is asked to stop permanently, and only while a main task serves.
 */
export function isServiceReady({ tasks, task, isRestarting, isPublished }: ReadinessInput): boolean {
  // A write would be lost when the dump is loaded, also one that passes through another task.
  if (tasks.some(({ awaitsDump, started }) => awaitsDump && started)) return false;
  const lasting = tasks.filter(isLongRunning);
  const own = task === undefined ? lasting : tasks.filter(({ name }) => name === task);
  if (own.some(({ awaitsPostStart }) => awaitsPostStart)) return false;
  const away = lasting.filter((each) => ['starting', 'draining'].includes(stageOf(each)));
  if (isRestarting && (isPublished || task === undefined) && away.length > 0) return false;
  // A crash or a sidecar must not take a site offline.
  if (isPublished && away.some(({ phase, restart }) => phase === 'main' && restart && !restart.failure))
    return false;
  const serving = tasks.filter((each) => stageOf(each) === 'serving');
  if (task !== undefined) return serving.some(({ name }) => name === task);
  return (
    lasting.every(({ started, killed }) => started && !killed) &&
    serving.some(({ phase }) => phase === 'main')
  );
}

/** Whether a service is registered: while it is ready, or would be without the restarts that keep it. */
export function isServiceRegistered(service: ReadinessInput): boolean {
  const keeps = ({ restart, state }: TaskView): boolean =>
    state !== 'dead' &&
    restart?.kept !== undefined &&
    ((restart.kept.ofGroup && service.task === undefined) ||
      restart.kept.names.some((name) => name === service.name || name === '*'));
  const tasks = service.tasks.map(
    (task): TaskView => (keeps(task) ? { ...task, state: 'running', restart: undefined } : task),
  );
  return isServiceReady({ ...service, tasks });
}
