// SPDX-License-Identifier: MPL-2.0
// The addresses that artifact downloads may not contact. The fetcher uses the node's network even for a task that has
// none, and sends the job's headers.

import { readFileSync } from 'node:fs';
import { BlockList, isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { AppError, joinHostPort, metadataAddresses, shellQuote } from '#base';
import type { Confinement } from '../protocol.ts';

/** Loopback, unspecified and link-local addresses. */
const nodeNetworks = ['127.0.0.0/8', '0.0.0.0/8', '169.254.0.0/16', '::/127', 'fe80::/10'];
/** The ports of the ingress, which are the only ones that a confined job's download may use on a node. */
const ingressPorts = [80, 443];
/** The bridges of Docker and Podman, whose networks are not in the agent's configuration. */
const engineInterface = /^(docker\d+|br-[0-9a-f]{12}|(cni-)?podman\d+)$/;

/** Returns the error for an IP address and port that a download may not contact, or undefined. `what` names the source. */
export type AddressCheck = (address: string, port: number, what: string) => AppError | undefined;

function blockListOf(networks: readonly string[]): BlockList {
  const list = new BlockList();
  for (const [address = '', bits] of networks.map((network) => network.split('/'))) {
    const family = isIP(address) === 6 ? 'ipv6' : 'ipv4';
    if (bits === undefined) list.addAddress(address, family);
    else list.addSubnet(address, Number(bits), family);
  }
  return list;
}

function outboundError(confinement: Confinement | undefined, what: string, target: string): AppError {
  const command = `serai namespace egress -allow=${shellQuote(target)} ${confinement?.outbound?.namespace}`;
  return new AppError(
    'denied',
    `${what} is at ${target}, which the namespace's outbound rules deny. An operator can allow it: ${command}`,
  );
}

/** Creates the check for a download. A confined job's is also kept off the task networks and the nodes. */
export function addressCheck(
  confinement?: Confinement,
  metadata: readonly string[] = metadataAddresses,
): AddressCheck {
  const always = blockListOf(metadata);
  const isConfined = confinement !== undefined && !confinement.isOperators;
  const internal = blockListOf(isConfined ? [...nodeNetworks, ...confinement.taskNetworks] : []);
  const nodes = blockListOf(confinement?.nodeAddresses ?? []);
  const outbound = (confinement?.outbound?.rules ?? []).map((rule) => ({
    ...rule,
    list: blockListOf(rule.networks),
  }));
  const remedy =
    'use another address, or submit the job with the capability alloc-node-exec, as an operator\'s "serai job run" does';
  return (address, port, what) => {
    if (isIP(address) === 0) return undefined;
    const family = isIP(address) === 6 ? 'ipv6' : 'ipv4';
    if (always.check(address, family))
      return new AppError(
        'denied',
        `${what} is a cloud metadata service (${address}), which artifacts may not use`,
      );
    if (internal.check(address, family))
      return new AppError(
        'denied',
        `${what} is on the node's loopback, link-local or task network (${address}): ${remedy}`,
      );
    const isNode = nodes.check(address, family);
    if (isNode && ingressPorts.includes(port)) return undefined;
    if (!isNode || !isConfined) {
      const rule = outbound.find(
        ({ list, ports }) =>
          list.check(address, family) &&
          (ports?.some(([first, last]) => port >= first && port <= last) ?? true),
      );
      return rule?.isAllowed === false
        ? outboundError(confinement, what, joinHostPort(address, port))
        : undefined;
    }
    return new AppError(
      'denied',
      `${what} is port ${port} of a node (${address}), where artifacts may use only ports ${ingressPorts.join(' and ')}: publish it through the ingress, ${remedy}`,
    );
  };
}

/** Adds the addresses of this host's interfaces, and the networks of its Docker and Podman. */
export function withLocalAddresses({ taskNetworks, nodeAddresses, ...rest }: Confinement): Confinement {
  const own = Object.values(networkInterfaces()).flatMap((list) =>
    (list ?? []).map(({ address }) => address),
  );
  return {
    ...rest,
    taskNetworks: [...taskNetworks, ...findEngineNetworks()],
    nodeAddresses: [...nodeAddresses, ...own],
  };
}

/** Returns the networks of Docker and Podman on this host. Only the routes show a bridge without containers. */
export function findEngineNetworks(): string[] {
  const local = Object.entries(networkInterfaces())
    .filter(([name]) => engineInterface.test(name))
    .flatMap(([, addresses]) => (addresses ?? []).flatMap(({ cidr }) => cidr ?? []));
  return [...local, ...routedEngineNetworks(readFileSync('/proc/net/route', 'latin1'))];
}

/** Returns the IPv4 networks that the text of `/proc/net/route` routes through Docker's and Podman's bridges. */
export function routedEngineNetworks(table: string): string[] {
  return table.split('\n').flatMap((line) => {
    const [name = '', destination = '', , , , , , mask = ''] = line.split(/\s+/);
    const bits = Number.parseInt(mask, 16).toString(2).replaceAll('0', '').length;
    return engineInterface.test(name) && bits > 0
      ? `${Buffer.from(destination, 'hex').reverse().join('.')}/${bits}`
      : [];
  });
}
