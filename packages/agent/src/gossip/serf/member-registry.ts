// SPDX-License-Identifier: MPL-2.0
// Serf's member registry: tracks which members left gracefully and which failed, and when to remove them.

import { boundedCache } from '#base';
import type { Member, MemberChange, MemberStatus } from '../membership.ts';
import type { Peer } from '../swim/peer.ts';
import type { TimerQueue } from '../swim/timer-queue.ts';
import type { LamportClock } from './lamport-clock.ts';
import type { JoinIntent, LeaveIntent } from './serf-messages.ts';
import { decodeTags } from './tags.ts';

/** How long an intent about a member that is not known yet is buffered, in milliseconds. */
const intentTtlMs = 5 * 60_000;
/**
 * Maximum number of join and leave intents buffered for gossip members that are not known yet. The oldest are dropped
 * first.
 */
const maxIntents = 4096;
const reapIntervalMs = 15_000;

/** The local member's name, and how long Serf's member list keeps failed and departed members. */
export interface MemberRegistryOptions {
  readonly self: string;
  /** how long a failed member is remembered, in milliseconds */
  readonly keepFailedMs: number;
  /** How long a member that left is remembered, in milliseconds. */
  readonly keepLeftMs: number;
}

interface Entry {
  member: Member;
  /** time of the last intent about it */
  statusTime: number;
  /** when it failed or left */
  goneMs: number;
  /** is to be forgotten as soon as it has left */
  prune: boolean;
}

interface Intent {
  readonly kind: 'join' | 'leave';
  readonly time: number;
  readonly atMs: number;
}

/** Serf's list of members: applies join and leave intents, and reaps failed and departed members. */
export class MemberRegistry {
  readonly #options: MemberRegistryOptions;
  readonly #timers: TimerQueue;
  readonly #clock: LamportClock;
  readonly #onChange: (change: MemberChange) => void;
  readonly #entries = new Map<string, Entry>();
  readonly #intents = boundedCache<Intent>(maxIntents);
  #reaping = false;

  constructor(
    options: MemberRegistryOptions,
    deps: { timers: TimerQueue; clock: LamportClock; onChange: (change: MemberChange) => void },
  ) {
    this.#options = options;
    this.#timers = deps.timers;
    this.#clock = deps.clock;
    this.#onChange = deps.onChange;
  }

  get(name: string): Member | undefined {
    return this.#entries.get(name)?.member;
  }

  /** Time of the last intent about this member. */
  statusTime(name: string): number {
    return this.#entries.get(name)?.statusTime ?? 0;
  }

  all(): Member[] {
    return [...this.#entries.values()].map((entry) => entry.member);
  }

  joined(peer: Peer): void {
    const known = this.#entries.get(peer.name);
    const intent = known ? undefined : this.#takeIntent(peer.name);
    const member = memberOf(peer, intent?.kind === 'leave' ? 'leaving' : 'alive');
    this.#entries.set(peer.name, {
      member,
      statusTime: known?.statusTime ?? intent?.time ?? 0,
      goneMs: 0,
      prune: false,
    });
    this.#onChange({ kind: 'join', member });
  }

  updated(peer: Peer): void {
    const entry = this.#entries.get(peer.name);
    if (!entry) return;
    entry.member = memberOf(peer, entry.member.status);
    this.#onChange({ kind: 'update', member: entry.member });
  }

  /** Marks a member as left if it announced that through Serf or SWIM, and otherwise as failed. */
  gone(peer: Peer): void {
    const entry = this.#entries.get(peer.name);
    if (!entry) return;
    const { status } = entry.member;
    if (status === 'leaving' || (status === 'alive' && peer.state === 'left')) this.#end(entry, 'left');
    else if (status === 'alive') this.#end(entry, 'failed');
    if (entry.prune && entry.member.status === 'left') this.#forget(entry);
  }

  /** Applies a join intent. Returns true if it is new and should be rebroadcast. */
  joinIntent({ LTime: time, Node: name }: JoinIntent): boolean {
    if (!this.#clock.isPlausible(time)) return false;
    this.#clock.witness(time);
    const entry = this.#entries.get(name);
    if (!entry) return this.#keepIntent(name, { kind: 'join', time });
    if (time <= entry.statusTime) return false;
    entry.statusTime = time;
    if (entry.member.status === 'leaving') entry.member = { ...entry.member, status: 'alive' };
    return true;
  }

  /** Applies a leave intent. Returns true if it is new and should be rebroadcast. */
  leaveIntent({ LTime: time, Node: name, Prune: prune }: LeaveIntent): boolean {
    if (!this.#clock.isPlausible(time)) return false;
    this.#clock.witness(time);
    const entry = this.#entries.get(name);
    if (!entry) return this.#keepIntent(name, { kind: 'leave', time });
    if (time <= entry.statusTime) return false;
    entry.statusTime = time;
    const { status } = entry.member;
    if (status === 'alive') entry.member = { ...entry.member, status: 'leaving' };
    else if (status === 'failed') this.#end(entry, 'left');
    entry.prune ||= prune;
    if (prune && entry.member.status === 'left') this.#forget(entry);
    return true;
  }

  /** Returns the status times and departed members to send in a push/pull exchange. */
  state(): { readonly times: Record<string, number>; readonly left: string[] } {
    const times: Record<string, number> = {};
    const left: string[] = [];
    for (const [name, entry] of this.#entries) {
      times[name] = entry.statusTime;
      if (entry.member.status === 'left') left.push(name);
    }
    return { times, left };
  }

  #end(entry: Entry, status: 'left' | 'failed'): void {
    entry.member = { ...entry.member, status };
    entry.goneMs = this.#timers.nowMs;
    this.#onChange({ kind: status === 'left' ? 'leave' : 'failed', member: entry.member });
    this.#reapLater();
  }

  #forget(entry: Entry): void {
    this.#entries.delete(entry.member.name);
    this.#onChange({ kind: 'reap', member: entry.member });
  }

  #reapLater(): void {
    if (this.#reaping) return;
    this.#reaping = true;
    this.#timers.after(reapIntervalMs, () => {
      this.#reaping = false;
      this.#reap();
    });
  }

  #reap(): void {
    const { keepFailedMs, keepLeftMs } = this.#options;
    const now = this.#timers.nowMs;
    let waiting = false;
    for (const entry of [...this.#entries.values()]) {
      const { status } = entry.member;
      if (status !== 'failed' && status !== 'left') continue;
      const keepMs = status === 'failed' ? keepFailedMs : keepLeftMs;
      if (now - entry.goneMs > keepMs) this.#forget(entry);
      else waiting = true;
    }
    if (waiting) this.#reapLater();
  }

  #keepIntent(name: string, intent: { kind: Intent['kind']; time: number }): boolean {
    const now = this.#timers.nowMs;
    const known = this.#intents.peek(name);
    if (known && now - known.atMs <= intentTtlMs && intent.time <= known.time) return false;
    this.#intents.set(name, { ...intent, atMs: now });
    return true;
  }

  #takeIntent(name: string): Intent | undefined {
    const intent = this.#intents.peek(name);
    this.#intents.delete(name);
    return intent && this.#timers.nowMs - intent.atMs <= intentTtlMs ? intent : undefined;
  }
}

/** Converts a SWIM peer to a Serf member with the given status. */
export function memberOf(peer: Peer, status: MemberStatus): Member {
  const version = (at: number): number => peer.versions[at] ?? 0;
  return {
    name: peer.name,
    address: peer.address.host,
    port: peer.address.port,
    tags: decodeTags(peer.meta),
    status,
    protocol: { min: version(0), max: version(1), current: version(2) },
    delegate: { min: version(3), max: version(4), current: version(5) },
  };
}
