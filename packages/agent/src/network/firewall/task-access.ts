// SPDX-License-Identifier: MPL-2.0
// The firewall policy for the node's own addresses, for one address family:
//
//   from tasks            the DNS proxy and the ports of allocations, in spite of a host firewall that denies by default
//   from other machines   published ports, from the networks of the allow list only, or else as the host's firewall decides;
//                         the backends of guarded ingress routes, from the allow list and the cluster's nodes only;
//                         dynamic ports, from those and from private networks only
//
// The operator's explicit rules come before the admission of tasks, so they can still deny a port.

import { cidrContains, parseCidr, parseIp } from '#base';
import type { IpFamily } from './bridge-traffic.ts';
import type { PortVerdict } from './port-verdict.ts';

/** A port of an allocation on one of the node's addresses, for both TCP and UDP. */
export interface NodePort {
  /** Empty for all of the node's addresses. */
  readonly hostAddress: string;
  readonly hostPort: number;
}

/** A published port, with what the host's firewall would do to its connections if they were not forwarded. */
export interface FilteredPort extends NodePort, PortVerdict {
  readonly protocol: string;
}

/** The private and link-local networks, and the range of carrier-grade NAT that VPNs such as Tailscale use. */
export const privateSources: Readonly<Record<IpFamily, readonly string[]>> = {
  ipv4: ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', '100.64.0.0/10', '169.254.0.0/16'],
  ipv6: ['fc00::/7', 'fe80::/10'],
};

const privateNetworks = Object.values(privateSources).flatMap((all) =>
  all.flatMap((each) => parseCidr(each) ?? []),
);

/** Whether an IP address is in one of those networks. */
export function isPrivateSource(address: string): boolean {
  const bytes = parseIp(address);
  return bytes !== undefined && privateNetworks.some((network) => cidrContains(network, bytes));
}

/** The cluster network's range, and the UDP port of its tunnel, or 0 on a node without peers. */
export interface ClusterUse {
  readonly range: string;
  readonly port: number;
  /** Whether an allocation has static ports over IPv6. */
  readonly hasIpv6: boolean;
}

/** Who may reach the ports of allocations on the node's addresses, for one address family. */
export interface TaskAccess {
  readonly family: IpFamily;
  /** The bridges through which tasks reach the node. A name may end in the wildcard `*`. */
  readonly interfaces: readonly string[];
  /** The bridges of Docker and Podman among them. */
  readonly engineInterfaces: readonly string[];
  /** The addresses on which the DNS proxy listens for containers. */
  readonly resolvers: readonly string[];
  /** The ports that processes on the host network listen on. */
  readonly ports: readonly NodePort[];
  /** The interfaces of the cluster network, whose own table filters their traffic, its range, and its UDP port or 0. */
  readonly cluster?: ClusterUse & { readonly interfaces: readonly string[] };
  /** The allow list, and the published ports that it protects. Absent if everybody may reach them. */
  readonly limit?: { readonly allowFrom: readonly string[]; readonly ports: readonly NodePort[] };
  /** The ports that are closed by default, and who may reach them all the same. */
  readonly guard?: {
    readonly allowFrom: readonly string[];
    /** The backend ports of ingress routes with a password or an allow list. */
    readonly ports: readonly NodePort[];
    /** Private networks may reach these too. */
    readonly dynamicPorts: readonly NodePort[];
    /** The published ports that the host's firewall restricts. */
    readonly filteredPorts: readonly FilteredPort[];
  };
}

/** The default bridges of Docker and Podman, which may not exist yet. */
const defaultEngineInterfaces = ['docker0', 'podman0'];

/** Returns the bridges of Docker's and Podman's networks, given the contents of /proc/net/dev. */
export function engineInterfaces(devices: string): string[] {
  const found = devices.match(/(?<=^ *)(br-[0-9a-f]{12}|(cni-)?podman\d+)(?=:)/gm) ?? [];
  return [...new Set([...defaultEngineInterfaces, ...found])].sort();
}
