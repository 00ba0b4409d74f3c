// SPDX-License-Identifier: MPL-2.0
// The factory function type that each driver provides and the registry calls.

import type { Clock, Logger } from '#base';
import type { Supervisor } from '#supervisor';
import type { TaskDriver } from './contract.ts';

/** The `config` of a driver's `plugin` block in the agent configuration. */
export type PluginConfig = Readonly<Record<string, unknown>>;

/** The services and client settings that task drivers are created with. */
export interface DriverDependencies {
  readonly supervisor: Supervisor;
  readonly clock: Clock;
  readonly log: Logger;
  /** Speed of one core, for reporting CPU usage in MHz. */
  readonly coreMhz: number;
  /** Returns the node's ID, with which drivers label external resources such as containers. */
  readonly nodeId?: () => Promise<string>;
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
