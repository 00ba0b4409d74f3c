// SPDX-License-Identifier: MPL-2.0
// Stops groups with `stop_after_client_disconnect` when the node has been disconnected from the servers for that long.

import type { Allocation } from '@serai/api';
import type { Clock } from '#base';
import { findTaskGroup } from '#model';

const nsPerMs = 1_000_000;
/** Interval between checks of the time since the last heartbeat. Milliseconds. */
const silenceCheckMs = 1_000;
/** Heartbeats to attempt within the shortest limit of the node's allocations, so that one failure stops nothing. */
const heartbeatsPerLimit = 4;

/**
 * Returns an allocation's `stop_after_client_disconnect` in milliseconds: how long its client may be disconnected
 * before stopping it. Returns undefined for no limit.
 */
export function disconnectLimitMs(alloc: Allocation): number | undefined {
  const group = findTaskGroup(alloc.Job, alloc.TaskGroup);
  const limit = group?.Disconnect?.StopOnClientAfter ?? group?.StopAfterClientDisconnect ?? null;
  return limit === null || limit <= 0 ? undefined : limit / nsPerMs;
}

/**
 * Whether an allocation must stop because its client has been disconnected for `silentMs`, longer than its
 * `stop_after_client_disconnect`.
 */
export function mustStop(alloc: Allocation, silentMs: number): boolean {
  const limitMs = disconnectLimitMs(alloc);
  return limitMs !== undefined && silentMs > limitMs;
}

/** What the disconnect check needs from its client. */
export interface DisconnectDependencies {
  readonly clock: Clock;
  readonly allocs: {
    runners(): Iterable<{ readonly alloc: Allocation; readonly isOver: boolean; stop(): void }>;
    untilChanged(signal: AbortSignal): Promise<void>;
  };
  /** Returns the time of the last successful heartbeat, in Unix milliseconds. */
  readonly heardMs: () => number;
  /** Sends a heartbeat now. */
  readonly heartbeat: () => void;
}

/**
 * Runs a client's loop that stops each allocation whose `stop_after_client_disconnect` has passed since the last
 * heartbeat. That limit can be shorter than the heartbeat interval, so the loop requests extra heartbeats.
 */
export async function watchDisconnect(
  { clock, allocs, heardMs, heartbeat }: DisconnectDependencies,
  signal: AbortSignal,
): Promise<void> {
  // A new allocation or limit came from a server, possibly long after the last heartbeat, so its time starts then.
  const received = new WeakMap<object, { readonly limitMs: number; readonly atMs: number }>();
  let requestedMs = Number.NEGATIVE_INFINITY;
  while (!signal.aborted) {
    await clock.sleep(silenceCheckMs, signal);
    const nowMs = clock.nowMs();
    let shortestMs = Number.POSITIVE_INFINITY;
    let hasLimit = false;
    for (const runner of allocs.runners()) {
      const limitMs = runner.isOver ? undefined : disconnectLimitMs(runner.alloc);
      if (limitMs === undefined) {
        received.delete(runner);
        continue;
      }
      hasLimit = true;
      const known = received.get(runner);
      const atMs = known?.limitMs === limitMs ? known.atMs : nowMs;
      received.set(runner, { limitMs, atMs });
      if (mustStop(runner.alloc, nowMs - Math.max(heardMs(), atMs))) runner.stop();
      else shortestMs = Math.min(shortestMs, limitMs);
    }
    if (!hasLimit) await allocs.untilChanged(signal);
    else if (nowMs - Math.max(heardMs(), requestedMs) >= shortestMs / heartbeatsPerLimit) {
      requestedMs = nowMs;
      heartbeat();
    }
  }
}
