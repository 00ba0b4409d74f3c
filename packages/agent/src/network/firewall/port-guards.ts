// SPDX-License-Identifier: MPL-2.0
// Decides which of a node's ports are closed to the internet, and who may reach them all the same. Pure.

import type { IncomingRules } from '@serai/api';
import { type IpFamily, protocolsOf } from './bridge-traffic.ts';
import type { FirewallListing } from './host-firewall.ts';
import { portVerdicts } from './port-verdict.ts';
import { type FilteredPort, isPrivateSource, type NodePort, type TaskAccess } from './task-access.ts';

/** What decides who may reach the ports of a node's allocations. */
export interface GuardFacts {
  /** The addresses of the cluster's nodes. Empty until the servers have sent them, which Nomad's never do. */
  readonly nodes: readonly string[];
  /** Undefined until all servers are upgraded. Dynamic and published ports stay open that long. */
  readonly rules: IncomingRules | undefined;
  /** The value of `published_ports_allow_from`, unless it allows everybody. */
  readonly allowFrom: readonly string[] | undefined;
  /** Whether that key is set to all networks. */
  readonly opensPorts: boolean;
  readonly backends: readonly number[];
  readonly dynamic: readonly number[];
  readonly published: readonly (NodePort & { readonly protocol?: string })[];
}

/** Whether an address or network belongs to an address family. An empty one belongs to both. */
export const isOfFamily = (address: string, family: IpFamily): boolean =>
  address === '' || address.includes(':') === (family === 'ipv6');

/** Whether a node closes dynamic ports, and applies the host's firewall to published ones. */
export const closesPorts = ({ nodes, rules, opensPorts }: GuardFacts): boolean =>
  nodes.length > 0 && rules !== undefined && !opensPorts;

/** Whether that applies to a port, which an operator may have opened. */
export const isClosable = (port: number, facts: GuardFacts): boolean =>
  closesPorts(facts) && !facts.rules?.OpenPorts?.includes(port);

/** Returns the published ports that the host's firewall restricts, or none if an allow list (`allowFrom`) overrides it. */
export function filteredPorts(facts: GuardFacts, listing: FirewallListing, family: IpFamily): FilteredPort[] {
  const ports = facts.published.filter(
    ({ hostAddress, hostPort }) => isOfFamily(hostAddress, family) && isClosable(hostPort, facts),
  );
  if (ports.length === 0 || facts.allowFrom) return [];
  const verdictOf = portVerdicts(listing, family);
  return ports.flatMap(({ hostAddress, hostPort, protocol: only }) =>
    protocolsOf(only).flatMap((protocol) => {
      const verdict = verdictOf({ port: hostPort, protocol });
      return verdict ? { hostAddress, hostPort, protocol, ...verdict } : [];
    }),
  );
}

/** Returns the dynamic ports that only the cluster's nodes and private networks may reach. */
export const closedDynamicPorts = (facts: GuardFacts): number[] =>
  facts.dynamic.filter((port) => isClosable(port, facts));

/** Returns the task ports to restrict, and who may connect. Backends stay open until the nodes are known, for the ingress. */
export function portGuards(
  facts: GuardFacts,
  listing: FirewallListing | undefined,
  family: IpFamily,
): TaskAccess['guard'] {
  // A task may listen on all of the node's addresses.
  const everywhere = (hostPort: number): NodePort => ({ hostAddress: '', hostPort });
  const ports = facts.nodes.length > 0 ? facts.backends.map(everywhere) : [];
  const dynamicPorts = closedDynamicPorts(facts).map(everywhere);
  const filtered = listing ? filteredPorts(facts, listing, family) : [];
  if (ports.length + dynamicPorts.length + filtered.length === 0) return undefined;
  // Dynamic ports admit private networks anyway, which saves a rule for each node of most clusters.
  const nodes =
    ports.length + filtered.length > 0 ? facts.nodes : facts.nodes.filter((each) => !isPrivateSource(each));
  const allowFrom = [...nodes, ...(facts.allowFrom ?? [])].filter((each) => isOfFamily(each, family));
  return { allowFrom, ports, dynamicPorts, filteredPorts: filtered };
}
