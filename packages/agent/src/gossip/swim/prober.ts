// SPDX-License-Identifier: MPL-2.0
// Probes members in turn: directly, then indirectly through others and over TCP, before suspecting them.

import type { Logger } from '#base';
import { type Address, ipBytes, ipFromBytes, sameAddress } from '../codec/address.ts';
import { type Ack, encodeMessage, type IndirectPing, type Ping } from '../codec/messages.ts';
import type { LocalHealth } from './health.ts';
import { isAliveOrSuspect, type Peer, protocolMax } from './peer.ts';
import type { PeerTable } from './peer-table.ts';
import type { QueuedTimer, TimerQueue } from './timer-queue.ts';
import type { SwimTiming } from './timing.ts';

/** Maximum number of pending indirect probes made on behalf of other members. Further requests are ignored. */
const maxRelays = 1024;
/** Minimum protocol versions at which a member accepts TCP pings and sends negative acknowledgments. */
const answersStreams = 3;
const sendsNacks = 4;

/**
 * What the gossip failure detector needs to probe members: timers, the member list, the local health score, a logger
 * and ways to send messages.
 */
export interface ProberDependencies {
  readonly timers: TimerQueue;
  readonly table: PeerTable;
  readonly health: LocalHealth;
  readonly log: Logger;
  /** Sends the messages in one packet, with news if there is room. */
  readonly send: (to: Address, ...messages: readonly Buffer[]) => void;
  /** Sends a ping over TCP. The ack arrives through `streamAnswered`. */
  readonly sendStream: (peer: Peer, request: { readonly seqNo: number; readonly timeoutMs: number }) => void;
  /** Returns the payload of this member's acks. */
  readonly ackPayload: () => Uint8Array | null;
  readonly onAnswer: (
    peer: Peer,
    answer: { readonly rttMs: number; readonly payload: Uint8Array | null },
  ) => void;
}

interface Probe {
  readonly peer: Peer;
  readonly incarnation: number;
  readonly startMs: number;
  readonly alarms: QueuedTimer[];
  expectedNacks: number;
  nacks: number;
  streamAnswered: boolean;
}

/** SWIM's failure detector: probes one member per interval, directly and then indirectly, and responds to probes. */
export class Prober {
  readonly #timing: SwimTiming;
  readonly #deps: ProberDependencies;
  readonly #probes = new Map<number, Probe>();
  /** Callbacks of indirect probes by sequence number, called when the ack arrives. */
  readonly #relays = new Map<number, () => void>();
  #seqNo = 0;
  #position = 0;
  #running = false;

  constructor(timing: SwimTiming, deps: ProberDependencies) {
    this.#timing = timing;
    this.#deps = deps;
  }

  /** Starts the probe rounds, unless they are already running. */
  wake(staggerMs: number): void {
    if (this.#running) return;
    this.#running = true;
    this.#deps.timers.after(staggerMs, () => this.#round());
  }

  #round(): void {
    const { table, timers, health } = this.#deps;
    const target = this.#next();
    if (table.size <= 1 || table.leaving) {
      this.#running = false;
      return;
    }
    const intervalMs = health.stretch(this.#timing.probeIntervalMs);
    timers.after(intervalMs, () => this.#round());
    if (target) this.#probe(target, intervalMs);
  }

  #next(): Peer | undefined {
    const { table } = this.#deps;
    for (let checked = 0; checked <= table.size; checked++) {
      if (this.#position >= table.size) {
        this.#position = 0;
        table.renew();
      }
      const peer = table.order[this.#position++];
      if (peer && peer !== table.self && isAliveOrSuspect(peer)) return peer;
    }
    return undefined;
  }

  #probe(peer: Peer, intervalMs: number): void {
    const { timers, table, send } = this.#deps;
    const seqNo = this.#nextSeqNo();
    const probe: Probe = {
      peer,
      incarnation: peer.incarnation,
      startMs: timers.nowMs,
      alarms: [],
      expectedNacks: 0,
      nacks: 0,
      streamAnswered: false,
    };
    this.#probes.set(seqNo, probe);
    probe.alarms.push(
      timers.after(this.#timing.probeTimeoutMs, () => this.#probeIndirectly(seqNo, intervalMs)),
      timers.after(intervalMs, () => this.#failed(seqNo)),
    );
    const ping = encodeMessage('ping', { SeqNo: seqNo, Node: peer.name, ...this.#source() });
    if (peer.state === 'alive') send(peer.address, ping);
    else {
      const accusation = { Node: peer.name, Incarnation: peer.incarnation, From: table.self.name };
      send(peer.address, ping, encodeMessage('suspect', accusation));
    }
  }

  #probeIndirectly(seqNo: number, intervalMs: number): void {
    const probe = this.#probes.get(seqNo);
    if (!probe) return;
    const { peer } = probe;
    const { table, send, sendStream } = this.#deps;
    const helpers = table.pick(
      this.#timing.indirectChecks,
      (other) => other.state === 'alive' && other !== peer,
    );
    for (const helper of helpers) {
      const nack = protocolMax(helper) >= sendsNacks;
      if (nack) probe.expectedNacks += 1;
      const request = {
        SeqNo: seqNo,
        Target: ipBytes(peer.address.host),
        Port: peer.address.port,
        Node: peer.name,
        Nack: nack,
        ...this.#source(),
      };
      send(helper.address, encodeMessage('indirectPing', request));
    }
    const timeoutMs = intervalMs - this.#timing.probeTimeoutMs;
    if (protocolMax(peer) >= answersStreams) sendStream(peer, { seqNo, timeoutMs });
  }

  #failed(seqNo: number): void {
    const probe = this.#probes.get(seqNo);
    if (!probe) return;
    this.#probes.delete(seqNo);
    const { table, health, log } = this.#deps;
    const { peer, incarnation, expectedNacks, nacks } = probe;
    health.add(expectedNacks > 0 ? expectedNacks - nacks : 1);
    if (probe.streamAnswered) {
      log.warn('member responds over TCP but not over UDP: check that the port is open for both', {
        member: peer.name,
      });
      return;
    }
    log.info('member is not responding', { member: peer.name });
    table.suspect({ Node: peer.name, Incarnation: incarnation, From: table.self.name });
  }

  onAck({ SeqNo: seqNo, Payload: payload }: Ack): void {
    const probe = this.#probes.get(seqNo);
    if (probe) {
      this.#probes.delete(seqNo);
      for (const alarm of probe.alarms) alarm.cancel();
      const { health, timers, onAnswer } = this.#deps;
      health.add(-1);
      onAnswer(probe.peer, { rttMs: timers.nowMs - probe.startMs, payload });
    }
    this.#relays.get(seqNo)?.();
  }

  onNack(seqNo: number): void {
    const probe = this.#probes.get(seqNo);
    if (probe && probe.nacks < probe.expectedNacks) probe.nacks += 1;
  }

  streamAnswered(seqNo: number): void {
    const probe = this.#probes.get(seqNo);
    if (probe) probe.streamAnswered = true;
  }

  onPing(from: Address, ping: Ping): void {
    const { table, send, ackPayload } = this.#deps;
    if (ping.Node !== '' && ping.Node !== table.self.name) return;
    const ack = encodeMessage('ack', { SeqNo: ping.SeqNo, Payload: ackPayload() });
    send(this.#replyAddress(from, ping), ack);

    const move = table.takeMoveMessages();
    if (move.length === 0) return;
    for (const peer of table.order)
      if (peer !== table.self && isAliveOrSuspect(peer)) send(peer.address, ...move);
  }

  /** Probes on behalf of another member. Only known members are probed, so that packets cannot be redirected. */
  onIndirectPing(from: Address, request: IndirectPing): void {
    if (this.#relays.size >= maxRelays) return;
    const { table, send, timers } = this.#deps;
    const requester = this.#replyAddress(from, request);
    const peer = table.get(request.Node);
    if (!peer || peer === table.self) return;
    // An ack from a member's new address would keep the requester at the old one.
    if (
      !sameAddress(peer.address, {
        host: ipFromBytes(request.Target ?? new Uint8Array()),
        port: request.Port,
      })
    ) {
      if (request.Nack) send(requester, encodeMessage('nack', { SeqNo: request.SeqNo }));
      return;
    }
    const seqNo = this.#nextSeqNo();
    const timeout = timers.after(this.#timing.probeTimeoutMs, () => {
      this.#relays.delete(seqNo);
      if (request.Nack) send(requester, encodeMessage('nack', { SeqNo: request.SeqNo }));
    });
    this.#relays.set(seqNo, () => {
      this.#relays.delete(seqNo);
      timeout.cancel();
      send(requester, encodeMessage('ack', { SeqNo: request.SeqNo, Payload: null }));
    });
    send(peer.address, encodeMessage('ping', { SeqNo: seqNo, Node: peer.name, ...this.#source() }));
  }

  /** A member may name the address it wants the answer at, if that is its own. */
  #replyAddress(from: Address, { SourceAddr, SourcePort, SourceNode }: Partial<Ping>): Address {
    if (!SourceAddr || !SourcePort || !SourceNode) return from;
    const named = { host: ipFromBytes(SourceAddr), port: SourcePort };
    const known = this.#deps.table.get(SourceNode);
    return known && sameAddress(known.address, named) ? named : from;
  }

  #source(): Required<Pick<Ping, 'SourceAddr' | 'SourcePort' | 'SourceNode'>> {
    const { name, address } = this.#deps.table.self;
    return { SourceAddr: ipBytes(address.host), SourcePort: address.port, SourceNode: name };
  }

  #nextSeqNo(): number {
    this.#seqNo = (this.#seqNo + 1) >>> 0;
    return this.#seqNo;
  }
}
