// SPDX-License-Identifier: MPL-2.0
// The kinds of addresses that outbound rules tell apart. Pure.

import { cidrContains, metadataAddresses, parseCidr, parseIp, unmapIp } from '#base';

/** In the order in which they claim an address: a node's address is not `private`. */
export const egressPlaces = ['metadata', 'node', 'task', 'reserved', 'private', 'internet'] as const;
/** What an address is to the outbound rules. */
export type EgressPlace = (typeof egressPlaces)[number];
/** The networks of each place. */
export type EgressPlaces = Readonly<Record<EgressPlace, readonly string[]>>;

/** The node attribute that lists the public addresses of a machine's interfaces, separated by commas. */
export const publicAddressesAttribute = 'unique.network.public-addresses';

/** The node attributes with what else only a node knows about its rules, each separated by commas. */
export const localEgressAttributes = {
  tasks: 'unique.serai.egress.task_networks',
  addresses: 'unique.serai.egress.private_addresses',
  resolvers: 'unique.serai.egress.resolvers',
  localPorts: 'unique.serai.egress.local_ports',
} as const;

/** Returns the networks of each place, given the nodes' addresses and a node's networks for tasks. */
export const placesOf = (nodes: readonly string[], tasks: readonly string[]): EgressPlaces => ({
  metadata: metadataAddresses,
  node: ['127.0.0.0/8', '0.0.0.0', '::/127', ...nodes],
  task: tasks,
  // "This network", link-local, multicast and broadcast.
  reserved: ['0.0.0.0/8', '169.254.0.0/16', '224.0.0.0/3', 'fe80::/10', 'ff00::/8'],
  private: ['10.0.0.0/8', '100.64.0.0/10', '172.16.0.0/12', '192.168.0.0/16', 'fc00::/7', '64:ff9b:1::/48'],
  internet: ['0.0.0.0/0', '::/0'],
});

/** Whether a network or a single address contains an IP address. */
export function networkHas(network: string, address: string): boolean {
  const cidr = parseCidr(network, { prefixOptional: true });
  const ip = parseIp(address);
  return cidr !== undefined && ip !== undefined && cidrContains(cidr, unmapIp(ip));
}

/** Returns what an IP address is to the outbound rules. */
export const placeOf = (places: EgressPlaces, address: string): EgressPlace =>
  egressPlaces.find((place) => places[place].some((network) => networkHas(network, address))) ?? 'internet';
