// SPDX-License-Identifier: MPL-2.0
// The SWIM protocol as memberlist implements it, without sockets or clocks: it takes packets and the time, and returns
// I/O requests.

import type { Logger, Random } from '#base';
import type { Address } from '../codec/address.ts';
import { type Message, messageType, withType } from '../codec/messages.ts';
import { compoundHeaderBytes, compoundPartBytes, packMessages, readPacket } from '../codec/packet.ts';
import type { PacketError } from '../codec/packet-error.ts';
import { decodeExchange, encodeExchange, type PushPullState } from '../codec/push-pull.ts';
import { type BroadcastBudget, BroadcastQueue } from './broadcast-queue.ts';
import { LocalHealth } from './health.ts';
import { isAliveOrSuspect, type Peer } from './peer.ts';
import { type PeerListener, PeerTable, type SelfDescription } from './peer-table.ts';
import { Prober } from './prober.ts';
import type { TimerQueue } from './timer-queue.ts';
import { pushPullDelayMs, retransmitLimit, type SwimTiming } from './timing.ts';

/**
 * Maximum number of queued membership broadcasts, with at most one per member. Beyond it, those sent most often are
 * dropped.
 */
const maxQueuedBroadcasts = 16_384;
/** Maximum number of broadcasts piggybacked on one gossip packet. The rest waits for later packets. */
const maxPiggybacked = 64;
/** A user message has a type byte of its own. */
const userPartBytes = compoundPartBytes + 1;

/** An I/O request from the SWIM state machine: send a packet, ping over TCP or run a push/pull exchange. */
export type SwimOutput =
  | { readonly kind: 'packet'; readonly to: Address; readonly content: Buffer }
  /** a ping over TCP; an answer goes to `streamAnswered` */
  | {
      readonly kind: 'stream-ping';
      readonly to: Address;
      readonly node: string;
      readonly seqNo: number;
      readonly timeoutMs: number;
    }
  /** a full exchange over TCP: `localState` there, `merge` back */
  | { readonly kind: 'exchange'; readonly to: Address };

/**
 * The callbacks through which the gossip failure detector (SWIM) hands Serf its messages and membership changes, and
 * collects Serf's broadcasts and state to send.
 */
export interface SwimDelegate extends PeerListener {
  /** a message of the layer above */
  received(message: Buffer, from: Address): void;
  /** its news for a packet */
  takeBroadcasts(budget: BroadcastBudget): Buffer[];
  queued(): number;
  localState(): Buffer;
  /** Merges the upper layer's state that a peer sent in a push/pull exchange. */
  mergeState(state: Buffer): void;
  ackPayload(): Uint8Array | null;
  answered(peer: Peer, answer: { readonly rttMs: number; readonly payload: Uint8Array | null }): void;
}

/** The local member's identity, the protocol timing and the packet overhead of the SWIM gossip state machine. */
export interface SwimOptions {
  readonly self: SelfDescription;
  readonly timing: SwimTiming;
  /** bytes that the transport adds to each packet */
  readonly overheadBytes: number;
}

/** The randomness, logger, timers and callbacks that the SWIM gossip state machine uses. */
export interface SwimDependencies {
  readonly random: Random;
  readonly log: Logger;
  readonly delegate: SwimDelegate;
  readonly timers: TimerQueue;
  readonly onFault: (error: PacketError) => void;
}

/** The SWIM membership protocol as a state machine that takes packets and the time, and returns I/O requests. */
export class Swim {
  readonly table: PeerTable;
  readonly #options: SwimOptions;
  readonly #deps: SwimDependencies;
  readonly #timers: TimerQueue;
  readonly #news = new BroadcastQueue(maxQueuedBroadcasts);
  readonly #health = new LocalHealth();
  readonly #prober: Prober;
  #outputs: SwimOutput[] = [];
  #gossiping = false;
  #exchanging = false;

  constructor(options: SwimOptions, deps: SwimDependencies) {
    this.#options = options;
    this.#deps = deps;
    this.#timers = deps.timers;
    const { random, log, delegate, timers } = deps;
    this.table = new PeerTable(options.self, options.timing, {
      timers,
      random,
      broadcasts: this.#news,
      health: this.#health,
      listener: delegate,
      log,
    });
    this.#prober = new Prober(options.timing, {
      timers,
      table: this.table,
      health: this.#health,
      log,
      send: (to, ...messages) => this.send(to, ...messages),
      sendStream: (peer, request) =>
        this.#outputs.push({ kind: 'stream-ping', to: peer.address, node: peer.name, ...request }),
      ackPayload: () => delegate.ackPayload(),
      onAnswer: (peer, answer) => delegate.answered(peer, answer),
    });
  }

  /** Returns and clears the outputs queued since the last call. */
  outputs(): readonly SwimOutput[] {
    this.#wake();
    const outputs = this.#outputs;
    this.#outputs = [];
    return outputs;
  }

  receive(from: Address, content: Buffer): void {
    readPacket(content, {
      onMessage: (message) => this.#handle(from, message),
      onFault: this.#deps.onFault,
    });
  }

  /** Requests a push/pull exchange with an address, which need not be a current member. */
  exchangeWith(to: Address): void {
    this.#outputs.push({ kind: 'exchange', to });
  }

  streamAnswered(seqNo: number): void {
    this.#prober.streamAnswered(seqNo);
  }

  /** Everything this member knows, for an exchange. */
  localState(join: boolean): Buffer {
    return encodeExchange({ join, nodes: this.table.states(), userState: this.#deps.delegate.localState() });
  }

  /** Decodes the body of a push/pull message, without its type byte. @throws PacketError */
  readExchange(body: Buffer): PushPullState {
    return decodeExchange(body);
  }

  merge(exchange: PushPullState): void {
    this.table.merge(exchange.nodes);
    this.#deps.delegate.mergeState(exchange.userState);
  }

  /** One packet: these messages, and news where there is room. */
  send(to: Address, ...messages: readonly Buffer[]): void {
    const parts = [...messages];
    const used = messages.reduce((sum, message) => sum + message.length + compoundPartBytes, 0);
    this.#addNews(parts, used);
    if (parts.length > 0) this.#outputs.push({ kind: 'packet', to, content: packMessages(parts) });
  }

  #addNews(parts: Buffer[], used: number): void {
    const { timing, overheadBytes } = this.#options;
    if (this.#news.length + this.#deps.delegate.queued() === 0) return;
    const budget = {
      bytes: timing.packetBytes - overheadBytes - compoundHeaderBytes - used,
      overhead: compoundPartBytes,
      limit: retransmitLimit(timing.retransmitMult, this.table.size),
      messages: maxPiggybacked,
    };
    const news = this.#news.take(budget);
    parts.push(...news);
    const taken = news.reduce((sum, message) => sum + message.length + compoundPartBytes, 0);
    const rest = { ...budget, bytes: budget.bytes - taken, overhead: userPartBytes };
    for (const message of this.#deps.delegate.takeBroadcasts(rest)) {
      parts.push(withType(messageType.user, message));
    }
  }

  #handle(from: Address, message: Message): void {
    switch (message.kind) {
      case 'ping':
        this.#prober.onPing(from, message.body);
        break;
      case 'indirectPing':
        this.#prober.onIndirectPing(from, message.body);
        break;
      case 'ack':
        this.#prober.onAck(message.body);
        break;
      case 'nack':
        this.#prober.onNack(message.body.SeqNo);
        break;
      case 'alive':
        this.table.alive(message.body);
        break;
      case 'suspect':
        this.table.suspect(message.body);
        break;
      case 'dead':
        this.table.dead(message.body);
        break;
      case 'user':
        this.#deps.delegate.received(message.body, from);
        break;
      case 'error':
        break;
    }
  }

  /** Starts the periodic rounds if there are other members. A lone server stays idle. */
  #wake(): void {
    if (this.table.size <= 1) return;
    const { timing } = this.#options;
    const { random } = this.#deps;
    if (!this.table.leaving) this.#prober.wake(random.int(timing.probeIntervalMs));
    if (!this.#gossiping && this.#news.length + this.#deps.delegate.queued() > 0) {
      this.#gossiping = true;
      this.#timers.after(timing.gossipIntervalMs, () => this.#gossip());
    }
    if (!this.#exchanging && !this.table.leaving) {
      this.#exchanging = true;
      const delayMs = pushPullDelayMs(timing, this.table.size);
      this.#timers.after(delayMs / 2 + random.int(delayMs), () => this.#exchange());
    }
  }

  #gossip(): void {
    this.#gossiping = false;
    const { timing } = this.#options;
    const oldest = this.#timers.nowMs - timing.gossipToTheDeadMs;
    const receivesGossip = (peer: Peer): boolean =>
      isAliveOrSuspect(peer) || (peer.state === 'dead' && peer.changedMs >= oldest);
    for (const peer of this.table.pick(timing.gossipNodes, receivesGossip)) this.send(peer.address);
  }

  #exchange(): void {
    this.#exchanging = false;
    const [peer] = this.table.pick(1, (each) => each.state === 'alive');
    if (peer) this.#outputs.push({ kind: 'exchange', to: peer.address });
  }
}
