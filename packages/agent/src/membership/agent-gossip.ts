// SPDX-License-Identifier: MPL-2.0
// Runs gossip for a server: keys, tags, joining, and what is persisted across restarts.

import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import {
  AppError,
  type Backoff,
  backoffMs,
  type Clock,
  joinHostPort,
  type Lifecycle,
  type Logger,
  type Metrics,
  type Random,
  TaskSet,
} from '#base';
import {
  Gossip,
  GossipKey,
  Keyring,
  type KeyringFile,
  type Member,
  type MemberChange,
  parseJoinAddress,
} from '#gossip';
import type { TlsStore } from '#pki';
import { type Server, type ServerGossip, type ServerOptions, versionProblem } from '#server';
import { clusterMetadata, ensureCluster } from '#state';
import { type JoinAttempts, joinWithRetry } from './joiner.ts';
import { openKeyring } from './keyring-source.ts';
import { MembersFile, membersFile } from './known-members.ts';
import { type EtcdMemberList, fetchEtcdMembers, fetchKeyring } from './peer-queries.ts';
import { lacksClusterId, lineageOf, memberRejection, serverTags } from './server-tags.ts';
import type { GossipSettings } from './settings.ts';
import { broadcastAddressOf } from './subnet.ts';

/** The settings of a server's gossip. */
interface AgentGossipOptions {
  readonly settings: GossipSettings;
  readonly server: ServerOptions;
  /** The server's directory, with mode 0700. */
  readonly directory: string;
  /** The `host:port` at which its managed etcd is reached, if it has one. */
  readonly etcdAddress?: string | undefined;
}

/** The services that `AgentGossip` uses. */
interface AgentGossipDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly tls: TlsStore;
}

/**
 * Starts a server's membership in the gossip pool, or returns undefined if gossip is not configured. It starts before
 * the rest of the server, which may need to find its peers to get the cluster state.
 */
export async function startGossip(
  options: Omit<AgentGossipOptions, 'settings'> & { readonly settings: GossipSettings | null },
  deps: AgentGossipDependencies & { readonly lifecycle: Lifecycle },
): Promise<AgentGossip | undefined> {
  const { settings } = options;
  if (!settings) return undefined;
  const gossip = new AgentGossip({ ...options, settings }, deps);
  deps.lifecycle.onStop('gossip', () => gossip.stop());
  await gossip.start();
  return gossip;
}

interface Running {
  readonly gossip: Gossip;
  readonly keyring: KeyringFile;
}

/** A server's membership in the gossip pool: publishes its tags, joins the others, and remembers them across restarts. */
export class AgentGossip {
  readonly #options: AgentGossipOptions;
  readonly #deps: AgentGossipDependencies;
  readonly #members: MembersFile;
  readonly #tasks: TaskSet;
  readonly #joinFailed = Promise.withResolvers<never>();
  #running: Running | undefined;
  #rpcPort: number;
  #lineage = 0;
  /** A join is in progress. */
  #searching = false;
  /** Describes a server that was refused for its version. */
  #oldServer: string | undefined;

  constructor(options: AgentGossipOptions, deps: AgentGossipDependencies) {
    this.#options = options;
    this.#deps = deps;
    this.#rpcPort = options.server.rpcAdvertise.port;
    this.#members = new MembersFile(join(options.directory, membersFile), deps.log);
    this.#tasks = new TaskSet(deps.log);
    this.#joinFailed.promise.catch(() => {});
  }

  /** Rejects after `retry_max` failed attempts to join. */
  get joinFailed(): Promise<never> {
    return this.#joinFailed.promise;
  }

  get gossip(): Gossip {
    return this.#parts.gossip;
  }

  /** The gossip interface that the server uses. */
  get view(): ServerGossip {
    const { gossip, keyring } = this.#parts;
    return {
      membership: gossip,
      keys: () => keyring.ring.keys.map((key) => key.text),
      replaceKeys: (key) => keyring.replace(new Keyring([GossipKey.fromText(key.reveal())])),
      changeKeys: (operation, key) => gossip.keys.run(operation, key && GossipKey.fromText(key.reveal())),
    };
  }

  /** Starts listening and joins the servers that are reachable. */
  async start(): Promise<void> {
    const { settings, server, directory } = this.#options;
    const { clock, random, log, metrics } = this.#deps;
    const known = await this.#members.load();
    const keyring = await openKeyring(join(directory, 'serf.keyring'), settings, {
      log,
      random,
      isAlone: known.gossip.length === 0,
    });
    const gossip = new Gossip(
      {
        name: `${server.name}.${server.region}`,
        bind: settings.bind,
        advertise: settings.advertise,
        tags: this.#tags(),
        ...(settings.timing ? { timing: settings.timing } : {}),
      },
      {
        clock,
        random,
        log,
        metrics,
        keyring,
        refuses: (name, tags) => this.#rejection(name, tags),
        onTrial: lacksClusterId,
      },
    );
    await gossip.start();
    this.#running = { gossip, keyring };
    gossip.onChange((change) => this.#remember(change));
    const { startJoin, retryJoin } = settings.join;
    const before = known.left && !settings.rejoinAfterLeave ? [] : known.gossip;
    if (known.version !== server.version.serai) await this.#refuseOldPool([...retryJoin, ...before]);
    if (startJoin.length > 0) await gossip.join(startJoin);
    this.#members.update({ left: false, version: server.version.serai });
    if (retryJoin.length > 0) this.#joinOthers(retryJoin, { max: settings.join.retryMax });
    // The configured servers may be gone, while the last known ones are still there.
    // A server that is found at a new address makes the remembered ones obsolete.
    const isDone = (): boolean => this.#regionPeers().length >= Math.max(1, known.gossip.length);
    if (before.length > 0) this.#joinOthers(before, { max: 0, isDone });
    if (before.length > 0 && known.rpc.length > 0)
      this.#tasks.run('search the subnet', (signal) => this.#searchSubnet(signal));
  }

  #rejection(name: string, tags: Member['tags']): string | undefined {
    const { clusterId } = this.#members.known;
    const rejection = memberRejection(tags, { region: this.#options.server.region, clusterId });
    if (versionProblem(tags['serai'])) this.#oldServer = `server ${name} ${rejection}`;
    return rejection;
  }

  /**
   * Ends the first start of a new version among servers that are too old, before it opens the state. Gossip would keep
   * them apart, but etcd would not: as the leader, this server would refuse their nodes and replace all tasks.
   */
  async #refuseOldPool(addresses: readonly string[]): Promise<void> {
    await this.gossip.join([...new Set(addresses)]).catch(() => {});
    if (this.#oldServer)
      throw new AppError('invalid', `${this.#oldServer}. This server has not changed the cluster state`);
  }

  /** Announces this server on its subnet until it meets another, since all of them may have new addresses. */
  async #searchSubnet(signal: AbortSignal): Promise<void> {
    for (let attempt = 0; ; attempt++) {
      await this.#deps.clock.sleep(backoffMs(searchBackoff, attempt), signal);
      if (this.#regionPeers().length > 0) return;
      const interfaces = Object.values(networkInterfaces()).flatMap((each) => each ?? []);
      const broadcast = broadcastAddressOf(this.gossip.self().address, interfaces);
      if (broadcast !== undefined) this.gossip.announceTo(broadcast);
    }
  }

  /** Returns the other live servers of the region. */
  #regionPeers(): Member[] {
    const { region, serverId } = this.#options.server;
    return this.gossip
      .members()
      .filter(
        ({ status, tags }) => status === 'alive' && tags['region'] === region && tags['id'] !== serverId,
      );
  }

  /** Returns the `host:port` at which another live server says that its etcd is reached. */
  etcdAddressOf(serverId: string): string | undefined {
    return this.#regionPeers().find(({ tags }) => tags['id'] === serverId)?.tags['etcd_addr'];
  }

  /**
   * Publishes the lineage of this server's state, and resolves once a server with a later one has confirmed over mutual
   * TLS that its cluster does not include this one.
   */
  async untilSuperseded(lineage: number, signal: AbortSignal): Promise<void> {
    const { region, serverId } = this.#options.server;
    this.#lineage = lineage;
    if (lineage > 0) this.gossip.setTags(this.#tags());
    for (;;) {
      await this.#deps.clock.sleep(lineagePollMs, signal);
      const later = this.#regionPeers().filter(({ tags }) => lineageOf(tags) > lineage);
      if (later.length === 0) continue;
      const members = await fetchEtcdMembers(
        { region, addresses: later.map(rpcAddressOf) },
        this.#deps,
        signal,
      );
      if (members && !members.some(({ Name }) => Name === serverId)) return;
    }
  }

  /**
   * Publishes the running server's RPC port and cluster ID. The leader assigns the ID before anyone can join, because a
   * server without one would be admitted to any cluster with the same region name.
   */
  async attach(server: Server): Promise<void> {
    const { context } = server;
    this.#rpcPort = Number(context.rpcAddress().split(':').at(-1));
    const isNamed = await this.#nameCluster(server);
    this.gossip.setTags(this.#tags());
    if (!isNamed) this.#followCluster(server);
    // Restoring another cluster's snapshot brings that cluster's ID.
    context.store.onCommit(({ reset }) => {
      if (reset) this.#followCluster(server);
    });
  }

  #followCluster(server: Server): void {
    const { clusterId: before } = this.#members.known;
    this.#tasks.run('cluster id', async (signal) => {
      while (!(await this.#nameCluster(server))) await this.#deps.clock.sleep(clusterPollMs, signal);
      if (this.#members.known.clusterId !== before) this.gossip.setTags(this.#tags());
    });
  }

  /** Returns false if another server is the leader and has not assigned the cluster ID yet. */
  async #nameCluster({ context: { store, writes, isLeader } }: Server): Promise<boolean> {
    const { clock, random, log } = this.#deps;
    const made = { id: random.uuid(), nowNs: clock.nowNs() };
    if (!clusterMetadata(store.snapshot()) && isLeader()) {
      try {
        await writes.write('name cluster', (tx) => ensureCluster(tx, made));
      } catch (error) {
        log.warn('failed to assign the cluster ID', { error });
      }
    }
    const clusterId = clusterMetadata(store.snapshot())?.ClusterID;
    if (clusterId !== undefined) this.#members.update({ clusterId });
    return clusterId !== undefined;
  }

  /** Whether other servers are known or a join is in progress. */
  get hasOthers(): boolean {
    return this.#searching || this.gossip.members().some((member) => member.name !== this.gossip.self().name);
  }

  /** Fetches the region's etcd members from another server. Returns undefined if none can provide them. */
  async fetchEtcdMembers(signal: AbortSignal): Promise<EtcdMemberList | undefined> {
    return await fetchEtcdMembers(this.#rpcServers(), this.#deps, signal);
  }

  /** Leaves the pool gracefully, so that the others do not wait for this server to return. */
  async leave(): Promise<void> {
    await this.gossip.leave();
    this.#members.update({ left: true });
  }

  async stop(): Promise<void> {
    await this.#tasks.stop();
    await this.#running?.gossip.stop();
    await this.#members.settled();
  }

  get #parts(): Running {
    if (!this.#running) throw new AppError('unavailable', 'gossip is not running');
    return this.#running;
  }

  #tags(): Readonly<Record<string, string>> {
    const { settings, server, etcdAddress } = this.#options;
    const { clusterId } = this.#members.known;
    const rpcPort = this.#rpcPort;
    const lineage = this.#lineage;
    return serverTags(server, { clusterId, expect: settings.expect, rpcPort, etcdAddress, lineage });
  }

  #joinOthers(addresses: readonly string[], until: Pick<JoinAttempts, 'max' | 'isDone'>): void {
    const { clock, log } = this.#deps;
    const attempts = { addresses, ...until, intervalMs: this.#options.settings.join.retryIntervalMs };
    this.#searching = true;
    this.#tasks.run('join servers', async (signal) => {
      const deps = { membership: this.gossip, clock, log, afterFailure: () => this.#renewKeys(signal) };
      try {
        await joinWithRetry(attempts, deps, signal);
      } catch (error) {
        if (signal.aborted) return;
        log.error('gave up joining', { error });
        this.#joinFailed.reject(AppError.from(error));
      } finally {
        this.#searching = false;
      }
    });
  }

  /** Rejoins when all peers have failed at once, which suggests that this server was cut off or has stale keys. */
  #findOthers(): void {
    const isAccompanied = (): boolean =>
      this.gossip.members().filter(({ status }) => status === 'alive').length > 1;
    if (this.#searching || isAccompanied()) return;
    const failed = this.gossip.members().filter(({ status }) => status === 'failed');
    const addresses = failed.map(({ address, port }) => joinHostPort(address, port));
    if (addresses.length > 0) this.#joinOthers(addresses, { max: 0, isDone: isAccompanied });
  }

  /** Fetches the gossip keys over mutual TLS, since they may have been rotated while this server was offline. */
  async #renewKeys(signal: AbortSignal): Promise<void> {
    const ring = await fetchKeyring(this.#rpcServers(), this.#deps, signal);
    const { keyring } = this.#parts;
    if (!ring || ring.sameAs(keyring.ring)) return;
    await keyring.replace(ring);
    this.#deps.log.info('gossip keys were rotated: fetched them from another server', {
      keys: ring.keys.length,
    });
  }

  /** Returns the known RPC addresses of the region's other servers. */
  #rpcServers(): { readonly region: string; readonly addresses: readonly string[] } {
    const addresses = [...new Set([...this.#members.known.rpc, ...this.#configuredRpc()])];
    return { region: this.#options.server.region, addresses };
  }

  /** Returns the RPC addresses of the servers to join, assuming that they use this server's port. */
  #configuredRpc(): string[] {
    const { startJoin, retryJoin } = this.#options.settings.join;
    return [...startJoin, ...retryJoin].flatMap((text) => {
      try {
        return [joinHostPort(parseJoinAddress(text, this.#rpcPort).host, this.#rpcPort)];
      } catch {
        return [];
      }
    });
  }

  /** Exchanges members with a server at an unknown address, which may have announced itself without knowing this one. */
  #greet({ address, port }: Member): void {
    const at = joinHostPort(address, port);
    const { gossip: known } = this.#members.known;
    if (known.length === 0 || known.includes(at)) return;
    this.#tasks.run('greet a server', async () => {
      await this.gossip.join([at]).catch(() => {});
    });
  }

  #remember({ kind, member: changed }: MemberChange): void {
    const { region, name } = this.#options.server;
    const isOwn = changed.name === `${name}.${region}`;
    if (kind === 'update' && isOwn) return;
    if (kind === 'join' && !isOwn) this.#greet(changed);
    if (kind === 'failed') this.#findOthers();
    const others = this.gossip
      .members()
      .filter((member) => member.name !== `${name}.${region}` && member.status !== 'left');
    // Failed members are kept: they are still the ones to contact.
    const gossip = others.map(({ address, port }) => joinHostPort(address, port));
    const rpc = others.filter(({ tags }) => tags['region'] === region).map(rpcAddressOf);
    this.#members.update({ gossip, rpc });
  }
}

/** Interval in milliseconds at which a follower polls for the cluster ID. */
const clusterPollMs = 500;
/** Interval in milliseconds at which a server looks for one with a later lineage. */
const lineagePollMs = 2_000;
/** Delay between the announcements of a server that finds none of the servers that it remembers. */
const searchBackoff: Backoff = { minMs: 3_000, maxMs: 30_000 };

const rpcAddressOf = ({ address, tags }: Member): string =>
  joinHostPort(tags['rpc_addr'] || address, Number(tags['port']));
