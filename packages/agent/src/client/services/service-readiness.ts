// SPDX-License-Identifier: MPL-2.0
// Decides whether a service should currently be registered. Pure.

import type { TaskView } from '../task/task-view.ts';

/**
 * The states of an allocation's tasks, from which a client decides whether one of its services should currently be
 * registered for discovery.
 */
export interface ReadinessInput {
  readonly tasks: readonly TaskView[];
  /** The service's name. */
  readonly name?: string;
  /** The service's task. Undefined for a group service. */
  readonly task: string | undefined;
  /** The tasks that are about to stop or restart. */
  readonly stopping: ReadonlySet<string>;
  /** Whether it is the allocation's turn in a rolling restart. A group's service then needs all long-running tasks. */
  readonly isRestarting?: boolean;
  /** Whether the ingress publishes the service. Its requests may pass through other tasks, as from a proxy to an application. */
  readonly isPublished?: boolean;
}

/** Whether a task's restart takes its allocation out of the ingress. A crash or a sidecar must not take a site offline. */
const drainsIngress = ({ phase, state, plannedRestart }: TaskView): boolean =>
  phase === 'main' && state !== 'dead' && plannedRestart !== undefined;

/**
 * Whether a service should be registered. A task's service is while the task runs, but not between restarts. A group's
 * service is from when all long-running tasks have started once until the first is asked to stop permanently, and only
 * while a main task runs. A task counts as running during a restart that keeps the service.
 */
export function isServiceReady(input: ReadinessInput): boolean {
  const stopping = new Set(input.stopping);
  const tasks = input.tasks.map((task): TaskView => {
    if (!keepsService(task, input)) return task;
    stopping.delete(task.name);
    return { ...task, state: 'running', plannedRestart: undefined };
  });
  return areTasksReady({ ...input, tasks, stopping });
}

function keepsService({ plannedRestart, state, killed }: TaskView, service: ReadinessInput): boolean {
  if (!plannedRestart || killed || state === 'dead') return false;
  const { keepsGroupServices, listedServices = [] } = plannedRestart;
  return (
    (keepsGroupServices && service.task === undefined) ||
    listedServices.some((name) => name === service.name || (name === '*' && !service.isPublished))
  );
}

function areTasksReady({ tasks, task, stopping, isRestarting, isPublished }: ReadinessInput): boolean {
  const lasting = tasks.filter(({ phase, sidecar }) => phase === 'main' || (phase !== 'poststop' && sidecar));
  if (isPublished && tasks.some(drainsIngress)) return false;
  if (task !== undefined) {
    if (
      isPublished &&
      isRestarting &&
      lasting.some(({ name, state }) => state === 'pending' || stopping.has(name))
    )
      return false;
    const own = tasks.find((each) => each.name === task);
    return own !== undefined && own.state === 'running' && !own.killed && !stopping.has(task);
  }
  if (isRestarting && lasting.some(({ name, state }) => state !== 'running' || stopping.has(name)))
    return false;
  return (
    lasting.length > 0 &&
    lasting.every(({ started, killed }) => started && !killed) &&
    lasting.some(({ name, phase, state }) => phase === 'main' && state === 'running' && !stopping.has(name))
  );
}
