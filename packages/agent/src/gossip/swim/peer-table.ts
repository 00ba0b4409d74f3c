// SPDX-License-Identifier: MPL-2.0
// The table of all members and the rules for accepting updates about them. At the same incarnation, dead overrides
// suspect, which overrides alive.

import { type Logger, type Random, shuffled } from '#base';
import { type Address, ipBytes, ipFromBytes, sameAddress } from '../codec/address.ts';
import { type Alive, encodeMessage, type NodeState, type SuspectMessage } from '../codec/messages.ts';
import type { BroadcastQueue } from './broadcast-queue.ts';
import type { LocalHealth } from './health.ts';
import { isAliveOrSuspect, type Peer, type PeerState, stateNumbers } from './peer.ts';
import { Suspicion } from './suspicion.ts';
import type { TimerQueue } from './timer-queue.ts';
import { type SwimTiming, suspicionMinMs } from './timing.ts';

/** Maximum number of gossip members that are tracked. Further ones are ignored with a warning. */
export const maxPeers = 16_384;
/**
 * Highest incarnation number accepted in a suspect or dead message. Incarnations start at the Unix time in seconds, so
 * this is the year 2072. Higher ones are ignored as forged or corrupt, because the member could not refute them.
 */
const maxAccusedIncarnation = 0xc000_0000;
/**
 * Highest incarnation number accepted in an alive message, high enough to refute any accepted suspicion. Higher ones
 * are ignored.
 */
const maxAliveIncarnation = 0xe000_0000;

/**
 * The callbacks with which the gossip (SWIM) member list asks whether to admit a member, and reports members that join,
 * change or go.
 */
export interface PeerListener {
  /** Returns why a member must be rejected, or undefined to admit it. */
  refuses(name: string, meta: Buffer): string | undefined;
  /** Whether a member is provisional: it is admitted now, and removed if it later fails admission. */
  onTrial(meta: Buffer): boolean;
  /** Whether two members with one name have the same identity, as before and after a change of address. */
  isSameMember(meta: Buffer, other: Buffer): boolean;
  joined(peer: Peer): void;
  updated(peer: Peer): void;
  gone(peer: Peer): void;
}

/**
 * The name, address, metadata, protocol versions and incarnation number with which this agent announces itself to the
 * gossip (SWIM) pool.
 */
export interface SelfDescription {
  readonly name: string;
  readonly address: Address;
  readonly meta: Buffer;
  readonly versions: Buffer;
  readonly incarnation: number;
}

/** The timers, broadcast queue, health score and listener that the member list of the SWIM gossip protocol uses. */
export interface PeerTableDependencies {
  readonly timers: TimerQueue;
  readonly random: Random;
  readonly broadcasts: BroadcastQueue;
  readonly health: LocalHealth;
  readonly listener: PeerListener;
  readonly log: Logger;
}

/** SWIM's member list, which applies `alive`, `suspect` and `dead` messages. */
export class PeerTable {
  readonly self: Peer;
  readonly #timing: SwimTiming;
  readonly #deps: PeerTableDependencies;
  readonly #byName = new Map<string, Peer>();
  /** The peers in probe order. New ones are inserted at random positions. */
  #order: Peer[] = [];
  /** By name: the announcement of a member at a new address, held back while it may still be at the old one. */
  readonly #moves = new Map<string, Alive>();
  /** The incarnation with which another member last listed this one at another address. */
  #listedElsewhere: number | undefined;
  #leaving = false;

  constructor(self: SelfDescription, timing: SwimTiming, deps: PeerTableDependencies) {
    this.#timing = timing;
    this.#deps = deps;
    this.self = { ...self, state: 'alive', changedMs: deps.timers.nowMs, suspicion: undefined };
    this.#byName.set(self.name, this.self);
    this.#order.push(this.self);
  }

  get size(): number {
    return this.#order.length;
  }
  get order(): readonly Peer[] {
    return this.#order;
  }
  get leaving(): boolean {
    return this.#leaving;
  }

  get(name: string): Peer | undefined {
    return this.#byName.get(name);
  }

  /** Up to so many others, at random, for which the condition holds. */
  pick(count: number, fits: (peer: Peer) => boolean): Peer[] {
    const chosen = new Set<Peer>();
    const tries = Math.min(3 * this.size, 3 * count + 64);
    for (let i = 0; i < tries && chosen.size < count; i++) {
      const peer = this.#order[this.#deps.random.int(this.size)];
      if (peer && peer !== this.self && fits(peer)) chosen.add(peer);
    }
    return [...chosen];
  }

  /** Removes long-departed peers and shuffles the probe order. Called after each round of probes. */
  renew(): void {
    const { timers, random } = this.#deps;
    const oldest = timers.nowMs - this.#timing.gossipToTheDeadMs;
    const kept = this.#order.filter(
      (peer) => isAliveOrSuspect(peer) || peer.changedMs > oldest || peer === this.self,
    );
    if (kept.length < this.size) {
      const names = new Set(kept.map((peer) => peer.name));
      for (const { name } of this.#order.filter((peer) => !names.has(peer.name))) {
        this.#byName.delete(name);
        this.#moves.delete(name);
      }
    }
    this.#order = shuffled(kept, random);
  }

  alive(news: Alive): void {
    const name = news.Node;
    const [protocolMin = 0, protocolMax = 0] = news.Vsn ?? [];
    if (protocolMin === 0 || protocolMax === 0 || protocolMin > protocolMax) return;
    if (name === this.self.name) {
      this.#heardOfSelf(news);
      return;
    }
    const known = this.#byName.get(name);
    const isTooLoud = news.Incarnation > Math.max(maxAliveIncarnation, known?.incarnation ?? 0);
    const meta = Buffer.from(news.Meta ?? []);
    const refusal = this.#deps.listener.refuses(name, meta);
    if (refusal !== undefined) {
      this.#deps.log.warn('member refused', { member: name, reason: refusal });
      const isNews = known !== undefined && !isTooLoud && news.Incarnation > known.incarnation;
      if (isNews && this.#deps.listener.onTrial(known.meta)) this.#dismiss(known);
      return;
    }
    if (isTooLoud) return;
    const address = this.#addressIn(news);
    const moved = known !== undefined && !sameAddress(known.address, address);
    if (moved && !this.#mayMove(known, { address, meta, news })) return;
    const hasRejoined = moved && known.state === 'left';
    if (known && !hasRejoined && news.Incarnation <= known.incarnation) return;
    const peer = known ?? this.#insert(name, address);
    if (!peer) return;
    this.#welcome(peer, { address, meta, news });
  }

  /**
   * Whether a member's name may pass to another address. Any member can take that of a departed one. The same member
   * can once it has missed a probe at its old address, so that a clone does not displace it.
   */
  #mayMove(known: Peer, { address, meta, news }: { address: Address; meta: Buffer; news: Alive }): boolean {
    if (!isAliveOrSuspect(known)) return true;
    if (this.#deps.listener.isSameMember(known.meta, meta)) {
      if (known.state === 'suspect') return true;
      if (news.Incarnation <= known.incarnation) return false;
      this.#moves.set(known.name, { ...news, Addr: ipBytes(address.host), Meta: meta });
    }
    const addresses = { known: known.address.host, claimed: address.host };
    this.#deps.log.warn('two members have the same name', { member: known.name, ...addresses });
    return false;
  }

  #welcome(peer: Peer, { address, meta, news }: { address: Address; meta: Buffer; news: Alive }): void {
    const before = peer.state;
    const changed = !peer.meta.equals(meta) || !sameAddress(peer.address, address);
    peer.address = address;
    peer.meta = meta;
    peer.versions = Buffer.from(news.Vsn ?? []);
    peer.incarnation = news.Incarnation;
    this.#enter(peer, 'alive');
    this.#deps.broadcasts.add(encodeMessage('alive', news), { about: peer.name });
    if (before === 'dead' || before === 'left') this.#deps.listener.joined(peer);
    else if (changed) this.#deps.listener.updated(peer);
  }

  #addressIn({ Addr, Port }: Alive): Address {
    return { host: ipFromBytes(Addr ?? new Uint8Array()), port: Port || this.self.address.port };
  }

  #heardOfSelf(news: Alive): void {
    const { self } = this;
    const address = this.#addressIn(news);
    if (!sameAddress(address, self.address)) {
      this.#listedElsewhere = news.Incarnation;
      this.#deps.log.warn(
        "a server at another address has this server's name; unless this one has moved, give it another with -name",
        { name: self.name, address: address.host },
      );
    }
    if (this.#leaving || news.Incarnation < self.incarnation || news.Incarnation > maxAliveIncarnation)
      return;
    const same =
      news.Incarnation === self.incarnation &&
      self.meta.equals(news.Meta ?? new Uint8Array()) &&
      self.versions.equals(news.Vsn ?? new Uint8Array());
    if (!same) this.#object(news.Incarnation);
  }

  suspect(news: SuspectMessage): void {
    const peer = this.#accused(news);
    if (!peer) return;
    if (peer.suspicion) {
      if (peer.suspicion.confirm(news.From)) this.#spread('suspect', news);
      return;
    }
    if (peer.state !== 'alive') return;
    if (peer === this.self) {
      this.#object(news.Incarnation);
      return;
    }
    this.#spread('suspect', news);
    peer.incarnation = news.Incarnation;
    this.#enter(peer, 'suspect');
    peer.suspicion = this.#suspicionOf(peer, news.From);
    const move = this.#moves.get(peer.name);
    this.#moves.delete(peer.name);
    if (move) this.alive(move);
  }

  dead(news: SuspectMessage): void {
    const peer = this.#accused(news);
    if (!peer || !isAliveOrSuspect(peer)) return;
    if (peer === this.self && !this.#leaving) {
      this.#object(news.Incarnation);
      return;
    }
    this.#spread('dead', news);
    peer.incarnation = news.Incarnation;
    this.#enter(peer, news.From === news.Node ? 'left' : 'dead');
    this.#deps.listener.gone(peer);
  }

  /** Merges another member's list. A member that it reports as dead is only suspected at first. */
  merge(states: readonly NodeState[]): void {
    for (const state of states) {
      const accusation = { Node: state.Name, Incarnation: state.Incarnation, From: this.self.name };
      const kind = stateNumbers[state.State];
      if (kind === 'alive') this.alive({ ...state, Node: state.Name });
      else if (kind === 'left') this.dead({ ...accusation, From: state.Name });
      else if (kind !== undefined) this.suspect(accusation);
    }
  }

  states(): NodeState[] {
    return this.#order.map((peer) => ({
      ...describe(peer),
      Name: peer.name,
      State: stateNumbers.indexOf(peer.state),
    }));
  }

  setMeta(meta: Buffer): void {
    const wasOnTrial = this.#deps.listener.onTrial(this.self.meta);
    this.self.meta = meta;
    this.self.incarnation += 1;
    this.announce();
    this.#deps.listener.updated(this.self);
    if (wasOnTrial) this.#dismissStrangers();
  }

  #dismissStrangers(): void {
    for (const peer of this.#order.filter((other) => other !== this.self && isAliveOrSuspect(other))) {
      const refusal = this.#deps.listener.refuses(peer.name, peer.meta);
      if (refusal === undefined) continue;
      this.#deps.log.warn('member no longer admitted', { member: peer.name, reason: refusal });
      this.#dismiss(peer);
    }
  }

  /** The others see for themselves that it does not belong here. */
  #dismiss(peer: Peer): void {
    if (!isAliveOrSuspect(peer)) return;
    this.#enter(peer, 'left');
    this.#deps.listener.gone(peer);
  }

  /** Broadcasts that this member is alive. */
  announce(): void {
    this.#deps.broadcasts.add(this.aliveMessage(), { about: this.self.name });
  }

  /** Returns the message with which this member announces itself. */
  aliveMessage(): Buffer {
    return encodeMessage('alive', { ...describe(this.self), Node: this.self.name });
  }

  /**
   * Returns the messages that make others drop this member's former address, or none. Call it when a probe arrives: a
   * machine that keeps both addresses never misses one, so it accuses its former self. A clone gets no probes, and where
   * the current address is listed, the first message voids the second.
   */
  takeMoveMessages(): Buffer[] {
    const Incarnation = this.#listedElsewhere;
    this.#listedElsewhere = undefined;
    if (Incarnation === undefined || Incarnation >= this.self.incarnation || this.#leaving) return [];
    const { name } = this.self;
    return [this.aliveMessage(), encodeMessage('suspect', { Node: name, From: name, Incarnation })];
  }

  /** Broadcasts that this member is leaving. `onBroadcast` is called once that message has been sent. */
  leave(onBroadcast: () => void): void {
    this.#leaving = true;
    const { name, incarnation } = this.self;
    this.#enter(this.self, 'left');
    const goodbye = encodeMessage('dead', { Node: name, From: name, Incarnation: incarnation });
    this.#deps.broadcasts.add(goodbye, { about: name, onSent: onBroadcast });
    this.#deps.listener.gone(this.self);
  }

  /** The member an accusation is about, when it is news. */
  #accused({ Node: name, Incarnation: incarnation }: SuspectMessage): Peer | undefined {
    const peer = this.#byName.get(name);
    if (!peer || incarnation < peer.incarnation) return undefined;
    return incarnation > Math.max(maxAccusedIncarnation, peer.incarnation) ? undefined : peer;
  }

  /** Refutes a suspicion about this member by announcing a higher incarnation. */
  #object(accused: number): void {
    const { self } = this;
    self.incarnation = Math.max(self.incarnation, accused) + 1;
    this.#deps.health.add(1);
    this.announce();
  }

  #spread(kind: 'suspect' | 'dead', news: SuspectMessage): void {
    this.#deps.broadcasts.add(encodeMessage(kind, news), { about: news.Node });
  }

  #enter(peer: Peer, state: PeerState): void {
    peer.suspicion?.cancel();
    peer.suspicion = undefined;
    if (peer.state === state) return;
    peer.state = state;
    peer.changedMs = this.#deps.timers.nowMs;
  }

  #insert(name: string, address: Address): Peer | undefined {
    if (this.size >= maxPeers) {
      this.#deps.log.warn('too many members: a new one is ignored', { member: name, limit: maxPeers });
      return undefined;
    }
    const peer: Peer = {
      name,
      address,
      meta: Buffer.alloc(0),
      versions: Buffer.alloc(6),
      incarnation: 0,
      state: 'dead',
      changedMs: this.#deps.timers.nowMs,
      suspicion: undefined,
    };
    this.#byName.set(name, peer);
    this.#order.splice(this.#deps.random.int(this.size + 1), 0, peer);
    return peer;
  }

  #suspicionOf(peer: Peer, accuser: string): Suspicion {
    const minMs = suspicionMinMs(this.#timing, this.size);
    const wanted = this.#timing.suspicionMult - 2;
    const confirmations = this.size - 2 < wanted ? 0 : wanted;
    const maxMs = minMs * this.#timing.suspicionMaxMult;
    return new Suspicion({ minMs, maxMs, confirmations, accuser }, this.#deps.timers, () => {
      this.#deps.log.info('member did not refute suspicion and is marked dead', { member: peer.name });
      this.dead({ Node: peer.name, Incarnation: peer.incarnation, From: this.self.name });
    });
  }
}

function describe(peer: Peer): Omit<Alive, 'Node'> {
  return {
    Incarnation: peer.incarnation,
    Addr: ipBytes(peer.address.host),
    Port: peer.address.port,
    Meta: peer.meta,
    Vsn: peer.versions,
  };
}
