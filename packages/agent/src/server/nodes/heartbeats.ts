// SPDX-License-Identifier: MPL-2.0
// Liveness of clients. Timers exist on the leader only; an expired one marks the node down (or disconnected).

import type { Clock, Random, Timer } from '#base';

/** Settings for client heartbeat TTLs. */
export interface HeartbeatOptions {
  /** Shortest TTL a client gets. Milliseconds. */
  readonly minTtlMs: number;
  /** Heartbeats per second the cluster should cause: more nodes, longer TTLs. */
  readonly maxPerSecond: number;
  /** Added to the TTL before a node counts as lost. Milliseconds. */
  readonly graceMs: number;
  /** How long a node may miss heartbeats across leader changes, in milliseconds. */
  readonly failoverTtlMs: number;
}

interface Awaited {
  readonly timer: Timer;
  /** on the monotonic clock */
  readonly dueMs: number;
  /** Time of the last heartbeat, including the silence under earlier leaders. */
  readonly lastHeartbeatMs: number;
}

/** A node whose heartbeat a new leader must start tracking. */
export interface LiveNode {
  readonly id: string;
  /** How long it was already silent under earlier leaders, in milliseconds. */
  readonly silentMs: number;
}

/** The leader's heartbeat timers, one per node. Calls `onExpired` when a node misses its TTL. */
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

  /** Whether the node's heartbeat timer is still running. */
  isTracking(nodeId: string): boolean {
    return this.#timers.has(nodeId);
  }

  /**
   * Starts the timers on a new leader. Each node gets the failover TTL minus its earlier silence, but at least enough time
   * for one regular heartbeat.
   */
  enable(live: Iterable<LiveNode>): void {
    this.#enabled = true;
    const nodes = [...live];
    const { failoverTtlMs, graceMs } = this.#options;
    const leastMs = Math.min(failoverTtlMs, this.#longestTtlMs(nodes.length) + graceMs);
    for (const { id, silentMs } of nodes)
      this.#arm(id, Math.max(leastMs, failoverTtlMs - silentMs), silentMs);
  }

  /** Returns the milliseconds since the last heartbeat of each overdue node. */
  overdue(): Record<string, number> {
    const nowMs = this.#clock.monotonicMs();
    const ttlMs = this.#longestTtlMs(this.#timers.size);
    const silent: Record<string, number> = {};
    for (const [id, { lastHeartbeatMs }] of this.#timers)
      if (nowMs - lastHeartbeatMs > ttlMs) silent[id] = Math.round(nowMs - lastHeartbeatMs);
    return silent;
  }

  #longestTtlMs(nodes: number): number {
    return 2 * this.#baseTtlMs(nodes);
  }

  #baseTtlMs(nodes: number): number {
    const { minTtlMs, maxPerSecond } = this.#options;
    return Math.max(minTtlMs, (nodes / maxPerSecond) * 1000);
  }

  /** Changes the settings. A longer grace period also extends running timers. */
  configure(options: HeartbeatOptions): void {
    const moreMs = options.graceMs - this.#options.graceMs;
    this.#options = options;
    if (moreMs <= 0) return;
    const nowMs = this.#clock.monotonicMs();
    for (const [id, { dueMs, lastHeartbeatMs }] of [...this.#timers])
      this.#arm(id, Math.max(0, dueMs - nowMs) + moreMs, nowMs - lastHeartbeatMs);
  }

  disable(): void {
    this.#enabled = false;
    for (const { timer } of this.#timers.values()) timer.cancel();
    this.#timers.clear();
  }

  /**
   * Records a heartbeat and returns the next TTL in milliseconds, between one and two times the base. A node whose agent
   * `awaitsReplacement` may stay silent for the failover TTL.
   */
  reset(nodeId: string, { awaitsReplacement = false } = {}): number {
    const { graceMs, failoverTtlMs } = this.#options;
    const base = this.#baseTtlMs(this.#timers.size);
    const ttlMs = base + this.#random.float() * base;
    if (this.#enabled) this.#arm(nodeId, Math.max(ttlMs + graceMs, awaitsReplacement ? failoverTtlMs : 0), 0);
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
    this.#timers.set(nodeId, { timer, dueMs: nowMs + delayMs, lastHeartbeatMs: nowMs - silentMs });
  }
}
