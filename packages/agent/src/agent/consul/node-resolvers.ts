// SPDX-License-Identifier: MPL-2.0
// The DNS resolvers of a node's tasks: manages the proxy process that they query, and answers its queries for catalog
// names with each task's identity. See docs/adr/0016-service-names.md.

import { createHash } from 'node:crypto';
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import {
  AppError,
  type Clock,
  installPaths,
  type Logger,
  type Random,
  TaskSet,
  type Timer,
  writeFileAtomic,
} from '#base';
import type { ResolverClient, TaskResolvers } from '#client';
import {
  type CatalogOptions,
  type DnsProxyConfig,
  type DnsProxyQuery,
  type DnsProxyReply,
  type DnsResponder,
  type DnsSettings,
  taskResponder,
  taskResponderOptions,
} from '#consul';
import { type NetworkHost, resolvConf } from '#network';
import type { RpcCaller } from '#rpc';
import { KeptProcess, socketGrantName } from '#supervisor';
import {
  dnsProxySetup,
  isOnGateway,
  type ResolverRecord,
  readResolverRecords,
  resolverSocket,
} from './resolver-records.ts';

/** The user and group ID of the DNS proxy process. */
const proxyUid = 65_528;
/** Milliseconds for which the DNS proxy process keeps running without tasks, so that short jobs don't start it each time. */
const idleMs = 60_000;
/** Minimum time in milliseconds between two events of a task about denied DNS lookups. */
const denialEventMs = 30_000;

/**
 * The settings of the DNS resolvers through which a node's tasks look up Consul names: where they keep their files, and
 * the agent's location in the service catalog.
 */
export interface NodeResolverOptions {
  readonly directory: string;
  readonly region: string;
  readonly datacenter: string;
  readonly node: string;
  readonly settings: DnsSettings;
  /** If false, only tasks that already have a resolver are served. */
  readonly isEnabled: boolean;
}

/**
 * The RPC client, host networking, default ACL token and other agent services needed to run the DNS resolvers through
 * which a node's tasks look up Consul names.
 */
export interface NodeResolverDependencies {
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly machine: NetworkHost;
  /** Returns the agent's default catalog token, or ''. */
  readonly token: () => string;
}

interface Served {
  client: ResolverClient;
  /** Created for the first query. */
  responder?: DnsResponder;
  lastDenial?: { readonly message: string; readonly atMs: number };
}

/**
 * Provides each task of a node with a DNS resolver for names in the built-in Consul-compatible catalog, such as
 * `web.service.consul`.
 */
export class NodeResolvers implements TaskResolvers {
  #options: NodeResolverOptions;
  readonly #deps: NodeResolverDependencies;
  readonly #proxy: KeptProcess<DnsProxyConfig, DnsProxyQuery>;
  readonly #work: TaskSet;
  readonly #records = new Map<string, ResolverRecord>();
  readonly #served = new Map<string, Served>();
  #idle: Timer | undefined;
  #zones: NonNullable<DnsProxyConfig['zones']> = {};

  constructor(options: NodeResolverOptions, dependencies: NodeResolverDependencies) {
    this.#options = options;
    this.#deps = dependencies;
    this.#work = new TaskSet(dependencies.log);
    const entry = fileURLToPath(installPaths.worker('agent/consul/dns-worker'));
    this.#proxy = new KeptProcess(
      {
        name: 'dns',
        directory: join(options.directory, 'proxy'),
        entry,
        uid: proxyUid,
        nodeFlags: ['--max-semi-space-size=2'],
      },
      {
        ...dependencies,
        onReport: (query, pid) => this.#work.run('DNS query', () => this.#answer(query, pid)),
      },
    );
  }

  /** Reconnects to the proxy of the tasks that an earlier agent process started. */
  async start(): Promise<void> {
    for (const record of await readResolverRecords(this.#recordsPath)) this.#records.set(record.id, record);
    // A proxy with names of the cluster network keeps them until the client has set them again.
    if (this.#records.size === 0) this.#proxy.set(null);
    else if (![...this.#records.values()].some(({ cluster }) => cluster)) this.#updateProxy();
  }

  /** Leaves the proxy running if tasks use it. */
  async stop(): Promise<void> {
    this.#idle?.cancel();
    if (this.#records.size === 0) this.#proxy.set(null);
    if (this.#records.size === 0) await this.#proxy.applied().catch(() => {});
    await this.#proxy.stop();
    await Promise.all([...this.#served.values()].map(async ({ responder }) => await responder?.stop()));
  }

  /** Applies a reloaded configuration. */
  configure({ dns: { settings }, taskDns }: CatalogOptions): void {
    this.#options = { ...this.#options, settings, isEnabled: taskDns };
    for (const { responder } of this.#served.values()) responder?.configure(taskResponderOptions(settings));
    if (this.#records.size > 0) this.#updateProxy();
  }

  async open(...[task, client, signal]: Parameters<TaskResolvers['open']>): Promise<string | undefined> {
    const { id, namespace, netns, gateway, dns, hosts = [], cluster } = task;
    if (!this.#options.isEnabled) return undefined;
    const address = gateway || (this.#records.get(id)?.address ?? this.#freeAddress());
    const record = { id, namespace, netns, address, source: '', hosts, ...(cluster && { cluster }) };
    this.#records.set(id, { ...record, callees: this.#calleesOf(record) });
    this.#attach(id, client);
    try {
      const host = await this.#deps.machine.read('/etc/resolv.conf');
      if (host === undefined) throw new AppError('not-found', 'the node has no /etc/resolv.conf');
      const { text } = resolvConf({
        host,
        upstream: '',
        wanted: { ...dns, Servers: [address, ...(cluster?.servers ?? [])] },
        isIsolated: false,
      });
      await mkdir(this.#options.directory, { recursive: true, mode: 0o700 });
      await writeFileAtomic(this.#filePath(id), text, { mode: 0o644, durable: false });
      await this.#save();
      const problem = (await this.#proxy.applied(signal))[socketGrantName(resolverSocket(record, 'udp'))];
      if (problem)
        throw new AppError('unavailable', `the DNS proxy cannot listen on ${address} port 53: ${problem}`);
      return this.#filePath(id);
    } catch (error) {
      await this.close(id);
      throw error;
    }
  }

  setZones(...[zones]: Parameters<TaskResolvers['setZones']>): void {
    const before = JSON.stringify(this.#zones);
    this.#zones = Object.fromEntries(Array.from(zones, ([zone, names]) => [zone, [...names]]));
    const outdated = [...this.#records.values()].filter(
      (record) => !isDeepStrictEqual(record.callees ?? [], this.#calleesOf(record)),
    );
    for (const record of outdated)
      this.#records.set(record.id, { ...record, callees: this.#calleesOf(record) });
    if (outdated.length > 0) this.#work.run('store DNS names', () => this.#save());
    else if (this.#records.size > 0 && JSON.stringify(this.#zones) !== before) this.#updateProxy();
  }

  #calleesOf({ id, cluster }: ResolverRecord): NonNullable<ResolverRecord['callees']> {
    return cluster ? [] : (this.#zones[id.slice(0, id.indexOf('/'))] ?? []);
  }

  async serve(...[id, client]: Parameters<TaskResolvers['serve']>): Promise<void> {
    const record = this.#records.get(id);
    if (!record) return;
    this.#attach(id, client);
    if (isOnGateway(record)) await this.#setSource(id, await client.address());
  }

  async exited(id: string): Promise<void> {
    if (this.#records.get(id)?.source) await this.#setSource(id, '');
  }

  async close(id: string): Promise<void> {
    const record = this.#records.get(id);
    if (!record) return;
    const responder = this.#served.get(id)?.responder;
    this.#records.delete(id);
    this.#served.delete(id);
    await Promise.all([this.#save(), responder?.stop(), rm(this.#filePath(id), { force: true })]).catch(
      (error: unknown) => this.#deps.log.warn("failed to remove a task's resolver", { error }),
    );
  }

  async sweep(runs: (allocId: string) => boolean): Promise<void> {
    for (const id of [...this.#records.keys()]) if (!runs(id.slice(0, id.indexOf('/')))) await this.close(id);
  }

  get #recordsPath(): string {
    return join(this.#options.directory, 'tasks.json');
  }

  #filePath(id: string): string {
    return join(
      this.#options.directory,
      `${createHash('sha256').update(id).digest('hex').slice(0, 32)}.conf`,
    );
  }

  /** Random, so that several agents can share a machine. */
  #freeAddress(): string {
    const { random } = this.#deps;
    const used = new Set([...this.#records.values()].map(({ address }) => address));
    for (;;) {
      const address = `127.53.${random.int(256)}.${1 + random.int(254)}`;
      if (!used.has(address)) return address;
    }
  }

  #attach(id: string, client: ResolverClient): void {
    this.#served.set(id, Object.assign(this.#served.get(id) ?? {}, { client }));
  }

  async #setSource(id: string, source: string): Promise<void> {
    for (const record of this.#records.values())
      if (record.id === id) this.#records.set(id, { ...record, source });
      else if (record.source === source) this.#records.set(record.id, { ...record, source: '' });
    await this.#save();
  }

  async #save(): Promise<void> {
    this.#updateProxy();
    await writeFileAtomic(this.#recordsPath, JSON.stringify([...this.#records.values()]), { durable: false });
  }

  #updateProxy(): void {
    this.#idle?.cancel();
    const { config, sockets } = dnsProxySetup([...this.#records.values()], this.#options.settings);
    this.#proxy.set({ config: { ...config, zones: this.#zones }, sockets });
    if (this.#records.size === 0)
      this.#idle = this.#deps.clock.after(idleMs, () => this.#proxy.set(null), { unref: true });
  }

  async #answer({ serial, task, transport, packet }: DnsProxyQuery, pid: number): Promise<void> {
    const query = Buffer.from(String(packet), 'base64');
    const response = await this.#responderOf(task)?.respond(
      query,
      transport === 'tcp' ? 'tcp' : 'udp',
      '127.0.0.1',
    );
    const reply: DnsProxyReply = { serial, packet: response?.toString('base64') ?? '' };
    this.#proxy.send(pid, reply);
  }

  #responderOf(id: string): DnsResponder | undefined {
    const served = this.#served.get(id);
    const record = this.#records.get(id);
    if (!served || !record) return undefined;
    const identity: ResolverClient['identity'] = (signal, refresh) => served.client.identity(signal, refresh);
    const onDenied = (message: string): void => {
      const { lastDenial: last } = served;
      const atMs = this.#deps.clock.monotonicMs();
      if (last && (last.message === message || atMs - last.atMs < denialEventMs)) return;
      served.lastDenial = { message, atMs };
      served.client.onDenied(message);
    };
    served.responder ??= taskResponder(
      this.#options,
      { namespace: record.namespace, identity, onDenied },
      this.#deps,
    );
    return served.responder;
  }
}
