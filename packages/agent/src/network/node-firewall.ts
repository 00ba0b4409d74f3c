// SPDX-License-Identifier: MPL-2.0
// The firewall rules of a node: derives their policy from its allocations' networks and ports, and keeps it applied.

import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { bool, decode, int, list, map, type Static, str, struct } from '@serai/api';
import { AppError, type Logger, writeFileAtomic } from '#base';
import type { BridgeOptions } from './bridge-network.ts';
import { interfacePrefixes } from './cluster/rules.ts';
import type { BridgeTraffic, IpFamily } from './firewall/bridge-traffic.ts';
import { Firewall, type FirewallPolicy } from './firewall/firewall.ts';
import type { FirewallListing } from './firewall/host-firewall.ts';
import { type ClusterUse, engineInterfaces, type NodePort, type TaskAccess } from './firewall/task-access.ts';
import { forwardingSettings, restoreSettings } from './forwarding.ts';
import type { NetworkHost } from './network-host.ts';
import type { NetworkRecord } from './network-record.ts';
import { portTakenError, readListeners } from './node-listeners.ts';
import { isLoopback, openPorts, publishedPorts } from './ports.ts';

const StoredUse = struct('host network use', {
  allocId: str,
  /** Whether it has a container on a network of Docker or Podman, which publishes the ports. */
  hasContainers: bool,
  ports: list(struct('port', { label: str, hostAddress: str, hostPort: int, isStatic: bool })),
});

/** What an allocation without a group network uses of the node's addresses. */
export interface HostNetworkUse extends Static<typeof StoredUse> {}

/** The guarded ports by allocation, and the nodes' addresses, which are empty until the servers have sent them. */
const StoredGuards = struct('guarded ports', { ports: map(list(int)), nodes: list(str) });

/** Supplies the addresses of the cluster's nodes. */
export interface NodeAddressFeed {
  /** Applies each new list for as long as it is needed. Resolves after the first attempt to get one. */
  follow(reader: {
    readonly isNeeded: () => boolean;
    readonly apply: (addresses: readonly string[]) => Promise<void>;
  }): Promise<void>;
}

/** The settings of a node's firewall rules. */
export interface NodeFirewallOptions {
  readonly stateDir: string;
  readonly bridge: BridgeOptions;
  /** The networks that may reach published ports, besides the node and its tasks. Absent for all. */
  readonly allowFrom?: readonly string[] | undefined;
}

/** What a node's firewall rules need: host access, a logger, and the networks of its allocations. */
export interface NodeFirewallDependencies {
  readonly machine: NetworkHost;
  readonly log: Logger;
  readonly networks: () => Iterable<NetworkRecord>;
  /** Returns the gateway of Docker's default network, on which the DNS proxy listens, if it is known. */
  readonly dockerGateway?: (() => string | undefined) | undefined;
  readonly nodeAddresses?: NodeAddressFeed | undefined;
}

/** The state of a node's firewall rules, for the host check. */
export interface FirewallStatus {
  /** The host's rules at the last check. Undefined while no allocation needs any. */
  readonly listing: FirewallListing | undefined;
  /** The ports that are published to other machines. */
  readonly published: readonly number[];
  /** Why the agent's own rules could not be applied. */
  readonly rulesError: string | undefined;
  /** Why the host's firewall does not admit tasks. */
  readonly admissionError: string | undefined;
}

const isOfFamily = (address: string, family: IpFamily): boolean =>
  address === '' || address.includes(':') === (family === 'ipv6');

/** Maintains the firewall rules for a node's allocations. */
export class NodeFirewall {
  readonly #options: NodeFirewallOptions;
  readonly #deps: NodeFirewallDependencies;
  readonly #owner: string;
  readonly #firewall: Firewall;
  readonly #uses = new Map<string, HostNetworkUse>();
  readonly #guarded = new Map<string, readonly number[]>();
  #nodes: readonly string[] = [];
  #hasIpv6 = false;
  #saving: Promise<void> = Promise.resolve();
  #rulesError: string | undefined;
  #cluster: ClusterUse | undefined;
  /** The last known gateway of Docker's default network. */
  #gateway: string | undefined;

  constructor(options: NodeFirewallOptions, dependencies: NodeFirewallDependencies) {
    this.#options = options;
    this.#deps = dependencies;
    this.#owner = createHash('sha256').update(options.stateDir).digest('hex').slice(0, 8);
    const { run } = dependencies.machine;
    this.#firewall = new Firewall(this.#owner, { run, policies: () => this.#policies() });
  }

  /** Loads the ports from before an agent restart, so that no rule is missing while allocations are restored. */
  async load(): Promise<void> {
    // The file is not synced, since the rules don't outlive the machine either.
    const stored = await readFile(this.#path, 'utf8')
      .then((text) => decode(list(StoredUse), JSON.parse(text)))
      .catch(() => null);
    for (const use of stored ?? []) this.#uses.set(use.allocId, use);
    const guards = await readFile(this.#guardsPath, 'utf8')
      .then((text) => decode(StoredGuards, JSON.parse(text)))
      .catch(() => null);
    for (const [allocId, ports] of Object.entries(guards?.ports ?? {}))
      this.#guarded.set(allocId, ports ?? []);
    this.#nodes = guards?.nodes ?? [];
    await this.#firewall.adopt();
  }

  get status(): FirewallStatus {
    const { listing, admissionError } = this.#firewall;
    const published = [...new Set(this.#published().map(({ hostPort }) => hostPort))].sort((a, b) => a - b);
    return { listing, admissionError, published, rulesError: this.#rulesError };
  }

  /** Brings the rules up to date. @throws AppError if they can't be applied */
  sync(): Promise<void> {
    return this.#noteError(this.#firewall.sync());
  }

  /** Restores the rules if another program has removed or overridden them. A failure shows in `status`. */
  async repair(): Promise<void> {
    if (await this.#noteError(this.#firewall.repair()).catch(() => false))
      this.#deps.log.warn('restored firewall rules for allocations that another program removed');
  }

  /** Turns forwarding on again if allocations need it. It runs no program. Returns why it can't, if so. */
  async repairForwarding(): Promise<string | undefined> {
    const { machine, networks, log } = this.#deps;
    const hasBridge = [...networks()].some(({ mode, ready }) => mode === 'bridge' && ready);
    const hasIpv6 = this.#cluster?.hasIpv6 || (hasBridge && this.#options.bridge.subnetIpv6 !== '');
    try {
      const settings = await restoreSettings(machine, [
        ...(hasBridge || this.#cluster ? [forwardingSettings.ipv4] : []),
        ...(this.#cluster ? [forwardingSettings.validMark] : []),
        ...(hasIpv6 ? [forwardingSettings.ipv6] : []),
      ]);
      if (settings.length > 0)
        log.warn('restored kernel settings for allocations that another program turned off', {
          settings: settings.join(),
        });
      return undefined;
    } catch (error) {
      return AppError.from(error).message;
    }
  }

  /** Removes the rules that CNI plugins left behind for an allocation. */
  forget(allocId: string): Promise<void> {
    return this.#firewall.forget(allocId);
  }

  /**
   * Lets tasks reach the ports of an allocation without a group network, and applies the allow list to those that it
   * publishes. Call it before its tasks start. `isRestored` says that they may be running already.
   * @throws AppError if the allow list can't be applied
   */
  async admit(use: HostNetworkUse, { isRestored }: { readonly isRestored: boolean }): Promise<void> {
    const ports = (use.ports ?? []).filter(({ hostAddress: at }) => isIP(at) !== 0 && !isLoopback(at));
    const isLimited = this.#options.allowFrom !== undefined && use.hasContainers && ports.length > 0;
    if (!this.#deps.machine.isRoot) {
      if (!isLimited) return;
      throw new AppError('unsupported', 'published_ports_allow_from needs an agent that runs as root');
    }
    if (!use.hasContainers && ports.length === 0) return;
    const known = this.#uses.get(use.allocId)?.ports;
    const taken = known || isRestored ? [] : await this.#takenByHost(ports);
    if (isLimited && taken[0]) throw portTakenError(taken[0].label, taken[0].hostPort);
    this.#uses.set(use.allocId, { ...use, ports: known ?? ports.filter((port) => !taken.includes(port)) });
    await this.#save();
    await this.sync().catch((error: unknown) => {
      // Rules that only admit protect nothing, and a running task's ports are open already. `status` has the error.
      if (isLimited && !isRestored) throw error;
    });
  }

  /**
   * Limits an allocation's ports to the cluster's nodes and the allow list. Call it before its tasks start. `isRestored`
   * says that they may be running already, so it does not wait for the servers. A failure shows in `status`.
   */
  async guard(
    allocId: string,
    ports: readonly number[],
    { isRestored }: { readonly isRestored: boolean },
  ): Promise<void> {
    if (!this.#deps.machine.isRoot) return;
    const isChanged = ports.join() !== (this.#guarded.get(allocId) ?? []).join();
    if (ports.length > 0) this.#guarded.set(allocId, ports);
    else this.#guarded.delete(allocId);
    if (isChanged) await this.#applyGuards();
    if (ports.length === 0) return;
    const first = this.#deps.nodeAddresses?.follow({
      isNeeded: () => this.#guarded.size > 0,
      apply: (addresses) => {
        this.#nodes = addresses;
        return this.#applyGuards();
      },
    });
    if (!isRestored) await first;
  }

  async #applyGuards(): Promise<void> {
    const stored = () => ({ ports: Object.fromEntries(this.#guarded), nodes: this.#nodes });
    await Promise.all([this.#save(this.#guardsPath, stored), this.sync().catch(() => {})]);
  }

  /** Lets the cluster network's traffic, and its tunnel's UDP port unless that is 0, through the host's firewall. */
  async admitCluster(use: ClusterUse | undefined): Promise<void> {
    if (JSON.stringify(use) === JSON.stringify(this.#cluster)) return;
    this.#cluster = use;
    // These rules only admit. `status` has the error, and the next repair tries again.
    await this.sync().catch(() => {});
  }

  /** Removes the rules that `admit` and `guard` added for the allocations that match. */
  async release(matches: (allocId: string) => boolean): Promise<void> {
    const unguarded = [...this.#guarded.keys()].filter(matches);
    for (const allocId of unguarded) this.#guarded.delete(allocId);
    if (unguarded.length > 0) await this.#applyGuards();
    const ended = [...this.#uses.keys()].filter(matches);
    if (ended.length === 0) return;
    for (const allocId of ended) this.#uses.delete(allocId);
    await Promise.all([this.#save(), this.sync().catch(() => {})]);
  }

  /** Returns the static ports that the host's own services listen on. A job must not get rules for those by naming them. */
  async #takenByHost<Port extends NodePort & { isStatic: boolean }>(ports: readonly Port[]): Promise<Port[]> {
    const held = [...this.#uses.values()].flatMap((use) => use.ports ?? []);
    const unknown = ports.filter(
      ({ isStatic, hostAddress, hostPort }) =>
        isStatic && !held.some((each) => each.hostPort === hostPort && each.hostAddress === hostAddress),
    );
    const listeners = unknown.length > 0 ? await readListeners(this.#deps.machine) : [];
    return unknown.filter(({ hostAddress, hostPort }) =>
      listeners.some(({ address, port }) => port === hostPort && ['', hostAddress].includes(address)),
    );
  }

  async #noteError<T>(work: Promise<T>): Promise<T> {
    try {
      const result = await work;
      this.#rulesError = undefined;
      return result;
    } catch (error) {
      const { message } = AppError.from(error);
      if (message !== this.#rulesError) this.#deps.log.error('failed to apply the firewall rules', { error });
      this.#rulesError = message;
      throw error;
    }
  }

  get #path(): string {
    return join(this.#options.stateDir, 'host-ports.json');
  }

  get #guardsPath(): string {
    return join(this.#options.stateDir, 'guarded-ports.json');
  }

  /** A failure is harmless unless the agent restarts, and then restored allocations report their ports again. */
  #save(path = this.#path, value = (): object => [...this.#uses.values()]): Promise<void> {
    this.#saving = this.#saving
      .then(() => writeFileAtomic(path, JSON.stringify(value()), { durable: false }))
      .catch((error: unknown) => this.#deps.log.warn('failed to save the ports of allocations', { error }));
    return this.#saving;
  }

  #published(family: IpFamily = 'ipv4'): NodePort[] {
    const containers = [...this.#uses.values()].filter(({ hasContainers }) => hasContainers);
    const hasSubnet = family === 'ipv4' || this.#options.bridge.subnetIpv6 !== '';
    const groups = [...this.#deps.networks()].filter(
      ({ attachment, mode, cluster }) => (attachment || cluster) && (hasSubnet || mode !== 'bridge'),
    );
    return [...containers, ...groups]
      .flatMap<NodePort>(({ ports }) => ports ?? [])
      .filter(({ hostAddress }) => !isLoopback(hostAddress));
  }

  async #policies(): Promise<FirewallPolicy[]> {
    const families: readonly IpFamily[] = ['ipv4', 'ipv6'];
    this.#gateway = this.#deps.dockerGateway?.() ?? this.#gateway;
    if (this.#guarded.size > 0) this.#hasIpv6 = await this.#deps.machine.exists('/proc/net/if_inet6');
    const isNeeded = families.some((family) => this.#access(family, []));
    const engines = engineInterfaces((isNeeded && (await this.#deps.machine.read('/proc/net/dev'))) || '');
    return families.map((family) => ({
      family,
      traffic: this.#traffic(family),
      access: this.#access(family, engines),
    }));
  }

  #traffic(family: IpFamily): BridgeTraffic | undefined {
    const { name, subnet: ipv4, subnetIpv6 } = this.#options.bridge;
    const subnet = family === 'ipv4' ? ipv4 : subnetIpv6;
    const users = [...this.#deps.networks()].filter(({ mode }) => mode === 'bridge');
    if (users.length === 0 || subnet === '') return undefined;
    return {
      family,
      owner: this.#owner,
      bridge: name,
      subnet,
      published: users.flatMap((user) => publishedPorts(user, family)),
      open: users.flatMap((user) => openPorts(user, family)),
    };
  }

  #access(family: IpFamily, engines: readonly string[]): TaskAccess | undefined {
    const { allowFrom, bridge } = this.#options;
    const uses = [...this.#uses.values()];
    const ofFamily = (ports: readonly NodePort[]): NodePort[] =>
      ports
        .filter(({ hostAddress }) => isOfFamily(hostAddress, family))
        .map(({ hostAddress, hostPort }) => ({ hostAddress, hostPort }));
    const ports = ofFamily(uses.flatMap((use) => use.ports ?? []));
    const limited = allowFrom ? ofFamily(this.#published(family)) : [];
    const hasBridge = this.#traffic(family) !== undefined;
    const hasContainers = uses.some((use) => use.hasContainers) && (family === 'ipv4' || ports.length > 0);
    const cluster = this.#cluster;
    const guard = this.#guardOf(family);
    const hasCluster = cluster !== undefined && (family === 'ipv4' || cluster.hasIpv6);
    if (!hasBridge && !hasContainers && limited.length === 0 && !guard && !hasCluster) return undefined;
    const allocs = `${interfacePrefixes.alloc}*`;
    const tunnel = `${interfacePrefixes.tunnel}*`;
    const networks = allowFrom?.filter((network) => isOfFamily(network, family)) ?? [];
    return {
      family,
      interfaces: [bridge.name, ...engines, ...(cluster ? [allocs] : [])],
      ...(cluster && { cluster: { ...cluster, interfaces: [allocs, tunnel] } }),
      engineInterfaces: engines,
      resolvers: hasContainers && family === 'ipv4' && this.#gateway ? [this.#gateway] : [],
      ports,
      ...(limited.length > 0 && { limit: { allowFrom: networks, ports: limited } }),
      ...(guard && { guard }),
    };
  }

  /** Without the nodes' addresses, as with Nomad's servers, a guard would lock the ingress out. */
  #guardOf(family: IpFamily): TaskAccess['guard'] {
    if (this.#guarded.size === 0 || this.#nodes.length === 0 || (family === 'ipv6' && !this.#hasIpv6))
      return undefined;
    return {
      allowFrom: [...this.#nodes, ...(this.#options.allowFrom ?? [])].filter((each) =>
        isOfFamily(each, family),
      ),
      // A task may listen on all of the node's addresses.
      ports: [...this.#guarded.values()].flat().map((hostPort) => ({ hostAddress: '', hostPort })),
    };
  }
}
