// SPDX-License-Identifier: MPL-2.0
// Liveness of clients. Timers exist on the leader only; an expired one marks the node down (or disconnected).

import type { Clock, Random, Timer } from '#base';

export interface HeartbeatOptions {
  /** Shortest TTL a client gets. Milliseconds. */
  readonly minTtlMs: number;
  /** Heartbeats per second the cluster should cause: more nodes, longer TTLs. */
  readonly maxPerSecond: number;
  /** Added to the TTL before a node counts as lost. Milliseconds. */
  readonly graceMs: number;
  /** How long a node may be silent when leaders change meanwhile. Milliseconds. */
  readonly failoverTtlMs: number;
}

interface Awaited {
  readonly timer: Timer;
  /** on the monotonic clock */
  readonly dueMs: number;
  /** … since when it is silent; what it was before this leader's time is counted in */
  readonly heardMs: number;
}

/** A node as a new leader finds it. */
export interface LiveNode {
  readonly id: string;
  /** while others led */
  readonly silentMs: number;
}

export class Heartbeats {
  #options: HeartbeatOptions;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #onExpired: (nodeId: string) => void;
  readonly #timers = new Map<string, Awaited>();
  #enabled = false;

  constructor(
    options: HeartbeatOptions,
    deps: { clock: Clock; random: Random; onExpired: (nodeId: string) => void },
  ) {
    this.#options = options;
    this.#clock = deps.clock;
    this.#random = deps.random;
    this.#onExpired = deps.onExpired;
  }

  get active(): number {
    return this.#timers.size;
  }

  /** A heartbeat of this node is still in time. */
  awaits(nodeId: string): boolean {
    return this.#timers.has(nodeId);
  }

  /**
   * On a new leader every live node gets the long fail-over TTL first. Of that, its silence under earlier leaders is used up; what
   * remains is enough for one that lives.
   */
  enable(live: Iterable<LiveNode>): void {
    this.#enabled = true;
    const nodes = [...live];
    const { failoverTtlMs, graceMs } = this.#options;
    const leastMs = Math.min(failoverTtlMs, this.#longestTtlMs(nodes.length) + graceMs);
    for (const { id, silentMs } of nodes)
      this.#arm(id, Math.max(leastMs, failoverTtlMs - silentMs), silentMs);
  }

  /** Milliseconds by node id, of those that should have been heard by now. */
  overdue(): Record<string, number> {
    const nowMs = this.#clock.monotonicMs();
    const ttlMs = this.#longestTtlMs(this.#timers.size);
    const silent: Record<string, number> = {};
    for (const [id, { heardMs }] of this.#timers)
      if (nowMs - heardMs > ttlMs) silent[id] = Math.round(nowMs - heardMs);
    return silent;
  }

  #longestTtlMs(nodes: number): number {
    return 2 * this.#baseTtlMs(nodes);
  }

  #baseTtlMs(nodes: number): number {
    const { minTtlMs, maxPerSecond } = this.#options;
    return Math.max(minTtlMs, (nodes / maxPerSecond) * 1000);
  }

  /** For later heartbeats; a longer grace counts at once, also for what is awaited already. */
  configure(options: HeartbeatOptions): void {
    const moreMs = options.graceMs - this.#options.graceMs;
    this.#options = options;
    if (moreMs <= 0) return;
    const nowMs = this.#clock.monotonicMs();
    for (const [id, { dueMs, heardMs }] of [...this.#timers])
      this.#arm(id, Math.max(0, dueMs - nowMs) + moreMs, nowMs - heardMs);
  }

  disable(): void {
    this.#enabled = false;
    for (const { timer } of this.#timers.values()) timer.cancel();
    this.#timers.clear();
  }

  /** The node was heard. Returns the TTL to answer, in milliseconds: base plus up to as much again. */
  reset(nodeId: string): number {
    const base = this.#baseTtlMs(this.#timers.size);
    const ttlMs = base + this.#random.float() * base;
    if (this.#enabled) this.#arm(nodeId, ttlMs + this.#options.graceMs, 0);
    return ttlMs;
  }

  clear(nodeId: string): void {
    this.#timers.get(nodeId)?.timer.cancel();
    this.#timers.delete(nodeId);
  }

  #arm(nodeId: string, delayMs: number, silentMs: number): void {
    this.#timers.get(nodeId)?.timer.cancel();
    const timer = this.#clock.after(delayMs, () => {
      this.#timers.delete(nodeId);
      this.#onExpired(nodeId);
    });
    const nowMs = this.#clock.monotonicMs();
    this.#timers.set(nodeId, { timer, dueMs: nowMs + delayMs, heardMs: nowMs - silentMs });
  }
}
