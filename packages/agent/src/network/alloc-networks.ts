// SPDX-License-Identifier: MPL-2.0
// The networks of this machine's allocations: made before their tasks start, found again after a restart of the agent,
// taken down after their end, and swept up when nobody was there to do that.

import { createHash } from 'node:crypto';
import { join } from 'node:path';
import type { AllocatedPortMapping, AllocNetworkStatus, DNSConfig } from '@serai/api';
import { AppError, type Logger, type Random } from '#base';
import type { NamespaceMaker, NetworkNamespace } from '#drivers';
import { type BridgeOptions, bridgeNetwork, guardBridge } from './bridge-network.ts';
import { networkStatusOf } from './cni/attachment-result.ts';
import { type CniNetwork, mapsPorts } from './cni/network-config.ts';
import { findNetwork } from './cni/network-files.ts';
import { interfaceName, PluginChain } from './cni/plugin-chain.ts';
import { pluginFolders } from './cni/plugin-folders.ts';
import type { BridgeTraffic, Family } from './firewall/bridge-traffic.ts';
import { Firewall } from './firewall/firewall.ts';
import { UdpFlows } from './firewall/udp-flows.ts';
import { Lanes, Turns, together } from './lanes.ts';
import type { NetworkMachine } from './machine.ts';
import { isOurs, makeNamespace, namespacePath, removeNamespace, setParameters } from './namespaces.ts';
import { type NetworkRecord, NetworkRecords, tornRecord } from './network-record.ts';
import { freeHostPorts, readListeners } from './node-listeners.ts';
import { type HostPort, hostPorts, openPorts, portMappings, publishedPorts } from './ports.ts';
import { noFiles, type TaskFiles, writeTaskFiles } from './task-files.ts';

/** Maximum number of allocations whose CNI plugins run concurrently. Further ones wait. */
const maxAttachmentsAtOnce = 4;

/** What Docker sets in the network namespaces that it creates: any user may bind low ports and send pings. */
const containerParameters = {
  'ipv4/ip_unprivileged_port_start': '0',
  'ipv4/ping_group_range': '0 2147483647',
};
/** Without an IPv6 subnet there are no IPv6 rules, so link-local addresses would bypass the firewall. */
const withoutIpv6 = { [`ipv6/conf/${interfaceName}/disable_ipv6`]: '1' };

export interface NetworkOptions {
  /** absolute; what is needed to take networks down is kept below it */
  readonly stateDir: string;
  /** folders of CNI plugins, as in PATH */
  readonly cniPath: string;
  /** descriptions of CNI networks */
  readonly cniConfigDir: string;
  readonly bridge: BridgeOptions;
  /** published ports answer on all addresses of the host, not only on the one that the servers chose */
  readonly publishEverywhere: boolean;
}

export interface NetworkDependencies {
  readonly machine: NetworkMachine;
  readonly random: Random;
  readonly log: Logger;
  /** of a driver that makes namespaces itself */
  readonly makerOf: (driver: string) => NamespaceMaker | undefined;
}

export interface NetworkRequest {
  readonly allocId: string;
  /** none, bridge, cni/<name>, or host for a resolver of its own */
  readonly mode: string;
  /** the driver that has to make the namespace; null: any can join ours */
  readonly driver: string | null;
  readonly hostname: string;
  readonly dns: DNSConfig | null;
  /** more lines for /etc/hosts, `<address> <name>` */
  readonly hosts: readonly string[];
  readonly ports: readonly AllocatedPortMapping[];
  /** ports by number that services name with the allocation's own address */
  readonly servicePorts: readonly number[];
  /** `cni { args }` */
  readonly args: Readonly<Record<string, string>>;
}

export interface GroupNetwork {
  readonly namespace: NetworkNamespace | null;
  readonly status: AllocNetworkStatus | null;
  readonly files: TaskFiles;
}

export class AllocNetworks {
  readonly #options: NetworkOptions;
  readonly #deps: NetworkDependencies;
  readonly #store: NetworkRecords;
  readonly #chain: PluginChain;
  readonly #firewall: Firewall;
  readonly #flows: UdpFlows;
  readonly #families: readonly Family[];
  readonly #owner: string;
  /** all that was begun and is not gone */
  readonly #records = new Map<string, NetworkRecord>();
  #lookedForFirewalld = false;
  readonly #turns = new Turns();
  readonly #lanes = new Lanes(maxAttachmentsAtOnce);

  constructor(options: NetworkOptions, dependencies: NetworkDependencies) {
    this.#options = options;
    this.#deps = dependencies;
    const { run } = dependencies.machine;
    this.#store = new NetworkRecords(join(options.stateDir, 'networks'), dependencies.log);
    this.#chain = new PluginChain({ folders: pluginFolders(options.cniPath) }, { run });
    this.#owner = createHash('sha256').update(options.stateDir).digest('hex').slice(0, 8);
    this.#flows = new UdpFlows({ run, log: dependencies.log });
    this.#families = options.bridge.subnetIpv6 === '' ? ['ipv4'] : ['ipv4', 'ipv6'];
    this.#firewall = new Firewall(
      { owner: this.#owner, families: this.#families },
      { run, traffic: (family) => this.#traffic(family) },
    );
  }

  /** What a former life of this agent has made. Comes before everything else. */
  async load(): Promise<void> {
    const { records, torn } = await this.#store.load();
    for (const record of records) this.#records.set(record.allocId, record);
    const network = bridgeNetwork(this.#options.bridge);
    for (const allocId of torn) this.#note(tornRecord(allocId, network));
  }

  /** undefined: its tasks are on the network of the host. */
  find(allocId: string): GroupNetwork | undefined {
    const record = this.#records.get(allocId);
    return record?.ready ? record : undefined;
  }

  /**
   * Resolves when tasks can be started in it; with what there is when it was made before and still works.
   * @throws AppError that says what is missing. Nothing is left then.
   */
  async setUp(request: NetworkRequest): Promise<GroupNetwork> {
    return await this.#turns.take(request.allocId, async () => {
      const before = this.#records.get(request.allocId);
      if (before?.ready && (await this.#isIntact(before))) {
        if (before.mode === 'bridge') await this.#firewall.sync();
        return before;
      }
      if (before) await this.#takeDown(before);
      try {
        return await this.#make(request);
      } catch (error) {
        const begun = this.#records.get(request.allocId);
        if (begun) await this.#takeDown(begun);
        throw error;
      }
    });
  }

  /** To be called now and then: other programs remove rules that are not theirs. */
  async mend(): Promise<void> {
    if (await this.#firewall.isIntact()) return;
    this.#deps.log.warn(
      'the rules for the traffic of allocations were removed by another program, and are put back',
    );
    await this.#firewall.sync();
  }

  /** Resolves when nothing of it is left, or the log says what is. */
  async takeDown(allocId: string): Promise<void> {
    await this.#turns.take(allocId, async () => {
      const record = this.#records.get(allocId);
      if (record) await this.#takeDown(record);
    });
  }

  /** Takes down the networks of allocations that don't run any more. */
  async sweep(runs: (allocId: string) => boolean): Promise<void> {
    const left = [...this.#records.keys()].filter((allocId) => !runs(allocId));
    await Promise.all(left.map((allocId) => this.takeDown(allocId)));
  }

  async #make(request: NetworkRequest): Promise<GroupNetwork> {
    const { allocId, mode, driver, hostname, servicePorts } = request;
    const isApart = mode !== 'host';
    const network = await this.#networkOf(mode);
    const ports = await this.#hostPorts(request, network);
    const capabilities = { portMappings: portMappings(ports) };
    let record: NetworkRecord = {
      allocId,
      mode,
      driver,
      namespace: isApart && this.#makesNamespace(driver) ? this.#ownNamespace(request) : null,
      attachment: network && { allocId, network, capabilities, args: request.args, result: null },
      status: null,
      files: noFiles,
      ports,
      servicePorts,
      ready: false,
    };
    await this.#keep(record);
    if (isApart)
      record = (await this.#makeOurs(record, hostname)) ?? (await this.#makeTheirs(record, hostname));
    const files = await this.#writeFiles(record, request);
    record = { ...record, files, ready: true };
    await this.#keep(record);
    return record;
  }

  #ownNamespace({ allocId, hostname }: NetworkRequest): NetworkNamespace {
    const unique = Buffer.from(this.#deps.random.bytes(2)).toString('hex');
    return { path: namespacePath(allocId, unique), holder: null, hostname };
  }

  #makesNamespace(driver: string | null): boolean {
    return driver === null || this.#deps.makerOf(driver)?.mayAdopt === true;
  }

  /** Connects it while the driver gets its tasks there. undefined: that is for the driver alone, and nothing is left. */
  async #makeOurs(record: NetworkRecord, hostname: string): Promise<NetworkRecord | undefined> {
    const { allocId, driver, namespace } = record;
    if (!namespace) return undefined;
    await makeNamespace(this.#deps.machine.run, namespace.path);
    if (driver === null) return await this.#connect(record);
    // Docker creates none of this namespace, so its defaults are set here. They are in place before any task starts.
    await setParameters(this.#deps.machine.run, namespace.path, containerParameters).catch((error: unknown) =>
      this.#deps.log.warn('containers need capabilities for low ports and ping in this network', {
        alloc_id: allocId,
        error,
      }),
    );
    const adopting = this.#deps.makerOf(driver)?.adopt({ allocId, hostname, path: namespace.path });
    const connecting = this.#connect(record);
    await together(connecting, adopting ?? Promise.resolve());
    const [connected, adopted] = [await connecting, await adopting];
    if (adopted) return this.#note({ ...connected, namespace: adopted });
    await this.#takeDown(connected);
    return undefined;
  }

  async #makeTheirs(record: NetworkRecord, hostname: string): Promise<NetworkRecord> {
    const { allocId, driver } = record;
    const maker = this.#deps.makerOf(driver ?? '');
    if (!maker) throw new AppError('internal', `driver "${driver}" makes no network namespaces`);
    await this.#keep({ ...record, namespace: null });
    const namespace = await maker.create({ allocId, hostname });
    return await this.#connect(this.#note({ ...record, namespace }));
  }

  /** Notes each step at once: the next one may fail, and then it has to be undone. */
  async #connect(record: NetworkRecord): Promise<NetworkRecord> {
    const { attachment: before, namespace, mode } = record;
    if (!before || !namespace) return record;
    const result = await this.#lanes.run(() => this.#chain.add(before, namespace.path));
    const attachment = { ...before, result };
    const added = this.#note({ ...record, attachment });
    const connected = this.#note({ ...added, status: networkStatusOf(result, interfaceName) });
    if (mode !== 'bridge') return connected;
    void this.#lookForFirewalld();
    await together(
      guardBridge(this.#deps.machine, this.#options.bridge.name, attachment),
      this.#firewall.sync(),
    );
    if (!this.#families.includes('ipv6'))
      await setParameters(this.#deps.machine.run, namespace.path, withoutIpv6);
    for (const family of this.#families)
      await this.#flows.resetPorts(family, publishedPorts(connected, family));
    return connected;
  }

  /** Its rules are asked besides ours, and it refuses what it knows no zone for. */
  async #lookForFirewalld(): Promise<void> {
    if (this.#lookedForFirewalld) return;
    this.#lookedForFirewalld = true;
    const { name } = this.#options.bridge;
    if (await this.#deps.machine.isRunning('firewalld'))
      this.#deps.log.warn(
        'firewalld runs here and may refuse traffic of allocations; let their bridge pass',
        {
          command: `firewall-cmd --permanent --zone=trusted --add-interface=${name} && firewall-cmd --reload`,
        },
      );
  }

  async #networkOf(mode: string): Promise<CniNetwork | null> {
    if (mode === 'none' || mode === 'host') return null;
    const { bridge, cniConfigDir } = this.#options;
    return mode === 'bridge'
      ? bridgeNetwork(bridge)
      : await findNetwork(cniConfigDir, mode.slice('cni/'.length));
  }

  async #hostPorts({ mode, ports }: NetworkRequest, network: CniNetwork | null): Promise<HostPort[]> {
    const publishes = mode === 'bridge' || network?.plugins.some(mapsPorts);
    if (!publishes || ports.length === 0) return hostPorts(ports, this.#options);
    return freeHostPorts(ports, await readListeners(this.#deps.machine), this.#options);
  }

  async #writeFiles(record: NetworkRecord, request: NetworkRequest): Promise<TaskFiles> {
    const { allocId, mode, hostname, dns, hosts } = request;
    return await writeTaskFiles(this.#deps.machine, {
      folder: this.#store.folder(allocId),
      hostname: mode === 'host' ? undefined : hostname,
      status: record.status,
      dns,
      hosts,
    });
  }

  /** Its namespace exists; on the bridge, so does its interface. What plugins of operators miss is only told. */
  async #isIntact({ allocId, mode, namespace, attachment }: NetworkRecord): Promise<boolean> {
    if (!namespace) return mode === 'host';
    const { machine, log } = this.#deps;
    if (!(await machine.isNamespace(namespace.path))) {
      log.warn('the network of an allocation is gone and is made anew', { alloc_id: allocId });
      return false;
    }
    if (!attachment) return true;
    try {
      await this.#chain.check(attachment, namespace.path);
      return true;
    } catch (error) {
      log.warn('the network of an allocation is not as it was made', { alloc_id: allocId, mode, error });
      return mode !== 'bridge';
    }
  }

  async #takeDown(record: NetworkRecord): Promise<void> {
    const { allocId, mode, driver, namespace, attachment } = record;
    const { machine, log, makerOf } = this.#deps;
    const path = namespace && (await machine.isNamespace(namespace.path)) ? namespace.path : '';
    const steps: (() => unknown)[] = [
      () => attachment && this.#chain.remove(attachment, path),
      // with the namespace the bridge plugin loses sight of its rules
      () => attachment && mode !== 'bridge' && path === '' && this.#firewall.forget(allocId),
      () => driver !== null && makerOf(driver)?.destroy(allocId, namespace),
      () => namespace && isOurs(namespace.path) && removeNamespace(machine, namespace.path),
      () => {
        this.#records.delete(allocId);
        return mode === 'bridge' && this.#firewall.sync();
      },
      async () => {
        if (mode !== 'bridge' || record.ports.length === 0) return;
        for (const address of new Set([record.status?.Address, record.status?.AddressIPv6]))
          if (address) await this.#flows.resetSource(address);
      },
    ];
    let failed = false;
    for (const step of steps) {
      try {
        await step();
      } catch (error) {
        failed = true;
        log.error('something is left of an allocation’s network; the next start of the agent tries again', {
          alloc_id: allocId,
          error,
        });
      }
    }
    if (!failed) await this.#store.remove(allocId);
  }

  /** In memory, until the whole of it is kept. */
  #note(record: NetworkRecord): NetworkRecord {
    this.#records.set(record.allocId, record);
    return record;
  }

  async #keep(record: NetworkRecord): Promise<void> {
    await this.#store.save(this.#note(record));
  }

  #traffic(family: Family): BridgeTraffic | undefined {
    const { name, subnet, subnetIpv6 } = this.#options.bridge;
    const users = [...this.#records.values()].filter(({ mode }) => mode === 'bridge');
    if (users.length === 0) return undefined;
    return {
      family,
      owner: this.#owner,
      bridge: name,
      subnet: family === 'ipv4' ? subnet : subnetIpv6,
      published: users.flatMap((user) => publishedPorts(user, family)),
      open: users.flatMap((user) => openPorts(user, family)),
    };
  }
}
