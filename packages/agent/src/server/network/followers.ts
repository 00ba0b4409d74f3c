// SPDX-License-Identifier: MPL-2.0
// Tracks how far the nodes that follow the cluster network at this server have come. A node asks for more changes only
// after it has applied the last ones, so each query confirms its cursor.

import type { NetworkCursor, NetworkDelta } from '@serai/api';
import { type Clock, Notifier } from '#base';

/** Timeout in milliseconds for a node to apply a change of the cluster network. After it, this server stops waiting. */
const applyTimeoutMs = 10_000;
/** Milliseconds for which a starting task waits for other nodes to learn its address. */
export const briefWaitMs = 1_000;
/** Interval in milliseconds at which a wait looks for nodes that ran out of time. */
const recheckMs = 250;

interface Follower {
  readonly cursor: NetworkCursor;
  /** The topics of its reply, which may be more than it has applied. */
  topics: readonly string[];
  /** When its query ended, on the monotonic clock. Undefined while it waits. */
  answeredMs?: number;
}

/** The latest query of each node that follows the cluster network at this server. */
export class Followers {
  readonly #clock: Clock;
  readonly #nodes = new Map<string, Follower>();
  readonly #asked = new Notifier();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs a node's query. */
  async serve(
    nodeId: string,
    cursor: NetworkCursor,
    query: () => Promise<NetworkDelta>,
  ): Promise<NetworkDelta> {
    const follower: Follower = { cursor, topics: cursor.Topics ?? [] };
    this.#nodes.set(nodeId, follower);
    this.#asked.notify();
    try {
      const delta = await query();
      follower.topics = delta.Cursor.Topics ?? [];
      return delta;
    } finally {
      follower.answeredMs = this.#clock.monotonicMs();
    }
  }

  forget(nodeId: string): void {
    this.#nodes.delete(nodeId);
  }

  /**
   * Waits until each node with this topic has applied it up to an index, or has died or moved to another server. Given
   * some `nodeIds`, it waits only briefly for those. Returns the nodes that have applied it.
   */
  async untilApplied(
    topic: string,
    index: number,
    signal: AbortSignal,
    nodeIds: readonly string[],
  ): Promise<string[]> {
    const clock = this.#clock;
    const hasApplied = (nodeId: string): boolean => {
      const { cursor } = this.#nodes.get(nodeId) ?? {};
      return cursor?.Topics?.includes(topic) === true && cursor.Index >= index;
    };
    const isBehind = (nodeId: string): boolean => {
      const { topics, answeredMs = Number.POSITIVE_INFINITY } = this.#nodes.get(nodeId) ?? {};
      if (!topics?.includes(topic) || hasApplied(nodeId)) return false;
      return clock.monotonicMs() - answeredMs < applyTimeoutMs;
    };
    const [awaited, waitMs] =
      nodeIds.length > 0 ? [nodeIds, briefWaitMs] : [[...this.#nodes.keys()], applyTimeoutMs];
    const endMs = clock.monotonicMs() + waitMs;
    for (const nodeId of awaited)
      while (isBehind(nodeId) && clock.monotonicMs() < endMs)
        await Notifier.anyWithin([this.#asked], recheckMs, { clock, signal });
    return awaited.filter(hasApplied);
  }
}
