// SPDX-License-Identifier: MPL-2.0
// Decides which allocation gets a published port that two of them have during a handover. That follows from the view
// alone, so a restarted agent decides the same. The kernel keeps open TCP connections with the allocation that has them.

import type { HostFlows } from '../firewall/flows.ts';
import type { NetworkRecord } from '../network-record.ts';
import type { HostPort } from '../ports.ts';
import { ipv6Of } from './ipv6-ports.ts';
import type { NetworkView } from './view.ts';

type Publisher = Pick<NetworkRecord, 'allocId' | 'cluster' | 'ports'>;

/**
 * Returns the strength of an allocation's claim to its ports, and its age. One that serves comes first, then one that
 * should run. Of two such, the older keeps them: the servers stop it only once the other has proven healthy.
 */
function claimOf({ allocId, cluster }: Publisher, view: NetworkView): { strength: number; rank: number } {
  const endpoint = cluster && view.endpoint(cluster.namespace, cluster.address);
  if (endpoint?.AllocID !== allocId || endpoint.Rank === 0) return { strength: 0, rank: 0 };
  return { strength: endpoint.Ready?.length ? 2 : 1, rank: endpoint.Rank };
}

/** Returns the networks with a port to which another has a better claim, the best of them first. */
function yielding<T extends Publisher>(networks: readonly T[], view: NetworkView): T[] {
  const claims = networks
    .filter(({ cluster, ports }) => cluster && ports.length > 0)
    .map((network) => ({ network, claim: claimOf(network, view) }))
    .sort((a, b) => b.claim.strength - a.claim.strength || a.claim.rank - b.claim.rank);
  const taken = new Map<number, string[]>();
  const isTaken = ({ hostPort, hostAddress }: HostPort): boolean =>
    taken.get(hostPort)?.some((other) => other === hostAddress || other === '' || hostAddress === '') ===
    true;
  return claims.flatMap(({ network }) => {
    const yields = network.ports.some(isTaken);
    for (const { hostPort, hostAddress } of network.ports)
      taken.set(hostPort, [...(taken.get(hostPort) ?? []), hostAddress]);
    return yields ? [network] : [];
  });
}

/** Moves published ports between the allocations of a node. */
export class PortSwitch {
  readonly #flows: Pick<HostFlows, 'resetSenders'>;
  #yielding: readonly Publisher[] = [];
  /** The IDs of those allocations whose UDP senders have been moved. */
  #moved: readonly string[] = [];

  constructor(flows: Pick<HostFlows, 'resetSenders'>) {
    this.#flows = flows;
  }

  /** Returns the networks in the order of their rules, of which the first that matches a port applies. */
  order<T extends Publisher>(networks: readonly T[], view: NetworkView): T[] {
    const last = yielding(networks, view);
    this.#yielding = last;
    return [...networks.filter((each) => !last.includes(each)), ...last];
  }

  /** Moves UDP senders, whose flows never end by themselves. Call it once the rules are in that order. */
  async moveSenders(): Promise<void> {
    for (const { allocId, cluster } of this.#yielding) {
      if (!cluster || this.#moved.includes(allocId)) continue;
      await this.#flows.resetSenders(cluster.address);
      if (cluster.hasIpv6) await this.#flows.resetSenders(ipv6Of(cluster.address));
    }
    this.#moved = this.#yielding.map(({ allocId }) => allocId);
  }
}
