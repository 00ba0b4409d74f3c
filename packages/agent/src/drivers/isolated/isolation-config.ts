// SPDX-License-Identifier: MPL-2.0
// The plugin block of the sandboxed drivers, and what it allows their tasks.

import { AppError } from '#base';
import {
  boolField,
  type ConfigOf,
  capabilitiesField,
  type IsolationConfig,
  intField,
  namespaceModeField,
  parseDriverConfig,
} from '#model';
import type { PluginConfig } from '../driver-factory.ts';
import { deniedIdFields } from '../supervised/denied-ids.ts';
import { defaultCapabilities } from './capabilities.ts';

/**
 * Default maximum number of processes and threads of an isolated task, unless the plugin block sets `pids_limit`.
 * Beyond it, forks fail, which stops a fork bomb.
 */
export const defaultPidsLimit = 4096;
/** Highest `pids_limit` that the kernel supports, in processes. Higher values are rejected. */
const maxPidsLimit = 4_194_304;

/** A sandboxed task's PID and IPC namespace modes and Linux capability changes. */
export interface TaskIsolation {
  readonly hostPids: boolean;
  readonly hostIpc: boolean;
  readonly capAdd: readonly string[];
  readonly capDrop: readonly string[];
}

const pluginFields = (what: string) => ({
  enabled: boolField(true),
  default_pid_mode: namespaceModeField(`"default_pid_mode" in ${what}`, 'private'),
  default_ipc_mode: namespaceModeField(`"default_ipc_mode" in ${what}`, 'private'),
  no_pivot_root: boolField(),
  allow_caps: capabilitiesField(`"allow_caps" in ${what}`, defaultCapabilities),
  allow_host_namespaces: boolField(),
  ...deniedIdFields,
  pids_limit: intField({ min: 0, max: maxPidsLimit, fallback: defaultPidsLimit }),
});

/** The parsed plugin block of the exec or java driver. */
export type IsolationPlugin = ConfigOf<ReturnType<typeof pluginFields>>;

/** Parses the plugin block of the exec or java driver. @throws AppError `invalid` */
export function parseIsolationPlugin(name: string, config: PluginConfig): IsolationPlugin {
  const what = `config of plugin ${name}`;
  return parseDriverConfig(what, pluginFields(what), config);
}

/**
 * Resolves a task's PID mode, IPC mode and capabilities.
 * @throws AppError `denied` if the plugin block does not allow them
 */
export function taskIsolation(name: string, config: IsolationConfig, plugin: IsolationPlugin): TaskIsolation {
  const mode = (key: 'pid_mode' | 'ipc_mode'): boolean => {
    const byDefault = plugin[`default_${key}`];
    const host = (config[key] || byDefault) === 'host';
    if (host && byDefault !== 'host' && !plugin.allow_host_namespaces)
      throw new AppError(
        'denied',
        `${key} = "host" is not allowed on this client: ` +
          `allow it with plugin "${name}" { config { allow_host_namespaces = true } }`,
      );
    return host;
  };
  return {
    hostPids: mode('pid_mode'),
    hostIpc: mode('ipc_mode'),
    capAdd: config.cap_add,
    capDrop: config.cap_drop,
  };
}
