// SPDX-License-Identifier: MPL-2.0
// Connects a client to the cluster network: joins it when needed, follows the servers' changes, and reports its paths.

import { isIP, isIPv4 } from 'node:net';
import { join } from 'node:path';
import {
  make,
  Network_Attach,
  Network_AwaitKnown,
  Network_GetChanges,
  Network_Join,
  Network_JoinAsRelay,
  Network_Report,
  NetworkCursor,
  type Node,
  type NodeCondition,
} from '@serai/api';
import {
  AppError,
  backoffMs,
  type Clock,
  joinHostPort,
  type Logger,
  Notifier,
  type Random,
  splitHostPort,
  TaskSet,
} from '#base';
import { overlappingNetwork } from '#model';
import {
  type AllocNetworks,
  type ClusterLink,
  ClusterMember,
  type ClusterRequest,
  clusterHostProblems,
  createTunnelKey,
  type Guests,
  loadTunnelKey,
  maxTunnelKeyAgeMs,
  type NetworkHost,
  publicKeyOf,
  serverConflict,
  type TunnelKey,
} from '#network';
import { isOutage, type RpcCaller } from '#rpc';
import type { ClientOptions } from '../options.ts';
import type { TaskResolvers } from '../task/task-resolvers.ts';
import { ChangeGate, type HostChanges } from './host-changes.ts';
import { introduce } from './introduction.ts';
import { ServerAddresses } from './server-addresses.ts';

/** Maximum wait in milliseconds of a node's blocking query for changes of the cluster network. */
const maxChangesWaitMs = 300_000;
/** Timeout in milliseconds for an allocation to get its address in the cluster network, once its node has registered. After it, the allocation fails. */
const attachTimeoutMs = 300_000;
/** Pause in milliseconds between two rounds of probes. */
const roundMs = 1_000;
/** Number of rounds between two checks of the host's rules, routes and programs. */
const roundsPerCheck = 5;
/** Pause in milliseconds between rounds on a node that has no peers to probe, and between checks while nothing changes. */
const idleRoundMs = 15_000;
const retryBackoff = { minMs: 200, maxMs: 3_000 };
/** Pauses before a node that could not apply its view requests the whole view again. */
const reapplyBackoff = { minMs: 200, maxMs: 10_000 };

/** What a client's part of the cluster network needs from the rest of the agent. */
export interface NodeClusterNetworkDependencies {
  readonly machine: NetworkHost;
  readonly changes: HostChanges;
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly resolvers?: TaskResolvers | undefined;
  readonly serverAddresses?: () => readonly string[];
  readonly networks: () => AllocNetworks;
  readonly node: () => Node;
  readonly registered: (signal: AbortSignal) => Promise<void>;
  /** Whether this agent runs a server. */
  readonly isServer: boolean;
  /** Whether the node's mesh proxy has callers, whose upstreams may be in the cluster network. */
  readonly usesMesh: () => boolean;
}

/** A client's membership in the cluster network. */
export class NodeClusterNetwork implements ClusterLink {
  readonly #options: ClientOptions;
  readonly #deps: NodeClusterNetworkDependencies;
  readonly #work: TaskSet;
  readonly #member: ClusterMember;
  readonly #servers: ServerAddresses;
  readonly #viewChanged = new Notifier();
  readonly #roundWanted = new Notifier();
  readonly #repairGate: ChangeGate;
  readonly #routesGate: ChangeGate;
  #routes: string[] = [];
  /** Whether the view has changed, or a report has failed, since the last check began. */
  #isUnsettled = false;
  #key: TunnelKey | undefined;
  /** What the servers were last told about this node, and about its paths. */
  #told = { member: '', paths: '' };
  #joining: Promise<void> | undefined;
  #joinProblem = '';
  #followProblem = '';
  #isStarted = false;

  constructor(options: ClientOptions, dependencies: NodeClusterNetworkDependencies) {
    this.#options = options;
    this.#deps = dependencies;
    this.#work = new TaskSet(dependencies.log);
    this.#repairGate = new ChangeGate(dependencies.changes, dependencies.clock);
    this.#routesGate = new ChangeGate(dependencies.changes, dependencies.clock);
    const { networks } = options;
    this.#servers = new ServerAddresses(() => [
      ...options.clusterNetwork.serverHosts,
      ...(dependencies.serverAddresses?.() ?? []).map((address) => splitHostPort(address)?.host ?? ''),
    ]);
    this.#member = new ClusterMember(
      {
        directory: this.#directory,
        port: options.clusterNetwork.port,
        bridge: networks.bridge.name,
      },
      {
        ...dependencies,
        nodeId: () => dependencies.node().ID,
        privateKey: () => this.#key?.privateKey ?? '',
        servers: () => this.#servers.list(),
        networks: () => dependencies.networks().records(),
        admit: (use) => dependencies.networks().firewall.admitCluster(use),
        setZones: (zones) => dependencies.resolvers?.setZones(zones),
      },
    );
  }

  /** Call it after the networks' records are loaded, and before allocations are restored. */
  async start(): Promise<void> {
    const { machine, changes, log } = this.#deps;
    if (!machine.isRoot) return;
    await this.#member.load();
    this.#key = await loadTunnelKey(this.#keyPath);
    if (this.#member.isActive) await this.#member.sync().catch(() => {});
    for (const { allocId, nodeIds } of this.#member.unconfirmed) void this.#introduce(allocId, nodeIds);
    this.#work.run('host changes', (signal) => changes.follow(machine, log, signal));
    this.#work.run('cluster network', (signal) => this.#maintain(signal));
  }

  /** Leaves the rules and the tunnel in place while allocations may use them. */
  async stop({ isLeaving = false } = {}): Promise<void> {
    await this.#work.stop();
    if (!this.#member.isActive) return;
    this.#member.isNeeded &&= !isLeaving;
    await (isLeaving ? this.#member.sync() : this.#member.save()).catch(() => {});
  }

  /** The node's allocations in other network modes. Undefined without root, since the node can't join then. */
  get guests(): Guests | undefined {
    return this.#deps.machine.isRoot ? this.#member.guests : undefined;
  }

  conditions(): NodeCondition[] {
    if (this.#joinProblem === '') return this.#member.conditions();
    return [
      {
        kind: 'operation',
        id: 'cluster-network',
        what: 'the node has a conflict with the cluster network',
        fix: this.#joinProblem,
      },
    ];
  }

  async lease(
    allocId: string,
    { namespace, services, aliases }: ClusterRequest,
    stop?: AbortSignal,
  ): Promise<string> {
    const { rpc, clock, networks, registered } = this.#deps;
    // After a power cut, the servers may start long after this node, so this wait has no timeout.
    await registered(AbortSignal.any([this.#work.signal, ...(stop ? [stop] : [])]));
    const expired = new AbortController();
    const late = (): AppError =>
      new AppError(
        'unavailable',
        `the servers gave no address in the cluster network: ${this.#followProblem || 'they do not respond'}`,
      );
    const timer = clock.after(attachTimeoutMs, () => expired.abort(late()));
    const signal = AbortSignal.any([this.#work.signal, expired.signal]);
    try {
      for (let failures = 0; ; failures++) {
        try {
          await registered(signal);
          this.#startFollowing();
          if (!this.#member.self || this.#told.member === '') await this.#join(signal);
          const Held = [...networks().records()].flatMap(({ cluster }) => cluster?.address ?? []);
          const args = { ...this.#caller, AllocID: allocId, ServiceNames: services, Aliases: aliases, Held };
          const { Address } = await rpc.call(Network_Attach, make(Network_Attach.request, args), { signal });
          while (this.#member.view.endpoint(namespace, Address)?.AllocID !== allocId)
            await this.#viewChanged.next(signal);
          return Address;
        } catch (error) {
          if (signal.aborted || !isOutage(error)) throw signal.aborted ? signal.reason : error;
          await clock.sleep(backoffMs(retryBackoff, failures), signal);
        }
      }
    } finally {
      timer.cancel();
    }
  }

  async connect(namespace: string, address: string): Promise<void> {
    const record = [...this.#deps.networks().records()].find(({ cluster }) => cluster?.address === address);
    const usable = record && this.#introduce(record.allocId);
    await this.#member.sync();
    const { self, host, ipv6 } = this.#member;
    if (!self) throw new AppError('unavailable', 'the node was removed from the cluster network');
    await host.connect(namespace, { address, self });
    await ipv6.connect(namespace, address);
    await usable;
  }

  /** Resolves once the other nodes admit an allocation's connections. */
  async #introduce(AllocID: string, stored?: readonly string[]): Promise<void> {
    const { rpc, clock } = this.#deps;
    if (this.#work.signal.aborted) return;
    await new Promise<void>((onUsable) =>
      this.#work.run('cluster network introduction', (signal) =>
        introduce({
          clock,
          signal,
          onUsable,
          stored,
          callees: () => this.#member.calleeNodes(AllocID),
          ask: async (NodeIDs) => {
            const args = make(Network_AwaitKnown.request, { ...this.#caller, AllocID, NodeIDs });
            return (await rpc.call(Network_AwaitKnown, args, { signal })).NodeIDs ?? [];
          },
          vouch: (nodeIds) => this.#member.vouch(AllocID, nodeIds),
        }),
      ),
    );
  }

  range(): string {
    return this.#member.view.head.Range;
  }

  /** Returns the range if the host is set up for it, so that its own table decides about connections to it. */
  activeRange(): string {
    return this.#member.isActive ? this.range() : '';
  }

  isConnected(address: string): Promise<boolean> {
    return this.#member.host.isConnected(address);
  }

  disconnect(address: string): Promise<void> {
    return this.#member.host.disconnect(address);
  }

  sync(): Promise<void> {
    return this.#member.sync();
  }

  get #directory(): string {
    return join(this.#options.stateDir, 'cluster-network');
  }
  get #keyPath(): string {
    return join(this.#directory, 'key.json');
  }
  get #caller(): { readonly Region: string; readonly NodeID: string; readonly AuthToken: string } {
    const { ID, SecretID } = this.#deps.node();
    return { Region: this.#options.region, NodeID: ID, AuthToken: SecretID };
  }
  /** Whether the node connects to allocations of the cluster network, or relays for them, without running one. */
  get #isHub(): boolean {
    if (this.#member.view.head.Guests?.HasCallees) return true;
    return this.#deps.isServer || this.#options.ingress !== undefined || this.#deps.usesMesh();
  }

  #startFollowing(): void {
    if (this.#isStarted) return;
    this.#isStarted = true;
    this.#work.run('cluster network changes', (signal) => this.#follow(signal));
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const { rpc, clock, registered } = this.#deps;
    const { view } = this.#member;
    // The stored view may be older than its cursor says.
    let Cursor = make(NetworkCursor, {});
    for (let failures = 0, unapplied = 0; ; ) {
      await registered(signal);
      try {
        const args = make(Network_GetChanges.request, {
          ...this.#caller,
          Cursor,
          MinQueryIndex: 1,
          MaxQueryTime: maxChangesWaitMs * 1e6,
        });
        const { Delta } = await rpc.call(Network_GetChanges, args, {
          signal,
          timeoutMs: maxChangesWaitMs + 15_000,
        });
        const hadSelf = this.#member.self !== undefined;
        if (Delta.Range !== view.head.Range) this.#servers.forget();
        view.apply(Delta);
        if (failures > 0) this.#member.expectReconnection();
        [failures, this.#followProblem, this.#member.isCurrent] = [0, '', true];
        if (hadSelf && !this.#member.self) this.#told = { member: '', paths: '' };
        this.#member.isNeeded = this.#isHub;
        this.#viewChanged.notify();
        // Lets a waiting allocation record its address first, so that one run of nft covers both.
        await clock.sleep(0, signal);
        await this.#member.sync().catch(() => {});
        this.#isUnsettled = true;
        this.#roundWanted.notify();
        // The servers take the next request's cursor as proof that the kernel has this delta, and then stop drained instances.
        [Cursor, unapplied] = this.#member.isFailing
          ? [make(NetworkCursor, {}), unapplied + 1]
          : [Delta.Cursor, 0];
        if (unapplied > 0) await clock.sleep(backoffMs(reapplyBackoff, unapplied), signal);
      } catch (error) {
        if (signal.aborted) throw error;
        this.#member.isCurrent = false;
        this.#followProblem = AppError.from(error).message;
        this.#member.expectReconnection();
        await clock.sleep(backoffMs(retryBackoff, failures++), signal);
      }
    }
  }

  async #maintain(signal: AbortSignal): Promise<void> {
    const { clock, log, machine } = this.#deps;
    const member = this.#member;
    for (let checkedMs = Number.NEGATIVE_INFINITY; ; ) {
      const isDue =
        clock.monotonicMs() - checkedMs >= (this.#isIdle ? idleRoundMs - roundMs : roundMs * roundsPerCheck);
      if (isDue) [checkedMs, this.#isUnsettled] = [clock.monotonicMs(), false];
      try {
        const isUsed = this.#isHub || member.isActive;
        if (!this.#isStarted && (isUsed || !member.guests.isEmpty)) {
          const { local, tunnel } = await clusterHostProblems(machine);
          if (local === '' && (isUsed || tunnel === '')) this.#startFollowing();
        }
        if (member.isFailing) this.#repairGate.open();
        if (isDue) await this.#repairGate.run(() => member.repair());
        await member.probe(this.#options.clusterNetwork.serverHosts.filter((host) => isIPv4(host)));
        await member.save();
      } catch (error) {
        log.debug('failed to check the cluster network', { error });
      }
      // Not awaited: probes and repairs go on while no server responds.
      this.#tell(isDue, signal);
      await this.#nextRound(signal);
    }
  }

  get #isIdle(): boolean {
    const { isActive, isFailing } = this.#member;
    return isActive && !(isFailing || this.#isUnsettled || this.#repairGate.isOpen);
  }

  async #nextRound(signal: AbortSignal): Promise<void> {
    const { clock, changes } = this.#deps;
    const { isActive, nextProbeMs } = this.#member;
    const restMs = Math.min(idleRoundMs, Math.ceil(nextProbeMs - clock.monotonicMs()) + 1);
    const rests = this.#isIdle && restMs > roundMs;
    const busyMs = isActive ? roundMs : roundMs * roundsPerCheck;
    const events = rests ? [this.#roundWanted, changes.changed] : [this.#roundWanted];
    await Notifier.anyWithin(events, rests ? restMs : busyMs, { clock, signal });
  }

  #telling = false;

  /** Joins the network if the node is needed there, and reports changes of its key, endpoints and paths. */
  #tell(isDue: boolean, signal: AbortSignal): void {
    const member = this.#member;
    const { InUse, KeyGeneration } = member.view.head;
    if (signal.aborted || this.#telling || !(member.hasAllocations || (this.#isHub && InUse))) return;
    this.#telling = true;
    this.#work.run('cluster network report', async () => {
      try {
        member.isNeeded = this.#isHub;
        if (isDue || !member.isActive || this.#key?.generation !== KeyGeneration) await this.#join(signal);
        if (!member.isActive) await member.sync();
        const Paths = member.reports();
        if (JSON.stringify(Paths) === this.#told.paths) return;
        await this.#deps.rpc.call(Network_Report, make(Network_Report.request, { ...this.#caller, Paths }), {
          signal,
        });
        this.#told.paths = JSON.stringify(Paths);
      } catch (error) {
        this.#isUnsettled = true;
        if (!signal.aborted)
          this.#deps.log.debug('failed to report to the servers about the cluster network', { error });
      } finally {
        this.#telling = false;
      }
    });
  }

  #join(signal: AbortSignal): Promise<void> {
    this.#joining ??= this.#publish(signal).finally(() => {
      this.#joining = undefined;
    });
    return this.#joining;
  }

  async #publish(signal: AbortSignal): Promise<void> {
    const { rpc, machine, node, isServer } = this.#deps;
    const [{ tunnel }, Routes, Servers] = await Promise.all([
      clusterHostProblems(machine),
      this.#currentRoutes(),
      this.#servers.list(),
    ]);
    const key = await this.#currentKey();
    const hosts = [splitHostPort(node().HTTPAddr)?.host, node().Attributes?.['unique.network.ip-address']];
    const Endpoints = [...new Set(hosts)]
      .flatMap((host) => (host && isIP(host) !== 0 && !/^(127\.|::1$)|%/.test(host) ? [host] : []))
      .map((host) => joinHostPort(host, this.#options.clusterNetwork.port));
    const member = { PublicKey: tunnel === '' ? publicKeyOf(key) : '', Endpoints };
    const { Range } = this.#member.view.head;
    const overlap = this.#member.isActive && overlappingNetwork(Range, Routes);
    this.#joinProblem = overlap
      ? `the range ${Range} overlaps this node's network ${overlap}: remove that route, or choose another range with "serai network configure -range"`
      : serverConflict(Range, Servers);
    if (JSON.stringify(member) === this.#told.member && this.#member.self?.PublicKey === member.PublicKey)
      return;
    try {
      const args = make(Network_Join.request, { ...this.#caller, ...member, Routes, Servers });
      await rpc.call(isServer ? Network_JoinAsRelay : Network_Join, args, { signal });
      this.#told.member = JSON.stringify(member);
    } catch (error) {
      if (!isOutage(error) && !signal.aborted) this.#joinProblem = AppError.from(error).message;
      throw error;
    }
  }

  async #currentRoutes(): Promise<string[]> {
    // Events arrive up to a second late, and the servers judge a join by these routes.
    if (this.#told.member === '') this.#routesGate.open();
    await this.#routesGate.run(async () => {
      this.#routes = await this.#member.host.routes();
    });
    return this.#routes;
  }

  /** A key is replaced only while the servers respond, since the peers drop the node's packets until they have the new one. */
  async #currentKey(): Promise<TunnelKey> {
    const { clock, random, log } = this.#deps;
    const { view } = this.#member;
    const nowMs = clock.nowMs();
    const generation = view.head.KeyGeneration;
    const known = this.#key;
    const isOld =
      known && nowMs - known.createdMs > maxTunnelKeyAgeMs && view.all('Peer').every(({ Up }) => Up);
    const isCurrent = this.#followProblem === '' && this.#told.member !== '';
    if (known && !(isCurrent && (isOld || known.generation !== generation))) return known;
    this.#key = await createTunnelKey(this.#keyPath, { generation, createdMs: Math.floor(nowMs) }, random);
    if (known) log.info('replaced the WireGuard key of the cluster network');
    return this.#key;
  }
}
