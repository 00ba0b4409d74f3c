// SPDX-License-Identifier: MPL-2.0
// A task group placed on a node.

import {
  bool,
  bytes,
  duration,
  int,
  list,
  map,
  opt,
  ptr,
  type Static,
  sharedPtr,
  str,
  struct,
  time,
  uint,
} from '../schema.ts';
import { AllocMetric } from './evaluation.ts';
import { TaskImage } from './image.ts';
import { DNSConfig, Job, NetworkResource, Resources, TaskLifecycleConfig } from './job.ts';
import { ServiceCheckState } from './service.ts';

/** The CPU assigned to a task in an allocation: CpuShares in MHz, and any reserved cores. */
export const AllocatedCpuResources = struct('AllocatedCpuResources', {
  CpuShares: int,
  ReservedCores: list(uint),
});
/** The memory assigned to a task in an allocation, in MiB: its reservation and its oversubscription limit. */
export const AllocatedMemoryResources = struct('AllocatedMemoryResources', {
  MemoryMB: int,
  MemoryMaxMB: int,
});
/** The device instances, such as GPUs, assigned to a task. */
export const AllocatedDeviceResource = struct('AllocatedDeviceResource', {
  Vendor: str,
  Type: str,
  Name: str,
  DeviceIDs: list(str),
});
export interface AllocatedDeviceResource extends Static<typeof AllocatedDeviceResource> {}

/** The CPU, memory, networks and devices assigned to one task in an allocation. */
export const AllocatedTaskResources = struct('AllocatedTaskResources', {
  Cpu: AllocatedCpuResources,
  Memory: AllocatedMemoryResources,
  Networks: list(NetworkResource),
  Devices: list(AllocatedDeviceResource),
});
export interface AllocatedTaskResources extends Static<typeof AllocatedTaskResources> {}

/** A host port assigned to an allocation, with its label and the port it maps to. */
export const AllocatedPortMapping = struct('AllocatedPortMapping', {
  Label: str,
  Value: int,
  To: int,
  HostIP: str,
  IgnoreCollision: opt(bool),
  Protocol: opt(str),
});
export interface AllocatedPortMapping extends Static<typeof AllocatedPortMapping> {}

/** The networks, disk and ports that all tasks of an allocation share. */
export const AllocatedSharedResources = struct('AllocatedSharedResources', {
  Networks: list(NetworkResource),
  DiskMB: int,
  Ports: list(AllocatedPortMapping),
});
export interface AllocatedSharedResources extends Static<typeof AllocatedSharedResources> {}

/** All resources assigned to an allocation, per task and shared. */
export const AllocatedResources = struct('AllocatedResources', {
  Tasks: map(AllocatedTaskResources),
  TaskLifecycles: map(ptr(TaskLifecycleConfig)),
  Shared: AllocatedSharedResources,
});
export interface AllocatedResources extends Static<typeof AllocatedResources> {}

/** An event in a task's history. Time is in Unix nanoseconds, and KillTimeout and StartDelay are in nanoseconds. */
export const TaskEvent = struct('TaskEvent', {
  Type: str,
  Time: int,
  Message: str,
  DisplayMessage: str,
  Details: map(str),
  FailsTask: bool,
  RestartReason: str,
  SetupError: str,
  DriverError: str,
  ExitCode: int,
  Signal: int,
  KillTimeout: duration,
  KillError: str,
  KillReason: str,
  StartDelay: int,
  DownloadError: str,
  ValidationError: str,
  DiskLimit: int,
  FailedSibling: str,
  VaultError: str,
  TaskSignalReason: str,
  TaskSignal: str,
  DriverMessage: str,
  GenericSource: str,
});
export interface TaskEvent extends Static<typeof TaskEvent> {}

/** A driver's handle for reattaching to a running task. */
export const TaskHandle = struct('TaskHandle', { Version: int, DriverState: bytes });

/** The state of one task in an allocation. State is pending, running or dead. */
export const TaskState = struct('TaskState', {
  State: str,
  Failed: bool,
  Restarts: uint,
  LastRestart: time,
  StartedAt: time,
  FinishedAt: time,
  Events: list(TaskEvent),
  TaskHandle: ptr(TaskHandle),
  Paused: opt(str),
  /** Serai extension: the verdict of a running container's health check with Docker's rules, even if it has no service. */
  Healthcheck: opt(ServiceCheckState),
  /** Serai extension: when its latest series of crashes began, in Unix nanoseconds. A run of a minute ends a series. */
  CrashingSince: opt(int),
  /** Serai extension: the number of its `post_start` commands that must still succeed before it can be healthy. */
  PendingPostStarts: opt(int),
  /** Serai extension: the image that its container was last started from. */
  Image: opt(TaskImage),
  /** Serai extension: its static ports, such as `5432/tcp`, on which it alone listens in the host's network. Only where outbound rules need them. */
  Listeners: opt(list(str)),
});
export interface TaskState extends Static<typeof TaskState> {}

/** The statuses that an allocation can have in a rolling restart of its job. */
export const allocRestartStatus = {
  queued: 'queued',
  restarting: 'restarting',
  complete: 'complete',
  failed: 'failed',
  canceled: 'canceled',
} as const;

/** An allocation's part in a rolling restart, which the leader advances as allocations become healthy again. */
export const AllocRestart = struct('AllocRestart', {
  /** Shared by the allocations of one request. */
  ID: str,
  Status: str,
  /** Why it failed or was canceled. */
  Description: str,
  /** Whether a changed template requested it, rather than a user. */
  Automatic: bool,
  /** Whether the allocation is replaced instead of restarted in place. */
  Replace: bool,
  /** Set in a client's request if the template lists the allocation's own service, which each replacement would change. */
  InPlace: opt(bool),
  /** The tasks to restart in place. Empty for all running ones. */
  Tasks: list(str),
  AllTasks: bool,
  NoShutdownDelay: bool,
  /** Number of the group's allocations that may be restarting at once. */
  BatchSize: int,
  /** The state index at which its turn came. */
  StartIndex: uint,
  /** When it fails unless it is healthy again, or when a failed replacement is retried, in Unix milliseconds. */
  DeadlineMs: int,
  /** Number of replacements that have failed for a changed template. */
  Failures: opt(int),
});
/** An allocation's part in a rolling restart of its job. */
export interface AllocRestart extends Static<typeof AllocRestart> {}

/** What the servers want to happen to an allocation next, such as migration or rescheduling. */
export const DesiredTransition = struct('DesiredTransition', {
  Migrate: ptr(bool),
  Reschedule: ptr(bool),
  ForceReschedule: ptr(bool),
  NoShutdownDelay: ptr(bool),
  /** With `Migrate`: the allocation keeps running until its replacement is healthy. */
  Surge: opt(bool),
  /** With `Migrate`: the ID of the node on which a rebalancing wants its replacement. */
  MoveTo: opt(str),
  /** With `Migrate`: a user stopped it, so its replacement gets the job's current version even if that has failed. */
  UseCurrentVersion: opt(bool),
  /** Its latest rolling restart. In a client's report, the restart that it requests or has finished. */
  Restart: opt(ptr(AllocRestart)),
  /** The tasks whose volume was emptied for a dump that is not loaded yet. Until it is, the allocation gets no traffic. */
  AwaitsDump: opt(list(str)),
});
/** What the servers want to happen to an allocation next, such as migration or rescheduling. */
export interface DesiredTransition extends Static<typeof DesiredTransition> {}

/** An allocation's health within its deployment, and whether it is a canary. */
export const AllocDeploymentStatus = struct('AllocDeploymentStatus', {
  Healthy: ptr(bool),
  Timestamp: time,
  Canary: bool,
  ModifyIndex: uint,
});
export interface AllocDeploymentStatus extends Static<typeof AllocDeploymentStatus> {}

/** One rescheduling of a failed allocation: when, from where, and after what delay. */
export const RescheduleEvent = struct('RescheduleEvent', {
  RescheduleTime: int,
  PrevAllocID: str,
  PrevNodeID: str,
  Delay: duration,
});
export interface RescheduleEvent extends Static<typeof RescheduleEvent> {}
/** The history of an allocation's reschedule attempts. */
export const RescheduleTracker = struct('RescheduleTracker', {
  Events: list(RescheduleEvent),
  LastReschedule: opt(str),
});
export interface RescheduleTracker extends Static<typeof RescheduleTracker> {}

/** The values of `AllocState.Field`, which says which of an allocation's statuses changed. */
export const allocStateField = { clientStatus: 0, desiredStatus: 1 } as const;
/** A recorded change of an allocation's status. */
export const AllocState = struct('AllocState', { Field: uint, Value: str, Time: time });
/** A recorded change of an allocation's status. */
export interface AllocState extends Static<typeof AllocState> {}

/** The interface, addresses and DNS settings of an allocation's network. */
export const AllocNetworkStatus = struct('AllocNetworkStatus', {
  InterfaceName: str,
  Address: str,
  AddressIPv6: opt(str),
  DNS: ptr(DNSConfig),
});
export interface AllocNetworkStatus extends Static<typeof AllocNetworkStatus> {}

/**
 * An allocation: one instance of a task group on a node. CreateTime and ModifyTime are in Unix nanoseconds. Listings
 * omit Job.
 */
export const Allocation = struct(
  'Allocation',
  {
    ID: str,
    Namespace: str,
    EvalID: str,
    Name: str,
    NodeID: str,
    NodeName: str,
    JobID: str,
    Job: sharedPtr(Job),
    TaskGroup: str,
    Resources: ptr(Resources),
    SharedResources: ptr(Resources),
    TaskResources: map(Resources),
    AllocatedResources: sharedPtr(AllocatedResources),
    Metrics: ptr(AllocMetric),
    DesiredStatus: str,
    DesiredDescription: str,
    DesiredTransition: DesiredTransition,
    ClientStatus: str,
    ClientDescription: str,
    TaskStates: map(TaskState),
    AllocStates: list(AllocState),
    PreviousAllocation: str,
    NextAllocation: str,
    DeploymentID: str,
    DeploymentStatus: ptr(AllocDeploymentStatus),
    RescheduleTracker: ptr(RescheduleTracker),
    NetworkStatus: ptr(AllocNetworkStatus),
    FollowupEvalID: str,
    PreemptedAllocations: list(str),
    PreemptedByAllocation: str,
    SignedIdentities: opt(map(str)),
    SigningKeyID: str,
    CreateIndex: uint,
    ModifyIndex: uint,
    AllocModifyIndex: uint,
    CreateTime: int,
    ModifyTime: int,
    /**
     * For a Compose service: the allocation that created the containers that this one starts again, or its own ID. Not in
     * Nomad.
     */
    FirstAllocation: opt(str),
  },
  { omitEmpty: true },
);
export interface Allocation extends Static<typeof Allocation> {}

/** The summary of an allocation that lists return. */
export const AllocListStub = struct('AllocListStub', {
  ID: str,
  EvalID: str,
  Name: str,
  Namespace: str,
  NodeID: str,
  NodeName: str,
  JobID: str,
  JobType: str,
  JobVersion: uint,
  TaskGroup: str,
  AllocatedResources: opt(ptr(AllocatedResources)),
  DesiredStatus: str,
  DesiredDescription: str,
  ClientStatus: str,
  ClientDescription: str,
  DesiredTransition: DesiredTransition,
  TaskStates: map(TaskState),
  DeploymentStatus: ptr(AllocDeploymentStatus),
  FollowupEvalID: str,
  NextAllocation: str,
  RescheduleTracker: ptr(RescheduleTracker),
  PreemptedAllocations: list(str),
  PreemptedByAllocation: str,
  CreateIndex: uint,
  ModifyIndex: uint,
  CreateTime: int,
  ModifyTime: int,
  /** As in `Allocation`. Not in Nomad. */
  FirstAllocation: opt(str),
});
export interface AllocListStub extends Static<typeof AllocListStub> {}
