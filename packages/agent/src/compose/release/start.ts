// SPDX-License-Identifier: MPL-2.0
// Follows the tasks of a Compose project's job while a release starts them.

import { type AllocListStub, routes, type TaskState } from '@serai/api';
import { keepsCrashing } from '#model';
import type { ComposeSession } from './session.ts';

const isCrashing = ({ TaskStates }: AllocListStub): boolean =>
  Object.values(TaskStates ?? {}).some(keepsCrashing);

/** Waits until no current allocation of a job is pending, and returns those that failed. Not every job has deployments. */
export async function awaitComposeStart(
  { client, signal, warn }: ComposeSession,
  id: string,
): Promise<AllocListStub[]> {
  const { Version } = await client.value(routes.jobs.get, { params: { id } });
  for await (const { value } of client.follow(routes.jobs.allocations, { params: { id }, signal })) {
    const current = (value ?? []).filter(
      ({ JobVersion, DesiredStatus, NextAllocation }) =>
        JobVersion === Version && DesiredStatus === 'run' && !NextAllocation,
    );
    const failed = current.filter(
      (alloc) => alloc.ClientStatus === 'failed' || (alloc.ClientStatus === 'pending' && isCrashing(alloc)),
    );
    if (failed.length > 0) return failed;
    if (current.some(({ ClientStatus }) => ClientStatus === 'pending')) continue;
    for (const [name, state] of current.flatMap(({ TaskStates }) => Object.entries(TaskStates ?? {}))) {
      const code = errorExitCode(state);
      if (code !== undefined) warn(`${name} exited with code ${code}: see "serai compose logs ${name}"`);
    }
    return [];
  }
  signal.throwIfAborted();
  return [];
}

/** Returns the exit code of a task that has ended by itself with an error, or else undefined. */
export function errorExitCode({ State, Events }: Pick<TaskState, 'State' | 'Events'>): number | undefined {
  const last = Events?.findLast(({ Type }) => ['Terminated', 'Killed', 'Started'].includes(Type));
  return State === 'dead' && last?.Type === 'Terminated' ? last.ExitCode || undefined : undefined;
}
