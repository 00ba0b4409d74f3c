// SPDX-License-Identifier: MPL-2.0
// Stops groups with `stop_after_client_disconnect` when the node has been disconnected from the servers for that long.

import type { Allocation } from '@serai/api';
import { findTaskGroup } from '#model';

const nsPerMs = 1_000_000;

/**
 * Returns how long in milliseconds the client may be disconnected before it stops an allocation, or undefined for no
 * limit.
 */
export function silenceLimitMs(alloc: Allocation): number | undefined {
  const group = findTaskGroup(alloc.Job, alloc.TaskGroup);
  const limit = group?.Disconnect?.StopOnClientAfter ?? group?.StopAfterClientDisconnect ?? null;
  return limit === null || limit <= 0 ? undefined : limit / nsPerMs;
}

export function mustStop(alloc: Allocation, silentMs: number): boolean {
  const limitMs = silenceLimitMs(alloc);
  return limitMs !== undefined && silentMs > limitMs;
}
