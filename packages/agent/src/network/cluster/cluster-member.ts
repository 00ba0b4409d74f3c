// SPDX-License-Identifier: MPL-2.0
// Keeps a node's part of the cluster network in line with its view: rules first, then routes, names, the tunnel and flows.

import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import {
  bool,
  decode,
  int,
  list,
  NetworkDelta,
  type NetworkPath,
  type NetworkPeer,
  type NodeCondition,
  opt,
  str,
  struct,
} from '@serai/api';
import { AppError, type Clock, type Logger, writeFileAtomic } from '#base';
import { nodeAddressesOf, overlappingNetwork } from '#model';
import { KeyedMutex } from '../concurrency.ts';
import { HostFlows } from '../firewall/flows.ts';
import type { ClusterUse } from '../firewall/task-access.ts';
import type { NetworkHost } from '../network-host.ts';
import type { NetworkRecord } from '../network-record.ts';
import { ClusterHost } from './cluster-host.ts';
import { FlowSweeper } from './flow-sweeper.ts';
import { GuestHost } from './guest-host.ts';
import { planGuestRules } from './guest-rules.ts';
import { Guest, GuestAccount, Guests } from './guests.ts';
import { Ipv6Ports } from './ipv6-ports.ts';
import { PathMonitor } from './path-monitor.ts';
import { describePath, neededPeers, planTunnel } from './paths.ts';
import { mayConnect, type NamePlan, planGuestNames, planNames } from './policy.ts';
import { PortSwitch } from './port-switch.ts';
import { probePeer } from './probe.ts';
import { type LocalEndpoint, planRules, type RuleSettings } from './rules.ts';
import { NetworkView } from './view.ts';
import { Vouching } from './vouching.ts';

const StoredMember = struct('cluster network', {
  view: NetworkDelta,
  paths: list(
    struct('path', { id: str, isDirect: bool, failures: int, isRelayed: bool, mtu: int, endpoint: str }),
  ),
  silent: opt(list(str)),
  unconfirmed: opt(list(struct('caller', { allocId: str, nodeIds: list(str) }))),
  guests: opt(list(Guest)),
  accounts: opt(list(GuestAccount)),
});

/** A node's settings for the cluster network. */
export interface ClusterMemberOptions extends RuleSettings {
  readonly directory: string;
}

/** What a node's part of the cluster network needs from the client. */
export interface ClusterMemberDependencies {
  readonly machine: NetworkHost;
  readonly clock: Clock;
  readonly log: Logger;
  readonly nodeId: () => string;
  readonly privateKey: () => string;
  /** Returns the IP addresses at which the node reaches its servers. */
  readonly servers: () => Promise<readonly string[]>;
  readonly networks: () => Iterable<NetworkRecord>;
  /** Lets the cluster network's traffic through the host's own firewall, or stops doing so. */
  readonly admit: (use: ClusterUse | undefined) => Promise<void>;
  readonly setZones: (zones: NamePlan['zones']) => void;
}

/** Returns why a node must not claim a range, which would cut it off from a server, or '' if it may. */
export function serverConflict(range: string, servers: readonly string[]): string {
  const address = overlappingNetwork(range, servers);
  return address === undefined
    ? ''
    : `the range ${range} contains ${address}, at which this node reaches a server: choose another range with "serai network configure -range"`;
}

/** A node's part of the cluster network. */
export class ClusterMember {
  readonly view = new NetworkView();
  readonly host: ClusterHost;
  readonly ipv6: Ipv6Ports;
  readonly guests = new Guests(() => this.#guestsChanged());
  readonly #guestHost: GuestHost;
  readonly #options: ClusterMemberOptions;
  readonly #deps: ClusterMemberDependencies;
  readonly #monitor: PathMonitor;
  readonly #sweeper: FlowSweeper;
  readonly #ports: PortSwitch;
  readonly #vouching = new Vouching();
  readonly #mutex = new KeyedMutex();
  #next: Promise<void> | undefined;
  /** The range that the host is set up for, or ''. */
  #range = '';
  #peers: readonly NetworkPeer[] = [];
  #saved = '';
  #problems = { rules: '', tunnel: '', interfaces: '' };
  /** Whether the node takes part without allocations in the network, as a relay, an ingress, a mesh client or for guests. */
  isNeeded = false;
  /** Whether the view follows the servers, rather than being stored or cut off. */
  isCurrent = false;

  constructor(options: ClusterMemberOptions, dependencies: ClusterMemberDependencies) {
    this.#options = options;
    this.#deps = dependencies;
    this.host = new ClusterHost(dependencies.machine);
    this.#guestHost = new GuestHost(dependencies.machine);
    this.ipv6 = new Ipv6Ports(dependencies.machine);
    const flows = new HostFlows({ run: dependencies.machine.run, log: dependencies.log });
    this.#sweeper = new FlowSweeper(flows);
    this.#ports = new PortSwitch(flows);
    this.#monitor = new PathMonitor((probe) => probePeer(probe, dependencies.clock));
  }

  /** Loads the view from before an agent restart, so that the rules can be repaired without the servers. */
  async load(): Promise<void> {
    const stored = await readFile(this.#path, 'utf8')
      .then((text) => decode(StoredMember, JSON.parse(text)))
      .catch(() => undefined);
    if (!stored) return;
    this.view.apply(stored.view);
    this.guests.restore(stored.guests ?? [], stored.accounts ?? []);
    for (const { allocId, nodeIds } of stored.unconfirmed ?? [])
      this.#vouching.setUnaware(allocId, new Set(nodeIds));
    this.#vouching.restore(this.view.all('Endpoint'), this.#deps.nodeId());
    this.#range = stored.view.Range;
    this.isNeeded = true;
    for (const { id, ...path } of stored.paths ?? []) this.#monitor.paths.set(id, path);
    for (const id of stored.silent ?? []) this.#monitor.silent.add(id);
  }

  get self(): NetworkPeer | undefined {
    return this.view.peer(this.#deps.nodeId());
  }

  /** Whether the host is set up for the cluster network. */
  get isActive(): boolean {
    return this.#range !== '';
  }

  /** When `probe` next has work, on the monotonic clock. Infinity without peers. */
  get nextProbeMs(): number {
    return this.#monitor.nextDueMs;
  }

  /** Whether the last attempt to apply the rules and routes failed. */
  get isFailing(): boolean {
    return this.#problems.rules !== '';
  }

  get hasAllocations(): boolean {
    return [...this.#deps.networks()].some(({ cluster }) => cluster);
  }

  /** The local allocations that some nodes may not know. */
  get unconfirmed(): Vouching['unconfirmed'] {
    return this.#vouching.unconfirmed;
  }

  reports(): NetworkPath[] {
    return this.#monitor.reports();
  }

  /** Gives the links time to connect again, after the servers were unreachable. */
  expectReconnection(): void {
    this.#monitor.expectReconnection();
  }

  /** What an operator has to fix. */
  conditions(): NodeCondition[] {
    const self = this.isActive && this.self;
    if (!self) return [];
    const failure = this.#problems.rules || this.#problems.tunnel || this.#problems.interfaces;
    if (failure !== '')
      return [
        {
          kind: 'operation',
          id: 'cluster-network',
          what: 'the cluster network could not be set up',
          fix: failure,
        },
      ];
    const paths = this.reports();
    const relays = this.#peers.filter(({ Relay }) => Relay);
    const faults = paths.flatMap((path) => {
      const to = this.view.peer(path.NodeID);
      const id = path.State === 'broken' ? 'cluster-link' : 'cluster-mtu';
      return to?.Up && (path.State === 'broken' || (path.State !== 'connecting' && path.MTU > 0))
        ? [{ id, ...describePath(path, { from: self, to, relays, paths }) }]
        : [];
    });
    const links = Array.from(Map.groupBy(faults, ({ id }) => id).values()).flatMap((same) =>
      same.slice(0, 1).map(({ id, what, fix }) => ({
        kind: 'operation' as const,
        id,
        fix,
        what: `cluster network: ${what}${same.length > 1 ? ` (and ${same.length - 1} more; see "serai network status")` : ''}`,
      })),
    );
    return [...links, ...this.#guestHost.conditions(this.guests)];
  }

  /** Applies the view. Concurrent calls are coalesced. @throws AppError if the rules or routes can't be applied */
  sync(): Promise<void> {
    this.#next ??= this.#mutex.take('', async () => {
      this.#next = undefined;
      await this.#note('rules', () => this.#apply());
    });
    return this.#next;
  }

  /** Returns the other nodes with instances that a local allocation may call, unless their agent is known to be down. */
  calleeNodes(allocId: string): Set<string> {
    const from = this.#local().find(({ endpoint }) => endpoint.AllocID === allocId)?.endpoint;
    const callees = this.view
      .all('Endpoint')
      .filter((to) => from && !to.Stale && to.NodeID !== from.NodeID && mayConnect(from, to));
    return new Set(callees.map(({ NodeID }) => NodeID));
  }

  /** Sets the nodes that may not know a local allocation yet. A failure is left to `repair`. */
  async vouch(allocId: string, nodeIds: ReadonlySet<string>): Promise<void> {
    if (this.#vouching.setUnaware(allocId, nodeIds))
      await this.sync()
        .then(() => this.save())
        .catch(() => {});
  }

  /** Restores what another program has removed. */
  async repair(): Promise<void> {
    await this.#mutex.take('', async () => {
      const { self } = this;
      if (!this.isActive || !self) return;
      const { parts, detached } = await this.host.check(this.#range, self, [...this.#namespaces().keys()]);
      if (!(await this.ipv6.isIntact())) parts.push('IPv6 rules');
      if (!(await this.#guestHost.check())) parts.push('routes of confined tasks');
      if (parts.length > 0) {
        this.ipv6.forget();
        this.#deps.log.warn('restoring rules of the cluster network that another program removed', {
          parts: parts.join(),
        });
      }
      if (parts.length > 0 || this.isFailing) await this.#note('rules', () => this.#apply());
      await this.#note('interfaces', async () => {
        for (const address of this.isActive ? detached : []) {
          const netns = this.#namespaces().get(address);
          if (netns === undefined || !(await this.#deps.machine.isNamespace(netns))) continue;
          await this.host.connect(netns, { address, self, isRepair: true });
          await this.ipv6.connect(netns, address);
        }
      });
    });
  }

  /** Probes the peers that are due, and changes their paths. `servers` are further addresses of relays. */
  async probe(servers: readonly string[]): Promise<void> {
    const { self } = this;
    const peers = this.#peers;
    if (!self || peers.length === 0) return;
    const candidates = ({ Endpoints, Relay }: NetworkPeer): string[] => {
      const port = /:\d+$/.exec(Endpoints?.[0] ?? '')?.[0] ?? '';
      return [
        ...new Set([...(Endpoints ?? []), ...(Relay && port ? servers.map((host) => host + port) : [])]),
      ];
    };
    const silent = new Set(this.#monitor.silent);
    if (!(await this.#monitor.round(self, peers, { nowMs: this.#deps.clock.monotonicMs(), candidates })))
      return;
    if (silent.symmetricDifference(this.#monitor.silent).size > 0) await this.sync();
    await this.#mutex.take('', async () => {
      this.#monitor.observe(peers, (await this.host.endpoints()) ?? new Map());
      if (this.self && this.isActive) await this.#applyTunnel(this.self);
    });
  }

  /** Stores the view, the paths and the guests, if they have changed. */
  async save(): Promise<void> {
    await this.#mutex.take('', async () => {
      const paths = [...this.#monitor.paths].map(([id, path]) => ({
        id,
        ...path,
        failures: Math.min(path.failures, 1),
      }));
      const silent = [...this.#monitor.silent];
      const { unconfirmed } = this.#vouching;
      const stamp = JSON.stringify([this.view.head, paths, silent, unconfirmed, this.guests.revision]);
      if (!this.isActive || stamp === this.#saved) return;
      const guests = this.guests.filtered();
      const accounts = this.guests.accounts();
      const stored = { view: this.view.whole(), paths, silent, unconfirmed, guests, accounts };
      await writeFileAtomic(this.#path, JSON.stringify(stored), {
        durable: false,
        directoryMode: 0o700,
      });
      this.#saved = stamp;
    });
  }

  get #path(): string {
    return join(this.#options.directory, 'view.json');
  }

  async #apply(): Promise<void> {
    const servers = await this.#deps.servers();
    const { view, self } = this;
    const { Range, InUse } = view.head;
    const conflict = serverConflict(Range, servers);
    const isWanted = this.hasAllocations || (this.isNeeded && InUse);
    // Without its own entry, the node can't plan anything. Its allocations keep their rules until it has one again.
    const isReplaced = Range !== '' && Range !== this.#range;
    if (this.isActive && (!isWanted || isReplaced || conflict !== '')) await this.#leave();
    if (!self || !isWanted) return;
    if (conflict !== '') throw new AppError('conflict', conflict);
    const networks = this.#ports.order([...this.#deps.networks()], view);
    const local = this.#local(networks);
    const endpoints = view.all('Endpoint');
    const own = local.map(({ endpoint }) => endpoint);
    const remote = endpoints.filter(({ NodeID }) => NodeID !== self.NodeID);
    const dead = new Set(
      remote.flatMap(({ Stale, NodeID, Address }) =>
        Stale && this.#monitor.silent.has(NodeID) ? Address : [],
      ),
    );
    const known = this.isCurrent ? new Set(endpoints.map(({ Address }) => Address)) : undefined;
    const vouched = this.#vouching.pairs(own, remote, this.#deps.clock.monotonicMs());
    const { zones, services, superseded } = planNames(view, own, dead);
    const flows = {
      range: Range,
      callers: this.#namespaces(),
      known,
      dead,
      services,
      superseded,
      stale: new Set(endpoints.flatMap(({ Stale, Address }) => (Stale ? Address : []))),
      vouched: new Set(vouched.map((pair) => pair.join(' '))),
    };
    this.#range = Range;
    const guests = await this.#applyRules({ ...this.#options, view, self, local, services, dead, vouched });
    await this.#guestHost.apply(guests, { range: Range, node: nodeAddressesOf(self.Blocks).node });
    await this.host.applyRouting(Range, self);
    this.#peers = neededPeers(view, self);
    this.#monitor.track(self, this.#peers);
    this.#deps.setZones(new Map([...zones, ...planGuestNames(view, this.guests.filtered(), dead)]));
    const hasIpv6 = await this.ipv6.apply(networks);
    await this.#ports.moveSenders();
    await this.#deps.admit({ range: Range, port: this.#peers.length > 0 ? this.#options.port : 0, hasIpv6 });
    await this.#applyTunnel(self);
    await this.#sweeper.sweep(flows);
  }

  /** Applies the table, and returns the guests that it covers. */
  async #applyRules(input: Omit<Parameters<typeof planRules>[0], 'guests'>): Promise<Guest[]> {
    const { IsOpenToHosts, OpenNamespaces } = this.view.head;
    const isOpenToAll = IsOpenToHosts && !OpenNamespaces?.length;
    const all = this.guests.filtered().map((guest) => ({
      ...guest,
      isConfined: guest.isConfined && !OpenNamespaces?.includes(guest.namespace),
      sources: (guest.sources ?? []).filter(({ address }) => address || !isOpenToAll),
    }));
    const accounts = isOpenToAll ? [] : this.guests.accounts();
    for (;;) {
      const resolved = await this.#guestHost.resolve(all, accounts);
      try {
        await this.host.applyRules(planRules({ ...input, guests: planGuestRules(this.view, resolved) }));
        return resolved.guests;
      } catch (error) {
        // nft fails if a task's cgroup has just been removed. Each further attempt has fewer of them.
        if (isDeepStrictEqual(resolved, await this.#guestHost.resolve(all, accounts))) throw error;
      }
    }
  }

  async #guestsChanged(): Promise<void> {
    if (!this.isActive) return;
    await this.sync();
    await this.save();
    if (this.isActive && !this.self)
      throw new AppError('unavailable', 'the node was removed from the cluster network');
  }

  /** Returns the node's allocations that are in the view, with the network namespace of those that are set up. */
  #local(networks = [...this.#deps.networks()]): (LocalEndpoint & { readonly netns: string | undefined })[] {
    return networks.flatMap(({ allocId, cluster, ports, ready, namespace }) => {
      const endpoint = cluster && this.view.endpoint(cluster.namespace, cluster.address);
      return cluster && endpoint?.AllocID === allocId
        ? [{ endpoint, isInternal: cluster.isInternal, ports, netns: ready ? namespace?.path : undefined }]
        : [];
    });
  }

  /** Returns the network namespaces of the node's allocations by their addresses. */
  #namespaces(): Map<string, string> {
    return new Map(
      this.#local().flatMap(({ endpoint, netns }) => (netns ? [[endpoint.Address, netns] as const] : [])),
    );
  }

  /** A failure is a condition of the node, since its own allocations still reach each other. */
  async #applyTunnel(self: NetworkPeer): Promise<void> {
    const { port } = this.#options;
    const plan = planTunnel({ range: this.#range, self, peers: this.#peers }, this.#monitor.paths);
    await this.#note('tunnel', async () => {
      if (self.PublicKey === '' && this.view.all('Peer').length > 1)
        throw new AppError(
          'not-found',
          'other nodes are unreachable without WireGuard: install the package wireguard-tools',
        );
      const identity = { privateKey: this.#deps.privateKey(), port };
      await this.host.applyTunnel(this.#range, { self, identity, plan });
    }).catch(() => {});
  }

  async #leave(): Promise<void> {
    // Without the table, nothing would filter the packets of an allocation that is still running.
    for (const { cluster } of [...this.#deps.networks()])
      if (cluster) await this.host.disconnect(cluster.address);
    await this.ipv6.apply([]);
    await this.#guestHost.apply([], { range: this.#range, node: '' });
    await this.host.remove(this.#range);
    [this.#range, this.#peers, this.#saved] = ['', [], ''];
    this.#monitor.paths.clear();
    this.#monitor.silent.clear();
    this.#deps.setZones(new Map());
    await Promise.all([this.#deps.admit(undefined), rm(this.#path, { force: true })]);
  }

  async #note(part: 'rules' | 'tunnel' | 'interfaces', work: () => Promise<void>): Promise<void> {
    try {
      await work();
      this.#problems[part] = '';
    } catch (error) {
      const { message } = AppError.from(error);
      if (message !== this.#problems[part])
        this.#deps.log.error('failed to set up the cluster network', { error });
      this.#problems[part] = message;
      throw error;
    }
  }
}
