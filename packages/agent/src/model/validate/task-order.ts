// SPDX-License-Identifier: MPL-2.0
// Validates how the tasks of a group depend on each other: `after`, `ignore_failure` and `wait_for_healthy`.

import type { Job, Task } from '@serai/api';
import { hasDockerHealth } from '../healthcheck.ts';
import { type ErrorList, quote } from './error-list.ts';

/** Checks that every task can start: it waits only for tasks that can run before it, and not in a cycle. */
export function validateTaskOrder(errors: ErrorList, tasks: readonly Task[], job: Job): void {
  const hooks = new Map(tasks.map(({ Name, Lifecycle }) => [Name, Lifecycle?.Hook]));
  const waiting = new Map<string, readonly string[]>();
  for (const { Name, Lifecycle } of tasks) {
    if (Lifecycle?.IgnoreFailure && (Lifecycle.Hook !== 'poststart' || Lifecycle.Sidecar))
      errors.add(`Task ${Name}: "ignore_failure" needs the hook poststart, without sidecar`);
    if (!Lifecycle?.After?.length) continue;
    const { Hook: hook, After: after } = Lifecycle;
    const unknown = after.find((other) => hooks.get(other) !== hook);
    if (hook === 'poststop') errors.add(`Task ${Name}: "after" needs the hook prestart or poststart`);
    else if (unknown !== undefined)
      errors.add(`Task ${Name}: "after" names ${quote(unknown)}, which is not a ${hook} task of its group`);
    else waiting.set(Name, [...new Set(after)]);
  }
  for (const task of tasks) {
    const awaited = new Set(task.WaitForHealthy);
    const problem = awaited
      .values()
      .map((name) => healthWaitProblem(task, name, tasks, job))
      .find(Boolean);
    if (problem) errors.add(`Task ${task.Name}: "wait_for_healthy" ${problem}`);
    else if (awaited.size > 0) waiting.set(task.Name, [...(waiting.get(task.Name) ?? []), ...awaited]);
  }
  for (let size = -1; size !== waiting.size; ) {
    size = waiting.size;
    for (const [name, after] of waiting) if (!after.some((other) => waiting.has(other))) waiting.delete(name);
  }
  errors.addIf(
    waiting.size > 0,
    `"after" or "wait_for_healthy" has a cycle, so these tasks never start: ${[...waiting.keys()].join(', ')}`,
  );
}

const stageOf = ({ Lifecycle }: Task): number =>
  ['prestart', undefined, 'poststart', 'poststop'].indexOf(Lifecycle?.Hook);

/** Returns why a task cannot wait for the checks of the task `name`, or undefined if it can. */
function healthWaitProblem(task: Task, name: string, tasks: readonly Task[], job: Job): string | undefined {
  if (task.Lifecycle?.Hook === 'poststop') return 'cannot be used with the hook poststop';
  const other = tasks.find(({ Name }) => Name === name);
  if (!other) return `names ${quote(name)}, which is not a task of its group`;
  if (stageOf(other) > stageOf(task)) return `names ${quote(name)}, whose lifecycle starts it later`;
  if (!hasDockerHealth(job, other) && !other.Services?.some(({ Checks }) => Checks?.length))
    return `names ${quote(name)}, which has no check: put a service with a check in that task`;
  return undefined;
}
