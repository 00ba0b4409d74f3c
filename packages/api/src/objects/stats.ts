// SPDX-License-Identifier: MPL-2.0
// Host and allocation statistics, files of an allocation, agent members.

import {
  any,
  bool,
  bytes,
  float,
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

/** A client host's total, available, used and free memory, in bytes. */
export const HostMemoryStats = struct('HostMemoryStats', {
  Total: uint,
  Available: uint,
  Used: uint,
  Free: uint,
});
/** The utilization of one CPU core of a client host. */
export const HostCPUStats = struct('HostCPUStats', {
  CPU: str,
  User: float,
  System: float,
  Idle: float,
  TotalPercent: float,
  TotalTicks: float,
});
/** The size and usage of one mounted file system of a client host. Sizes are in bytes. */
export const HostDiskStats = struct('HostDiskStats', {
  Device: str,
  Mountpoint: str,
  Size: uint,
  Used: uint,
  Available: uint,
  UsedPercent: float,
  InodesUsedPercent: float,
});
/** A client host's resource statistics. Sizes are in bytes, Uptime in seconds and Timestamp in Unix nanoseconds. */
export const HostStats = struct('HostStats', {
  Memory: ptr(HostMemoryStats),
  CPU: list(HostCPUStats),
  DiskStats: list(HostDiskStats),
  AllocDirStats: ptr(HostDiskStats),
  DeviceStats: list(any),
  Uptime: uint,
  Timestamp: int,
  CPUTicksConsumed: float,
});
export interface HostStats extends Static<typeof HostStats> {}

/** The memory usage of a task or allocation, in bytes. Measured names the fields that the driver reports. */
export const MemoryStats = struct('MemoryStats', {
  RSS: uint,
  Cache: uint,
  Swap: uint,
  MappedFile: uint,
  Usage: uint,
  MaxUsage: uint,
  KernelUsage: uint,
  KernelMaxUsage: uint,
  Measured: list(str),
});
/** The CPU usage and throttling of a task or allocation. Measured names the fields that the driver reports. */
export const CpuStats = struct('CpuStats', {
  SystemMode: float,
  UserMode: float,
  TotalTicks: float,
  ThrottledPeriods: uint,
  ThrottledTime: uint,
  Percent: float,
  Measured: list(str),
});
/** The measured memory, CPU and device usage of a process, task or allocation. */
export const ResourceUsage = struct('ResourceUsage', {
  MemoryStats: ptr(MemoryStats),
  CpuStats: ptr(CpuStats),
  DeviceStats: list(any),
});
export interface ResourceUsage extends Static<typeof ResourceUsage> {}
/** A sample of one task's resource usage, in total and by process ID. */
export const TaskResourceUsage = struct('TaskResourceUsage', {
  ResourceUsage: ptr(ResourceUsage),
  Timestamp: int,
  Pids: map(ResourceUsage),
});
export interface TaskResourceUsage extends Static<typeof TaskResourceUsage> {}
/** A sample of an allocation's resource usage, in total and by task. */
export const AllocResourceUsage = struct('AllocResourceUsage', {
  ResourceUsage: ptr(ResourceUsage),
  Tasks: map(TaskResourceUsage),
  Timestamp: int,
});
export interface AllocResourceUsage extends Static<typeof AllocResourceUsage> {}

/** Metadata of a file in an allocation's directory. */
export const AllocFileInfo = struct('AllocFileInfo', {
  Name: str,
  IsDir: bool,
  Size: int,
  FileMode: str,
  ModTime: time,
  ContentType: opt(str),
});
export interface AllocFileInfo extends Static<typeof AllocFileInfo> {}

/** One piece of a streamed file. Offset is the position after this piece. FileEvent: "file deleted", "file truncated". */
export const StreamFrame = struct('StreamFrame', {
  Offset: opt(int),
  Data: opt(bytes),
  File: opt(str),
  FileEvent: opt(str),
});
export interface StreamFrame extends Static<typeof StreamFrame> {}

/** A frame of a task's log with the times at which it was written. Not in Nomad. */
export const TimedLogFrame = struct('TimedLogFrame', {
  ...StreamFrame.fields,
  /** Pairs of an offset in `Data` and the Unix microseconds that apply from there on. */
  Times: opt(list(int)),
  /**
   * Set in frames without data. `start` is the first, and has the position of the first line. `cut` is the same if the
   * limit of bytes leaves out older lines. `end` is the last.
   */
  Mark: opt(str),
});
export interface TimedLogFrame extends Static<typeof TimedLogFrame> {}

/** A server in the gossip pool. */
export const AgentMember = struct('AgentMember', {
  Name: str,
  Addr: str,
  Port: uint,
  Tags: map(str),
  Status: str,
  ProtocolMin: uint,
  ProtocolMax: uint,
  ProtocolCur: uint,
  DelegateMin: uint,
  DelegateMax: uint,
  DelegateCur: uint,
});
export interface AgentMember extends Static<typeof AgentMember> {}
