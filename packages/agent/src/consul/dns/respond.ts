// SPDX-License-Identifier: MPL-2.0
// Turns a DNS query packet into a response packet. Malformed input gets a short error or no response.

import { type Clock, EventLoopBudget, type Logger, type Random, RateLimiter } from '#base';
import type { CatalogSource } from '../catalog/source.ts';
import { resolveQuery } from './answer.ts';
import { type DnsClient, emptyAnswer, encodeFitting, plainUdpBytes } from './fit.ts';
import { Networks } from './networks.ts';
import { CatalogReadCache, type ReadCacheLimits } from './read-cache.ts';
import { type RecursorOptions, Recursors } from './recursors.ts';
import { DnsResponseCache } from './response-cache.ts';
import { ReverseNames } from './reverse-names.ts';
import type { DnsSettings } from './settings.ts';
import { decodeMessage, headerBytes } from './wire/decode.ts';
import { type DnsMessage, type DnsReply, recordType, responseCode } from './wire/message.ts';

/** The reloadable settings of the DNS server. */
export interface ResponderOptions {
  readonly settings: DnsSettings;
  readonly recursors: RecursorOptions;
  /** The networks that may use recursion and receive large UDP responses. */
  readonly clients: readonly string[];
  /** Queries per second from one address; 0: unlimited. */
  readonly ratePerAddress: number;
}

/** The service catalog, ACL token, clock and logger with which the Consul-compatible DNS server answers queries. */
export interface ResponderDependencies {
  readonly source: CatalogSource;
  /** Returns the current token for DNS queries, which carry none of their own. */
  readonly token: () => string;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** Is told of a service that has no instance which the token may read. */
  readonly onMissing?: (service: string) => void;
  /** Set if all queries are one task's. Its denied lookups are reported, and its cache is smaller. */
  readonly task?: {
    readonly namespace: string;
    readonly onDenied: (message: string) => void;
    readonly limits: ReadCacheLimits;
  };
}

const thisMachine = new Networks(['127.0.0.0/8', '::1']);
/** One in this many rate-limited UDP queries gets a truncated response, so that a real client can retry over TCP. */
const truncateEvery = 2;
/** Maximum size in bytes of one DNS query. Larger ones get FORMERR. Real queries have a few hundred bytes. */
const maxQueryBytes = 4_096;
/**
 * Maximum number of service instances converted to DNS records in one turn of the event loop. Further queries wait for
 * the next turn.
 */
const maxInstancesPerTurn = 2_000;
/** Cost of a TCP query itself, in instances. UDP needs none: the event loop reads few datagrams per turn. */
const tcpQueryCost = 30;

interface ResponderState {
  readonly settings: DnsSettings;
  readonly recursors: Recursors;
  readonly clients: Networks;
  readonly limiter: RateLimiter;
}

/** Turns DNS query packets into response packets, with rate limiting, caching and recursion. */
export class DnsResponder {
  #setup: ResponderState;
  readonly #deps: ResponderDependencies;
  readonly #live: CatalogReadCache;
  readonly #reverse: ReverseNames;
  readonly #budget = new EventLoopBudget(maxInstancesPerTurn);
  #responseCache = new DnsResponseCache();
  #overRate = 0;

  constructor(options: ResponderOptions, dependencies: ResponderDependencies) {
    this.#deps = dependencies;
    this.#live = new CatalogReadCache(dependencies.source, dependencies, dependencies.task?.limits);
    this.#reverse = new ReverseNames(dependencies.source, dependencies);
    this.#setup = this.#setUp(options);
  }

  /** Applies new settings. @throws AppError `invalid`, leaving the old settings in place */
  configure(options: ResponderOptions): void {
    this.#setup = this.#setUp(options);
    this.#responseCache = new DnsResponseCache();
  }

  async stop(): Promise<void> {
    await this.#live.stop();
  }

  /** Returns a cached response synchronously, or undefined if `respond` must be called. */
  recall(packet: Buffer, from: string): Buffer | undefined {
    if (packet.length < headerBytes || !this.#isNear(from)) return undefined;
    const at = {
      version: this.#live.version,
      nowMs: this.#deps.clock.monotonicMs(),
      id: packet.readUInt16BE(0),
    };
    const key = packet.toString('latin1', 2);
    return this.#responseCache.find(key, at);
  }

  /** Returns the response to a query packet, or undefined if none is to be sent. */
  async respond(packet: Buffer, transport: 'udp' | 'tcp', from: string): Promise<Buffer | undefined> {
    // Never respond to a response, or two servers could loop forever.
    if (packet.length < headerBytes || ((packet[2] ?? 0) & 0x80) !== 0) return undefined;
    const { limiter, settings, recursors, clients } = this.#setup;
    const isNear = this.#isNear(from);
    const isOver = !thisMachine.has(from) && limiter.take(from, 1) > 0;
    if (isOver && (transport === 'tcp' || this.#overRate++ % truncateEvery !== 0)) return undefined;
    if (transport === 'tcp') await this.#budget.spend(tcpQueryCost);
    if (packet.length > maxQueryBytes) return errorHeader(packet, responseCode.formatError);
    let request: DnsMessage;
    try {
      request = decodeMessage(packet);
    } catch {
      return errorHeader(packet, responseCode.formatError);
    }
    const client: DnsClient = {
      transport,
      isUntrusted: !isNear,
      recursionAvailable: recursors.known && clients.has(from),
    };
    const to = { client, settings };
    if (isOver) return emptyAnswer(request, { code: responseCode.noError, authoritative: true }, to);
    const wrong = problemOf(request);
    if (wrong !== undefined) return encodeFitting(request, plain(wrong), to);
    const { version } = this.#live;
    const reader = this.#live.reader();
    const reply = await this.#reply(request, reader);
    if (reply === 'foreign') return await this.#foreign(packet, request, to);
    const answer = encodeFitting(request, reply, to);
    const isShared = transport === 'udp' && isNear && !this.#deps.task;
    if (isShared && reader.isLive() && reply.code !== responseCode.serverFailure)
      this.#responseCache.add(packet.toString('latin1', 2), answer, {
        version,
        nowMs: this.#deps.clock.monotonicMs(),
      });
    return answer;
  }

  #setUp({ settings, recursors, clients, ratePerAddress }: ResponderOptions): ResponderState {
    return {
      settings,
      recursors: new Recursors(recursors, this.#deps),
      clients: new Networks(clients),
      limiter: new RateLimiter(ratePerAddress, this.#deps),
    };
  }

  #isNear(from: string): boolean {
    return thisMachine.has(from) || this.#setup.clients.has(from);
  }

  async #reply(
    request: DnsMessage,
    source: ReturnType<CatalogReadCache['reader']>,
  ): Promise<DnsReply | 'foreign'> {
    const [question] = request.questions;
    if (!question) return plain(responseCode.formatError);
    const { recursors, settings } = this.#setup;
    const { clock, random, token, log } = this.#deps;
    try {
      return await resolveQuery(question, {
        source,
        settings,
        token: token(),
        onDenied: this.#deps.task?.onDenied,
        namespace: this.#deps.task?.namespace,
        onMissing: this.#deps.onMissing,
        reverse: this.#reverse,
        random,
        nowMs: () => clock.nowMs(),
        spend: (instances) => this.#budget.spend(instances),
        resolveExternal: async (asked) => (recursors.known ? await recursors.records(asked) : []),
      });
    } catch (error) {
      log.error('failed to answer a DNS query', { error });
      return plain(responseCode.serverFailure);
    }
  }

  async #foreign(
    packet: Buffer,
    request: DnsMessage,
    to: { readonly client: DnsClient; readonly settings: DnsSettings },
  ): Promise<Buffer> {
    if (!to.client.recursionAvailable) return encodeFitting(request, plain(responseCode.refused), to);
    const answer = await this.#setup.recursors.forward(packet, to.client.transport);
    if (!answer) return encodeFitting(request, plain(responseCode.serverFailure), to);
    const most = Math.max(plainUdpBytes, request.extension?.udpSize ?? 0);
    const isTooLarge = to.client.transport === 'udp' && answer.length > most;
    return isTooLarge ? emptyAnswer(request, plain(responseCode.noError), to) : answer;
  }
}

const plain = (code: number): DnsReply => ({
  code,
  answers: [],
  authority: [],
  additional: [],
  authoritative: false,
});

const query = 0;

/** Returns the error code for an unsupported query, regardless of its name, or undefined. */
function problemOf({ opcode, questions, extension }: DnsMessage): number | undefined {
  if (opcode !== query) return responseCode.notImplemented;
  const [question] = questions;
  if (questions.length !== 1 || !question) return responseCode.formatError;
  if (extension && extension.version !== 0) return responseCode.badVersion;
  if (question.type === recordType.axfr || question.type === recordType.axfr - 1)
    return responseCode.notImplemented;
  return undefined;
}

/** Builds a header-only error response, which is never longer than the query. */
function errorHeader(packet: Buffer, code: number): Buffer {
  const header = Buffer.alloc(headerBytes);
  packet.copy(header, 0, 0, 2);
  header[2] = 0x80 | ((packet[2] ?? 0) & 0x79);
  header[3] = code;
  return header;
}
