// SPDX-License-Identifier: MPL-2.0
// The outbound rules of a namespace, what a node needs to enforce them, and the connections that they have denied.

import { bool, int, list, opt, ptr, type Static, str, struct, time } from '../schema.ts';

/** A destination that a namespace's tasks may connect to. */
export const EgressGrant = struct('EgressGrant', {
  /** An IP address, a network in CIDR notation, `private` or `nodes`. */
  To: str,
  /** TCP and UDP ports, such as `5432` or `8000-8100`. Empty for all traffic. */
  Ports: list(str),
});
export interface EgressGrant extends Static<typeof EgressGrant> {}

/** Where a namespace's tasks may connect, besides DNS, the ingress and their own namespace. */
export const NamespaceEgress = struct('NamespaceEgress', {
  /** Whether they reach public addresses. The default is true. */
  Internet: opt(ptr(bool)),
  Allow: list(EgressGrant),
  /** Whether only confined jobs obey the rules, instead of all jobs of the namespace. */
  ConfinedOnly: bool,
});
export interface NamespaceEgress extends Static<typeof NamespaceEgress> {}

/** The grants that open all private networks and the nodes. */
export const broadEgressGrants: readonly EgressGrant[] = [
  { To: 'private', Ports: null },
  { To: 'nodes', Ports: null },
];

/** Returns a namespace's outbound rules, or its default ones if it has no `egress` block. */
export const egressOf = (namespace: {
  readonly Name: string;
  readonly Egress?: NamespaceEgress | null;
}): NamespaceEgress =>
  namespace.Egress ?? { Allow: namespace.Name === 'default' ? broadEgressGrants : null, ConfinedOnly: true };

/** Formats a grant as `private`, `10.0.0.5:5432`, `nodes:80,8000-8100` or `[fd00::/8]:53`. */
export function formatEgressGrant({ To, Ports }: EgressGrant): string {
  if (!Ports?.length) return To;
  return `${To.includes(':') ? `[${To}]` : To}:${Ports.join(',')}`;
}

/** The inverse of `formatEgressGrant`. The servers validate the result. */
export function parseEgressGrant(text: string): EgressGrant {
  const [, bracketed, plain, ports] = /^(?:\[(.*)\]|([^:]*))(?::([^:]*))?$/.exec(text) ?? [];
  return { To: bracketed ?? plain ?? text, Ports: ports?.split(',') ?? null };
}

/** A namespace's outbound rules, as a node with its allocations gets them. */
export const EgressPolicy = struct('EgressPolicy', {
  Namespace: str,
  Egress: NamespaceEgress,
  /** The ports of nodes that lead to the namespace's allocations. `Protocol` is `tcp` or `udp`. */
  OwnPorts: list(struct('EgressPort', { Address: str, Protocol: str, Port: int })),
  /** The static ports of the namespace, and those that the node publishes for the cluster network. */
  StaticPorts: list(int),
});
export interface EgressPolicy extends Static<typeof EgressPolicy> {}

/** All that a node needs from the servers to enforce outbound rules. */
export const EgressView = struct('EgressView', {
  /** False until all servers are upgraded, since existing namespaces get their grants only then. */
  IsEnforced: bool,
  Policies: list(EgressPolicy),
  NodeAddresses: list(str),
  /** The ports that only agents connect to. */
  ServerPorts: list(int),
  Ingresses: list(struct('EgressIngress', { Address: str, Port: int })),
});
export interface EgressView extends Static<typeof EgressView> {}

/** A destination that the outbound rules have recently denied to a group. */
export const EgressDenial = struct('EgressDenial', {
  Namespace: str,
  JobID: str,
  Group: str,
  Address: str,
  Protocol: str,
  Port: int,
  /** What the address is: `metadata`, `node`, `task`, `reserved`, `private` or `internet`. */
  Place: str,
  /** The number of dropped packets. A connection attempt repeats its packet a few times. */
  Count: int,
  First: time,
  Last: time,
  /** The command that allows it. Only in responses to users. */
  Command: opt(str),
});
export interface EgressDenial extends Static<typeof EgressDenial> {}
