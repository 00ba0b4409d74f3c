// SPDX-License-Identifier: MPL-2.0
// Finds the root cause of a task's failure among its events. Pure.

import type { AllocListStub, TaskEvent, TaskState } from './objects/allocation.ts';

/** The types of task events that say why a task could not be started or was ended. */
const causeTypes: ReadonlySet<string> = new Set([
  'Disk Resources Exceeded',
  'Driver Failure',
  'Failed Artifact Download',
  'Failed Validation',
  'Setup Failure',
  'Task hook failed',
]);

/**
 * Returns the event that says why a task last failed, such as the driver's error or its exit. Consequences are passed
 * over: "Not Restarting", and the exit of a task that the client stopped.
 */
export function rootCauseEvent({ Events: events }: Pick<TaskState, 'Events'>): TaskEvent | undefined {
  let cause: TaskEvent | undefined;
  // Only the latest events are kept, so the request for the oldest restart may be gone.
  const first = events?.find(({ Type }) => ['Started', 'Restarting'].includes(Type));
  let isStopping = first !== undefined && isRequestedRestart(first);
  for (const event of (events ?? []).filter((_, i, all) => !isHarmlessHookFailure(all, i))) {
    const { Type: type } = event;
    if (type === 'Started') isStopping = false;
    else if (type === 'Killing' || type === 'Restart Signaled') {
      isStopping = true;
      if (event.FailsTask || event.RestartReason.startsWith('healthcheck:')) cause = event;
    } else if (type === 'Terminated') {
      if (!isStopping && (event.ExitCode !== 0 || event.Signal !== 0)) cause = event;
    } else if (causeTypes.has(type)) {
      // A failed download is followed by a driver failure that repeats it.
      const isEcho = cause?.DownloadError && event.DriverError.endsWith(cause.DownloadError);
      if (!isEcho) cause = event;
    } else if (type === 'Not Restarting' && event.FailsTask) cause ??= event;
  }
  return cause;
}

/** Whether an event is a failed hook that did not fail the task, such as a `change_script` or a `pre_stop` command. */
function isHarmlessHookFailure(events: readonly TaskEvent[], index: number): boolean {
  const event = events[index];
  const next = events[index + 1];
  const endedAttempt = next?.Type === 'Restarting' || next?.Type === 'Not Restarting';
  return event?.Type === 'Task hook failed' && !event.FailsTask && !endedAttempt;
}

/** Whether a task event records a restart that a user or a template requested. One after a failure has a reason. */
export function isRequestedRestart({ Type, RestartReason, Details }: TaskEvent): boolean {
  return Type === 'Restarting' && RestartReason === '' && Details?.['start_delay'] === '0';
}

/** Counts a task's restarts after failures. If some were requested, only those in its remaining events are known. */
export function crashRestarts({ Restarts, Events }: TaskState): number {
  const known = (Events ?? []).filter(({ Type }) => Type === 'Restarting');
  const requested = known.filter(isRequestedRestart).length;
  return requested > 0 ? known.length - requested : Restarts;
}

/**
 * Returns the task of an allocation whose output most likely explains its failure: one that failed for good, or else the
 * one that crashed last. Undefined if no task is to blame, as when only a health check fails.
 */
export function failingTask({ TaskStates }: Pick<AllocListStub, 'TaskStates'>): string | undefined {
  const [worst] = Object.entries(TaskStates ?? {})
    .map(([name, state]) => ({ name, failed: state.Failed, at: rootCauseEvent(state)?.Time }))
    .filter(({ failed, at }) => failed || at !== undefined)
    .sort((a, b) => Number(b.failed) - Number(a.failed) || (b.at ?? 0) - (a.at ?? 0));
  return worst?.name;
}

/** Returns the newest failed or unhealthy allocation of each group, from those of a deployment. */
export function failingAllocs<
  A extends Pick<AllocListStub, 'TaskGroup' | 'ClientStatus' | 'DeploymentStatus' | 'CreateIndex'>,
>(allocs: readonly A[]): A[] {
  const failing = allocs
    .filter(
      ({ ClientStatus, DeploymentStatus }) =>
        ClientStatus === 'failed' || DeploymentStatus?.Healthy === false,
    )
    .sort((a, b) => a.CreateIndex - b.CreateIndex);
  return [...new Map(failing.map((alloc) => [alloc.TaskGroup, alloc])).values()];
}
