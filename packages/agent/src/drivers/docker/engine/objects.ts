// SPDX-License-Identifier: MPL-2.0
// The parts of Docker Engine API responses that the driver reads.

import { any, bool, float, list, map, opt, ptr, type Static, str, struct } from '@serai/api';

/** The `State` in Docker's response to inspecting a container: whether it runs, its PID and how it exited. */
export const ContainerState = struct('ContainerState', {
  Status: str,
  Running: bool,
  OOMKilled: bool,
  Pid: float,
  ExitCode: float,
  Error: str,
  Health: opt(ptr(struct('Health', { Status: str, Log: opt(list(struct('Log', { Output: str }))) }))),
});
export type ContainerState = Static<typeof ContainerState>;

/** A container's IPv4 and IPv6 addresses in a Docker network, as the Engine API reports them. */
const ContainerAddress = struct('ContainerAddress', {
  IPAddress: opt(str),
  GlobalIPv6Address: opt(str),
  MacAddress: opt(str),
});

/** `SandboxKey` is the path of the container's network namespace. */
const Network = struct('Network', { SandboxKey: opt(str), Networks: opt(map(ContainerAddress)) });

/** Docker's response to `GET /containers/{id}/json`. */
export const ContainerInspect = struct('ContainerInspect', {
  Id: str,
  Name: str,
  Image: str,
  State: ContainerState,
  /** bytes in the writable layer; only with the query parameter `size` */
  SizeRw: opt(ptr(float)),
  /** `UpperDir` is the writable layer of the overlay storage drivers. */
  GraphDriver: opt(ptr(struct('GraphDriver', { Data: opt(ptr(struct('Data', { UpperDir: opt(str) }))) }))),
  LogPath: opt(str),
  Mounts: opt(list(struct('MountPoint', { Destination: str }))),
  Config: struct('Config', { Labels: map(str), StopSignal: opt(str), Tty: bool }),
  NetworkSettings: opt(ptr(Network)),
});
export type ContainerInspect = Static<typeof ContainerInspect>;

/** An entry of Docker's response to `GET /containers/json`. */
export const ContainerSummary = struct('ContainerSummary', {
  Id: str,
  Names: list(str),
  State: str,
  /** Unix seconds */
  Created: float,
  Labels: map(str),
});
export type ContainerSummary = Static<typeof ContainerSummary>;

const Healthcheck = struct('Healthcheck', {
  Test: opt(list(str)),
  Interval: opt(float),
  Timeout: opt(float),
  StartPeriod: opt(float),
  StartInterval: opt(float),
  Retries: opt(float),
});
/** The settings that an image gives its containers. */
export const ImageConfig = struct('ImageConfig', {
  Volumes: opt(map(any)),
  Entrypoint: opt(list(str)),
  Cmd: opt(list(str)),
  Env: opt(list(str)),
  Shell: opt(list(str)),
  Healthcheck: opt(ptr(Healthcheck)),
});

/** Docker's response to `GET /images/{name}/json`. */
export const ImageInspect = struct('ImageInspect', {
  Id: str,
  Os: opt(str),
  RepoTags: list(str),
  RepoDigests: opt(list(str)),
  Metadata: opt(struct('Metadata', { LastTagTime: opt(str) })),
  Config: opt(ptr(ImageConfig)),
});
export type ImageInspect = Static<typeof ImageInspect>;

/** A container event from Docker's `GET /events`. */
export const ContainerEvent = struct('ContainerEvent', {
  Action: opt(str),
  Actor: opt(struct('Actor', { ID: opt(str) })),
});
export type ContainerEvent = Static<typeof ContainerEvent>;

/** Docker's response to `GET /info`. */
export const SystemInfo = struct('SystemInfo', {
  CgroupDriver: opt(str),
  DockerRootDir: opt(str),
  OSType: opt(str),
  MemoryLimit: opt(bool),
  CPUShares: opt(bool),
  PidsLimit: opt(bool),
  /** Such as `name=seccomp,profile=builtin`. */
  SecurityOptions: opt(list(str)),
  Runtimes: opt(map(any)),
});
export type SystemInfo = Static<typeof SystemInfo>;

/** Docker's response to `GET /networks/{name}`. */
export const NetworkInspect = struct('NetworkInspect', {
  IPAM: opt(struct('IPAM', { Config: opt(list(struct('Config', { Gateway: opt(str), Subnet: opt(str) }))) })),
});
export type NetworkInspect = Static<typeof NetworkInspect>;

/** In nanoseconds. */
const CpuUsage = struct('CpuUsage', {
  total_usage: opt(float),
  usage_in_kernelmode: opt(float),
  usage_in_usermode: opt(float),
});
const Throttling = struct('Throttling', { throttled_periods: opt(float), throttled_time: opt(float) });

/** Docker's response to `GET /containers/{id}/stats`. */
export const ContainerStats = struct('ContainerStats', {
  cpu_stats: opt(struct('Cpu', { cpu_usage: opt(CpuUsage), throttling_data: opt(Throttling) })),
  memory_stats: opt(struct('Memory', { usage: opt(float), max_usage: opt(float), stats: opt(map(float)) })),
});
export type ContainerStats = Static<typeof ContainerStats>;

/** A line of Docker's response to pulling or loading an image. */
export const ProgressLine = struct('ProgressLine', { error: str, stream: str });
