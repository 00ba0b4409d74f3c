// SPDX-License-Identifier: MPL-2.0
// Serf on top of SWIM: intents to join and leave, tags, events, queries. No sockets, no clock: see Swim.

import type { Logger, Random } from '#base';
import type { Address } from '../codec/address.ts';
import { PacketError } from '../codec/packet-error.ts';
import type { PushPullState } from '../codec/push-pull.ts';
import type { Member, MemberChange } from '../membership.ts';
import { type BroadcastBudget, BroadcastQueue } from '../swim/broadcast-queue.ts';
import type { Peer } from '../swim/peer.ts';
import { Swim, type SwimDelegate, type SwimOutput } from '../swim/swim.ts';
import { TimerQueue } from '../swim/timer-queue.ts';
import type { SwimTiming } from '../swim/timing.ts';
import { Coordinates } from './coordinates.ts';
import { LamportClock } from './lamport-clock.ts';
import { MemberRegistry } from './member-registry.ts';
import type { QueryOptions } from './queries.ts';
import { type KeyRequest, QueryHandler } from './query-handler.ts';
import { Reconnector } from './reconnector.ts';
import { decodeSerf, encodeSerf, serfType } from './serf-messages.ts';
import { decodeTags, encodeTags, type Tags } from './tags.ts';
import { type UserEvent, UserEvents } from './user-events.ts';

/** Maximum number of queued Serf broadcasts of each kind. Beyond it, those sent most often are dropped. */
const maxQueuedMessages = 4096;
/** Minimum, maximum and current protocol versions of memberlist, then of Serf. They match Nomad's servers. */
const versions = Buffer.from([1, 5, 2, 2, 5, 4]);

/**
 * The local member's name, address and tags, and the protocol timing, with which the Serf gossip state machine starts.
 */
export interface SerfOptions {
  readonly name: string;
  readonly address: Address;
  readonly tags: Tags;
  /** higher than at the last start: the Unix time in seconds */
  readonly incarnation: number;
  readonly timing: SwimTiming;
  readonly keepFailedMs: number;
  readonly keepLeftMs: number;
  /** bytes that the transport adds to each packet */
  readonly overheadBytes: number;
}

/**
 * The randomness, logger and callbacks of the Serf gossip state machine, such as those that admit members and report
 * changes.
 */
export interface SerfDependencies {
  readonly random: Random;
  readonly log: Logger;
  readonly onChange: (change: MemberChange) => void;
  /** Returns why a member must be rejected, or undefined to admit it. */
  readonly refuses: (name: string, tags: Tags) => string | undefined;
  /** Whether a member is provisional, because its tags are incomplete. */
  readonly onTrial: (tags: Tags) => boolean;
  readonly onKeyRequest: (request: KeyRequest) => void;
  readonly onEvent: (event: UserEvent) => void;
  readonly onFault: (error: PacketError) => void;
}

/** The Serf state machine: graceful joins and leaves, tags, events and queries on top of SWIM. It performs no I/O. */
export class Serf {
  readonly swim: Swim;
  readonly #deps: SerfDependencies;
  readonly #timers = new TimerQueue();
  readonly #clock = new LamportClock();
  readonly #registry: MemberRegistry;
  readonly #intents = new BroadcastQueue(maxQueuedMessages);
  readonly #coordinates: Coordinates;
  readonly #queryHandler: QueryHandler;
  readonly #events: UserEvents;
  #tags: Tags;
  #leaving = false;
  /** it has heard from another member since its start */
  #hasMet = false;

  /** @param nowMs of the clock by which `advance` is called */
  constructor(options: SerfOptions, deps: SerfDependencies, nowMs: number) {
    this.#deps = deps;
    this.#tags = options.tags;
    const { random, log } = deps;
    const timers = this.#timers;
    timers.advance(nowMs);
    this.#coordinates = new Coordinates(random);
    const reconnector = new Reconnector({ timers, random, members: () => this.members() }, (to) =>
      this.swim.exchangeWith(to),
    );
    this.#registry = new MemberRegistry(
      { self: options.name, keepFailedMs: options.keepFailedMs, keepLeftMs: options.keepLeftMs },
      {
        timers,
        clock: this.#clock,
        onChange: (change) => {
          if (change.kind === 'failed') reconnector.wake();
          if (change.kind === 'reap') this.#coordinates.forget(change.member.name);
          deps.onChange(change);
        },
      },
    );
    this.#events = new UserEvents(maxQueuedMessages, deps.onEvent);
    this.swim = new Swim(
      {
        self: {
          name: options.name,
          address: options.address,
          meta: encodeTags(options.tags),
          versions,
          incarnation: options.incarnation,
        },
        timing: options.timing,
        overheadBytes: options.overheadBytes,
      },
      { random, log, timers, delegate: this.#delegate(), onFault: deps.onFault },
    );
    this.#queryHandler = new QueryHandler({
      timers,
      random,
      maxQueued: maxQueuedMessages,
      swim: this.swim,
      tags: () => this.#tags,
      member: (name) => this.#registry.get(name),
      onKeyRequest: deps.onKeyRequest,
    });
    this.#registry.joined(this.swim.table.self);
  }

  members(): Member[] {
    return this.#registry.all();
  }

  member(name: string): Member | undefined {
    return this.#registry.get(name);
  }

  get tags(): Tags {
    return this.#tags;
  }

  /** Advances the time and runs the timers that are due. */
  advance(nowMs: number): void {
    this.#timers.advance(nowMs);
  }

  /** Returns the I/O requests since the last call. */
  outputs(): readonly SwimOutput[] {
    return this.swim.outputs();
  }

  /** Returns when `advance` must be called next, or undefined if no timer is pending. */
  nextMs(): number | undefined {
    return this.#timers.nextMs();
  }

  setTags(tags: Tags): void {
    const meta = encodeTags(tags);
    this.#tags = tags;
    this.swim.table.setMeta(meta);
  }

  /** Returns why a joining pool must be rejected, or undefined if all of its live members are admitted. */
  refuses({ nodes }: PushPullState): string | undefined {
    for (const node of nodes) {
      if (node.Name === this.swim.table.self.name || node.State > 1) continue;
      const refusal = this.#deps.refuses(node.Name, decodeTags(Buffer.from(node.Meta ?? [])));
      if (refusal !== undefined) return `member ${JSON.stringify(node.Name)}: ${refusal}`;
    }
    return undefined;
  }

  /** After a first exchange: the others hear that this member is here. */
  announceJoin(): void {
    this.swim.table.announce();
    const time = this.#clock.time;
    this.#clock.witness(time);
    const intent = { LTime: time, Node: this.swim.table.self.name };
    this.#registry.joinIntent(intent);
    this.#intents.add(encodeSerf('join', intent));
  }

  /** Broadcasts this member's leave intent. `onBroadcast` is called when it has been sent often enough. */
  announceLeave(onBroadcast: () => void): void {
    this.#leaving = true;
    this.#sendLeave({ name: this.swim.table.self.name, prune: false, onBroadcast });
  }

  /** A failed member counts as left. */
  forceLeave(name: string, options: { readonly prune: boolean; readonly onBroadcast: () => void }): void {
    this.#sendLeave({ name, ...options });
  }

  #sendLeave({ name, prune, onBroadcast }: { name: string; prune: boolean; onBroadcast: () => void }): void {
    const intent = { LTime: this.#clock.next(), Node: name, Prune: prune };
    this.#registry.leaveIntent(intent);
    this.#intents.add(encodeSerf('leave', intent), { onSent: onBroadcast });
  }

  /** @returns a function that waits for no more answers */
  query(options: QueryOptions): () => void {
    return this.#queryHandler.ask(options);
  }

  #delegate(): SwimDelegate {
    return {
      refuses: (name, meta) => this.#deps.refuses(name, decodeTags(meta)),
      onTrial: (meta) => this.#deps.onTrial(decodeTags(meta)),
      isSameMember: (meta, other) => {
        const { id = '' } = decodeTags(meta);
        return id !== '' && id === decodeTags(other)['id'];
      },
      joined: (peer: Peer) => this.#registry.joined(peer),
      updated: (peer: Peer) => this.#registry.updated(peer),
      gone: (peer: Peer) => this.#registry.gone(peer),
      received: (message, from) => this.#received(message, from),
      takeBroadcasts: (budget) => this.#takeBroadcasts(budget),
      queued: () => this.#intents.length + this.#queryHandler.queue.length + this.#events.queue.length,
      localState: () => this.#localState(),
      mergeState: (state) => this.#mergeState(state),
      ackPayload: () => this.#coordinates.payload(),
      answered: (peer, answer) => this.#coordinates.observe(peer.name, answer),
    };
  }

  #takeBroadcasts(budget: BroadcastBudget): Buffer[] {
    const out: Buffer[] = [];
    let room = budget.bytes;
    for (const queue of [this.#intents, this.#queryHandler.queue, this.#events.queue]) {
      if (queue.length === 0 || out.length >= budget.messages) continue;
      const taken = queue.take({ ...budget, bytes: room, messages: budget.messages - out.length });
      for (const message of taken) room -= message.length + budget.overhead;
      out.push(...taken);
    }
    return out;
  }

  #received(message: Buffer, from: Address): void {
    try {
      this.#handle(message, from);
    } catch (error) {
      if (!(error instanceof PacketError)) throw error;
      this.#deps.onFault(error);
    }
  }

  #handle(message: Buffer, from: Address): void {
    switch (message[0]) {
      case serfType.leave:
        this.#onLeave(message);
        break;
      case serfType.join:
        if (this.#registry.joinIntent(decodeSerf('join', message))) this.#intents.add(message);
        break;
      case serfType.userEvent:
        this.#events.receive(message);
        break;
      case serfType.query:
        this.#queryHandler.onQuery(message);
        break;
      case serfType.queryResponse:
        this.#queryHandler.onResponse(decodeSerf('queryResponse', message));
        break;
      case serfType.relay:
        this.#queryHandler.onRelay(message, from);
        break;
      default:
        throw new PacketError('type', `message of Serf's type ${message[0]}`);
    }
  }

  #onLeave(message: Buffer): void {
    const intent = decodeSerf('leave', message);
    if (intent.Node === this.swim.table.self.name && !this.#leaving) {
      // Refute a leave intent about this member.
      if (!this.#clock.isPlausible(intent.LTime) || intent.LTime <= this.#registry.statusTime(intent.Node))
        return;
      this.#clock.witness(intent.LTime);
      this.announceJoin();
      return;
    }
    if (this.#registry.leaveIntent(intent)) this.#intents.add(message);
  }

  #localState(): Buffer {
    const { times, left } = this.#registry.state();
    return encodeSerf('pushPull', {
      LTime: this.#clock.time,
      StatusLTimes: times,
      LeftMembers: left,
      EventLTime: this.#events.clock.time,
      Events: null,
      QueryLTime: this.#queryHandler.clock.time,
    });
  }

  #mergeState(state: Buffer): void {
    // Members of memberlist alone have none.
    if (state.length === 0) return;
    // Only the first merge discards older events and queries. During a later join, recent ones may still be in flight.
    const isFirst = !this.#hasMet;
    this.#hasMet = true;
    const remote = decodeSerf('pushPull', state);
    if (remote.LTime > 0) this.#clock.witness(remote.LTime - 1);
    this.#events.mergeClock(remote.EventLTime, isFirst);
    this.#queryHandler.mergeClock(remote.QueryLTime, isFirst);
    const left = new Set(remote.LeftMembers);
    const times = Object.entries(remote.StatusLTimes ?? {});
    for (const [name, time] of times) {
      if (left.has(name)) this.#onLeave(encodeSerf('leave', { LTime: time + 1, Node: name, Prune: false }));
    }
    for (const [name, time] of times) {
      if (!left.has(name)) this.#registry.joinIntent({ LTime: time, Node: name });
    }
    for (const group of remote.Events ?? []) if (group && !isFirst) this.#events.merge(group);
  }
}
