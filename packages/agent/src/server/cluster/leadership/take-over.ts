// SPDX-License-Identifier: MPL-2.0
// When a server takes the place of a leader that is silent, before the leader's lease ends. To be wrong costs a moment's
// pause and no data: commits are fenced.

import { backoffMs } from '#base';

/** Silent for this long, a leader may be replaced. Milliseconds. Less: faster, but busy machines change leaders. */
export const minLeaderTimeoutMs = 1_000;
/** Longest time that one waits for a leader after many changes: then its lease has ended. Milliseconds. */
const maxLeaderTimeoutMs = 8_000;
/** Changes of the leader within this time count. Milliseconds. */
export const recentMs = 10_000;
/** With a leader that answers but says that the state does not answer it: it gets this long once the state answers us. */
const graceMs = 500;

export interface LeaderSigns {
  /** since the leader was last known to be at work, in milliseconds */
  readonly silentMs: number;
  /** … as each other server that answers has it */
  readonly others: readonly number[];
  /**
   * Questions in a row that it did not answer. Two, since this server itself may have been paused while it waited for the
   * first. None: its agent answers, and what is silent is the state behind it, as it is for all while etcd elects.
   */
  readonly unanswered: number;
  /** for how long the state has answered this server without a break, in milliseconds */
  readonly steadyMs: number;
  /** of the leader, lately */
  readonly changes: number;
}

/** Returns how long a leader may be silent before it is replaced. It doubles with each recent leader change after the first. */
export function leaderTimeoutMs(changes: number): number {
  return backoffMs({ minMs: minLeaderTimeoutMs, maxMs: maxLeaderTimeoutMs }, Math.max(0, changes - 1));
}

/**
 * It takes two: who alone hears nothing has a broken link, not a dead leader. That a majority is there need not be asked
 * here; without one nobody becomes leader.
 */
export function mayTakeOver({ silentMs, others, unanswered, steadyMs, changes }: LeaderSigns): boolean {
  const least = leaderTimeoutMs(changes);
  if (silentMs < least || others.length === 0) return false;
  // The others ask at other moments.
  if (others.some((ms) => ms < least / 2)) return false;
  return unanswered === 0 ? steadyMs >= graceMs : unanswered > 1;
}
