// SPDX-License-Identifier: MPL-2.0
// Conversations over TCP: full exchanges, and pings where UDP may be blocked.

import type { Socket } from 'node:net';
import { AppError, type Logger } from '#base';
import type { Address } from '../codec/address.ts';
import { decodeMessage, encodeMessage, messageType } from '../codec/messages.ts';
import { PacketError } from '../codec/packet-error.ts';
import { encodeExchange, type PushPullState } from '../codec/push-pull.ts';
import type { Serf } from '../serf/serf.ts';
import type { Envelope } from './envelope.ts';
import type { GossipSockets } from './sockets.ts';
import { StreamReader } from './stream-reader.ts';

const nothing = Buffer.alloc(0);

/**
 * What gossip over TCP (full-state exchanges and fallback pings) needs: the Serf state machine, sockets, encryption, a
 * logger and a timeout.
 */
export interface ExchangerDependencies {
  /** with its time up to date */
  readonly serf: () => Serf;
  readonly sockets: GossipSockets;
  readonly envelope: Envelope;
  readonly log: Logger;
  readonly timeoutMs: number;
  readonly onFault: (error: PacketError) => void;
}

/** Runs and serves gossip over TCP: push/pull exchanges and fallback pings. */
export class Exchanger {
  readonly #deps: ExchangerDependencies;
  readonly #reader: StreamReader;

  constructor(deps: ExchangerDependencies) {
    this.#deps = deps;
    this.#reader = new StreamReader(deps.envelope);
  }

  /** Exchanges the full member list with another member. @throws AppError `unavailable` */
  async exchange(to: Address, { join }: { readonly join: boolean }): Promise<void> {
    try {
      // The peer merges what it receives before it responds, so send an empty list first to check that it is admissible.
      if (join)
        await this.#pushPull(to, encodeExchange({ join: false, nodes: [], userState: nothing }), join);
      const exchange = await this.#pushPull(to, this.#deps.serf().swim.localState(join), join);
      this.#deps.serf().swim.merge({ ...exchange, join });
    } catch (error) {
      throw new AppError('unavailable', AppError.from(error).message, { cause: error });
    }
  }

  /** Sends a state and returns the peer's. @throws AppError `conflict` when joining an incompatible pool */
  async #pushPull(to: Address, outgoing: Buffer, join: boolean): Promise<PushPullState> {
    const reply = await this.#ask(to, outgoing, this.#deps.timeoutMs);
    if (reply[0] === messageType.error) {
      const { body } = decodeMessage(reply);
      throw new AppError('unavailable', `remote error: ${'Error' in body ? body.Error : 'unknown'}`);
    }
    if (reply[0] !== messageType.pushPull) throw new PacketError('type', `unexpected answer ${reply[0]}`);
    const serf = this.#deps.serf();
    const exchange = serf.swim.readExchange(reply.subarray(1));
    const refusal = join ? serf.refuses(exchange) : undefined;
    if (refusal !== undefined) throw new AppError('conflict', refusal);
    return exchange;
  }

  /** True when the member answers. */
  async ping(to: Address, request: { node: string; seqNo: number; timeoutMs: number }): Promise<boolean> {
    try {
      const ping = encodeMessage('ping', { SeqNo: request.seqNo, Node: request.node });
      const reply = decodeMessage(await this.#ask(to, ping, request.timeoutMs));
      return reply.kind === 'ack' && reply.body.SeqNo === request.seqNo;
    } catch {
      return false;
    }
  }

  /** Handles an incoming TCP connection. */
  async serve(socket: Socket, from: Address): Promise<void> {
    const { envelope, log, onFault } = this.#deps;
    const peer = `${from.host}:${from.port}`;
    try {
      const message = await this.#reader.read(socket, envelope.streamGreeting);
      const reply = message && this.#reply(message, peer);
      if (reply) socket.end(envelope.sealStream(reply));
      else socket.destroy();
    } catch (error) {
      if (!(error instanceof PacketError)) {
        log.debug('gossip connection failed', { peer, error });
        socket.destroy();
        return;
      }
      onFault(error);
      log.warn('gossip connection refused', { peer, reason: error.message });
      // Those with a key can read why; to all others it is noise.
      if (error.fault === 'label') socket.destroy();
      else socket.end(envelope.sealStream(encodeMessage('error', { Error: error.message })));
    }
  }

  #reply(message: Buffer, peer: string): Buffer | undefined {
    const { log } = this.#deps;
    const serf = this.#deps.serf();
    if (message[0] === messageType.ping) {
      const ping = decodeMessage(message);
      if (ping.kind !== 'ping' || (ping.body.Node !== '' && ping.body.Node !== serf.swim.table.self.name))
        return undefined;
      return encodeMessage('ack', { SeqNo: ping.body.SeqNo, Payload: null });
    }
    if (message[0] !== messageType.pushPull)
      throw new PacketError('type', `stream message of type ${message[0]}`);
    const exchange = serf.swim.readExchange(message.subarray(1));
    const refusal = exchange.join ? serf.refuses(exchange) : undefined;
    if (refusal !== undefined) {
      log.warn('rejected a join from another gossip pool', { peer, reason: refusal });
      return encodeMessage('error', { Error: refusal });
    }
    const state = serf.swim.localState(exchange.join);
    serf.swim.merge(exchange);
    return state;
  }

  async #ask(to: Address, request: Buffer, timeoutMs: number): Promise<Buffer> {
    const { sockets, envelope } = this.#deps;
    const socket = await sockets.connect(to, timeoutMs);
    try {
      const reading = this.#reader.read(socket, nothing);
      socket.write(Buffer.concat([envelope.streamGreeting, envelope.sealStream(request)]));
      const reply = await reading;
      if (!reply) throw new PacketError('size', 'the other end closed the connection');
      return reply;
    } finally {
      socket.destroy();
    }
  }
}
