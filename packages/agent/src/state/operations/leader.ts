// SPDX-License-Identifier: MPL-2.0
// Records which server is the leader.

import type { StateReader } from '../reader.ts';
import { leaderKey } from '../tables/keys.ts';
import type { LeaderRow } from '../tables/rows.ts';
import type { Tx } from '../tx.ts';

/** Maximum number of leader changes whose time is stored. The oldest are dropped. */
const maxLeaderChanges = 16;

/** Returns the cluster state's record of the most recently elected leader server, which may have died since. */
export const lastLeader = (state: StateReader): LeaderRow | undefined => state.get('leaders', leaderKey);

/**
 * Records a newly elected leader server in the cluster state. It always writes, which advances the state's index so
 * that the previous leader can no longer commit.
 */
export function recordLeader(
  tx: Tx,
  leader: Pick<LeaderRow, 'ServerID' | 'Name' | 'Address'>,
  nowMs: number,
): void {
  const before = lastLeader(tx);
  const change = before && before.ServerID !== leader.ServerID ? [nowMs] : [];
  tx.put('leaders', {
    ...leader,
    Term: (before?.Term ?? 0) + 1,
    ChangesMs: [...(before?.ChangesMs ?? []), ...change].slice(-maxLeaderChanges),
    ExposureIndex: before ? (before.ExposureIndex ?? tx.index) : 0,
    CreateIndex: before?.CreateIndex ?? tx.index,
    ModifyIndex: tx.index,
  });
}
