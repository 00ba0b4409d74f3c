// SPDX-License-Identifier: MPL-2.0
// Helpers that derive status and naming information from an allocation.

import {
  type Allocation,
  allocStateField,
  type DesiredTransition,
  type Job,
  type TaskGroup,
  type TaskState,
} from '@serai/api';

/** The statuses that the servers can request for an allocation. */
export const desiredStatus = { run: 'run', stop: 'stop', evict: 'evict' } as const;
/** The statuses that a client can report for an allocation. */
export const clientStatus = {
  pending: 'pending',
  running: 'running',
  complete: 'complete',
  failed: 'failed',
  lost: 'lost',
  unknown: 'unknown',
} as const;

/** Whether the servers want the allocation stopped: its desired status is `stop` or `evict`. */
export function isServerTerminal(alloc: Pick<Allocation, 'DesiredStatus'>): boolean {
  return alloc.DesiredStatus === desiredStatus.stop || alloc.DesiredStatus === desiredStatus.evict;
}

/** Whether an allocation has failed, but a task is still stopping or a poststop task has yet to finish. */
export function isFinishingAfterFailure(alloc: Pick<Allocation, 'ClientStatus' | 'TaskStates'>): boolean {
  return (
    alloc.ClientStatus === clientStatus.failed &&
    Object.values(alloc.TaskStates ?? {}).some(({ State }) => State !== 'dead')
  );
}

/** Whether the allocation's tasks will not run again: its client status is `complete`, `failed` or `lost`. */
export function isClientTerminal(alloc: Pick<Allocation, 'ClientStatus'>): boolean {
  return (
    alloc.ClientStatus === clientStatus.complete ||
    alloc.ClientStatus === clientStatus.failed ||
    alloc.ClientStatus === clientStatus.lost
  );
}

/** Whether an allocation is finished or has been told to stop, by either its desired or its client status. */
export function isTerminal(alloc: Pick<Allocation, 'DesiredStatus' | 'ClientStatus'>): boolean {
  return isServerTerminal(alloc) || isClientTerminal(alloc);
}

/** Maximum number of allocations that are followed back to the one that last ran. */
export const maxPredecessors = 100;

type ChainLink = Pick<Allocation, 'DesiredStatus' | 'ClientStatus' | 'PreviousAllocation'>;

/** Whether an allocation that this one replaced, directly or through others, was told to stop and has yet to exit. */
export function hasStoppingPredecessor(
  alloc: ChainLink,
  find: (id: string) => ChainLink | undefined,
): boolean {
  let previous = find(alloc.PreviousAllocation);
  for (let followed = 0; previous && followed < maxPredecessors; followed++) {
    if (isServerTerminal(previous) && !isClientTerminal(previous)) return true;
    previous = find(previous.PreviousAllocation);
  }
  return false;
}

/** The type of the task event that reports an exceeded `max_run_duration`. */
export const runLimitEventType = 'Max Run Duration Exceeded';

/** Whether an allocation's tasks were stopped because it exceeded its group's `max_run_duration`. */
export function exceededRunLimit(tasks: readonly (TaskState | null)[]): boolean {
  return tasks.some((task) => task?.Events?.some(({ Type }) => Type === runLimitEventType));
}

/** Builds an allocation's name, such as `web.frontend[3]`. */
export function allocName(jobId: string, group: string, index: number): string {
  return `${jobId}.${group}[${index}]`;
}

/** Returns the index in an allocation's name (3 for `web.frontend[3]`), or -1 if it has none. */
export function allocIndex(name: string): number {
  const open = name.lastIndexOf('[');
  if (open < 0 || !name.endsWith(']')) return -1;
  const index = Number(name.slice(open + 1, -1));
  return Number.isInteger(index) ? index : -1;
}

/** Up to this many groups are searched linearly. Larger jobs get an index by name. */
const fewGroups = 16;
const groupsByName = new WeakMap<readonly TaskGroup[], ReadonlyMap<string, TaskGroup>>();

/** Returns the job's task group with this name, or undefined if the job or the group is missing. */
export function findTaskGroup(job: Job | null | undefined, name: string): TaskGroup | undefined {
  const groups = job?.TaskGroups;
  if (!groups || groups.length <= fewGroups) return groups?.find((group) => group.Name === name);
  let byName = groupsByName.get(groups);
  if (!byName) {
    // Of several with one name the first counts.
    byName = new Map(groups.toReversed().map((group) => [group.Name, group]));
    groupsByName.set(groups, byName);
  }
  return byName.get(name);
}

/** Whether an allocation was marked `unknown` and its reconnection has not been recorded yet. */
export function isAwaitingReconnect(alloc: Allocation): boolean {
  const states = (alloc.AllocStates ?? []).filter((state) => state.Field === allocStateField.clientStatus);
  return states.at(-1)?.Value === clientStatus.unknown;
}

/** Whether an allocation should run although it was once lost, because its node returned before a replacement served. */
export const wasResumed = ({ DesiredStatus, AllocStates }: Allocation): boolean =>
  DesiredStatus === desiredStatus.run && AllocStates?.at(-1)?.Value === clientStatus.lost;

/** The transition of an allocation of which the servers want nothing. */
export const noTransition: DesiredTransition = {
  Migrate: null,
  Reschedule: null,
  ForceReschedule: null,
  NoShutdownDelay: null,
};

/** The transition that has the scheduler move an allocation. */
export const migrateTransition: DesiredTransition = { ...noTransition, Migrate: true };
