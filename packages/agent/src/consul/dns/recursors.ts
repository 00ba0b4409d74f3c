// SPDX-License-Identifier: MPL-2.0
// Forwards queries for other domains to recursors, in sequence or at random, until one resolves them.

import { createSocket } from 'node:dgram';
import { connect, isIP } from 'node:net';
import { AppError, type Clock, type Random } from '#base';
import { decodeMessage } from './wire/decode.ts';
import { encodeQuery } from './wire/encode.ts';
import {
  type DnsMessage,
  type DnsRecord,
  internetClass,
  type Question,
  recordType,
  responseCode,
} from './wire/message.ts';

/** Maximum number of DNS queries in flight to recursors. Further ones fail without being forwarded. */
export const maxRecursorQueries = 500;
/**
 * Maximum number of records added from a recursor when a CNAME's external target is resolved. Further ones are omitted.
 */
const maxAliasRecords = 10;

/** The upstream DNS servers for names outside the catalog, and how to query them. */
export interface RecursorOptions {
  /** `address` or `address:port` */
  readonly addresses: readonly string[];
  readonly timeoutMs: number;
  readonly strategy: 'sequential' | 'random';
}

interface Target {
  readonly host: string;
  readonly port: number;
}

/** Forwards DNS queries to upstream servers. */
export class Recursors {
  #options: RecursorOptions;
  #targets: readonly Target[];
  readonly #clock: Pick<Clock, 'after'>;
  readonly #random: Random;
  readonly #maxQueries: number;
  #asking = 0;

  /** @throws AppError `invalid` that names an invalid address */
  constructor(
    options: RecursorOptions,
    dependencies: { readonly clock: Pick<Clock, 'after'>; readonly random: Random },
    maxQueries = maxRecursorQueries,
  ) {
    this.#maxQueries = maxQueries;
    this.#options = options;
    this.#targets = options.addresses.map(targetOf);
    this.#clock = dependencies.clock;
    this.#random = dependencies.random;
  }

  /** Replaces the upstream servers. Queries in flight still count toward the limit. */
  configure(options: RecursorOptions): void {
    this.#targets = options.addresses.map(targetOf);
    this.#options = options;
  }

  get known(): boolean {
    return this.#targets.length > 0;
  }

  /** Forwards a query packet and returns the response packet, or undefined if no recursor resolves it. */
  async forward(packet: Buffer, transport: 'udp' | 'tcp'): Promise<Buffer | undefined> {
    if (this.#asking >= this.#maxQueries) return undefined;
    this.#asking += 1;
    try {
      for (const target of this.#order()) {
        // Use a fresh ID, so that knowing the client's ID does not help to spoof the response.
        const id = this.#random.int(0x1_0000);
        const sent = Buffer.from(packet);
        sent.writeUInt16BE(id, 0);
        const answer = await (transport === 'udp'
          ? this.#overUdp(sent, target)
          : this.#overTcp(sent, target));
        if (!answer) continue;
        const { code } = answer.message;
        if (code !== responseCode.noError && code !== responseCode.noSuchName) continue;
        answer.bytes.writeUInt16BE(packet.readUInt16BE(0), 0);
        return answer.bytes;
      }
      return undefined;
    } finally {
      this.#asking -= 1;
    }
  }

  /** Resolves the address records of a CNAME's target. */
  async records(question: Question): Promise<readonly DnsRecord[]> {
    const type = question.type === recordType.aaaa ? recordType.aaaa : recordType.a;
    const answer = await this.forward(encodeQuery(0, { ...question, type, class: internetClass }), 'udp');
    return answer ? decodeMessage(answer).answers.slice(0, maxAliasRecords) : [];
  }

  #order(): readonly Target[] {
    if (this.#options.strategy === 'sequential') return this.#targets;
    const left = [...this.#targets];
    const mixed: Target[] = [];
    while (left.length > 0) mixed.push(...left.splice(this.#random.int(left.length), 1));
    return mixed;
  }

  /** Uses a new socket for each query, since a random source port makes spoofing harder. */
  #overUdp(sent: Buffer, { host, port }: Target): Promise<DnsReply | undefined> {
    return this.#within((done) => {
      const socket = createSocket(isIP(host) === 6 ? 'udp6' : 'udp4');
      socket.on('error', () => done(undefined));
      socket.on('message', (bytes) => {
        const reply = replyTo(sent, bytes);
        if (reply) done(reply);
      });
      socket.connect(port, host, () => socket.send(sent));
      return () => socket.close();
    });
  }

  #overTcp(sent: Buffer, { host, port }: Target): Promise<DnsReply | undefined> {
    return this.#within((done) => {
      const socket = connect({ host, port });
      let read = Buffer.alloc(0);
      socket.on('error', () => done(undefined));
      socket.on('close', () => done(undefined));
      socket.on('data', (chunk) => {
        read = Buffer.concat([read, chunk]);
        if (read.length < 2 || read.length < 2 + read.readUInt16BE(0)) return;
        done(replyTo(sent, read.subarray(2, 2 + read.readUInt16BE(0))));
      });
      const length = Buffer.alloc(2);
      length.writeUInt16BE(sent.length);
      socket.write(Buffer.concat([length, sent]));
      return () => socket.destroy();
    });
  }

  #within(ask: (done: (reply: DnsReply | undefined) => void) => () => void): Promise<DnsReply | undefined> {
    return new Promise((resolve) => {
      let isDone = false;
      let close = (): void => {};
      const done = (reply: DnsReply | undefined): void => {
        if (isDone) return;
        isDone = true;
        timer.cancel();
        close();
        resolve(reply);
      };
      const timer = this.#clock.after(this.#options.timeoutMs, () => done(undefined));
      close = ask(done);
      if (isDone) close();
    });
  }
}

interface DnsReply {
  readonly bytes: Buffer;
  readonly message: DnsMessage;
}

/** Parses a recursor's response. Returns undefined if it is malformed or does not match the query. */
function replyTo(sent: Buffer, bytes: Buffer): DnsReply | undefined {
  try {
    const message = decodeMessage(bytes);
    const [asked] = decodeMessage(sent).questions;
    const [answered] = message.questions;
    const isOurs =
      message.isResponse &&
      message.id === sent.readUInt16BE(0) &&
      asked?.type === answered?.type &&
      asked?.name.join('.').toLowerCase() === answered?.name.join('.').toLowerCase();
    return isOurs ? { bytes: Buffer.from(bytes), message } : undefined;
  } catch {
    return undefined;
  }
}

function targetOf(text: string): Target {
  const match = /^\[([^\]]+)\](?::(\d+))?$/.exec(text) ?? /^([^:]+)(?::(\d+))?$/.exec(text);
  const host = match?.[1] ?? text;
  const port = Number(match?.[2] ?? 53);
  if (isIP(host) === 0 || port < 1 || port > 65_535)
    throw new AppError(
      'invalid',
      `recursor ${JSON.stringify(text)}: expected an IP address, such as 10.0.0.2 or 10.0.0.2:5353`,
    );
  return { host, port };
}
