// SPDX-License-Identifier: MPL-2.0
// What the composition root hands to the client: compiled configuration and the things it works with.

import type { Socket } from 'node:net';
import type { Clock, Logger, Metrics, Random, Secret } from '#base';
import type { DeviceSource, TaskDriver } from '#drivers';
import type { NetworkHost, NetworkOptions } from '#network';
import type { AgentInsight, RpcCaller } from '#rpc';
import type { Supervisor } from '#supervisor';
import type { TemplateEvaluator } from '#template';
import type { ClientVaultOptions, VaultCaller, VaultServer } from '#vault';
import type { HostVolumeOptions } from '#volumes';
import type { TaskDownloads } from './artifacts/task-downloads.ts';
import type { ClientConsul } from './consul/build-consul.ts';
import type { HostReader } from './host/host-reader.ts';
import type { AskNode } from './task/disk-reader.ts';
import { defaultTemplateSettings, type TemplateSettings } from './templates/settings.ts';

export interface HostNetworkOptions {
  /** addresses inside this network belong to it; empty: by interface */
  readonly cidr: string;
  readonly interface: string;
  /** like "22,80,8500-8600" */
  readonly reservedPorts: string;
}

/** The resources that are reserved for the host and not offered to tasks. */
export interface ReservedOptions {
  readonly cpuMhz: number;
  readonly cores: readonly number[];
  readonly memoryMb: number;
  readonly diskMb: number;
  /** like "22,80,8500-8600" */
  readonly ports: string;
}

export interface GcOptions {
  /** between two looks at disk and number of allocations */
  readonly intervalMs: number;
  /** terminal allocations go when the disk of allocDir is fuller than this */
  readonly diskUsagePercent: number;
  readonly inodeUsagePercent: number;
  /** … or when more allocations than this are kept */
  readonly maxAllocs: number;
  /** destroyed at the same time */
  readonly parallelDestroys: number;
}

export interface ClientOptions {
  readonly region: string;
  readonly datacenter: string;
  /** Name of the node; empty: the host name. */
  readonly nodeName: string;
  readonly nodeClass: string;
  readonly nodePool: string;
  readonly meta: Readonly<Record<string, string>>;
  /** `host:port` where this agent's HTTP API can be reached */
  readonly httpAddr: string;
  /** the region has a catalog of services; left out: none */
  readonly catalog?: boolean | undefined;
  /** Serai's own version, e.g. "0.1.0" */
  readonly version: string;

  /** absolute; node id, secret and what is needed to re-attach to tasks. Made with mode 0700. */
  readonly stateDir: string;
  /** absolute; one directory per allocation */
  readonly allocDir: string;

  readonly reserved: ReservedOptions;
  /** 0: as detected */
  readonly cpuTotalComputeMhz: number;
  /** 0: as detected */
  readonly memoryTotalMb: number;
  /** 0: as detected */
  readonly diskTotalMb: number;
  /** 0: as detected */
  readonly diskFreeMb: number;
  /** cores that tasks may reserve; null: all */
  readonly reservableCores: readonly number[] | null;

  /** empty: the interface of the default route */
  readonly networkInterface: string;
  /** Mbit/s; 0: as the interface says, else 1000 */
  readonly networkSpeedMbits: number;
  readonly hostNetworks: Readonly<Record<string, HostNetworkOptions>>;
  readonly hostVolumes: Readonly<Record<string, HostVolumeOptions>>;
  /** absolute; volumes that are made on request. '': beside `allocDir` */
  readonly hostVolumesDir: string;
  /** absolute; programs that make volumes. '': beside `allocDir` */
  readonly hostVolumePluginDir: string;
  readonly minDynamicPort: number;
  readonly maxDynamicPort: number;
  readonly networks: Omit<NetworkOptions, 'stateDir'>;
  readonly cgroupParent: string;

  /** nobody may run programs beside tasks of this node */
  readonly disableRemoteExec: boolean;
  /** a task's kill_timeout is cut down to this */
  readonly maxKillTimeoutMs: number;
  /** jobs with services of provider nomad may be placed here */
  readonly nomadServiceDiscovery: boolean;
  /** the `options` map: allow and deny lists of drivers and fingerprints, user.denylist, … */
  readonly options: Readonly<Record<string, string>>;
  /** introduces the node to servers that do not know it; null: the file `intro_token.jwt` in stateDir, if it is there */
  readonly introToken: Secret | null;
  readonly gc: GcOptions;
  readonly templates: TemplateSettings;
  /** those that are enabled */
  readonly vaults: readonly ClientVaultOptions[];
  /** secrets without a lease are read again after so long */
  readonly vaultDefaultLeaseMs: number;

  /** Dev mode: first heartbeat at once, link-local addresses and loopback allowed. */
  readonly devMode: boolean;
  /** Kill all tasks and remove their directories when the client stops (dev mode). */
  readonly destroyAllocsOnStop: boolean;

  /** period of the gauges and of the statistics behind them */
  readonly collectionIntervalMs: number;
  readonly publishAllocationMetrics: boolean;
  readonly publishNodeMetrics: boolean;
}

/** Drivers by name. The drivers module's registry has this shape. */
export interface TaskDrivers {
  readonly names: readonly string[];
  /** @throws AppError when there is no such driver on this client. */
  get(name: string): TaskDriver;
}

export interface ClientDependencies {
  /** to the servers: in process on a server agent, dialled on a client-only agent */
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly drivers: TaskDrivers;
  /** finds processes that were started but never noted; without it only drivers end them */
  readonly supervisor?: Pick<Supervisor, 'attach' | 'open'>;
  /** gets what tasks name as artifacts; without it tasks that have some fail */
  readonly artifacts?: TaskDownloads;
  /** makes networks of groups; left out: all tasks are on the network of the host */
  readonly networkMachine?: NetworkHost;
  /** finds what tasks can ask for with `device`; left out: there are none */
  readonly devices?: DeviceSource;
  /** whether the agent's HTTP port speaks TLS at the moment; left out: it does not */
  readonly isHttps?: () => boolean;
  /** gets connections of tasks to the agent's HTTP API; without it tasks have none */
  readonly serveTask?: (socket: Socket) => void;
  /** the server of this agent vouches for its client; left out: there is none */
  readonly introduce?: (node: { readonly name: string; readonly pool: string }) => string;
  /** addresses of the region's servers, from their answers; for a caller that dials them */
  readonly onServers?: (addresses: readonly string[]) => void;
  /** Renders the templates of tasks. Without it, a template that contains actions fails. */
  readonly templateEvaluator?: TemplateEvaluator;
  /** where services of provider consul are registered; left out: in our own catalog */
  readonly consul?: ClientConsul;
  /** with which templates ask our own catalog; left out: as everybody may */
  readonly catalogToken?: () => string;
  /** opens the way to a vault; left out: over HTTP */
  readonly connectVault?: (server: VaultServer) => VaultCaller;
  /** how to look at this machine; left out: the real one */
  readonly host?: HostReader;
  /** what the agent shows of itself; left out: nothing */
  readonly insight?: AgentInsight;
  /** the way to other nodes, for disks of clients of Nomad */
  readonly askNode?: AskNode;
}

/** Default client options, the same as Nomad's. The agent must supply the rest. */
export const clientDefaults = {
  region: 'global',
  datacenter: 'dc1',
  nodeName: '',
  nodeClass: '',
  nodePool: 'default',
  meta: {},
  httpAddr: '',
  reserved: { cpuMhz: 0, cores: [], memoryMb: 0, diskMb: 0, ports: '' },
  cpuTotalComputeMhz: 0,
  memoryTotalMb: 0,
  diskTotalMb: 0,
  diskFreeMb: 0,
  reservableCores: null,
  networkInterface: '',
  networkSpeedMbits: 0,
  hostNetworks: {},
  hostVolumes: {},
  hostVolumesDir: '',
  hostVolumePluginDir: '',
  minDynamicPort: 20_000,
  maxDynamicPort: 32_000,
  networks: {
    cniPath: '/opt/cni/bin',
    cniConfigDir: '/opt/cni/config',
    bridge: { name: 'nomad', subnet: '172.26.64.0/20', subnetIpv6: '', hairpinMode: false },
    publishEverywhere: true,
  },
  cgroupParent: '',
  disableRemoteExec: false,
  maxKillTimeoutMs: 30_000,
  nomadServiceDiscovery: true,
  options: {},
  introToken: null,
  gc: {
    intervalMs: 60_000,
    diskUsagePercent: 80,
    inodeUsagePercent: 70,
    maxAllocs: 50,
    parallelDestroys: 2,
  },
  templates: defaultTemplateSettings,
  vaults: [],
  vaultDefaultLeaseMs: 300_000,
  devMode: false,
  destroyAllocsOnStop: false,
  collectionIntervalMs: 1_000,
  publishAllocationMetrics: false,
  publishNodeMetrics: false,
} as const satisfies Omit<ClientOptions, 'version' | 'stateDir' | 'allocDir'>;
