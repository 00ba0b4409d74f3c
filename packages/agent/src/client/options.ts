// SPDX-License-Identifier: MPL-2.0
// The options and dependencies that the agent passes to the client.

import type { Socket } from 'node:net';
import {
  type Clock,
  type Conditions,
  defaultBridgeSubnet,
  type Logger,
  type Metrics,
  type Random,
  type Secret,
} from '#base';
import type { DeviceSource, TaskDriver } from '#drivers';
import type { NetworkHost, NetworkOptions } from '#network';
import type { AgentDiagnostics, RpcCaller } from '#rpc';
import type { Supervisor } from '#supervisor';
import type { TemplateEvaluator } from '#template';
import type { ClientVaultOptions, VaultCaller, VaultServer } from '#vault';
import type { HostVolumeOptions } from '#volumes';
import type { TaskDownloads } from './artifacts/task-downloads.ts';
import type { HostReader } from './host/host-reader.ts';
import type { ClientIngressOptions, WebUiPort } from './ingress/options.ts';
import type { TaskLogOptions } from './logs/task-logs.ts';
import type { SecretPluginOptions } from './secrets/secret-plugins.ts';
import type { NodeHttpRequest } from './task/disk-reader.ts';
import type { TaskResolvers } from './task/task-resolvers.ts';
import { defaultTemplateSettings, type TemplateSettings } from './task/template-settings.ts';

/** A `host_network` block of the client's configuration. */
export interface HostNetworkOptions {
  /** Selects addresses by network. If empty, `interface` selects them. */
  readonly cidr: string;
  readonly interface: string;
  /** For example "22,80,8500-8600". */
  readonly reservedPorts: string;
}

/** The resources that are reserved for the host and not offered to tasks. */
export interface ReservedOptions {
  readonly cpuMhz: number;
  readonly cores: readonly number[];
  readonly memoryMb: number;
  readonly diskMb: number;
  /** For example "22,80,8500-8600". */
  readonly ports: string;
}

/** Settings of the client's garbage collection of finished allocations. */
export interface GcOptions {
  /** Interval between checks. */
  readonly intervalMs: number;
  /** Collects when the allocation disk is fuller than this. */
  readonly diskUsagePercent: number;
  readonly inodeUsagePercent: number;
  /** Collects when there are more allocations than this. */
  readonly maxAllocs: number;
  /** Number of allocations that are destroyed concurrently. */
  readonly parallelDestroys: number;
}

/** The configuration of an agent's client role. */
export interface ClientOptions extends TaskLogOptions {
  readonly region: string;
  readonly datacenter: string;
  /** Empty for the host name. */
  readonly nodeName: string;
  readonly nodeClass: string;
  readonly nodePool: string;
  readonly meta: Readonly<Record<string, string>>;
  /** `host:port` where this agent's HTTP API can be reached */
  readonly httpAddr: string;
  /** Whether the region has the built-in Consul-compatible catalog. */
  readonly catalog?: boolean | undefined;
  /** Set if this client serves the ingress. */
  readonly ingress?: ClientIngressOptions | undefined;
  /** Serai's own version. */
  readonly version: string;

  /** Absolute path for the node's ID, its secret and the state of its tasks. It is created with mode 0700. */
  readonly stateDir: string;
  /** Absolute path under which each allocation gets a directory. */
  readonly allocDir: string;

  readonly reserved: ReservedOptions;
  /** This and the next three override detected values, unless 0. */
  readonly cpuTotalComputeMhz: number;
  readonly memoryTotalMb: number;
  readonly diskTotalMb: number;
  readonly diskFreeMb: number;
  /** The cores that tasks may reserve. Null for all. */
  readonly reservableCores: readonly number[] | null;

  /** Empty for the default route's interface. */
  readonly networkInterface: string;
  /** `ipv4` or `ipv6`: the family whose addresses tasks get first. */
  readonly preferredAddressFamily?: string;
  /** The most allocations that the scheduler may place on this node. 0 means no limit. */
  readonly nodeMaxAllocs?: number;
  /** Whether the node is ineligible for scheduling when it first registers. */
  readonly defaultIneligible?: boolean;
  /** Overrides the interface's speed, unless 0. */
  readonly networkSpeedMbits: number;
  readonly hostNetworks: Readonly<Record<string, HostNetworkOptions>>;
  readonly hostVolumes: Readonly<Record<string, HostVolumeOptions>>;
  /** Absolute path for dynamic host volumes. Empty for a sibling of `allocDir`. */
  readonly hostVolumesDir: string;
  /** Absolute path of the host volume plugins. Empty for a sibling of `allocDir`. */
  readonly hostVolumePluginDir: string;
  readonly secretPlugins?: SecretPluginOptions;
  readonly minDynamicPort: number;
  readonly maxDynamicPort: number;
  readonly networks: Omit<NetworkOptions, 'stateDir'>;
  readonly clusterNetwork: {
    /** The UDP port of its tunnel. */
    readonly port: number;
    /** The addresses or names at which the client was told to find servers, which a relay behind NAT does not know itself. */
    readonly serverHosts: readonly string[];
  };
  readonly cgroupParent: string;

  /** Disables exec sessions in this node's tasks. */
  readonly disableRemoteExec: boolean;
  /** Upper bound of a task's `kill_timeout`. */
  readonly maxKillTimeoutMs: number;
  /** Replaces that maximum for the services of Compose projects. */
  readonly composeKillTimeoutMs?: number | undefined;
  /** Whether services with the provider `nomad` may be placed here. */
  readonly nomadServiceDiscovery: boolean;
  /** The `options` map, with keys such as `driver.allowlist` and `user.denylist`. */
  readonly options: Readonly<Record<string, string>>;
  /** The introduction token for a new node. If null, `intro_token.jwt` in `stateDir` is used if it exists. */
  readonly introToken: Secret | null;
  readonly gc: GcOptions;
  readonly templates: TemplateSettings;
  /** The enabled Vault clusters. */
  readonly vaults: readonly ClientVaultOptions[];
  /** Refresh interval of Vault secrets without a lease. */
  readonly vaultDefaultLeaseMs: number;

  /** Dev mode: the first heartbeat is immediate, and link-local and loopback addresses are allowed. */
  readonly devMode: boolean;
  /** Kill all tasks and remove their directories when the client stops (dev mode). */
  readonly destroyAllocsOnStop: boolean;

  /** Time for which a sample of the host or of a task is reused. */
  readonly collectionIntervalMs: number;
  readonly publishAllocationMetrics: boolean;
  readonly publishNodeMetrics: boolean;
  /** The `meta` keys that become labels of task metrics: all if the list is empty, and none if it is absent. */
  readonly metricMetaKeys?: readonly string[] | undefined;
}

/** A client's task drivers, looked up by name. The drivers module's registry has this shape. */
export interface TaskDrivers {
  readonly names: readonly string[];
  /** Returns a driver. @throws AppError if this client has none with that name */
  get(name: string): TaskDriver;
}

/** The services that the agent provides to the client. */
export interface ClientDependencies {
  /** Calls the servers: in process on a server agent, and over the network otherwise. */
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  /** Raise a lasting problem here. The client publishes it with its node. */
  readonly conditions: Conditions;
  readonly drivers: TaskDrivers;
  /** Finds orphaned task processes, and runs helper commands. */
  readonly supervisor?: Pick<Supervisor, 'attach' | 'open' | 'changeMount'>;
  /** Downloads artifacts. Without it, tasks that have any fail. */
  readonly artifacts?: TaskDownloads;
  /** Enables group networks. Without it, all tasks use the host network. */
  readonly networkHost?: NetworkHost;
  /** Detects devices for `device` blocks. Without it, the node has none. */
  readonly devices?: DeviceSource;
  /** Whether the agent's HTTP port currently uses TLS. Defaults to false. */
  readonly isHttps?: () => boolean;
  /** Returns the agent's web UI port, if it has one, for the ingress to publish. */
  readonly webUi?: () => WebUiPort | undefined;
  /** Serves a Task API connection. Without it, tasks get no socket. */
  readonly serveTask?: (socket: Socket, api: 'nomad' | 'consul') => void;
  /** Returns the address of the catalog's plain HTTP API on the host's network, if it has one. */
  readonly catalogAddress?: () => string | undefined;
  /** The ports of the catalog's HTTP API and DNS server, which outbound rules leave open. */
  readonly catalogPorts?: readonly number[];
  /** The server's ID, on an agent that is also a server. */
  readonly serverId?: string;
  /** Issues an introduction token, on an agent that is also a server. */
  readonly introduce?: (node: { readonly name: string; readonly pool: string }) => string;
  /** Receives the server addresses that the servers report. */
  readonly onServers?: (addresses: readonly string[]) => void;
  /** Returns the `host:port` pairs at which the client currently looks for servers. */
  readonly serverAddresses?: () => readonly string[];
  /** Renders the templates of tasks. Without it, a template that contains actions fails. */
  readonly templateEvaluator?: TemplateEvaluator;
  /** Returns the token with which templates query the built-in catalog. Without it, they are anonymous. */
  readonly catalogToken?: () => string;
  /**
   * Resolves once the agent's Consul API has restored the checks that it adds to jobs' services, such as maintenance
   * mode. No service is sent to the servers before that, since it would appear without them.
   */
  readonly untilCatalogRestored?: (signal: AbortSignal) => Promise<void>;
  /** Resolves catalog names for tasks. Without it, they use the host's resolvers. */
  readonly resolvers?: TaskResolvers | undefined;
  /** Creates the client for a Vault cluster. Defaults to HTTP. */
  readonly connectVault?: (server: VaultServer) => VaultCaller;
  /** Defaults to the real host. */
  readonly host?: HostReader;
  /** The agent's logs, profiles and host data, for the `Agent.*` endpoints. */
  readonly diagnostics?: AgentDiagnostics;
  /** Sends HTTP requests to other nodes, for migrating ephemeral disks from Nomad clients. */
  readonly askNode?: NodeHttpRequest;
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
    bridge: { name: 'nomad', subnet: defaultBridgeSubnet, subnetIpv6: '', hairpinMode: false },
    publishEverywhere: true,
  },
  clusterNetwork: { port: 4651, serverHosts: [] },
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
