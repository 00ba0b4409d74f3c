// SPDX-License-Identifier: MPL-2.0
// Stops groups with `stop_after_client_disconnect` when the node has been disconnected from the servers for that long.

import type { Allocation } from '@serai/api';
import type { Clock } from '#base';
import { findTaskGroup } from '#model';
import type { Allocs } from './allocs.ts';

const nsPerMs = 1_000_000;
/** Interval between checks of the time since the last heartbeat. Milliseconds. */
const silenceCheckMs = 1_000;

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

/**
 * Runs a client's loop that stops each allocation whose `stop_after_client_disconnect` has passed since `heardMs`, the
 * time of the last heartbeat.
 */
export async function watchDisconnect(
  { clock, allocs, heardMs }: { clock: Clock; allocs: Pick<Allocs, 'runners'>; heardMs: () => number },
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    await clock.sleep(silenceCheckMs, signal);
    const silentMs = clock.nowMs() - heardMs();
    for (const runner of allocs.runners()) {
      if (!runner.isOver && mustStop(runner.alloc, silentMs)) runner.stop();
    }
  }
}
