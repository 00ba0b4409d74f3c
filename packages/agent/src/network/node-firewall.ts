// SPDX-License-Identifier: MPL-2.0
// The firewall rules of a node: derives their policy from its allocations' networks and ports, and keeps it applied.

import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { bool, decode, IncomingRules, int, list, map, opt, ptr, type Static, str, struct } from '@serai/api';
import { AppError, defaultRouteInterface, type Logger, writeFileAtomic } from '#base';
import { ApiGate } from './api-gate.ts';
import type { BridgeOptions } from './bridge-network.ts';
import { interfacePrefixes } from './cluster/rules.ts';
import type { BridgeTraffic, IpFamily } from './firewall/bridge-traffic.ts';
import { Firewall, type FirewallPolicy } from './firewall/firewall.ts';
import type { FirewallListing } from './firewall/host-firewall.ts';
import {
  filteredPorts,
  type GuardFacts,
  isClosable,
  isOfFamily,
  portGuards,
} from './firewall/port-guards.ts';
import { admitsStrangers } from './firewall/port-verdict.ts';
import {
  type ClusterUse,
  engineInterfaces,
  type FilteredPort,
  type NodePort,
  type TaskAccess,
} from './firewall/task-access.ts';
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

type UsedPort = NonNullable<HostNetworkUse['ports']>[number];

const beyondLoopback = ({ ports }: HostNetworkUse): UsedPort[] =>
  (ports ?? []).filter(({ hostAddress }) => isIP(hostAddress) !== 0 && !isLoopback(hostAddress));

const isSamePort = (a: NodePort) => (b: NodePort) =>
  a.hostPort === b.hostPort && a.hostAddress === b.hostAddress;

/** The backend ports and the dynamic ports by allocation, and what the servers have sent last. */
const StoredGuards = struct('guarded ports', {
  ports: map(list(int)),
  dynamic: map(list(int)),
  nodes: list(str),
  rules: opt(ptr(IncomingRules)),
});

/** What the servers say about who may connect to a node. */
export type IncomingView = Pick<GuardFacts, 'nodes' | 'rules'>;

/** The ports of an allocation that are closed by default. Undefined keeps those that are stored. */
export interface GuardedPorts {
  readonly backends: readonly number[] | undefined;
  readonly dynamic: readonly number[];
}

/** The settings of a node's firewall rules. */
export interface NodeFirewallOptions {
  readonly stateDir: string;
  readonly bridge: BridgeOptions;
  /** The networks that may reach published ports, besides the node and its tasks. Absent for all. */
  readonly allowFrom?: readonly string[] | undefined;
  /** Whether everybody may reach dynamic and published ports, whatever the host's firewall says. */
  readonly opensPorts?: boolean;
}

/** What a node's firewall rules need: host access, a logger, and the networks of its allocations. */
export interface NodeFirewallDependencies {
  readonly machine: NetworkHost;
  readonly log: Logger;
  readonly networks: () => Iterable<NetworkRecord>;
  /** Returns the gateway of Docker's default network, on which the DNS proxy listens, if it is known. */
  readonly dockerGateway?: (() => string | undefined) | undefined;
}

/** The state of a node's firewall rules, for the host check. */
export interface FirewallStatus {
  /** The host's rules at the last check. Undefined while no allocation needs any. */
  readonly listing: FirewallListing | undefined;
  /** The published ports to which the host's firewall does not apply. */
  readonly published: readonly number[];
  /** Why the agent's own rules could not be applied. */
  readonly rulesError: string | undefined;
  /** Why the host's firewall does not admit tasks. */
  readonly admissionError: string | undefined;
}

/** Maintains the firewall rules for a node's allocations. */
export class NodeFirewall {
  readonly #options: NodeFirewallOptions;
  readonly #deps: NodeFirewallDependencies;
  readonly #owner: string;
  readonly #firewall: Firewall;
  readonly #uses = new Map<string, HostNetworkUse>();
  readonly #guarded = new Map<string, readonly number[]>();
  readonly #dynamic = new Map<string, readonly number[]>();
  #incoming: IncomingView = { nodes: [], rules: undefined };
  #apiGate: ApiGate | undefined;
  /** Whether guards have changed since the last sync began. */
  #hasNewGuards = false;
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
    this.#firewall = new Firewall(this.#owner, { run, policies: (listing) => this.#policies(listing) });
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
    for (const [allocId, ports] of Object.entries(guards?.dynamic ?? {}))
      this.#dynamic.set(allocId, ports ?? []);
    this.#incoming = { nodes: guards?.nodes ?? [], rules: guards?.rules ?? undefined };
    await this.#firewall.adopt();
  }

  get status(): FirewallStatus {
    const { listing, admissionError } = this.#firewall;
    const facts = this.guardFacts();
    const bypassing = facts.published.filter(({ hostPort }) => !isClosable(hostPort, facts));
    const published = [...new Set(bypassing.map(({ hostPort }) => hostPort))].sort((a, b) => a - b);
    return { listing, admissionError, published, rulesError: this.#rulesError };
  }

  /** Brings the rules up to date. @throws AppError if they can't be applied */
  sync(): Promise<void> {
    this.#hasNewGuards = false;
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
    const ports = beyondLoopback(use);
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
   * Adds the rules for a container's ports that `admit` left out because the host had them. Call it before each start.
   * @throws AppError `unavailable` while the host still has one, so that the task retries
   */
  async admitFreed(container: HostNetworkUse): Promise<void> {
    const { allocId } = container;
    const missing = (): UsedPort[] => {
      const known = this.#uses.get(allocId);
      return beyondLoopback(container).filter((port) => known && !known.ports?.some(isSamePort(port)));
    };
    const [taken] = await this.#takenByHost(missing());
    if (taken) throw new AppError('unavailable', portTakenError(taken.label, taken.hostPort).message);

    const use = this.#uses.get(allocId);
    const freed = missing();
    if (!use || freed.length === 0) return;
    this.#uses.set(allocId, { ...use, ports: [...(use.ports ?? []), ...freed] });
    await Promise.all([this.#save(), this.sync().catch(() => {})]);
  }

  /** Records the ports of an allocation that are closed by default. The next `sync` or `applyGuards` closes them. */
  async guard(allocId: string, { backends, dynamic }: GuardedPorts): Promise<void> {
    if (!this.#deps.machine.isRoot) return;
    const changes = [
      backends && replace(this.#guarded, allocId, backends),
      replace(this.#dynamic, allocId, dynamic),
    ];
    if (!changes.includes(true)) return;
    await this.#saveGuards();
    this.#hasNewGuards = true;
  }

  /** Applies the guards that no sync has applied yet. Call it before an allocation's tasks start. A failure shows in `status`. */
  async applyGuards(): Promise<void> {
    if (this.#hasNewGuards) await this.sync().catch(() => {});
  }

  /** Who may reach the API, as the servers have said last, also before an agent restart. Undefined if everybody may. */
  get apiGate(): ApiGate | undefined {
    const { nodes, rules } = this.#incoming;
    if (rules?.APIAllowFrom?.length) this.#apiGate ??= new ApiGate([...rules.APIAllowFrom, ...nodes]);
    return this.#apiGate;
  }

  /** Applies what the servers say about who may connect. A failure shows in `status`. */
  async setIncoming(incoming: IncomingView): Promise<void> {
    this.#incoming = incoming;
    this.#apiGate = undefined;
    await Promise.all([this.#saveGuards(), this.sync().catch(() => {})]);
  }

  /** Returns what decides who may reach the ports of allocations. */
  guardFacts(family: IpFamily = 'ipv4'): GuardFacts {
    return {
      ...this.#incoming,
      allowFrom: this.#options.allowFrom,
      opensPorts: this.#options.opensPorts === true,
      backends: [...this.#guarded.values()].flat(),
      dynamic: [...this.#dynamic.values()].flat(),
      published: this.#published(family),
    };
  }

  /** Returns those of these published ports that the host's firewall closed at the last sync. */
  async closedPorts(numbers: readonly number[]): Promise<FilteredPort[]> {
    const { listing } = this.#firewall;
    const facts = this.guardFacts();
    const published = facts.published.filter(({ hostPort }) => numbers.includes(hostPort));
    const filtered = listing ? filteredPorts({ ...facts, published }, listing, 'ipv4') : [];
    if (filtered.length === 0) return [];
    const uplink = defaultRouteInterface((await this.#deps.machine.read('/proc/net/route')) ?? '');
    return filtered.filter((port) => !admitsStrangers(port, uplink));
  }

  #saveGuards(): Promise<void> {
    return this.#save(this.#guardsPath, () => ({
      ports: Object.fromEntries(this.#guarded),
      dynamic: Object.fromEntries(this.#dynamic),
      ...this.#incoming,
    }));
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
    const forget = (all: Map<string, unknown>): boolean =>
      [...all.keys()].filter((allocId) => matches(allocId) && all.delete(allocId)).length > 0;
    const hadGuards = [this.#guarded, this.#dynamic].map(forget).includes(true);
    const hadUses = forget(this.#uses);
    if (hadGuards || hadUses)
      await Promise.all([
        hadGuards && this.#saveGuards(),
        hadUses && this.#save(),
        this.sync().catch(() => {}),
      ]);
  }

  /** Returns the static ports that the host's own services listen on. A job must not get rules for those by naming them. */
  async #takenByHost(ports: readonly UsedPort[]): Promise<UsedPort[]> {
    const held = [...this.#uses.values()].flatMap((use) => use.ports ?? []);
    const unknown = ports.filter((port) => port.isStatic && !held.some(isSamePort(port)));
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

  #published(family: IpFamily): NodePort[] {
    const containers = [...this.#uses.values()].filter(({ hasContainers }) => hasContainers);
    const hasSubnet = family === 'ipv4' || this.#options.bridge.subnetIpv6 !== '';
    const groups = [...this.#deps.networks()].filter(
      ({ attachment, mode, cluster }) => (attachment || cluster) && (hasSubnet || mode !== 'bridge'),
    );
    return [...containers, ...groups]
      .flatMap<NodePort>(({ ports }) => ports ?? [])
      .filter(({ hostAddress }) => !isLoopback(hostAddress));
  }

  async #policies(listing: FirewallListing | undefined): Promise<FirewallPolicy[]> {
    const families: readonly IpFamily[] = ['ipv4', 'ipv6'];
    this.#gateway = this.#deps.dockerGateway?.() ?? this.#gateway;
    if (this.#guarded.size + this.#dynamic.size > 0)
      this.#hasIpv6 = await this.#deps.machine.exists('/proc/net/if_inet6');
    const isNeeded = families.some((family) => this.#access(family, [], undefined));
    const engines = engineInterfaces((isNeeded && (await this.#deps.machine.read('/proc/net/dev'))) || '');
    return families.map((family) => ({
      family,
      traffic: this.#traffic(family),
      access: this.#access(family, engines, listing),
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

  #access(
    family: IpFamily,
    engines: readonly string[],
    listing: FirewallListing | undefined,
  ): TaskAccess | undefined {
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
    const guard = this.#guardOf(family, listing);
    const hasCluster = cluster !== undefined && (family === 'ipv4' || cluster.hasIpv6);
    // A published port needs the host's rules checked, even if it has no guard now.
    const hasPublished = family === 'ipv4' && this.#published(family).length > 0;
    if (!hasBridge && !hasContainers && !hasPublished && limited.length === 0 && !guard && !hasCluster)
      return undefined;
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

  #guardOf(family: IpFamily, listing: FirewallListing | undefined): TaskAccess['guard'] {
    const facts = this.guardFacts(family);
    const lacksFamily = family === 'ipv6' && !this.#hasIpv6;
    return portGuards(lacksFamily ? { ...facts, backends: [], dynamic: [] } : facts, listing, family);
  }
}

/** Stores an allocation's ports. Returns whether they have changed. */
function replace(all: Map<string, readonly number[]>, allocId: string, ports: readonly number[]): boolean {
  const isChanged = ports.join() !== (all.get(allocId) ?? []).join();
  if (ports.length > 0) all.set(allocId, ports);
  else all.delete(allocId);
  return isChanged;
}
