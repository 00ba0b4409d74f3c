// SPDX-License-Identifier: MPL-2.0
// The firewall policy of the allocation bridge, for one address family:
//
//   inbound               published ports, and established connections
//   outbound              anywhere, masqueraded as the host
//   between allocations   the ports that the target's group declares, or published ports
//   host loopback         nothing
//
// Operators' own rules in the chain NOMAD-ADMIN come first.

/** An IP address family. */
export type IpFamily = 'ipv4' | 'ipv6';

/** A host port that is forwarded to an allocation. */
export interface PublishedPort {
  readonly allocId: string;
  /** Empty for all host addresses. */
  readonly hostAddress: string;
  readonly hostPort: number;
  readonly address: string;
  readonly port: number;
  /** Absent for both TCP and UDP. */
  readonly protocol?: string;
}

/** An allocation's address and port that the bridge firewall lets other allocations reach directly. */
export interface OpenPort {
  readonly address: string;
  readonly port: number;
  /** Absent for both TCP and UDP. */
  readonly protocol?: string;
}

/** The traffic that the firewall must allow on the allocation bridge, for one address family. */
export interface BridgeTraffic {
  readonly family: IpFamily;
  /** Eight hex digits that distinguish this agent's rules from another's on the same host. */
  readonly owner: string;
  readonly bridge: string;
  readonly subnet: string;
  readonly published: readonly PublishedPort[];
  readonly open: readonly OpenPort[];
}

/** Returns the transport protocols for which a port is published: its own, or else TCP and UDP. */
export const protocolsOf = (protocol?: string): string[] => (protocol ? [protocol] : ['tcp', 'udp']);

/** The iptables chain for the operator's own rules. It has the same name as in Nomad. */
export const adminChain = 'NOMAD-ADMIN';
