// SPDX-License-Identifier: MPL-2.0
// Privilege requests for the mounts, limits and kernel settings of a Docker task. Pure.

import { posix } from 'node:path';
import { nodeSupports, type Task } from '@serai/api';
import {
  allowedPathEntry,
  allowedPathsAttribute,
  allowPathsSetting,
  allVolumesSetting,
  isAllowedPath,
  type PathUse,
} from './allowed-paths.ts';
import { hasRuntimeVariable } from './config/config-schema.ts';
import {
  isSafeLogOption,
  isSafeSecurityOption,
  isSafeSysctl,
  privateDockerModes,
  safeBindOptions,
} from './docker-safe-values.ts';
import { isOn, isTrue, privilegedSetting, quoted, records, strings } from './request-values.ts';
import type { SandboxRequest as Request } from './sandbox-requests.ts';
import { isTimeZonePath } from './system-paths.ts';

type Config = Readonly<Record<string, unknown>>;
type Attributes = Readonly<Record<string, string>>;

const isPrivileged = isOn('driver.docker.privileged.enabled');
/** Every client that publishes the `driver.docker.allow_*` attributes sets this one. */
const hardLimitAttribute = 'driver.docker.allow_memory_hard_limit';

/** Clients that don't publish their `allow_*` settings decide when they start the task. */
function request(description: string, setting: string, isAllowed: Request['isAllowed']): Request {
  return {
    description,
    setting,
    isAllowed: (attributes) => attributes[hardLimitAttribute] === undefined || isAllowed(attributes),
  };
}

const listOf = (attributes: Attributes, key: string): string[] =>
  (attributes[`driver.docker.${key}`] ?? '').split(',');

const privileged = (description: string): Request => request(description, privilegedSetting, isPrivileged);

/** Returns a request that `name` or `*` in the plugin's list `key` allows, as does `allow_privileged`. */
function listed(
  description: string,
  { key, name }: { readonly key: string; readonly name: string },
): Request {
  return request(
    description,
    `${key} = [${quoted(name)}]`,
    (attributes) =>
      isPrivileged(attributes) || listOf(attributes, key).some((each) => each === name || each === '*'),
  );
}

const entries = (value: unknown): [string, unknown][] => records(value).flatMap(Object.entries);

/**
 * Returns the host paths, named volumes and mount options of a Docker task that a client's operator must allow, so that
 * the task is placed only on nodes that do.
 */
export function dockerMountRequests(
  config: Config,
  {
    taskName,
    hasSiblings,
    namespace,
  }: { readonly namespace: string; readonly taskName: string; readonly hasSiblings: boolean },
): Request[] {
  const isAllowed = isOn('driver.docker.volumes.enabled');
  const mounts = [...records(config['mount']), ...records(config['mounts'])];
  const volumes = strings(config['volumes']).map((volume) => volume.split(':'));
  const binds = [
    ...volumes.map(([path = '', , options = '']) => ({ namespace, path, options: options.split(',') })),
    ...mounts
      .filter(({ type }) => type === 'bind')
      .map(({ source, readonly }) => ({
        namespace,
        path: String(source ?? ''),
        options: isTrue(readonly) ? ['ro'] : [],
      })),
  ];
  const sources = binds.map(({ path }) => path);
  const relative = sources.filter((source) => !source.startsWith('/') && !hasRuntimeVariable(source));
  const hasNamedVolumes = volumes.some(([source = '']) => !source.startsWith('/'));
  const others = [
    ...relative.filter((path) => leavesTask(path, taskName)).map((path) => `the host path ${quoted(path)}`),
    ...relative
      .filter((path) => hasSiblings && /^alloc\/./.test(posix.join(taskName || 'task', path)))
      .map(
        (path) =>
          `${quoted(path)} (which other tasks could replace with a link; the container has it below /alloc)`,
      ),
    ...strings(hasNamedVolumes ? config['volume_driver'] || undefined : undefined).map(
      (name) => `the volume driver ${quoted(name)}`,
    ),
    ...volumes
      .flatMap(([, , options = '']) => options.split(','))
      .filter((option) => option !== '' && !safeBindOptions.includes(option))
      .map((option) => `the mount option ${quoted(option)}`),
    ...mounts.filter(({ type }) => (type ?? 'volume') === 'volume').flatMap(describeVolume),
  ];
  return [
    ...binds.filter(({ path }) => path.startsWith('/')).map(hostPathRequest),
    ...others.map((description) => request(description, allVolumesSetting, isAllowed)),
  ];
}

function hostPathRequest(use: PathUse): Request {
  const pathEntry = hasRuntimeVariable(use.path) ? undefined : allowedPathEntry(use);
  return {
    description: `the host path ${quoted(use.path)}`,
    setting: pathEntry ? allowPathsSetting([pathEntry]) : allVolumesSetting,
    pathEntry,
    isAllowed: (attributes) =>
      isOn('driver.docker.volumes.enabled')(attributes) ||
      isAllowedPath(attributes[allowedPathsAttribute]?.split(',') ?? [], use) ||
      (isTimeZonePath(use.path) && nodeSupports({ Attributes: attributes }, 'timeZoneMounts')),
  };
}

/** Whether a relative mount source is outside the task's directory and the allocation's shared one. */
function leavesTask(source: string, taskName: string): boolean {
  const [first] = posix.join(taskName || 'task', source).split('/');
  return first !== (taskName || 'task') && first !== 'alloc';
}

function describeVolume({ source, volume_options }: Config): string[] {
  const drivers = records(volume_options).flatMap(({ driver_config }) => records(driver_config));
  const hasDriver = drivers.some(({ name, options }) => name || entries(options).length > 0);
  return [
    ...strings(source || undefined).map((name) => `the volume ${quoted(name)}`),
    ...(hasDriver ? ['a volume with "driver_config"'] : []),
  ];
}

/**
 * Returns the runtime, limit, namespace, logging and kernel settings of a Docker task that a client's operator must
 * allow, so that the task is placed only on nodes that do.
 */
export function dockerOptionRequests(
  config: Config,
  task: { readonly resources: Task['Resources']; readonly hasGroupNetwork: boolean },
): Request[] {
  return [
    ...limitRequests(config, task.resources),
    ...isolationRequests(config),
    ...(task.hasGroupNetwork ? [] : addressRequests(config)),
    ...logOptionRequests(config),
    ...kernelRequests(config),
  ];
}

function limitRequests(config: Config, resources: Task['Resources']): Request[] {
  const requests: Request[] = [];
  const [runtime = ''] = strings(config['runtime']);
  // A task with a GPU may use NVIDIA's runtime, whose name only the client knows.
  if (runtime !== '' && !resources?.Devices?.length)
    requests.push(
      request(`the runtime ${quoted(runtime)}`, `allow_runtimes = [${quoted(runtime)}]`, (attributes) =>
        listOf(attributes, 'allow_runtimes').includes(runtime),
      ),
    );
  const pids = Number(config['pids_limit']);
  if (pids)
    requests.push(
      request(`pids_limit = ${pids}`, `pids_limit = ${pids}`, (attributes) => {
        const limit = Number(attributes['driver.docker.pids.limit'] ?? 0);
        return limit === 0 || (pids > 0 && pids <= limit);
      }),
    );
  const hardLimit = Number(config['memory_hard_limit']);
  if (resources && hardLimit > Math.max(resources.MemoryMB, resources.MemoryMaxMB))
    requests.push(
      request(
        `memory_hard_limit = ${hardLimit}, more than its memory and memory_max`,
        'allow_memory_hard_limit = true',
        (attributes) => isOn(hardLimitAttribute)(attributes) || isPrivileged(attributes),
      ),
    );
  return requests;
}

/** A container of the same allocation can only be named with `${NOMAD_ALLOC_ID}`, which `strings` skips. */
function isolationRequests(config: Config): Request[] {
  const modes = Object.entries<readonly string[]>(privateDockerModes).flatMap(([key, safe]) =>
    strings(config[key])
      .filter((mode) => !safe.includes(mode))
      .map((mode) => `${key} = ${quoted(mode)}`),
  );
  const networks = strings(config['network_mode'])
    .filter((mode) => !/^[\w.-]*$/.test(mode))
    .map((mode) =>
      request(
        `network_mode = ${quoted(mode)}`,
        privilegedSetting,
        (attributes) => isPrivileged(attributes) || listOf(attributes, 'allow_networks').includes(mode),
      ),
    );
  const descriptions = [
    ...modes,
    ...strings(config['security_opt'])
      .filter((option) => !isSafeSecurityOption(option))
      .map((option) => `security_opt ${quoted(option)}`),
    ...entries(config['storage_opt'])
      .filter(([key]) => key !== 'size')
      .map(([key]) => `storage_opt ${quoted(key)}`),
    ...(strings(config['group_add']).includes('keep-groups') ? ['group_add "keep-groups"'] : []),
  ];
  return [...descriptions.map(privileged), ...networks];
}

function addressRequests(config: Config): Request[] {
  if (!['', 'default', 'bridge'].includes(String(config['network_mode'] ?? ''))) return [];
  return ['network_aliases', 'ipv4_address', 'ipv6_address', 'mac_address']
    .filter((key) => strings(config[key] || undefined).length > 0)
    .map((key) => listed(`${key} in the default network`, { key: 'allow_networks', name: 'bridge' }));
}

function logOptionRequests(config: Config): Request[] {
  return records(config['logging']).flatMap(({ type, driver, config: options }) =>
    strings(type || driver || 'json-file').flatMap((name) =>
      entries(options)
        .filter(([key, value]) => !isSafeLogOption(key, strings(String(value))[0] ?? ''))
        .map(([key]) => listed(`the log option ${quoted(key)}`, { key: 'allow_log_drivers', name })),
    ),
  );
}

function kernelRequests(config: Config): Request[] {
  const sysctls = entries(config['sysctl'])
    .filter(([name]) => !isSafeSysctl(name))
    .map(([name]) => listed(`sysctl ${quoted(name)}`, { key: 'allow_sysctls', name }));
  const isRealTime = records(config['ulimit']).some(({ rtprio }) =>
    strings(String(rtprio ?? 0)).some((value) => !/^0(:0)?$/.test(value)),
  );
  if (!isRealTime) return sysctls;
  const isAllowed = (attributes: Attributes): boolean =>
    isPrivileged(attributes) ||
    listOf(attributes, 'caps').some((name) => name === 'ALL' || name === 'SYS_NICE');
  const realtime = request('ulimit "rtprio"', 'allow_caps = [..., "sys_nice"]', isAllowed);
  return [...sysctls, { ...realtime, capability: 'sys_nice' }];
}
