// SPDX-License-Identifier: MPL-2.0
// A registered machine that runs a client.

import {
  any,
  bool,
  bytes,
  duration,
  int,
  list,
  map,
  opt,
  ptr,
  type Static,
  str,
  struct,
  time,
  uint,
} from '../schema.ts';
import { CSIInfo } from './csi-plugin.ts';
import { NamespaceEgress } from './egress.ts';
import { NetworkResource, Resources } from './job.ts';

/** One IP address of a node's network interface. Alias is the name of the host network that it belongs to. */
export const NodeNetworkAddress = struct('NodeNetworkAddress', {
  Family: str,
  Alias: str,
  Address: str,
  ReservedPorts: str,
  Gateway: str,
});
/** One of a node's network interfaces and its addresses. */
export const NodeNetworkResource = struct('NodeNetworkResource', {
  Mode: str,
  Device: str,
  MacAddress: str,
  Speed: int,
  Addresses: list(NodeNetworkAddress),
});
export interface NodeNetworkResource extends Static<typeof NodeNetworkResource> {}

/** A node's CPU capacity. CpuShares is in MHz. */
export const NodeCpuResources = struct('NodeCpuResources', {
  CpuShares: int,
  TotalCpuCores: uint,
  ReservableCpuCores: list(uint),
});
/** A node's memory capacity in MiB. */
export const NodeMemoryResources = struct('NodeMemoryResources', { MemoryMB: int });
/** A node's disk capacity in MiB. */
export const NodeDiskResources = struct('NodeDiskResources', { DiskMB: int });
/** A device's PCI bus address. */
export const NodeDeviceLocality = struct('NodeDeviceLocality', { PciBusID: str });
/** One device instance on a node, and its health. */
export const NodeDevice = struct('NodeDevice', {
  ID: str,
  Healthy: bool,
  HealthDescription: str,
  Locality: ptr(NodeDeviceLocality),
});
/** A node's devices of one vendor, type and model. */
export const NodeDeviceResource = struct('NodeDeviceResource', {
  Vendor: str,
  Type: str,
  Name: str,
  Instances: list(NodeDevice),
  Attributes: map(any),
});
export interface NodeDeviceResource extends Static<typeof NodeDeviceResource> {}

/** A node's total CPU, memory, disk, networks and devices, and its dynamic port range. */
export const NodeResources = struct('NodeResources', {
  Cpu: NodeCpuResources,
  Memory: NodeMemoryResources,
  Disk: NodeDiskResources,
  Networks: list(NetworkResource),
  NodeNetworks: list(NodeNetworkResource),
  Devices: list(NodeDeviceResource),
  MinDynamicPort: int,
  MaxDynamicPort: int,
});
export interface NodeResources extends Static<typeof NodeResources> {}

/** The resources of a node that are withheld from scheduling. */
export const NodeReservedResources = struct('NodeReservedResources', {
  Cpu: struct('NodeReservedCpuResources', { CpuShares: int, ReservedCpuCores: list(uint) }),
  Memory: struct('NodeReservedMemoryResources', { MemoryMB: int }),
  Disk: struct('NodeReservedDiskResources', { DiskMB: int }),
  Networks: struct('NodeReservedNetworkResources', { ReservedHostPorts: str }),
});
export interface NodeReservedResources extends Static<typeof NodeReservedResources> {}

/** The detection and health status of a task driver on a node. */
export const DriverInfo = struct('DriverInfo', {
  Attributes: map(str),
  Detected: bool,
  Healthy: bool,
  HealthDescription: str,
  UpdateTime: time,
});
/** The detection and health status of a task driver on a node. */
export interface DriverInfo extends Static<typeof DriverInfo> {}

/**
 * Returns the name of the node attribute that reports a driver's file system isolation: `chroot`, `image` or `none`.
 */
export const isolationAttribute = (driver: string): string => `driver.${driver}.fs_isolation`;

/** Name of the node attribute that explains why `bridge` networking is unavailable and what to install. */
export const bridgeProblemAttribute = 'nomad.bridge.problem';

/** Name of the node attribute that is `true` if the node has an allow list for published ports. */
export const allowListAttribute = 'network.published-ports.limited';

/** An entry in a node's event history, with the subsystem that reported it. */
export const NodeEvent = struct('NodeEvent', {
  Message: str,
  Subsystem: str,
  Details: map(str),
  Timestamp: time,
  CreateIndex: uint,
});
export interface NodeEvent extends Static<typeof NodeEvent> {}

/** How a node is drained. Deadline is in nanoseconds: 0 means none, and a negative value forces the drain. */
export const DrainStrategy = struct('DrainStrategy', {
  Deadline: duration,
  IgnoreSystemJobs: bool,
  ForceDeadline: time,
  StartedAt: time,
});
export interface DrainStrategy extends Static<typeof DrainStrategy> {}

/** The status and origin of a node's most recent drain. */
export const DrainMetadata = struct('DrainMetadata', {
  StartedAt: time,
  UpdatedAt: time,
  Status: str,
  AccessorID: str,
  Meta: map(str),
});
export interface DrainMetadata extends Static<typeof DrainMetadata> {}

/** A host directory that a node offers to tasks as a volume. */
export const ClientHostVolumeConfig = struct('ClientHostVolumeConfig', {
  Name: str,
  Path: str,
  ReadOnly: bool,
  /** Set for a dynamic host volume. */
  ID: opt(str),
});
/** A named host network on which a node offers ports. */
export const ClientHostNetworkConfig = struct('ClientHostNetworkConfig', {
  Name: str,
  CIDR: str,
  Interface: str,
  ReservedPorts: str,
});

/**
 * A registered client node. Status is initializing, ready, down or disconnected. SchedulingEligibility is eligible or
 * ineligible.
 */
export const Node = struct('Node', {
  ID: str,
  SecretID: str,
  Datacenter: str,
  Name: str,
  CgroupParent: str,
  HTTPAddr: str,
  TLSEnabled: bool,
  Attributes: map(str),
  NodeResources: ptr(NodeResources),
  ReservedResources: ptr(NodeReservedResources),
  Resources: ptr(Resources),
  Reserved: ptr(Resources),
  Links: map(str),
  Meta: map(str),
  NodeClass: str,
  NodePool: str,
  ComputedClass: str,
  DrainStrategy: ptr(DrainStrategy),
  SchedulingEligibility: str,
  Status: str,
  StatusDescription: str,
  StatusUpdatedAt: int,
  Events: list(NodeEvent),
  Drivers: map(DriverInfo),
  CSIControllerPlugins: map(CSIInfo),
  CSINodePlugins: map(CSIInfo),
  HostVolumes: map(ClientHostVolumeConfig),
  HostNetworks: map(ClientHostNetworkConfig),
  LastDrain: ptr(DrainMetadata),
  /** The most allocations that the node runs at once. Absent or 0 means no limit. */
  NodeMaxAllocs: opt(int),
  /**
   * Whether `serai import nomad` copied the node from a Nomad cluster. In a registration, which can't change the stored
   * value: whether the client replaced a Nomad client and has allocations. Not in Nomad.
   */
  Imported: opt(bool),
  LastMissedHeartbeatIndex: uint,
  LastAllocUpdateIndex: uint,
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface Node extends Static<typeof Node> {}

/** The resources allocated on a node: CPU in MHz, memory and disk in MiB. Not in Nomad. */
export const NodeAllocated = struct('NodeAllocated', {
  CPU: int,
  MemoryMB: int,
  DiskMB: int,
  Allocations: int,
});

/** The summary of a node that lists return. */
export const NodeListStub = struct('NodeListStub', {
  Address: str,
  ID: str,
  Attributes: opt(map(str)),
  Datacenter: str,
  Name: str,
  NodePool: str,
  NodeClass: str,
  Version: str,
  Drain: bool,
  SchedulingEligibility: str,
  Status: str,
  StatusDescription: str,
  Drivers: map(DriverInfo),
  HostVolumes: map(ClientHostVolumeConfig),
  NodeResources: opt(ptr(NodeResources)),
  ReservedResources: opt(ptr(NodeReservedResources)),
  Allocated: opt(ptr(NodeAllocated)),
  LastDrain: ptr(DrainMetadata),
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface NodeListStub extends Static<typeof NodeListStub> {}

/** A node pool's overrides of the region's scheduler algorithm and memory oversubscription setting. */
export const NodePoolSchedulerConfiguration = struct('NodePoolSchedulerConfiguration', {
  SchedulerAlgorithm: str,
  MemoryOversubscriptionEnabled: ptr(bool),
});
/** A named group of nodes that jobs can target. */
export const NodePool = struct('NodePool', {
  Name: str,
  Description: str,
  Meta: map(str),
  /** Lifetime of the identities of the pool's nodes. Absent or 0 for the default. */
  NodeIdentityTTL: opt(duration),
  SchedulerConfiguration: ptr(NodePoolSchedulerConfiguration),
  Hash: bytes,
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface NodePool extends Static<typeof NodePool> {}

/** The task drivers and network modes that a namespace allows or denies. */
export const NamespaceCapabilities = struct('NamespaceCapabilities', {
  EnabledTaskDrivers: list(str),
  DisabledTaskDrivers: list(str),
  EnabledNetworkModes: list(str),
  DisabledNetworkModes: list(str),
  /** The host accounts that confined `raw_exec` tasks may name as their `user`. */
  AllowedUsers: opt(list(str)),
});
export interface NamespaceCapabilities extends Static<typeof NamespaceCapabilities> {}
/** A namespace's default node pool, and the pools that it allows or denies. */
export const NamespaceNodePoolConfiguration = struct('NamespaceNodePoolConfiguration', {
  Default: str,
  Allowed: list(str),
  Denied: list(str),
});
/** A partition of jobs and related objects, with its own access control and quota. */
export const Namespace = struct('Namespace', {
  Name: str,
  Description: str,
  Quota: str,
  Capabilities: ptr(NamespaceCapabilities),
  NodePoolConfiguration: ptr(NamespaceNodePoolConfiguration),
  /** Its outbound rules. Kept if a change omits it. */
  Egress: opt(ptr(NamespaceEgress)),
  /** Its entry in the region's `ExemptNamespaces`. Only in the response that reads one namespace. */
  ExemptFrom: opt(str),
  Meta: map(str),
  Hash: bytes,
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface Namespace extends Static<typeof Namespace> {}

/** Which scheduler types may evict lower-priority allocations. */
export const PreemptionConfig = struct('PreemptionConfig', {
  SystemSchedulerEnabled: bool,
  SysBatchSchedulerEnabled: bool,
  BatchSchedulerEnabled: bool,
  ServiceSchedulerEnabled: bool,
});
/** The region's scheduler settings. SchedulerAlgorithm is binpack or spread. */
export const SchedulerConfiguration = struct('SchedulerConfiguration', {
  SchedulerAlgorithm: str,
  PreemptionConfig: PreemptionConfig,
  MemoryOversubscriptionEnabled: bool,
  RejectJobRegistration: bool,
  PauseEvalBroker: bool,
  /** Whether jobs are confined unless their submitter has `alloc-node-exec`. Set in new clusters, and kept if a change omits it. */
  ConfineTenants: opt(ptr(bool)),
  /** Whether confined tasks on the host's network need intentions. Set with the first `ConfineTenants`, and kept likewise. */
  ConfineNetwork: opt(ptr(bool)),
  /** The namespaces that are older than `confine-tenants` or `confine-network`, each with that setting. A change can only remove some, and keeps all if it omits this. */
  ExemptNamespaces: opt(ptr(map(str))),
  /** Whether the leader moves allocations onto nodes that return or join. Kept if a change omits it. */
  AutoRebalance: opt(ptr(bool)),
  /** The previous release's setting. A value that would change how Compose projects behave is rejected. */
  ComposeDefaults: opt(ptr(str)),
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface SchedulerConfiguration extends Static<typeof SchedulerConfiguration> {}
