// SPDX-License-Identifier: MPL-2.0
// A group's policy for disconnected clients: the `disconnect` block and the older keys that it replaced.

import { type Allocation, allocStateField, type TaskGroup } from '@serai/api';
import { clientStatus, findTaskGroup } from '#model';
import { nsOfIso } from '../alloc-rows.ts';

/** Default kill timeout of a task, nanoseconds. */
const defaultKillTimeoutNs = 5_000_000_000;

/** How a group's allocations are treated while their client is disconnected. */
export interface DisconnectRules {
  /** Nanoseconds until a disconnected allocation is lost, possibly Infinity. If undefined, it is lost immediately. */
  readonly lostAfterNs: number | undefined;
  /** the client stops the allocation itself after this long, nanoseconds */
  readonly stopAfterNs: number | undefined;
  /** Whether to place a replacement while the client is disconnected. */
  readonly replace: boolean;
  readonly reconcile: 'best_score' | 'keep_original' | 'keep_replacement' | 'longest_running';
}

/** Reads a group's disconnect policy from its `disconnect` block or the older keys. */
export function disconnectRules(group: TaskGroup | undefined): DisconnectRules {
  const block = group?.Disconnect;
  const replace = !group?.PreventRescheduleOnLost && (block?.Replace ?? true);
  const lostAfter = block?.LostAfter || group?.MaxClientDisconnect || undefined;
  return {
    lostAfterNs: lostAfter ?? (replace ? undefined : Number.POSITIVE_INFINITY),
    stopAfterNs: block?.StopOnClientAfter ?? group?.StopAfterClientDisconnect ?? undefined,
    replace,
    reconcile: reconcileChoice(block?.Reconcile),
  };
}

function reconcileChoice(text: string | undefined): DisconnectRules['reconcile'] {
  switch (text) {
    case 'keep_original':
    case 'keep_replacement':
    case 'longest_running':
      return text;
    default:
      return 'best_score';
  }
}

/** Returns the disconnect policy of an allocation's group. */
export function disconnectRulesOf(alloc: Allocation): DisconnectRules {
  return disconnectRules(findTaskGroup(alloc.Job, alloc.TaskGroup));
}

/** Unix nanoseconds of the last time the server gave the allocation this client status. */
function lastMarkedNs(alloc: Allocation, statuses: readonly string[]): number | undefined {
  const state = (alloc.AllocStates ?? []).findLast(
    (item) => item.Field === allocStateField.clientStatus && statuses.includes(item.Value),
  );
  return state ? nsOfIso(state.Time) : undefined;
}

/**
 * Whether an allocation's client has been disconnected for longer than its task group's `disconnect.lost_after`, so
 * that the scheduler treats it as lost.
 */
export function isExpired(alloc: Allocation, nowNs: number): boolean {
  const { lostAfterNs } = disconnectRulesOf(alloc);
  const since = lastMarkedNs(alloc, [clientStatus.unknown]);
  return lostAfterNs !== undefined && since !== undefined && nowNs - since >= lostAfterNs;
}

/**
 * Returns the time in Unix nanoseconds until which a lost allocation may still run on its client, or undefined if its
 * group sets no such time.
 */
export function stopsOnClientAtNs(alloc: Allocation, nowNs: number): number | undefined {
  const { stopAfterNs } = disconnectRulesOf(alloc);
  if (stopAfterNs === undefined) return undefined;
  const since = lastMarkedNs(alloc, [clientStatus.lost, clientStatus.unknown]) ?? nowNs;
  const group = findTaskGroup(alloc.Job, alloc.TaskGroup);
  const kill = Math.max(defaultKillTimeoutNs, ...(group?.Tasks ?? []).map((task) => task.KillTimeout));
  return since + stopAfterNs + kill;
}

/**
 * Returns the lost allocations that may still be running on their disconnected clients, because their group's
 * `stop_on_client_after` time has not passed.
 */
export function stillOnClient(allocs: readonly Allocation[], nowNs: number): Allocation[] {
  return allocs.filter(
    (alloc) =>
      alloc.ClientStatus === clientStatus.lost &&
      alloc.FollowupEvalID !== '' &&
      alloc.NextAllocation === '' &&
      (stopsOnClientAtNs(alloc, nowNs) ?? 0) > nowNs,
  );
}
