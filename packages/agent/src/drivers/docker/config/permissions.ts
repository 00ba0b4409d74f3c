// SPDX-License-Identifier: MPL-2.0
// Checks what a task requests against what the operator of this client allows. Values are matched against lists of safe
// ones, because engines keep adding modes and options. Pure; each denial names the setting that would allow the request.

import { AppError } from '#base';
import {
  allVolumesSetting,
  type DockerTaskConfig,
  isSafeLogOption,
  isSafeSecurityOption,
  isSafeSysctl,
  privateDockerModes as privateModes,
  safeLogDrivers,
} from '#model';
import type { TaskExec, TaskStart } from '../../contract.ts';
import type { DockerPluginConfig } from './plugin-config.ts';

interface Request {
  readonly config: DockerTaskConfig;
  readonly plugin: DockerPluginConfig;
  readonly task: Pick<TaskStart, 'allocId' | 'devices' | 'network' | 'resources'>;
}

const privilegedSetting = 'allow_privileged = true';

/** Name of the container that holds a group's network namespace. */
export const pauseContainerName = (allocId: string): string => `serai-network-${allocId}`;

/**
 * Whether a device node belongs to an NVIDIA GPU. Those also need the driver's libraries, and NVIDIA's runtime mounts
 * both.
 */
export const isNvidiaDevice = (node: string): boolean => node.startsWith('/dev/nvidia');

/** Checks a Docker task's configuration against what this client allows. @throws AppError `denied` */
export function checkDockerPermissions(request: Request): void {
  checkRuntime(request);
  checkLimits(request);
  // A privileged container can do all of the following anyway.
  if (request.plugin.allow_privileged) return;
  checkIsolation(request);
  checkNetwork(request);
  checkLogging(request);
  checkKernelSettings(request);
}

/** Checks a command for a running container against what this client allows. @throws AppError `denied` */
export function checkExecPermissions(
  { container }: Pick<TaskExec, 'container'>,
  plugin: DockerPluginConfig,
): void {
  if (container?.isPrivileged && !plugin.allow_privileged)
    deny(plugin, 'privileged commands', privilegedSetting);
}

/**
 * Returns a Docker plugin configuration that allows neither privileged containers nor host paths. The host network, which
 * `allow_privileged` implies, stays as it is.
 */
export function pluginWithoutHostAccess(plugin: DockerPluginConfig): DockerPluginConfig {
  return {
    ...plugin,
    allow_privileged: false,
    allow_host_network: plugin.allow_host_network || plugin.allow_privileged,
    volumes: { ...plugin.volumes, enabled: false, allow_paths: [] },
  };
}

function deny({ driver }: DockerPluginConfig, asked: string, setting: string): never {
  throw new AppError(
    'denied',
    `this client does not allow ${asked}: its operator can allow it with ${setting} in the config of plugin "${driver}"`,
  );
}

const quoted = (text: string): string => JSON.stringify(text);
const isListed = (list: readonly string[], name: string): boolean =>
  list.includes(name) || list.includes('*');

function checkRuntime({ config: { runtime }, plugin, task }: Request): void {
  if (runtime === '' || plugin.allow_runtimes.includes(runtime)) return;
  // NVIDIA's runtime mounts the cards that the environment names, so it is only for tasks that were assigned some.
  if (runtime === plugin.nvidia_runtime && task.devices.some(isNvidiaDevice)) return;
  deny(plugin, `the runtime ${quoted(runtime)}`, `allow_runtimes = [${quoted(runtime)}]`);
}

function checkLimits({ config, plugin, task }: Request): void {
  const { pids_limit: limit } = plugin;
  if (limit > 0 && (config.pids_limit > limit || config.pids_limit < 0))
    deny(
      plugin,
      config.pids_limit < 0 ? 'a container without limit on processes' : `${config.pids_limit} processes`,
      `a larger pids_limit (${limit} now)`,
    );
  const { MemoryMB, MemoryMaxMB } = task.resources.Memory;
  const granted = Math.max(MemoryMB, MemoryMaxMB);
  if (config.memory_hard_limit > granted && !plugin.allow_memory_hard_limit && !plugin.allow_privileged)
    deny(
      plugin,
      `memory_hard_limit = ${config.memory_hard_limit}, which exceeds the task's memory and memory_max (${granted} MB)`,
      'allow_memory_hard_limit = true',
    );
}

function checkIsolation({ config, plugin, task }: Request): void {
  if (config.privileged) deny(plugin, 'privileged containers', privilegedSetting);
  for (const key of Object.keys(privateModes) as (keyof typeof privateModes)[]) {
    const safe: readonly string[] = privateModes[key];
    if (!safe.includes(config[key]) && !isSibling(config[key], task.allocId))
      deny(plugin, `${key} = ${quoted(config[key])}`, privilegedSetting);
  }
  for (const option of config.security_opt)
    if (!isSafeSecurityOption(option)) deny(plugin, `security_opt ${quoted(option)}`, privilegedSetting);
  for (const key of Object.keys(config.storage_opt))
    if (key !== 'size') deny(plugin, `storage_opt ${quoted(key)}`, privilegedSetting);
  // Podman's name for the groups of the engine's own process.
  if (config.group_add.includes('keep-groups')) deny(plugin, 'group_add "keep-groups"', privilegedSetting);
  const [device] = config.devices;
  if (device && !plugin.volumes.enabled)
    deny(plugin, `the device ${quoted(device.host_path)}`, allVolumesSetting);
}

/** True for `container:<task>-<allocation>` of the same allocation. The pause container is the agent's, not a task. */
function isSibling(mode: string, allocId: string): boolean {
  const [, name = ''] = /^container:([\w.-]+)$/.exec(mode) ?? [];
  return name.endsWith(`-${allocId}`) && name !== pauseContainerName(allocId);
}

function checkNetwork({ config, plugin, task }: Request): void {
  const { network_mode: mode } = config;
  const asked = `network_mode = ${quoted(mode)}`;
  if (mode === 'none' || isSibling(mode, task.allocId)) return;
  if (mode === 'host') {
    if (!plugin.allow_host_network) deny(plugin, asked, 'allow_host_network = true');
    return;
  }
  if (['', 'default', 'bridge'].includes(mode)) {
    if (task.network || isListed(plugin.allow_networks, 'bridge')) return;
    // All namespaces share the default network, where these would claim another container's name or address.
    for (const key of ['network_aliases', 'ipv4_address', 'ipv6_address', 'mac_address'] as const)
      if (config[key].length > 0)
        deny(plugin, `${key} in the default network`, 'allow_networks = ["bridge"]');
    return;
  }
  if (plugin.allow_networks.includes(mode)) return;
  // Not a plain name: another container, a namespace path, or a Podman mode with options.
  if (!/^[\w.-]+$/.test(mode)) deny(plugin, asked, privilegedSetting);
  // The daemon also resolves prefixes of network IDs, including that of the host network.
  if (!plugin.allow_networks.includes('*') || /^[0-9a-f]+$/.test(mode))
    deny(plugin, asked, `allow_networks = [${quoted(mode)}]`);
}

function checkLogging({ config: { logging }, plugin }: Request): void {
  const driver = logging.type || logging.driver || 'json-file';
  if (isListed(plugin.allow_log_drivers, driver)) return;
  const setting = `allow_log_drivers = [${quoted(driver)}]`;
  if (!safeLogDrivers.includes(driver)) deny(plugin, `the log driver ${quoted(driver)}`, setting);
  for (const [key, value] of Object.entries(logging.config))
    if (!isSafeLogOption(key, value)) deny(plugin, `the log option ${key} = ${quoted(value)}`, setting);
}

function checkKernelSettings({ config, plugin }: Request): void {
  for (const key of Object.keys(config.sysctl))
    if (!isSafeSysctl(key) && !isListed(plugin.allow_sysctls, key))
      deny(plugin, `sysctl ${quoted(key)}`, `allow_sysctls = [${quoted(key)}]`);
  // Real-time threads run before every normal process of the node, the agent included.
  const { rtprio = '0' } = config.ulimit;
  if (!/^0(:0)?$/.test(rtprio) && !plugin.allow_caps.some((name) => name === 'ALL' || name === 'SYS_NICE'))
    deny(plugin, 'ulimit "rtprio"', 'allow_caps = [..., "sys_nice"]');
}
