// SPDX-License-Identifier: MPL-2.0
// Determines the network that a group requests, and which component creates its namespace. Pure.

import { isIP } from 'node:net';
import { allocAddressKeyword, make, type NetworkResource, type Service, Task } from '@serai/api';
import { AppError } from '#base';
import type { TaskDriver } from '#drivers';
import { isHostName, isMiddlewareService, publishedClusterPorts } from '#model';
import type { ClusterRequest, HostNetworkUse, NetworkRequest } from '#network';
import type { TaskDrivers } from '../options.ts';
import { buildTaskEnv, type TaskEnv, type TaskEnvInput } from '../task/env-builder.ts';

type AllocInput = Omit<TaskEnvInput, 'task' | 'paths'>;

/** The allocation, node and task drivers from which a client determines the network that a task group requests. */
export interface GroupNetworkInput extends AllocInput {
  readonly drivers: TaskDrivers;
}

/**
 * Returns the network that a group requests, or undefined if its tasks use the host's network and DNS.
 * @throws AppError if the network is invalid or a task's driver can't join it
 */
export function networkRequest(input: GroupNetworkInput): NetworkRequest | undefined {
  const { alloc, group } = input;
  const network = interpolated(input);
  if (!network) return undefined;
  const mode = network.Mode === '' ? 'host' : network.Mode;
  const hostname = network.Hostname ?? '';
  if (mode === 'host') {
    if (hostname !== '')
      throw new AppError(
        'invalid',
        'the group’s hostname needs a network of its own: mode "bridge" or "none"',
      );
    if (!hasNames(network)) return undefined;
  }
  if (hostname !== '' && !isHostName(hostname))
    throw new AppError('invalid', `network hostname "${hostname}" is not a valid DNS name`);
  const ports = alloc.AllocatedResources?.Shared.Ports ?? [];
  const published = publishedClusterPorts(network).map(({ Label }) => Label);
  const services = [...(group.Services ?? []), ...(group.Tasks ?? []).flatMap((task) => task.Services ?? [])];
  return {
    allocId: alloc.ID,
    ...(alloc.FirstAllocation && { firstAllocId: alloc.FirstAllocation }),
    mode,
    driver: mode === 'host' ? null : namespaceDriver(input, mode),
    hostname: hostname === '' ? defaultHostname(alloc.FirstAllocation ?? alloc.ID) : hostname,
    dns: network.DNS,
    hosts: extraHosts(input),
    ports: mode === 'cluster' ? ports.filter(({ Label }) => published.includes(Label)) : ports,
    servicePorts: servicePorts(services, ports),
    args: network.CNI?.Args ?? {},
    ...(mode === 'cluster' && { cluster: clusterRequest(input, network) }),
  };
}

function clusterRequest(input: GroupNetworkInput, { Aliases, Internal }: NetworkResource): ClusterRequest {
  const { group, alloc } = input;
  const namesOf = (services: readonly Service[] | null, task?: Task): string[] =>
    services?.length ? envOf(input, task).replace(services.map(({ Name }) => Name)) : [];
  return {
    namespace: alloc.Namespace,
    services: [
      ...namesOf((group.Services ?? []).filter((each) => !isMiddlewareService(each))),
      ...(group.Tasks ?? []).flatMap((task) => namesOf(task.Services, task)),
    ],
    aliases: Aliases ?? [],
    isInternal: Internal === true,
  };
}

/** Returns what an allocation on the host's network uses of the node's addresses, for the node's firewall rules. */
export function hostNetworkUse(input: AllocInput): HostNetworkUse {
  const { alloc, group } = input;
  const { Shared, Tasks } = alloc.AllocatedResources ?? {};
  const containers = (group.Tasks ?? []).filter(({ Driver, Config }) => {
    if (Driver !== 'docker' && Driver !== 'podman') return false;
    return !['host', 'none'].includes(String(envOf(input).replace(Config?.['network_mode'] ?? '')));
  });
  const ofTasks = Object.values(Tasks ?? {}).flatMap(({ Networks }) => Networks ?? []);
  const fixed = [...(group.Networks ?? []), ...ofTasks].flatMap(({ ReservedPorts }) => ReservedPorts ?? []);
  const ports = [
    ...(Shared?.Ports ?? []),
    ...ofTasks.flatMap(({ IP, ReservedPorts, DynamicPorts }) =>
      [...(ReservedPorts ?? []), ...(DynamicPorts ?? [])].map((port) => ({ ...port, HostIP: IP })),
    ),
  ];
  return {
    allocId: alloc.ID,
    hasContainers: containers.length > 0,
    ports: ports.map(({ Label, HostIP, Value }) => ({
      label: Label,
      hostAddress: HostIP,
      hostPort: Value,
      isStatic: fixed.some((port) => port.Value === Value),
    })),
  };
}

/** Returns the ports that a task's container publishes, or undefined if the task has no such container. */
export function containerUse(input: AllocInput, task: Task): HostNetworkUse | undefined {
  const use = hostNetworkUse({ ...input, group: { ...input.group, Tasks: [task] } });
  if (!use.hasContainers) return undefined;
  const listed = [envOf(input, task).replace(task.Config?.['ports'] ?? [])].flat();
  const mapped = [task.Config?.['port_map'] ?? []].flat().flatMap((map) => Object.keys(map ?? {}));
  // Without a list, the ports of a task's own network block are published.
  const implied = (listed.length > 0 ? [] : (task.Resources?.Networks ?? []))
    .flatMap(({ ReservedPorts }) => ReservedPorts ?? [])
    .map(({ Label }) => Label);
  const labels: readonly unknown[] = [...listed, ...mapped, ...implied];
  return { ...use, ports: (use.ports ?? []).filter(({ label }) => labels.includes(label)) };
}

/**
 * Returns the default host name in a group's network: the short allocation ID. Resolvers read a name of digits alone as
 * an IPv4 address, so that one gets a prefix.
 */
export function defaultHostname(allocId: string): string {
  return allocId.slice(0, 8).replace(/^\d+$/, 'alloc-$&');
}

function interpolated(input: GroupNetworkInput): NetworkResource | undefined {
  const network = input.group.Networks?.[0];
  return network && envOf(input).replace(network);
}

/** Returns the interpolation variables of a task, or those that all tasks of the group share. */
function envOf(input: AllocInput, task = make(Task, {})): TaskEnv {
  const paths = { allocDir: '', taskDir: '', secretsDir: '' };
  return buildTaskEnv({ ...input, task, paths });
}

function hasNames({ DNS: dns }: NetworkResource): boolean {
  return [dns?.Servers, dns?.Searches, dns?.Options].some((list) => (list?.length ?? 0) > 0);
}

/** Returns the driver that must create the namespace, as `<name>` or `<name>/<scope>`, or null if all of the group's drivers can join one by path. */
function namespaceDriver(input: GroupNetworkInput, mode: string): string | null {
  const { group, drivers } = input;
  const makers = new Set<string>();
  for (const task of group.Tasks ?? []) {
    const driver: TaskDriver = drivers.get(task.Driver);
    const scope = driver.namespaceScope?.(envOf(input).replace(task.Config ?? {}));
    if (scope !== undefined) makers.add(`${driver.name}/${scope}`);
    else if (driver.namespaces) makers.add(driver.name);
    else if (!driver.capabilities.networks)
      throw new AppError(
        'unsupported',
        `task "${task.Name}" can't join the network "${mode}" of its group: the driver "${driver.name}" has no networks ` +
          'here; remove the mode, or use another driver',
      );
  }
  const [first, second] = makers;
  if (second !== undefined)
    throw new AppError(
      'unsupported',
      `the drivers "${first}" and "${second}" can't share a network: put their tasks in separate groups`,
    );
  return first ?? null;
}

/**
 * Returns the /etc/hosts lines for the `extra_hosts` of Docker tasks. The group's tasks share one file, so each entry is
 * visible to all.
 */
function extraHosts(input: GroupNetworkInput): string[] {
  const { group, node } = input;
  const { replace } = envOf(input);
  const lines = (group.Tasks ?? []).flatMap(({ Name, Config }) => {
    const given: unknown = replace(Config?.['extra_hosts'] ?? []);
    return (Array.isArray(given) ? given : []).map((entry) => {
      const [, name = '', text = ''] = /^([^:\s]+):\[?(\S+?)\]?$/.exec(String(entry)) ?? [];
      // Docker's alias for the host.
      const address = text === 'host-gateway' ? (node.Attributes?.['unique.network.ip-address'] ?? '') : text;
      // `alloc-address` is resolved when the network has been created.
      if (address !== allocAddressKeyword && isIP(address) === 0)
        throw new AppError('invalid', `extra_hosts of task "${Name}": "${entry}" is not <name>:<address>`);
      // The comment lets a task's own copy of the file tell its entries from those of other tasks.
      return isIP(text) === 0 ? `${address} ${name} # ${text}` : `${address} ${name}`;
    });
  });
  return [...new Set(lines)];
}

/** Returns the ports that services advertise on the allocation's own address, by label or by number. */
export function servicePorts(services: readonly Service[], ports: NetworkRequest['ports']): number[] {
  return services
    .filter(({ AddressMode }) => AddressMode.startsWith('alloc'))
    .map(({ PortLabel }) => {
      const labeled = ports.find(({ Label }) => Label === PortLabel);
      if (labeled) return labeled.To > 0 ? labeled.To : labeled.Value;
      return /^\d{1,5}$/.test(PortLabel) ? Number(PortLabel) : 0;
    })
    .filter((port) => port > 0 && port <= 65_535);
}
