// SPDX-License-Identifier: MPL-2.0
// Decides when a server replaces an unresponsive leader before its lease expires. Commits are fenced, so a wrong decision
// costs a short pause and no data.

import { backoffMs } from '#base';

/** Time without contact after which a leader may be replaced, in milliseconds. Lower values make busy clusters flap. */
export const minLeaderTimeoutMs = 1_000;
/** Maximum leader timeout after repeated leader changes, in milliseconds. By then the lease has expired. */
const maxLeaderTimeoutMs = 8_000;
/** Window in which leader changes count as recent, in milliseconds. */
export const recentChangeWindowMs = 10_000;
/** Window in which the replacement of a leader that was only slow lengthens the leader timeout, in milliseconds. */
export const slowLeaderWindowMs = 600_000;
/** Time that a responsive leader gets to reach etcd once this server can, in milliseconds. */
const graceMs = 500;

/**
 * What a follower server has observed about an unresponsive leader, from which it decides whether to replace that
 * leader.
 */
export interface LeaderObservations {
  /** Milliseconds since this server's last contact with the leader. */
  readonly silentMs: number;
  /** `silentMs` of each other server that responded. */
  readonly others: readonly number[];
  /**
   * Consecutive failed probes. A takeover needs two, since this process may have been paused during the first. Zero means
   * that the leader responds but its etcd doesn't, as during an etcd election.
   */
  readonly unanswered: number;
  /** How long etcd has responded to this server without interruption, in milliseconds. */
  readonly steadyMs: number;
  /** Number of recent leader changes. */
  readonly changes: number;
  /** Number of leaders that were replaced for their silence lately, but turned out to be alive. */
  readonly slowLeaders: number;
}

/**
 * Returns how long a leader may be silent before it is replaced. It doubles with each recent leader change after the
 * first, or with each leader that was only slow: on busy machines, the next one is just as slow.
 */
export function leaderTimeoutMs(changes: number, slowLeaders = 0): number {
  const doublings = Math.max(slowLeaders, changes - 1);
  return backoffMs({ minMs: minLeaderTimeoutMs, maxMs: maxLeaderTimeoutMs }, doublings);
}

/**
 * Whether this server may replace the leader. Another server must agree, since one server alone may just have a broken
 * link. There is no quorum check here, because no election succeeds without one.
 */
export function mayReplaceLeader({
  silentMs,
  others,
  unanswered,
  steadyMs,
  changes,
  slowLeaders,
}: LeaderObservations): boolean {
  const least = leaderTimeoutMs(changes, slowLeaders);
  if (silentMs < least || others.length === 0) return false;
  // The others probe at different moments.
  if (others.some((ms) => ms < least / 2)) return false;
  return unanswered === 0 ? steadyMs >= graceMs : unanswered > 1;
}
