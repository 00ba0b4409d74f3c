// SPDX-License-Identifier: MPL-2.0
// Where a service or a check of it is reached: address_mode, port label or number → host and port. Pure.

import type { AllocatedPortMapping, Allocation, NetworkResource } from '@serai/api';
import { AppError } from '#base';
import type { DriverNetwork } from '#drivers';
import { clusterAddressOf } from '#model';

/** The resolved host and port at which a job's service or its health check is reached. */
export interface ServiceAddress {
  readonly address: string;
  /** 0 if the service has no port. */
  readonly port: number;
}

/** The address mode, port label and networks from which a service's address is resolved. */
export interface AddressInput {
  /** auto, host, alloc, alloc_ipv6 or driver. Empty means host. */
  readonly mode: string;
  /** The service's explicit `address`, which wins in auto mode. */
  readonly address: string;
  readonly portLabel: string;
  readonly alloc: Allocation;
  /** The task that declares the service. Undefined for a group service. */
  readonly task: string | undefined;
  /** The task's driver network, if it has one. */
  readonly driverNetwork: DriverNetwork | null;
  /** The fallback address. */
  readonly nodeAddress: string;
}

/**
 * Resolves the host and port of a service or check from its address mode.
 * @throws AppError that names the invalid label or mode
 */
export function serviceAddress(input: AddressInput): ServiceAddress {
  // In cluster mode, a task listens on its allocation's address, whether or not its node publishes the port.
  const isOwn = ['', 'auto', 'host'].includes(input.mode) && clusterAddressOf(input.alloc) !== undefined;
  if (isOwn && !(input.mode === 'auto' && input.address !== ''))
    return allocAddress({ ...input, mode: 'alloc' });
  switch (input.mode) {
    case 'alloc':
    case 'alloc_ipv6':
      return allocAddress(input);
    case 'driver':
      return driverAddress(input);
    case 'auto':
      if (input.address !== '') return { ...hostAddress(input), address: input.address };
      return input.driverNetwork?.advertised ? driverAddress(input) : hostAddress(input);
    default:
      return hostAddress(input);
  }
}

/** Returns the container's own address and port. */
function driverAddress({ driverNetwork, portLabel, alloc, task }: AddressInput): ServiceAddress {
  if (!driverNetwork)
    throw new AppError(
      'invalid',
      'cannot use address_mode="driver": no driver network exists; use "host" or "auto"',
    );
  const { address, ports } = driverNetwork;
  if (portLabel === '') return { address, port: 0 };
  const mapped = ports[portLabel] ?? findPort(alloc, networksOf(alloc, task), portLabel)?.inside;
  return { address, port: mapped ?? portNumber(portLabel) };
}

function hostAddress({ portLabel, alloc, task, nodeAddress }: AddressInput): ServiceAddress {
  const networks = networksOf(alloc, task);
  const ip = networks.find((network) => network.IP !== '')?.IP ?? nodeAddress;
  if (portLabel === '') return { address: ip, port: 0 };
  const mapped = findPort(alloc, networks, portLabel);
  if (mapped) return { address: mapped.address === '' ? ip : mapped.address, port: mapped.port };
  return { address: ip, port: portNumber(portLabel) };
}

function allocAddress({ mode, portLabel, alloc, task }: AddressInput): ServiceAddress {
  const status = alloc.NetworkStatus;
  if (!status?.Address)
    throw new AppError('invalid', `cannot use address_mode="${mode}": no allocation network status reported`);
  const address = mode === 'alloc' ? status.Address : status.AddressIPv6;
  if (!address)
    throw new AppError(
      'invalid',
      `cannot use address_mode="${mode}": the allocation has no IPv6 address; set bridge_network_subnet_ipv6 on the client, or use a CNI network with IPv6`,
    );
  if (portLabel === '') return { address, port: 0 };
  const mapped = findPort(alloc, networksOf(alloc, task), portLabel);
  return { address, port: mapped ? mapped.inside : portNumber(portLabel) };
}

/** Returns the task's legacy network blocks, followed by the group's. */
function networksOf(alloc: Allocation, task: string | undefined): readonly NetworkResource[] {
  const resources = alloc.AllocatedResources;
  const own = task === undefined ? [] : (resources?.Tasks?.[task]?.Networks ?? []);
  return [...own, ...(resources?.Shared.Networks ?? [])];
}

interface FoundPort {
  readonly address: string;
  readonly port: number;
  /** The port on which the task itself listens. */
  readonly inside: number;
}

function findPort(
  alloc: Allocation,
  networks: readonly NetworkResource[],
  label: string,
): FoundPort | undefined {
  const isIt = ({ Label }: Pick<AllocatedPortMapping, 'Label'>): boolean => Label === label;
  const mapping = alloc.AllocatedResources?.Shared.Ports?.find(isIt);
  if (mapping)
    return {
      address: mapping.HostIP,
      port: mapping.Value,
      inside: mapping.To > 0 ? mapping.To : mapping.Value,
    };
  for (const network of networks) {
    const port = [...(network.ReservedPorts ?? []), ...(network.DynamicPorts ?? [])].find(isIt);
    if (port) return { address: network.IP, port: port.Value, inside: port.To > 0 ? port.To : port.Value };
  }
  return undefined;
}

function portNumber(label: string): number {
  const port = /^\d{1,5}$/.test(label) ? Number(label) : 0;
  if (port < 1 || port > 65_535)
    throw new AppError('invalid', `invalid port: ${JSON.stringify(label)}: port label not found`);
  return port;
}
