// SPDX-License-Identifier: MPL-2.0
// The networks of this node's allocations: created before their tasks start, restored after an agent restart, and torn
// down when they stop or are found orphaned.

import { join } from 'node:path';
import type { AllocatedPortMapping, AllocNetworkStatus, DNSConfig } from '@serai/api';
import { AppError, type Logger, type Random } from '#base';
import type { NetworkNamespace, NetworkNamespaceManager } from '#drivers';
import { bridgeLeases } from './bridge-leases.ts';
import { type BridgeOptions, bridgeNetwork, configureBridgeFiltering } from './bridge-network.ts';
import { allocIpv6Network, ipv6Of, isOnIpv6, needsIpv6 } from './cluster/ipv6-ports.ts';
import { networkStatusOf } from './cni/attachment-result.ts';
import { type CniNetwork, mapsPorts } from './cni/network-config.ts';
import { findCniNetwork } from './cni/network-files.ts';
import { CniPluginChain, interfaceName } from './cni/plugin-chain.ts';
import { cniPluginDirectories } from './cni/plugin-directories.ts';
import { KeyedMutex, settleAll, WarmUpSemaphore } from './concurrency.ts';
import type { IpFamily } from './firewall/bridge-traffic.ts';
import { HostFlows } from './firewall/flows.ts';
import {
  interceptTraffic,
  type PortRedirect,
  redirectPorts,
  type TrafficInterception,
} from './firewall/interception.ts';
import { isolatedAddress, namesAllocAddress } from './names/hosts-file.ts';
import {
  addLoopbackAddress,
  isClientNamespace,
  makeNamespace,
  namespacePath,
  removeNamespace,
  setNamespaceSysctls,
} from './namespaces.ts';
import type { NetworkHost } from './network-host.ts';
import { type NetworkRecord, NetworkRecordStore, placeholderRecord } from './network-record.ts';
import { NodeFirewall } from './node-firewall.ts';
import { freeHostPorts, readListeners } from './node-listeners.ts';
import { type HostPort, hostPorts, portMappings, publishedPorts } from './ports.ts';
import { noNetworkFiles, type TaskNetworkFiles, writeTaskFiles } from './task-files.ts';

/** Maximum number of allocations whose CNI plugins run concurrently. Further ones wait. */
const maxAttachmentsAtOnce = 4;

/** What Docker sets in the network namespaces that it creates: any user may bind low ports and send pings. */
const containerParameters = {
  'ipv4/ip_unprivileged_port_start': '0',
  'ipv4/ping_group_range': '0 2147483647',
};
/** Without an IPv6 subnet there are no IPv6 rules, so link-local addresses would bypass the firewall. */
const withoutIpv6 = { [`ipv6/conf/${interfaceName}/disable_ipv6`]: '1' };

/** A client's settings for bridge and CNI networking. */
export interface NetworkOptions {
  /** Absolute path under which network records are stored. */
  readonly stateDir: string;
  /** CNI plugin directories, separated by colons. */
  readonly cniPath: string;
  /** Directory of CNI network configurations. */
  readonly cniConfigDir: string;
  readonly bridge: BridgeOptions;
  /** Publishes ports on all host addresses, not just the one that the scheduler assigned. */
  readonly publishEverywhere: boolean;
  /** The networks that may reach published ports, besides the node and its tasks. Absent for all. */
  readonly allowFrom?: readonly string[] | undefined;
  /** Whether everybody may reach dynamic and published ports, whatever the host's firewall says. */
  readonly opensPorts?: boolean;
}

/** What an allocation in cluster mode asks for. */
export interface ClusterRequest {
  readonly namespace: string;
  readonly services: readonly string[];
  readonly aliases: readonly string[];
  readonly isInternal: boolean;
}

/** What allocations need from the node's part of the cluster network. */
export interface ClusterLink {
  /** Returns the address that the servers give an allocation. `stop` ends the wait for a first server. @throws AppError */
  lease(allocId: string, request: ClusterRequest, stop?: AbortSignal): Promise<string>;
  /** Applies the rules for all recorded networks, and then gives a namespace its interface. @throws AppError */
  connect(namespace: string, address: string): Promise<void>;
  /** Returns the cluster network's range, or '' if the node does not know it. */
  range(): string;
  isConnected(address: string): Promise<boolean>;
  disconnect(address: string): Promise<void>;
  /** Applies the rules for all recorded networks. */
  sync(): Promise<void>;
}

/**
 * What a client needs to set up allocation networks: host access, randomness, a logger and the drivers' network
 * namespace managers.
 */
export interface NetworkDependencies {
  readonly machine: NetworkHost;
  readonly random: Random;
  readonly log: Logger;
  /** Returns a driver's namespace manager, if it creates namespaces itself. */
  readonly makerOf: (driver: string) => NetworkNamespaceManager | undefined;
  /** Returns the gateway of Docker's default network, if it is known. */
  readonly dockerGateway?: () => string | undefined;
  /** Undefined if the client has no cluster network. */
  readonly cluster?: ClusterLink;
}

/** The network that an allocation needs: its mode, host name, DNS settings and ports. */
export interface NetworkRequest {
  readonly allocId: string;
  /** Set if the allocation's containers are kept. See `TaskStart`. */
  readonly firstAllocId?: string;
  /** `none`, `bridge`, `cluster`, `cni/<name>`, or `host` when only custom DNS is needed. */
  readonly mode: string;
  /** The driver that must create the namespace. Null if the client can. */
  readonly driver: string | null;
  readonly hostname: string;
  readonly dns: DNSConfig | null;
  /** Additional `<address> <name>` lines for /etc/hosts. */
  readonly hosts: readonly string[];
  readonly ports: readonly AllocatedPortMapping[];
  /** Numeric ports that services advertise on the allocation's own address. */
  readonly servicePorts: readonly number[];
  /** `cni { args }` */
  readonly args: Readonly<Record<string, string>>;
  /** Present in cluster mode, where `ports` has only the static ones. */
  readonly cluster?: ClusterRequest;
}

/** An allocation's network once it is set up: namespace, address, and hosts and resolver files. */
export interface GroupNetwork {
  readonly namespace: NetworkNamespace | null;
  readonly status: AllocNetworkStatus | null;
  readonly files: TaskNetworkFiles;
}

/** Sets up, restores and tears down the networks of this node's allocations. */
export class AllocNetworks {
  readonly firewall: NodeFirewall;
  readonly #options: NetworkOptions;
  readonly #deps: NetworkDependencies;
  readonly #store: NetworkRecordStore;
  readonly #chain: CniPluginChain;
  readonly #flows: HostFlows;
  readonly #families: readonly IpFamily[];
  /** All networks whose setup has started and that are not yet torn down. */
  readonly #records = new Map<string, NetworkRecord>();
  readonly #mutex = new KeyedMutex();
  readonly #semaphore = new WarmUpSemaphore(maxAttachmentsAtOnce);

  constructor(options: NetworkOptions, dependencies: NetworkDependencies) {
    this.#options = options;
    this.#deps = dependencies;
    const { run } = dependencies.machine;
    this.#store = new NetworkRecordStore(join(options.stateDir, 'networks'), dependencies.log);
    this.#chain = new CniPluginChain({ directories: cniPluginDirectories(options.cniPath) }, { run });
    this.#flows = new HostFlows({ run, log: dependencies.log });
    this.#families = options.bridge.subnetIpv6 === '' ? ['ipv4'] : ['ipv4', 'ipv6'];
    this.firewall = new NodeFirewall(options, { ...dependencies, networks: () => this.#records.values() });
  }

  /** Loads the records from before an agent restart. Call it first. */
  async load(): Promise<void> {
    const { records, torn } = await this.#store.load();
    for (const record of records) this.#records.set(record.allocId, record);
    const network = bridgeNetwork(this.#options.bridge);
    for (const allocId of torn) this.#note(placeholderRecord(allocId, network));
    await this.firewall.load();
  }

  /** Returns the networks whose setup has started and that are not yet torn down. */
  records(): Iterable<NetworkRecord> {
    return this.#records.values();
  }

  /** Returns the ranges of the bridge and the cluster network, and the addresses that CNI networks gave to allocations. */
  taskNetworks(): string[] {
    const { subnet, subnetIpv6 } = this.#options.bridge;
    const ofCni = [...this.#records.values()].flatMap(({ mode, status }) =>
      mode.startsWith('cni/') ? [status?.Address, status?.AddressIPv6] : [],
    );
    const all = [subnet, subnetIpv6, this.#deps.cluster?.range(), allocIpv6Network, ...ofCni];
    return all.flatMap((each) => each || []);
  }

  /** Returns an allocation's network, or undefined if it uses the host's. */
  find(allocId: string): GroupNetwork | undefined {
    const record = this.#records.get(allocId);
    return record?.ready ? record : undefined;
  }

  /**
   * Sets up an allocation's network, or returns the existing one if it is intact.
   * @throws AppError after undoing any partial setup
   */
  async setUp(request: NetworkRequest, stop?: AbortSignal): Promise<GroupNetwork> {
    return await this.#mutex.take(request.allocId, async () => {
      const before = this.#records.get(request.allocId);
      if (before) this.#restoreLeases([before]);
      if (before?.ready && (await this.#isIntact(before))) {
        if (this.#hasRules(before)) await this.firewall.sync();
        return before;
      }
      if (before) await this.#takeDown(before);
      try {
        return await this.#make(request, stop);
      } catch (error) {
        const begun = this.#records.get(request.allocId);
        if (begun) await this.#takeDown(begun);
        throw error;
      }
    });
  }

  /** Gives an allocation's network namespace the rules of a transparent proxy. @throws AppError */
  async intercept(netns: string, interception: TrafficInterception): Promise<void> {
    await interceptTraffic(this.#deps.machine, netns, interception);
  }

  /** Redirects loopback ports in an allocation's network namespace. @throws AppError */
  async redirect(netns: string, redirects: readonly PortRedirect[]): Promise<void> {
    await redirectPorts(this.#deps.machine, netns, redirects);
  }

  /** Tears down an allocation's network. Failures are logged, not thrown. */
  async takeDown(allocId: string): Promise<void> {
    await this.#mutex.take(allocId, async () => {
      const record = this.#records.get(allocId);
      if (record) await this.#takeDown(record);
      await this.firewall.release((each) => each === allocId);
    });
  }

  /** Tears down the networks of allocations that no longer run. */
  async sweep(runs: (allocId: string) => boolean): Promise<void> {
    const left = [...this.#records.keys()].filter((allocId) => !runs(allocId));
    await Promise.all(left.map((allocId) => this.takeDown(allocId)));
    await this.firewall.release((allocId) => !runs(allocId));
  }

  async #make(request: NetworkRequest, stop: AbortSignal | undefined): Promise<GroupNetwork> {
    const { allocId, mode, driver, hostname, servicePorts } = request;
    const isIsolated = mode !== 'host';
    const network = await this.#networkOf(mode);
    const ports = await this.#hostPorts(request, network);
    const capabilities = { portMappings: portMappings(ports) };
    let record: NetworkRecord = {
      allocId,
      mode,
      driver,
      namespace: isIsolated && this.#makesNamespace(driver) ? this.#ownNamespace(request) : null,
      attachment: network && { allocId, network, capabilities, args: request.args, result: null },
      status: null,
      files: noNetworkFiles,
      ports,
      servicePorts,
      ready: false,
      ...(request.cluster && { cluster: await this.#lease(allocId, request.cluster, { ports, stop }) }),
    };
    await this.#keep(record);
    if (isIsolated)
      record = (await this.#makeOurs(record, request)) ?? (await this.#makeTheirs(record, hostname));
    // Not 127.0.0.1: many servers trust clients with that address.
    if (record.namespace && !record.status?.Address && request.hosts.some(namesAllocAddress))
      await addLoopbackAddress(this.#deps.machine.run, record.namespace.path, isolatedAddress);
    const files = await this.#writeFiles(record, request);
    record = { ...record, files, ready: true };
    await this.#keep(record);
    return record;
  }

  async #lease(
    allocId: string,
    request: ClusterRequest,
    { ports, stop }: { readonly ports: readonly HostPort[]; readonly stop: AbortSignal | undefined },
  ): Promise<NonNullable<NetworkRecord['cluster']>> {
    const address = await this.#deps.cluster?.lease(allocId, request, stop);
    if (!address)
      throw new AppError('unsupported', 'this client does not support the network mode "cluster"');
    const hasIpv6 = await needsIpv6(this.#deps.machine, ports);
    return { address, namespace: request.namespace, isInternal: request.isInternal, hasIpv6 };
  }

  async #connectCluster(record: NetworkRecord, path: string, address: string): Promise<NetworkRecord> {
    // The allow list must be in place before a port is published.
    if (this.#hasRules(record)) await this.firewall.sync();
    await this.#deps.cluster?.connect(path, address);
    const connected = this.#note({
      ...record,
      status: { InterfaceName: interfaceName, Address: address, DNS: null },
    });
    await this.#flows.resetPorts('ipv4', publishedPorts(connected, 'ipv4'));
    if (record.cluster?.hasIpv6) await this.#flows.resetPorts('ipv6', record.ports.filter(isOnIpv6));
    return connected;
  }

  #ownNamespace({ allocId, hostname }: NetworkRequest): NetworkNamespace {
    const unique = Buffer.from(this.#deps.random.bytes(2)).toString('hex');
    return { path: namespacePath(allocId, unique), holder: null, hostname };
  }

  #makesNamespace(driver: string | null): boolean {
    return driver === null || this.#deps.makerOf(driver)?.mayAdopt === true;
  }

  /** Creates and connects the namespace while the driver adopts it. Returns undefined, after cleaning up, if the driver must create it. */
  async #makeOurs(
    record: NetworkRecord,
    { firstAllocId, hostname }: NetworkRequest,
  ): Promise<NetworkRecord | undefined> {
    const { allocId, driver, namespace } = record;
    if (!namespace) return undefined;
    await makeNamespace(this.#deps.machine.run, namespace.path);
    if (driver === null) return await this.#connect(record);
    // Docker creates none of this namespace, so its defaults are set here. They are in place before any task starts.
    await setNamespaceSysctls(this.#deps.machine.run, namespace.path, containerParameters).catch(
      (error: unknown) =>
        this.#deps.log.warn('containers need capabilities for low ports and ping in this network', {
          alloc_id: allocId,
          error,
        }),
    );
    const adopting = this.#deps
      .makerOf(driver)
      ?.adopt({ allocId, firstAllocId, hostname, path: namespace.path });
    const connecting = this.#connect(record);
    await settleAll(connecting, adopting ?? Promise.resolve());
    const connected = await connecting;
    const adopted = await adopting;
    if (adopted) return this.#note({ ...connected, namespace: adopted });
    await this.#takeDown(connected);
    return undefined;
  }

  async #makeTheirs(record: NetworkRecord, hostname: string): Promise<NetworkRecord> {
    const { allocId, driver } = record;
    const maker = this.#deps.makerOf(driver ?? '');
    if (!maker) throw new AppError('internal', `driver "${driver}" does not create network namespaces`);
    await this.#keep({ ...record, namespace: null });
    const namespace = await maker.create({ allocId, hostname });
    return await this.#connect(this.#note({ ...record, namespace }));
  }

  /** Runs the CNI plugins and updates the firewall. Each step is recorded so that it can be undone if the next one fails. */
  async #connect(record: NetworkRecord): Promise<NetworkRecord> {
    const { attachment: before, namespace, mode } = record;
    if (record.cluster && namespace)
      return await this.#connectCluster(record, namespace.path, record.cluster.address);
    if (!before || !namespace) return record;
    // The plugins of a custom network publish its ports, so the allow list must be in place first.
    if (mode !== 'bridge' && this.#hasRules(record)) await this.firewall.sync();
    const result = await this.#semaphore.run(() => {
      if (mode === 'bridge') this.#restoreLeases(this.#records.values());
      return this.#chain.add(before, namespace.path);
    });
    const attachment = { ...before, result };
    const added = this.#note({ ...record, attachment });
    const connected = this.#note({ ...added, status: networkStatusOf(result, interfaceName) });
    if (mode !== 'bridge') return connected;
    await settleAll(
      configureBridgeFiltering(this.#deps.machine, this.#options.bridge.name, attachment),
      this.firewall.sync(),
    );
    if (!this.#families.includes('ipv6'))
      await setNamespaceSysctls(this.#deps.machine.run, namespace.path, withoutIpv6);
    for (const family of this.#families)
      await this.#flows.resetPorts(family, publishedPorts(connected, family));
    return connected;
  }

  /**
   * Reserves the addresses of bridge networks again if another program has removed their leases, as a Nomad 1.11 client
   * does at its first start. Synchronous, so that no network is torn down meanwhile.
   */
  #restoreLeases(records: Iterable<NetworkRecord>): void {
    const { machine, log } = this.#deps;
    for (const { allocId, mode, ready, status } of records)
      for (const { path, text } of ready && mode === 'bridge' ? bridgeLeases(allocId, status) : [])
        if (machine.createIfMissing(path, text))
          log.warn('restored an address lease that another program removed', { alloc_id: allocId, path });
  }

  /** Whether the agent's firewall rules depend on a network. */
  #hasRules({ mode, attachment, cluster, ports }: NetworkRecord): boolean {
    const isLimited = ports.length > 0 || this.#options.allowFrom !== undefined;
    return mode === 'bridge' || ((attachment !== null || cluster !== undefined) && isLimited);
  }

  async #networkOf(mode: string): Promise<CniNetwork | null> {
    if (mode === 'none' || mode === 'host' || mode === 'cluster') return null;
    const { bridge, cniConfigDir } = this.#options;
    return mode === 'bridge'
      ? bridgeNetwork(bridge)
      : await findCniNetwork(cniConfigDir, mode.slice('cni/'.length));
  }

  async #hostPorts({ mode, ports }: NetworkRequest, network: CniNetwork | null): Promise<HostPort[]> {
    const publishes = mode === 'bridge' || mode === 'cluster' || network?.plugins.some(mapsPorts);
    if (!publishes || ports.length === 0) return hostPorts(ports, this.#options);
    return freeHostPorts(ports, await readListeners(this.#deps.machine), this.#options);
  }

  async #writeFiles(record: NetworkRecord, request: NetworkRequest): Promise<TaskNetworkFiles> {
    const { allocId, mode, hostname, dns, hosts } = request;
    return await writeTaskFiles(this.#deps.machine, {
      directory: this.#store.directory(allocId),
      hostname: mode === 'host' ? undefined : hostname,
      status: record.status,
      dns,
      hosts,
    });
  }

  /** Whether the namespace exists and, in bridge mode, passes the CNI check. For other networks a failed check is only logged. */
  async #isIntact({ allocId, mode, namespace, attachment, cluster }: NetworkRecord): Promise<boolean> {
    if (!namespace) return mode === 'host';
    const { machine, log } = this.#deps;
    if (!(await machine.isNamespace(namespace.path))) {
      log.warn('the network namespace of an allocation is gone; recreating it', { alloc_id: allocId });
      return false;
    }
    if (cluster) return (await this.#deps.cluster?.isConnected(cluster.address)) === true;
    if (!attachment) return true;
    try {
      await this.#chain.check(attachment, namespace.path);
      return true;
    } catch (error) {
      log.warn('the network of an allocation failed its CNI check', { alloc_id: allocId, mode, error });
      return mode !== 'bridge';
    }
  }

  async #takeDown(record: NetworkRecord): Promise<void> {
    const { allocId, mode, driver, namespace, attachment, cluster } = record;
    const { machine, log, makerOf } = this.#deps;
    this.#note({ ...record, ready: false });
    const path = namespace && (await machine.isNamespace(namespace.path)) ? namespace.path : '';
    const publishes = (mode === 'bridge' || cluster !== undefined) && record.ports.length > 0;
    const steps: (() => unknown)[] = [
      () => publishes && path !== '' && this.#flows.abortUnfinished(path),
      () => attachment && this.#chain.remove(attachment, path),
      () => cluster && this.#deps.cluster?.disconnect(cluster.address),
      // Without the namespace, plugins can't find their own rules.
      () => attachment && mode !== 'bridge' && path === '' && this.firewall.forget(allocId),
      () => driver !== null && makerOf(driver)?.destroy(allocId, namespace),
      () => namespace && isClientNamespace(namespace.path) && removeNamespace(machine, namespace.path),
      () => {
        this.#records.delete(allocId);
        return this.#hasRules(record) && this.firewall.sync();
      },
      () => cluster && this.#deps.cluster?.sync(),
      async () => {
        if (!publishes) return;
        const ipv6 = cluster?.hasIpv6 ? ipv6Of(cluster.address) : record.status?.AddressIPv6;
        for (const address of new Set([record.status?.Address, ipv6]))
          if (address) await this.#flows.resetAllocation(address);
      },
    ];
    let failed = false;
    for (const step of steps) {
      try {
        await step();
      } catch (error) {
        failed = true;
        log.error('failed to tear down an allocation network; retrying at the next agent start', {
          alloc_id: allocId,
          error,
        });
      }
    }
    if (!failed) await this.#store.remove(allocId);
  }

  /** Updates a record in memory only. */
  #note(record: NetworkRecord): NetworkRecord {
    this.#records.set(record.allocId, record);
    return record;
  }

  async #keep(record: NetworkRecord): Promise<void> {
    await this.#store.save(this.#note(record));
  }
}
