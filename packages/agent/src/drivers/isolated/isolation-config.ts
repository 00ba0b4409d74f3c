// SPDX-License-Identifier: MPL-2.0
// The plugin and task configuration keys that the sandboxed drivers share.

import { AppError } from '#base';
import {
  boolField,
  type ConfigField,
  type ConfigOf,
  intField,
  parseDriverConfig,
  stringField,
  stringListField,
} from '../config/config-schema.ts';
import type { PluginConfig } from '../driver-factory.ts';
import { absolutePathField } from '../supervised/command-path.ts';
import { capabilitySet, defaultCapabilities } from './capabilities.ts';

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

const capsField: ConfigField<readonly string[]> = { ...stringListField(), fallback: defaultCapabilities };

const pluginFields = {
  enabled: boolField(true),
  default_pid_mode: stringField('private'),
  default_ipc_mode: stringField('private'),
  no_pivot_root: boolField(),
  allow_caps: capsField,
  allow_host_namespaces: boolField(),
  pids_limit: intField({ min: 0, max: maxPidsLimit, fallback: defaultPidsLimit }),
};

/** The isolation keys that sandboxed drivers accept in a task's `config`, in addition to their own. */
export const isolationTaskFields = {
  pid_mode: stringField(),
  ipc_mode: stringField(),
  cap_add: stringListField(),
  cap_drop: stringListField(),
  work_dir: absolutePathField,
};

/** The parsed plugin block of the exec or java driver. */
export type IsolationPlugin = ConfigOf<typeof pluginFields>;
/** The isolation keys of a sandboxed task's `config` block. */
export type IsolationConfig = ConfigOf<typeof isolationTaskFields>;

/** Parses the plugin block of the exec or java driver. @throws AppError `invalid` */
export function parseIsolationPlugin(name: string, config: PluginConfig): IsolationPlugin {
  const what = `config of plugin ${name}`;
  const plugin = parseDriverConfig(what, pluginFields, config);
  capabilitySet(plugin.allow_caps, 'allow_caps');
  for (const key of ['default_pid_mode', 'default_ipc_mode'] as const) isHost(plugin[key], { key, what });
  return plugin;
}

/**
 * Resolves a task's PID mode, IPC mode and capabilities.
 * @throws AppError `denied` if the plugin block does not allow them, or `invalid`
 */
export function taskIsolation(name: string, config: IsolationConfig, plugin: IsolationPlugin): TaskIsolation {
  const what = `config of driver ${name}`;
  const mode = (key: 'pid_mode' | 'ipc_mode'): boolean => {
    const byDefault = plugin[`default_${key}`];
    const host = isHost(config[key] || byDefault, { key, what });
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

function isHost(mode: string, { key, what }: { readonly key: string; readonly what: string }): boolean {
  if (mode !== 'private' && mode !== 'host')
    throw new AppError(
      'invalid',
      `"${key}" in ${what} must be "private" or "host", not ${JSON.stringify(mode)}`,
    );
  return mode === 'host';
}
