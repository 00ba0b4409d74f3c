// SPDX-License-Identifier: MPL-2.0
// What the network mode `cluster` means for a group, and the layout of the cluster network's addresses. Pure.

import {
  type AllocatedPortMapping,
  type Allocation,
  defaultNamedNetwork,
  type NetworkResource,
  type Node,
  type TaskGroup,
} from '@serai/api';
import { parseCidr, splitHostPort } from '#base';
import { isMiddlewareService } from './middleware-service.ts';

/** Whether a group uses the cluster network. */
export const usesClusterNetwork = (group: Pick<TaskGroup, 'Networks'> | undefined): boolean =>
  group?.Networks?.[0]?.Mode === 'cluster';

/** The ID of the condition of a node that can't tell its confined tasks from others with the same account. */
export const sharedAccountCondition = 'cluster-accounts';

/** Returns the named networks of a group in cluster mode. */
export function namedNetworksOf(group: Pick<TaskGroup, 'Networks'>): readonly string[] {
  const listed = group.Networks?.[0]?.Networks ?? [];
  return listed.length > 0 ? [...new Set(listed)] : [defaultNamedNetwork];
}

/** Returns the names of the services of a group and its tasks, and its aliases, as the job writes them. */
export function clusterNamesOf(group: TaskGroup): { services: string[]; aliases: readonly string[] } {
  const services = [group, ...(group.Tasks ?? [])].flatMap(({ Services }) => Services ?? []);
  return {
    services: services.filter((each) => !isMiddlewareService(each)).map(({ Name }) => Name),
    aliases: group.Networks?.[0]?.Aliases ?? [],
  };
}

/** Returns a group's aliases if the servers know them all, or undefined if a node must interpolate one. */
export function literalAliasesOf(group: TaskGroup): readonly string[] | undefined {
  const aliases = group.Networks?.[0]?.Aliases ?? [];
  return aliases.some((alias) => alias.includes('${')) ? undefined : aliases;
}

type PlacedAlloc = Pick<Allocation, 'Job' | 'TaskGroup' | 'NetworkStatus' | 'AllocatedResources'>;

/** Returns an allocation's address in the cluster network, or undefined if it has none. */
export function clusterAddressOf({ Job, TaskGroup: name, NetworkStatus }: PlacedAlloc): string | undefined {
  if (!NetworkStatus?.Address) return undefined;
  return usesClusterNetwork(Job?.TaskGroups?.find(({ Name }) => Name === name))
    ? NetworkStatus.Address
    : undefined;
}

/** Returns where others reach a port of an allocation: at its own address in cluster mode, and else on its node. */
export function reachablePort(alloc: PlacedAlloc, port: AllocatedPortMapping): AllocatedPortMapping {
  const address = clusterAddressOf(alloc);
  return address === undefined
    ? port
    : { ...port, HostIP: address, Value: port.To > 0 ? port.To : port.Value };
}

/** Returns the addresses that a node reports for its machine. They are not validated. */
export function hostAddressesOf({ HTTPAddr, Attributes, NodeResources }: Node): string[] {
  const all = [
    splitHostPort(HTTPAddr)?.host ?? '',
    Attributes?.['unique.network.ip-address'] ?? '',
    ...(NodeResources?.NodeNetworks ?? []).flatMap(({ Addresses }) =>
      (Addresses ?? []).map(({ Address }) => Address),
    ),
  ];
  return [...new Set(all)];
}

/** The number of addresses in a block, which is leased to one node. */
export const addressBlockSize = 64;

/** Converts an IPv4 address, or the first address of a network, to a number. */
export const ipv4Number = (text: string): number =>
  text.split('.').reduce((sum, part) => sum * 256 + Number.parseInt(part, 10), 0);

/** Formats a number as an IPv4 address. */
export const ipv4Text = (value: number): string =>
  [24, 16, 8, 0].map((bits) => (value >>> bits) & 255).join('.');

/** The addresses from `first` up to, but not including, `end`. */
export interface AddressSpan {
  readonly first: number;
  readonly end: number;
}

/** Returns the addresses of an IPv4 network or a single address. Anything else has none. */
export function addressSpan(network: string): AddressSpan {
  const cidr = parseCidr(network, { prefixOptional: true });
  if (cidr?.address.length !== 4) return { first: 0, end: 0 };
  const size = 2 ** (32 - cidr.prefix);
  const first = Math.floor(ipv4Number(network) / size) * size;
  return { first, end: first + size };
}

/** Returns the first of `networks` that shares an address with `range`. */
export function overlappingNetwork(range: string, networks: readonly string[]): string | undefined {
  const { first, end } = addressSpan(range);
  return networks.find((network) => {
    const other = addressSpan(network);
    return other.first < end && first < other.end;
  });
}

/** Divides the cluster network's range: its last eighth is for service addresses, and the rest for blocks. */
export function rangeLayout(range: string): { readonly blocks: AddressSpan; readonly services: AddressSpan } {
  const { first, end } = addressSpan(range);
  const border = end - (end - first) / 8;
  return { blocks: { first, end: border }, services: { first: border, end } };
}

/**
 * Returns a node's own addresses, which are in its first block. It connects to allocations from `node`. `link` is always
 * routed directly, so that a probe tests the direct path even while other traffic is relayed.
 */
export function nodeAddressesOf(blocks: readonly string[] | null): { node: string; link: string } {
  const first = ipv4Number(blocks?.[0] ?? '0');
  return { node: ipv4Text(first + 1), link: ipv4Text(first + 2) };
}

/** Returns the addresses of a block that allocations can get. */
export const allocAddressesOf = (block: string): string[] =>
  Array.from({ length: addressBlockSize - 4 }, (_, i) => ipv4Text(ipv4Number(block) + 3 + i));

/** Returns the ports that a group in the cluster network opens on its node. The others are only labels. */
export const publishedClusterPorts = ({
  ReservedPorts,
  DynamicPorts,
}: NetworkResource): NonNullable<NetworkResource['DynamicPorts']> => [
  ...(ReservedPorts ?? []),
  ...(DynamicPorts ?? []).filter(({ Protocol }) => Protocol),
];
