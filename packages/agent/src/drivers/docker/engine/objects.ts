// SPDX-License-Identifier: MPL-2.0
// The parts of Docker Engine API responses that the driver reads.

import type { TaskHealthcheck } from '@serai/api';

/** The `State` in Docker's response to inspecting a container: whether it runs, its PID and how it exited. */
export interface ContainerState {
  readonly Status: string;
  readonly Running: boolean;
  readonly OOMKilled: boolean;
  readonly Pid: number;
  readonly ExitCode: number;
  readonly Error: string;
  readonly Health?: {
    readonly Status: string;
    readonly Log?: readonly { readonly Output: string }[] | null;
  } | null;
}

/** Docker's response to `GET /containers/{id}/json`. */
export interface ContainerInspect {
  readonly Id: string;
  readonly Name: string;
  readonly Image: string;
  readonly State: ContainerState;
  /** bytes in the writable layer; only with the query parameter `size` */
  readonly SizeRw?: number;
  /** `UpperDir` is the writable layer of the overlay storage drivers. */
  readonly GraphDriver?: { readonly Data?: { readonly UpperDir?: string } | null } | null;
  readonly LogPath?: string;
  readonly Config: {
    readonly Labels: Readonly<Record<string, string>> | null;
    readonly StopSignal?: string;
    readonly Tty: boolean;
  };
  readonly NetworkSettings?: {
    /** the path of its network namespace */
    readonly SandboxKey?: string;
    readonly Networks?: Readonly<Record<string, ContainerAddress>> | null;
  } | null;
}

/** A container's IPv4 and IPv6 addresses in a Docker network, as the Engine API reports them. */
export interface ContainerAddress {
  readonly IPAddress?: string;
  readonly GlobalIPv6Address?: string;
}

/** An entry of Docker's response to `GET /containers/json`. */
export interface ContainerSummary {
  readonly Id: string;
  readonly Names: readonly string[] | null;
  readonly State: string;
  /** Unix seconds */
  readonly Created: number;
  readonly Labels: Readonly<Record<string, string>> | null;
}

/** Docker's response to `GET /images/{name}/json`. */
export interface ImageInspect {
  readonly Id: string;
  readonly RepoTags: readonly string[] | null;
  readonly RepoDigests?: readonly string[] | null;
  readonly Config?: {
    readonly Volumes?: Readonly<Record<string, unknown>> | null;
    readonly Entrypoint?: readonly string[] | null;
    readonly Cmd?: readonly string[] | null;
    readonly Shell?: readonly string[] | null;
    readonly Healthcheck?: (Partial<TaskHealthcheck> & { readonly Test?: readonly string[] | null }) | null;
  } | null;
}

/** A container event from Docker's `GET /events`. */
export interface ContainerEvent {
  readonly Action?: string;
  readonly Actor?: { readonly ID?: string };
}

/** Docker's response to `GET /info`. */
export interface SystemInfo {
  readonly CgroupDriver?: string;
  readonly DockerRootDir?: string;
  readonly OSType?: string;
  readonly MemoryLimit?: boolean;
  readonly CPUShares?: boolean;
  readonly PidsLimit?: boolean;
  /** Such as `name=seccomp,profile=builtin`. */
  readonly SecurityOptions?: readonly string[] | null;
  readonly Runtimes?: Readonly<Record<string, unknown>> | null;
}

/** Docker's response to `GET /networks/{name}`. */
export interface NetworkInspect {
  readonly IPAM?: {
    readonly Config?: readonly { readonly Gateway?: string; readonly Subnet?: string }[] | null;
  };
}

/** Docker's response to `GET /containers/{id}/stats`. */
export interface ContainerStats {
  readonly cpu_stats?: {
    readonly cpu_usage?: {
      /** All three are in nanoseconds. */
      readonly total_usage?: number;
      readonly usage_in_kernelmode?: number;
      readonly usage_in_usermode?: number;
    };
    readonly throttling_data?: { readonly throttled_periods?: number; readonly throttled_time?: number };
  };
  readonly memory_stats?: {
    readonly usage?: number;
    readonly max_usage?: number;
    readonly stats?: Readonly<Record<string, number>> | null;
  };
}
