// SPDX-License-Identifier: MPL-2.0
// Liveness of clients. Timers exist on the leader only; an expired one marks the node down (or disconnected). How long a
// node may be silent depends on the evidence: docs/adr/0021-machines.md.

import type { Clock, Random, Timer } from '#base';
import { ResponsiveTime } from './responsive-time.ts';

/** Settings for client heartbeat TTLs. */
export interface HeartbeatOptions {
  /** Shortest TTL a client gets. Milliseconds. */
  readonly minTtlMs: number;
  /** Heartbeats per second the cluster should cause: more nodes, longer TTLs. */
  readonly maxPerSecond: number;
  /** Added to the TTL before a node counts as lost. Milliseconds. */
  readonly graceMs: number;
  /** How long a node may be silent after a leader change or an announced restart, in milliseconds. 0: automatic. */
  readonly failoverTtlMs: number;
}

/** How long a node may be silent while its agent is probably restarting, in milliseconds. */
export const restartGraceMs = 120_000;
/** The failover TTL of Nomad's clients, in milliseconds. */
const nomadFailoverMs = 300_000;
/** How long a new leader's schedulers wait to hear from all nodes, in milliseconds. */
const rollCallMs = 3_000;
/** How many heartbeats a server's own node sends in the time of a client's one. */
const serverBeats = 4;
/** Delay before a node's expiry is checked again while one of its calls is being served, in milliseconds. */
const recheckMs = 1_000;
/** Interval between the checks for a stall of this process, in milliseconds: the usual one, and the longest. */
const stallCheckMs = { usual: 1_000, alone: 5_000 };

interface Awaited {
  readonly timer: Timer;
  /** In responsive time. */
  readonly dueMs: number;
  /** Time of the last heartbeat, including the silence under earlier leaders. */
  readonly lastHeartbeatMs: number;
}

/** What decides how long a node may be silent. `server`: its agent is also a server. `nomad`: it is slow to reconnect. */
export type NodeKind = 'client' | 'server' | 'restarting' | 'nomad';

/** A node whose heartbeat a new leader must start tracking. */
export interface LiveNode {
  readonly id: string;
  /** How long it was already silent under earlier leaders, in milliseconds. */
  readonly silentMs: number;
  /** Defaults to `client`. */
  readonly kind?: NodeKind;
}

/** Why a node that is not down gets no allocations. `unheard`: it has not responded to this leader yet. */
type Absence = 'unheard' | 'restarting' | 'unreachable';

/** The clock, random source and callbacks of the leader's heartbeat timers. */
interface HeartbeatsDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly onExpired: (nodeId: string) => void;
  /** Called when an absent node can get allocations again. */
  readonly onPresent?: (nodeId: string) => void;
}

/** The leader's heartbeat timers, one per node. Calls `onExpired` when a node misses its TTL. */
export class Heartbeats {
  #options: HeartbeatOptions;
  readonly #deps: HeartbeatsDependencies;
  readonly #time: ResponsiveTime;
  readonly #startedMs: number;
  readonly #timers = new Map<string, Awaited>();
  readonly #absent = new Map<string, Absence>();
  /** Since when a node's machine has failed every probe. Infinity once a heartbeat has shown that the probes are wrong. */
  readonly #unreachableSinceMs = new Map<string, number>();
  /** The number of each node's calls that are waiting for a write. */
  readonly #serving = new Map<string, number>();
  #rollCall: { readonly missing: Set<string>; readonly over: Promise<void>; end(): void } | undefined;
  #enabled = false;

  constructor(options: HeartbeatOptions, dependencies: HeartbeatsDependencies) {
    this.#options = options;
    this.#deps = dependencies;
    this.#time = new ResponsiveTime(dependencies.clock);
    this.#startedMs = dependencies.clock.monotonicMs();
  }

  get active(): number {
    return this.#timers.size;
  }

  /** The nodes that must not get new allocations although they are not down. */
  get absent(): Pick<ReadonlySet<string>, 'has'> {
    return this.#absent;
  }

  /** The nodes that have not responded to this leader yet. */
  get unheard(): string[] {
    return [...this.#absent].flatMap(([id, why]) => (why === 'unheard' ? [id] : []));
  }

  /** Whether a node may soon get allocations again, because it is only unheard or its agent is restarting. */
  get expectsNode(): boolean {
    return this.#absent.values().some((why) => why !== 'unreachable');
  }

  /** Whether the schedulers are still waiting for nodes to respond to a new leader. */
  get isCallingRoll(): boolean {
    return this.#rollCall !== undefined;
  }

  /** Resolves once every node has responded to this leader, or has had a few seconds to do so. */
  async afterRollCall(): Promise<void> {
    while (this.#rollCall) await this.#rollCall.over;
  }

  /** Whether the node's heartbeat timer is still running. */
  isTracking(nodeId: string): boolean {
    return this.#timers.has(nodeId);
  }

  /**
   * Notices a stall of this process, and returns the milliseconds within which it must be called again. A server that
   * `isAlone` with its own node stalls together with it, so only stalls that could use up the grace period matter.
   */
  tick({ isAlone = false } = {}): number {
    const { usual, alone } = stallCheckMs;
    const nextMs = isAlone ? Math.max(usual, Math.min(alone, this.#options.graceMs / 2)) : usual;
    this.#time.tick(nextMs);
    return nextMs;
  }

  /**
   * Starts the timers on a new leader or after a restore. Each node gets its failover wait minus its earlier silence, but
   * at least enough time for one regular heartbeat.
   */
  enable(live: Iterable<LiveNode>, { isRestored = false } = {}): void {
    this.#enabled = true;
    const nodes = [...live];
    const regularMs = this.#longestTtlMs(nodes.length) + this.#options.graceMs;
    for (const { id, silentMs, kind = 'client' } of nodes) {
      const waitMs = this.#options.failoverTtlMs || Math.max(regularMs, this.#patienceMs(kind, isRestored));
      this.#arm(id, Math.max(Math.min(waitMs, regularMs), waitMs - silentMs), silentMs);
      this.#absent.set(id, kind === 'restarting' ? 'restarting' : 'unheard');
    }
    this.#callRoll();
  }

  /** Returns how long a new leader waits for a node if that is longer than for a regular heartbeat. */
  #patienceMs(kind: NodeKind, isRestored: boolean): number {
    if (kind === 'nomad') return nomadFailoverMs;
    if (isRestored) return 0;
    // If this server has just started, the machines may all be booting.
    if (kind === 'client') return restartGraceMs - (this.#deps.clock.monotonicMs() - this.#startedMs);
    // A server's machine is probed, so this applies only while it is up and its tasks are probably running.
    return restartGraceMs;
  }

  #callRoll(): void {
    this.#rollCall?.end();
    const missing = new Set(this.unheard);
    if (missing.size === 0) return;
    const { promise: over, resolve } = Promise.withResolvers<void>();
    const end = (): void => {
      timer.cancel();
      this.#rollCall = undefined;
      resolve();
    };
    const timer = this.#deps.clock.after(rollCallMs, end);
    this.#rollCall = { missing, over, end };
  }

  /** Returns the milliseconds since the last heartbeat of each overdue node. */
  overdue(): Record<string, number> {
    const nowMs = this.#time.nowMs();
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
    const nowMs = this.#time.nowMs();
    for (const [id, { dueMs, lastHeartbeatMs }] of [...this.#timers])
      this.#arm(id, Math.max(0, dueMs - nowMs) + moreMs, nowMs - lastHeartbeatMs);
  }

  disable(): void {
    this.#enabled = false;
    for (const { timer } of this.#timers.values()) timer.cancel();
    for (const each of [this.#timers, this.#absent, this.#unreachableSinceMs]) each.clear();
    this.#rollCall?.end();
    this.#time.pause();
  }

  /**
   * Records a heartbeat and returns the next TTL in milliseconds, between one and two times the base. A `server` gets a
   * shorter one without an earlier deadline. A `nomad` node is one whose agent is about to be replaced.
   */
  reset(nodeId: string, kind: NodeKind = 'client'): number {
    const { graceMs, failoverTtlMs, minTtlMs } = this.#options;
    const base = this.#baseTtlMs(this.#timers.size);
    const factor = 1 + this.#deps.random.float();
    const ttlMs = base * factor;
    if (this.#enabled) {
      const expectedMs = { client: 0, server: 0, restarting: restartGraceMs, nomad: nomadFailoverMs }[kind];
      this.#arm(nodeId, Math.max(ttlMs + graceMs, expectedMs && (failoverTtlMs || expectedMs)), 0);
      this.#distrustProbes(nodeId);
      if (kind === 'restarting') this.#absent.set(nodeId, 'restarting');
      else this.#present(nodeId);
    }
    return kind === 'server' ? Math.min(ttlMs, Math.max(1_000, (minTtlMs * factor) / serverBeats)) : ttlMs;
  }

  /** Restarts the timer of a node that has expired but is not marked down. */
  watchAgain(nodeId: string): void {
    if (!this.#enabled) return;
    this.#arm(nodeId, this.#longestTtlMs(this.#timers.size) + this.#options.graceMs, 0);
    this.#distrustProbes(nodeId);
  }

  /** Records a sign of life other than a heartbeat, so that a new leader can place allocations on the node. */
  heard(nodeId: string): void {
    if (this.#absent.get(nodeId) === 'unheard') this.#present(nodeId);
  }

  /** Runs a write for a node's call. The node does not expire meanwhile, because it sends no heartbeat while it waits. */
  async whileServing<T>(nodeId: string, work: () => Promise<T>): Promise<T> {
    this.#serving.set(nodeId, (this.#serving.get(nodeId) ?? 0) + 1);
    try {
      return await work();
    } finally {
      const left = (this.#serving.get(nodeId) ?? 1) - 1;
      if (left > 0) this.#serving.set(nodeId, left);
      else this.#serving.delete(nodeId);
    }
  }

  /**
   * Records whether the kernel of a node's machine responded to a probe. The node expires early once it has neither
   * responded nor sent a heartbeat for the grace period.
   */
  probed(nodeId: string, responds: boolean): void {
    if (!this.#timers.has(nodeId)) return;
    const absence = this.#absent.get(nodeId);
    if (responds) {
      if (this.#unreachableSinceMs.delete(nodeId) && absence === 'unreachable') this.#present(nodeId);
      return;
    }
    const nowMs = this.#time.nowMs();
    const sinceMs = this.#unreachableSinceMs.get(nodeId) ?? nowMs;
    if (sinceMs > nowMs) return;
    this.#unreachableSinceMs.set(nodeId, sinceMs);
    if (absence === undefined) this.#absent.set(nodeId, 'unreachable');
    const { graceMs, minTtlMs, failoverTtlMs } = this.#options;
    const isConfigured = failoverTtlMs > 0 && (absence === 'unheard' || absence === 'restarting');
    if (isConfigured || nowMs - sinceMs < Math.max(graceMs, minTtlMs)) return;
    if (this.#time.recoveryMs() === 0) this.#expire(nodeId);
  }

  clear(nodeId: string): void {
    this.#timers.get(nodeId)?.timer.cancel();
    for (const each of [this.#timers, this.#absent, this.#unreachableSinceMs]) each.delete(nodeId);
    this.#answered(nodeId);
  }

  #distrustProbes(nodeId: string): void {
    if (this.#unreachableSinceMs.has(nodeId)) this.#unreachableSinceMs.set(nodeId, Number.POSITIVE_INFINITY);
  }

  #present(nodeId: string): void {
    if (!this.#absent.delete(nodeId)) return;
    this.#answered(nodeId);
    this.#deps.onPresent?.(nodeId);
  }

  #answered(nodeId: string): void {
    this.#rollCall?.missing.delete(nodeId);
    if (this.#rollCall?.missing.size === 0) this.#rollCall.end();
  }

  #arm(nodeId: string, delayMs: number, silentMs: number): void {
    this.#timers.get(nodeId)?.timer.cancel();
    const nowMs = this.#time.nowMs();
    const timer = this.#deps.clock.after(delayMs, () => this.#onDue(nodeId));
    this.#timers.set(nodeId, { timer, dueMs: nowMs + delayMs, lastHeartbeatMs: nowMs - silentMs });
  }

  #onDue(nodeId: string): void {
    const awaited = this.#timers.get(nodeId);
    if (!awaited) return;
    const nowMs = this.#time.nowMs();
    const servingMs = this.#serving.has(nodeId) ? recheckMs : 0;
    const leftMs = Math.max(awaited.dueMs - nowMs, this.#time.recoveryMs(), servingMs);
    if (leftMs >= 1) this.#arm(nodeId, leftMs, nowMs - awaited.lastHeartbeatMs);
    else this.#expire(nodeId);
  }

  #expire(nodeId: string): void {
    this.#timers.get(nodeId)?.timer.cancel();
    this.#timers.delete(nodeId);
    this.#deps.onExpired(nodeId);
  }
}
