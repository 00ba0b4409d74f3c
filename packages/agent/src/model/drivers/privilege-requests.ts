// SPDX-License-Identifier: MPL-2.0
// Privilege requests: settings in a task's `config` block that a client permits only if its operator allows them.
// Clients publish what they allow as node attributes, so a job can be rejected before placement and is placed only
// where it may run. The driver on the client makes the final decision. Pure.

import type { Node, Task, TaskGroup } from '@serai/api';
import { commandsOf } from '../task-commands.ts';
import { taskDirName } from '../task-directory.ts';
import { allVolumesSetting } from './allowed-paths.ts';
import { linuxCapabilityName } from './config/capabilities.ts';
import { checkTaskConfig, hasRuntimeVariable } from './config/config-schema.ts';
import {
  networkTaskOf,
  podmanAsDockerConfig,
  podmanTaskSchema,
  privatePodmanNetworks,
} from './config/podman-config.ts';
import { type ConfiguredGroup, hasGroupNetwork } from './config/task-config-problems.ts';
import { dockerMountRequests, dockerOptionRequests } from './docker-requests.ts';
import { podmanRequests, restrictingBindOptions } from './podman-requests.ts';
import { isOn, isTrue, privilegedSetting, quoted, records, strings } from './request-values.ts';
import { type SandboxRequest, sandboxRequests } from './sandbox-requests.ts';

type Attributes = Readonly<Record<string, string>>;

/** A task setting, such as `privileged = true`, that a client must explicitly allow. */
export interface PrivilegeRequest extends SandboxRequest {
  readonly driver: string;
}

type Request = Omit<PrivilegeRequest, 'driver'>;

/**
 * Returns the settings of a task that a client must explicitly allow, such as `privileged = true`, in job order. Values
 * known only on the client, such as `${node.datacenter}`, are skipped. Without a namespace, host paths ask for all of them.
 */
export function privilegeRequests(
  task: Pick<Task, 'Driver' | 'Config'> &
    Partial<Pick<Task, 'User' | 'Name' | 'Resources' | 'PostStart' | 'PreStop' | 'LaterPreStops'>>,
  group: ConfiguredGroup = {},
  namespace = '',
): PrivilegeRequest[] {
  const { Driver: driver, Config } = task;
  const config = Config ?? {};
  const requests =
    driver === 'docker'
      ? [...containerRequests(config, task, group, namespace), ...commandRequests(task)]
      : driver === 'podman'
        ? podmanTaskRequests(task, group, namespace)
        : ['exec', 'java'].includes(driver)
          ? isolationRequests(driver, config)
          : [];
  return [...requests, ...sandboxRequests(task)].map((request) => ({ driver, ...request }));
}

/**
 * Returns the first of a task's privileged settings, such as `privileged = true`, that a node does not allow, or
 * undefined if it allows all.
 */
export function deniedPrivilegeRequest(
  requests: readonly PrivilegeRequest[],
  node: Pick<Node, 'Attributes'>,
): PrivilegeRequest | undefined {
  return requests.find((request) => !request.isAllowed(node.Attributes ?? {}));
}

/** Returns the block of a client's configuration that allows a privilege request. */
export function privilegeSetting({ driver, setting, isAgentSetting }: PrivilegeRequest): string {
  return isAgentSetting ? setting : `plugin ${JSON.stringify(driver)} { config { ${setting} } }`;
}

type Config = Readonly<Record<string, unknown>>;

type RequestingTask = Parameters<typeof privilegeRequests>[0];

function containerRequests(
  config: Config,
  task: RequestingTask,
  group: ConfiguredGroup,
  namespace: string,
): Request[] {
  return [
    ...dockerRequests(config),
    ...dockerMountRequests(config, {
      namespace,
      taskName: taskDirName(task.Name ?? ''),
      hasSiblings: (group.Tasks?.length ?? 0) > 1,
    }),
    ...dockerOptionRequests(config, {
      resources: task.Resources ?? null,
      hasGroupNetwork: hasGroupNetwork(group),
    }),
  ];
}

function commandRequests(task: RequestingTask): Request[] {
  if (!commandsOf(task).some(({ Privileged }) => Privileged)) return [];
  const isAllowed = isOn('driver.docker.privileged.enabled');
  return [
    { description: 'a privileged post_start or pre_stop command', setting: privilegedSetting, isAllowed },
  ];
}

/** A Podman task asks for what the equivalent Docker task would, and for its own options. */
function podmanTaskRequests(task: RequestingTask, group: ConfiguredGroup, namespace: string): Request[] {
  const { parsed } = checkTaskConfig(podmanTaskSchema, task.Config ?? {});
  if (!parsed) return [];
  const isPrivate = privatePodmanNetworks.includes(parsed.network_mode);
  const docker = {
    ...podmanAsDockerConfig(parsed),
    network_mode: networkTaskOf(parsed) === undefined ? (isPrivate ? 'bridge' : parsed.network_mode) : 'none',
    volumes: parsed.volumes.map(withoutRestrictingOptions),
  };
  const memoryLimitMb = Math.max(task.Resources?.MemoryMB ?? 0, task.Resources?.MemoryMaxMB ?? 0);
  const requests = [
    ...containerRequests(docker, task, group, namespace).map((request) => ({
      ...request,
      isAllowed: (attributes: Attributes) => request.isAllowed(podmanAttributesAsDocker(attributes)),
    })),
    ...podmanRequests(parsed, memoryLimitMb).filter(({ value }) => !hasRuntimeVariable(value)),
  ];
  // Nomad's plugin publishes none of these attributes, and decides when it starts the task.
  return requests.map((request) => ({
    ...request,
    isAllowed: (attributes) => !publishesCapabilities('podman', attributes) || request.isAllowed(attributes),
  }));
}

function withoutRestrictingOptions(volume: string): string {
  const [source, target, options] = volume.split(':');
  const others = options?.split(',').filter((option) => !restrictingBindOptions.includes(option));
  return others ? `${source}:${target}:${others.join(',')}` : volume;
}

function podmanAttributesAsDocker(attributes: Attributes): Attributes {
  const own = Object.entries(attributes).filter(([name]) => name.startsWith('driver.podman.'));
  return Object.fromEntries(own.map(([name, value]) => [name.replace('.podman.', '.docker.'), value]));
}

function dockerRequests(config: Config): Request[] {
  const privileged = isOn('driver.docker.privileged.enabled');
  const volumes = isOn('driver.docker.volumes.enabled');
  const requests: Request[] = [];
  if (isTrue(config['privileged']))
    requests.push({ description: 'privileged = true', setting: privilegedSetting, isAllowed: privileged });
  for (const key of ['pid_mode', 'ipc_mode', 'uts_mode', 'userns_mode', 'cgroupns'])
    if (config[key] === 'host')
      requests.push({ description: `${key} = "host"`, setting: privilegedSetting, isAllowed: privileged });
  if (config['network_mode'] === 'host')
    requests.push({
      description: 'network_mode = "host"',
      setting: 'allow_host_network = true',
      isAllowed: (attributes) =>
        !publishesCapabilities('docker', attributes) ||
        isOn('driver.docker.host_network.enabled')(attributes),
    });
  // A privileged container has every capability.
  if (!isTrue(config['privileged'])) requests.push(...capabilityRequests('docker', config));
  const [device] = records(config['devices']);
  if (device)
    requests.push({
      description: `the device ${quoted(device['host_path'])}`,
      setting: allVolumesSetting,
      isAllowed: (attributes) => volumes(attributes) || privileged(attributes),
    });
  return [...requests, ...networkRequests(config), ...logRequests(config)];
}

function networkRequests(config: Config): Request[] {
  return strings(config['network_mode'])
    .filter((mode) => /^[\w.-]+$/.test(mode) && !['bridge', 'default', 'host', 'none'].includes(mode))
    .map((name) => ({
      description: `network_mode = ${quoted(name)}`,
      setting: `allow_networks = [${quoted(name)}]`,
      isAllowed: lists('driver.docker.networks', name),
    }));
}

function logRequests(config: Config): Request[] {
  return records(config['logging'])
    .flatMap(({ type, driver }) => strings(type || driver || undefined))
    .map((name) => ({
      description: `the log driver ${quoted(name)}`,
      setting: `allow_log_drivers = [${quoted(name)}]`,
      isAllowed: lists('driver.docker.log_drivers', name),
    }));
}

/** Clients that don't publish the list allow every name. */
function lists(attribute: string, name: string): Request['isAllowed'] {
  return (attributes) =>
    (attributes[attribute] ?? '*').split(',').some((each) => each === name || each === '*');
}

/** Returns the privilege requests of an exec or java task. */
function isolationRequests(driver: string, config: Config): Request[] {
  const modes = ['pid_mode', 'ipc_mode'].filter((key) => config[key] === 'host');
  return [
    ...modes.map((key) => ({
      description: `${key} = "host"`,
      setting: 'allow_host_namespaces = true',
      isAllowed: (attributes: Attributes) =>
        !publishesCapabilities(driver, attributes) ||
        isOn(`driver.${driver}.host_namespaces.enabled`)(attributes),
    })),
    ...capabilityRequests(driver, config),
  ];
}

function capabilityRequests(driver: string, config: Config): Request[] {
  return strings(config['cap_add']).map((name) => ({
    description: `cap_add = [${quoted(name)}]`,
    setting: `allow_caps = [..., ${quoted(name)}]`,
    capability: name,
    isAllowed: (attributes) => {
      const allowed = attributes[capabilitiesAttribute(driver)];
      if (allowed === undefined) return true;
      const names = allowed.split(',').map(linuxCapabilityName);
      return names.includes('all') || names.includes(linuxCapabilityName(name));
    },
  }));
}

/**
 * Returns the name of the node attribute that lists the Linux capabilities allowed for a driver's tasks
 * (`chown,kill,…`). Nomad's clients do not set it.
 */
const capabilitiesAttribute = (driver: string): string => `driver.${driver}.caps`;

function publishesCapabilities(driver: string, attributes: Attributes): boolean {
  return attributes[capabilitiesAttribute(driver)] !== undefined;
}

/** Whether one of a group's containers mounts a volume, path or device of its node. */
export const mountsFromNode = (group: TaskGroup): boolean =>
  (group.Tasks ?? [])
    .flatMap((task) => privilegeRequests(task, group))
    .some(({ setting, pathEntry }) => setting === allVolumesSetting || pathEntry !== undefined);
