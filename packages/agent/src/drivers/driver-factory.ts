// SPDX-License-Identifier: MPL-2.0
// The factory function type that each driver provides and the registry calls.

import type { Clock, Logger } from '#base';
import type { Supervisor } from '#supervisor';
import type { TaskDriver } from './contract.ts';

/** The `config` of a driver's `plugin` block in the agent configuration. */
export type PluginConfig = Readonly<Record<string, unknown>>;

export interface DriverDependencies {
  readonly supervisor: Supervisor;
  readonly clock: Clock;
  readonly log: Logger;
  /** MHz of one core, to tell CPU use in the unit that jobs ask for */
  readonly coreMhz: number;
  /** marks what a driver makes outside of this machine's processes as this node's; left out: it is nobody's */
  readonly nodeId?: () => Promise<string>;
  /** Directory for what a driver must remember across restarts; if absent, it is kept in memory only. */
  readonly stateDir?: string;
  /** the client's `chroot_env`: what tasks with a root of their own see of the machine; empty: the usual folders */
  readonly chroot?: Readonly<Record<string, string>>;
  /** The client's `options`, which say which users tasks may run as. */
  readonly clientOptions?: Readonly<Record<string, string>>;
  /** Absolute paths of the agent's data, keys and configuration, which sandboxes hide. */
  readonly privatePaths?: readonly string[];
}

/** Creates a task driver from its plugin configuration. @throws AppError `invalid` if the configuration is invalid */
export type DriverFactory = (config: PluginConfig, dependencies: DriverDependencies) => TaskDriver;
