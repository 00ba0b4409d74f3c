// SPDX-License-Identifier: MPL-2.0
// Finds the nodes whose allocations may have ended although they still count as running.

import type { Clock } from '#base';
import { isNodeAlive, type StateSnapshot } from '#state';
import type { Heartbeats } from '../../nodes/heartbeats.ts';
import { outageGraceMs } from './absence.ts';

interface Liveness {
  readonly heartbeats: Pick<Heartbeats, 'overdue'>;
  readonly clock: Clock;
}

/** Returns when each overdue node that is not marked down yet last sent a heartbeat, by ID. Only the leader knows any. */
export function silentNodes({ heartbeats, clock }: Liveness, state: StateSnapshot): Map<string, number> {
  const silent = new Map<string, number>();
  for (const [id, silentMs] of Object.entries(heartbeats.overdue())) {
    const node = state.node(id);
    if (node && isNodeAlive(node) && silentMs >= outageGraceMs) silent.set(id, clock.nowMs() - silentMs);
  }
  return silent;
}

/** Returns the time of the last sign of life of each node that is silent or down, by ID. */
export function unreachableNodes(context: Liveness, state: StateSnapshot): Map<string, number> {
  const unreachable = silentNodes(context, state);
  for (const node of state.nodes())
    if (!isNodeAlive(node)) unreachable.set(node.ID, node.StatusUpdatedAt * 1_000);
  return unreachable;
}
