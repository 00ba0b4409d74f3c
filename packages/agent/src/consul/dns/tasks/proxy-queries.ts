// SPDX-License-Identifier: MPL-2.0
// Resolves the DNS queries of tasks: catalog names through the agent, and other names through the host's resolvers. Each
// namespace has its own limits and cache, so that one tenant's queries can't crowd out another's.

import { AppError, type Clock, type Random } from '#base';
import { CacheRefresher, isOutage } from '#rpc';
import { lookupOf } from '../lookup.ts';
import { maxRecursorQueries, type RecursorOptions, Recursors } from '../recursors.ts';
import { decodeMessage, headerBytes } from '../wire/decode.ts';
import { encodeReply } from '../wire/encode.ts';
import { type DnsMessage, type DnsReply, type Question, recordType, responseCode } from '../wire/message.ts';
import { clusterNameKey } from './cluster-names.ts';
import type { DnsProxyConfig, DnsProxyQuery, DnsProxyReply, DnsProxyTask } from './protocol.ts';
import { SharedRate, SharedSlots, withReserve } from './shared-limits.ts';

/**
 * Maximum number of DNS queries per second that the tasks of one namespace share on a node. Beyond it, each task may use
 * a tenth of an equal reserve. Further ones are dropped.
 */
export const maxTaskQueryRate = 2_000;
/** Maximum number of one namespace's DNS queries on a node that wait for the agent, besides a reserve. Further ones get a cached response or fail. */
export const maxTaskQueriesAtAgent = 128;
/** Maximum size in bytes of the DNS responses that a node keeps for one namespace's tasks. The oldest are evicted first. */
const maxKeptResponseBytes = 2 * 1024 * 1024;
/** Maximum size in bytes of a task's DNS query. Larger ones are dropped. */
const maxTaskQueryBytes = 4_096;
/** Timeout in milliseconds for the agent to respond to a task's DNS query. After it, the query fails. */
const agentTimeoutMs = 4_000;
/** Timeout in milliseconds for refreshing a kept response to a task's DNS query. After it, the kept one is sent. */
const keptRefreshTimeoutMs = 500;
/** Milliseconds after which the host's resolvers are read again. */
const hostResolversMs = 5_000;
const hostTtlSeconds = 600;
/** An instance's name moves to its replacement. */
const clusterTtlSeconds = 5;
/** The bytes that a kept response takes beyond its packet and key, roughly. */
const entryBytes = 200;

/** The time, randomness and upstreams with which the DNS proxy for tasks resolves queries. */
export interface ProxyQueryDependencies {
  readonly clock: Clock;
  readonly random: Random;
  /** Sends a query to the agent. Returns false if it is not connected. */
  readonly askAgent: (query: DnsProxyQuery) => boolean;
  readonly hostResolvers: () => RecursorOptions;
}

interface KeptResponse {
  packet: Buffer;
  atMs: number;
}

interface Tenant {
  readonly rate: SharedRate;
  readonly atAgent: SharedSlots;
  readonly atRecursors: SharedSlots;
  readonly recursors: Recursors;
  readonly kept: Map<string, KeptResponse>;
  keptBytes: number;
  resolversReadMs: number;
}

type Query = Omit<DnsProxyQuery, 'serial' | 'packet'> & { readonly packet: Buffer };

const away = (): AppError => new AppError('unavailable', 'the agent or the servers do not respond');

/**
 * Answers DNS query packets in the DNS proxy for a node's tasks: Consul names through the agent, and other names
 * through the host's resolvers.
 */
export class ProxyQueries {
  readonly #deps: ProxyQueryDependencies;
  readonly #refresher: CacheRefresher;
  readonly #tenants = new Map<string, Tenant>();
  readonly #waiting = new Map<number, (packet: string) => void>();
  #config: DnsProxyConfig = { tasks: [], domains: ['consul'], maxStaleMs: 0 };
  #zones = new Map<string, ReadonlyMap<string, string>>();
  #serial = 0;

  constructor(dependencies: ProxyQueryDependencies) {
    this.#deps = dependencies;
    this.#refresher = new CacheRefresher(keptRefreshTimeoutMs, dependencies.clock);
  }

  configure(config: DnsProxyConfig): void {
    this.#config = config;
    this.#zones = new Map(Object.entries(config.zones ?? {}).map(([zone, names]) => [zone, new Map(names)]));
    const used = new Set(config.tasks.map(({ namespace }) => namespace));
    for (const namespace of this.#tenants.keys()) if (!used.has(namespace)) this.#tenants.delete(namespace);
  }

  /** Takes the agent's response to a query. */
  receive({ serial, packet }: DnsProxyReply): void {
    this.#waiting.get(serial)?.(packet);
  }

  /** Returns the response to a task's query, or undefined if none is to be sent. */
  async respond(task: DnsProxyTask, packet: Buffer, transport: 'udp' | 'tcp'): Promise<Buffer | undefined> {
    const tenant = this.#tenant(task.namespace);
    if (!tenant.rate.admit(task.id)) return undefined;
    const request = parseQuery(packet);
    const question = request?.questions[0];
    if (!request || !question) return undefined;
    const { kind } = lookupOf(question.name, question.type, this.#config.domains).lookup;
    const isForeign = kind === 'foreign' || kind === 'reverse';
    const own =
      hostReply(task, question) ??
      this.#clusterReply(task, question, isForeign) ??
      (isForeign && task.isInternal && !task.hasOwnServers
        ? { ...addressReply(question, '', 0), code: responseCode.noSuchName }
        : undefined);
    if (own) return encodeReply(request, own, { recursionAvailable: true, truncated: false, compress: true });
    if (isForeign && task.hasOwnServers) return serverFailure(packet);
    if (isForeign) {
      const forward = (): Promise<Buffer | undefined> => tenant.recursors.forward(packet, transport);
      return (await tenant.atRecursors.run(task.id, forward)) ?? serverFailure(packet);
    }
    const key = JSON.stringify([task.id, transport, question, request.extension?.udpSize]);
    const response = await this.#fromCatalog(tenant, key, { task: task.id, transport, packet });
    if (!response) return serverFailure(packet);
    const copy = Buffer.from(response);
    packet.copy(copy, 0, 0, 2);
    return copy;
  }

  /** Returns the reply for a name of the cluster network. The catalog still answers other types, such as SRV. */
  #clusterReply(
    { zones = [], callees = [] }: DnsProxyTask,
    question: Question,
    isForeign: boolean,
  ): DnsReply | undefined {
    if (
      zones.length + callees.length === 0 ||
      !(isForeign || question.type === recordType.a || question.type === recordType.aaaa)
    )
      return undefined;
    const key = clusterNameKey(question.name.join('.').toLowerCase(), this.#config.domains);
    const instances = isForeign ? undefined : callees.find(([name]) => name === key)?.[1]?.split(' ');
    if (instances) {
      // Most programs connect to the first address.
      instances.push(...instances.splice(0, this.#deps.random.int(instances.length)));
      const answers = instances.flatMap((each) => addressReply(question, each, 0).answers);
      return { ...addressReply(question, '', 0), answers };
    }
    const address = zones.flatMap((zone) => this.#zones.get(zone)?.get(key) ?? [])[0];
    return address === undefined ? undefined : addressReply(question, address, clusterTtlSeconds);
  }

  #tenant(namespace: string): Tenant {
    const { clock, hostResolvers } = this.#deps;
    const nowMs = clock.monotonicMs();
    const tenant = this.#tenants.get(namespace) ?? {
      rate: new SharedRate(maxTaskQueryRate, clock),
      atAgent: new SharedSlots(maxTaskQueriesAtAgent),
      atRecursors: new SharedSlots(maxRecursorQueries),
      recursors: new Recursors(hostResolvers(), this.#deps, withReserve(maxRecursorQueries)),
      resolversReadMs: nowMs,
      kept: new Map(),
      keptBytes: 0,
    };
    this.#tenants.set(namespace, tenant);
    if (nowMs - tenant.resolversReadMs > hostResolversMs) {
      tenant.recursors.configure(hostResolvers());
      tenant.resolversReadMs = nowMs;
    }
    return tenant;
  }

  async #fromCatalog(tenant: Tenant, key: string, query: Query): Promise<Buffer | undefined> {
    const { clock } = this.#deps;
    const known = tenant.kept.get(key);
    let fresh: Buffer | undefined;
    const update = async (): Promise<void> => {
      fresh = await tenant.atAgent.run(query.task, () => this.#askAgent(query));
      if (!fresh) throw away();
      this.#keep(tenant, key, fresh);
    };
    if (known && clock.monotonicMs() - known.atMs < this.#config.maxStaleMs) {
      await this.#refresher.refresh(known, update);
      return fresh ?? known.packet;
    }
    await update().catch((error: unknown) => {
      if (!isOutage(error)) throw error;
    });
    return fresh;
  }

  /** A denial replaces the earlier response too, so that an outage does not bring that back. */
  #keep(tenant: Tenant, key: string, packet: Buffer): void {
    const { kept } = tenant;
    const forget = (name: string): void => {
      const old = kept.get(name);
      if (old) tenant.keptBytes -= old.packet.length + name.length + entryBytes;
      kept.delete(name);
    };
    const known = kept.get(key);
    forget(key);
    kept.set(key, Object.assign(known ?? {}, { packet, atMs: this.#deps.clock.monotonicMs() }));
    tenant.keptBytes += packet.length + key.length + entryBytes;
    for (const oldest of kept.keys()) {
      if (tenant.keptBytes <= maxKeptResponseBytes) break;
      forget(oldest);
    }
  }

  /** @throws AppError `unavailable` unless the agent has an answer */
  async #askAgent(query: Query): Promise<Buffer> {
    const serial = ++this.#serial;
    if (!this.#deps.askAgent({ ...query, serial, packet: query.packet.toString('base64') })) throw away();
    const { promise, resolve } = Promise.withResolvers<string>();
    const timer = this.#deps.clock.after(agentTimeoutMs, () => resolve(''), { unref: true });
    this.#waiting.set(serial, resolve);
    const response = Buffer.from(await promise, 'base64');
    this.#waiting.delete(serial);
    timer.cancel();
    if (response.length < headerBytes || (response.readUInt8(3) & 0xf) === responseCode.serverFailure)
      throw away();
    return response;
  }
}

/** Returns the reply for a name among the task's host entries, or undefined for any other name. */
function hostReply({ hosts }: DnsProxyTask, question: Question): DnsReply | undefined {
  const prefix = `${question.name.join('.').toLowerCase()}:`;
  const entry = hosts?.find((each) => each.startsWith(prefix));
  return entry === undefined ? undefined : addressReply(question, entry.slice(prefix.length), hostTtlSeconds);
}

/** Returns the reply for a name that has only one IPv4 address, or none for ''. */
function addressReply({ name, type }: Question, text: string, ttl: number): DnsReply {
  const address = Uint8Array.from(text.split('.'), Number);
  const answers =
    type === recordType.a && text !== '' ? [{ kind: 'address', name, type, ttl, address } as const] : [];
  return { code: responseCode.noError, answers, authority: [], additional: [], authoritative: false };
}

function parseQuery(packet: Buffer): DnsMessage | undefined {
  try {
    const message = packet.length > maxTaskQueryBytes ? undefined : decodeMessage(packet);
    return message?.isResponse ? undefined : message;
  } catch {
    return undefined;
  }
}

/** Returns the query as a SERVFAIL response. Resolvers ignore one that does not repeat their question. */
function serverFailure(query: Buffer): Buffer {
  const response = Buffer.from(query);
  response[2] = 0x80 | (query.readUInt8(2) & 0x79);
  response[3] = 0x80 | responseCode.serverFailure;
  return response;
}
