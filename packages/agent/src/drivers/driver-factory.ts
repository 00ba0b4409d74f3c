// SPDX-License-Identifier: MPL-2.0
// The factory function type that each driver provides and the registry calls.

import type { Clock, Logger } from '#base';
import type { Supervisor } from '#supervisor';
import type { StartContext, TaskDriver } from './contract.ts';

/** The `config` of a driver's `plugin` block in the agent configuration. */
export type PluginConfig = Readonly<Record<string, unknown>>;

/** The need of an allocation, or of a job's deployment, for an image or files that were pushed to the servers. */
export type PushedImageRequest = StartContext & {
  /** As in the task, such as `serai.invalid/web:1@sha256:…`. */
  readonly reference: string;
} & ({ readonly allocId: string } | { readonly namespace: string; readonly jobId: string });

/** An image's archive without its bottom layers, in the formats that Docker's two image stores accept. */
export interface PartialArchive {
  readonly classic: AsyncIterable<Buffer>;
  readonly containerd: AsyncIterable<Buffer>;
  /** The size of the whole archive, which is loaded if the daemon lacks a layer. */
  readonly wholeBytes: number;
}

/** The source of the images that were pushed to the servers. */
export interface PushedImages {
  /**
   * Downloads what the node lacks of an image, and passes the complete, untagged archive to `load`. If the node had the
   * bottom layers for this namespace already, `partial` is the same archive without their files. `bytes` is the size of the rest.
   */
  withArchive<T>(
    request: PushedImageRequest,
    load: (archive: AsyncIterable<Buffer>, partial?: PartialArchive, bytes?: number) => Promise<T>,
  ): Promise<T>;
}

/** The services and client settings that task drivers are created with. */
export interface DriverDependencies {
  readonly supervisor: Supervisor;
  readonly clock: Clock;
  readonly log: Logger;
  /** Speed of one core, for reporting CPU usage in MHz. */
  readonly coreMhz: number;
  /** Returns the node's ID, with which drivers label external resources such as containers. */
  readonly nodeId?: () => Promise<string>;
  /** Absent if the driver only looks after existing tasks. */
  readonly pushedImages?: PushedImages | undefined;
  /** Directory for what a driver must remember across restarts; if absent, it is kept in memory only. */
  readonly stateDir?: string;
  /** The client's `chroot_env`: host directories to mount in sandboxes. Empty for the defaults. */
  readonly chroot?: Readonly<Record<string, string>>;
  /** The client's `options`, which say which users tasks may run as. */
  readonly clientOptions?: Readonly<Record<string, string>>;
  /** Absolute paths of the agent's data, keys and configuration, which sandboxes hide. */
  readonly privatePaths?: readonly string[];
}

/** Creates a task driver from its plugin configuration. @throws AppError `invalid` if the configuration is invalid */
export type DriverFactory = (config: PluginConfig, dependencies: DriverDependencies) => TaskDriver;
