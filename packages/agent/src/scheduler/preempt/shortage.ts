// SPDX-License-Identifier: MPL-2.0
// What one node lacks for one more allocation of a group, and what each allocation there would give back.

import type { Allocation } from '@serai/api';
import { allocResourcesTotal } from '#model';
import { addressesOf, type FleetRow } from '../fleet/fleet.ts';
import { forEachPort, type PortUse } from '../fleet/port-use.ts';
import type { HostNetworkAsk } from '../place/ask.ts';
import type { GroupFit } from '../place/fit.ts';
import type { Proposal } from '../place/proposal.ts';

/** The resources that a node lacks for one more allocation, and how much preempting each allocation would free. */
export interface Shortage {
  /** cpu, memory, disk, cores, then dynamic ports of each host network that is asked for */
  readonly missing: readonly number[];
  /** ids of those that hold a static port that is asked for */
  readonly holders: ReadonlySet<string>;
  readonly givesOf: (alloc: Allocation) => readonly number[];
}

/**
 * Returns what a node lacks for one more allocation, or undefined if preemption can't help: the node reserves the port,
 * or lacks the network or a device.
 */
export function shortageOn(
  row: number,
  on: { readonly fit: GroupFit; readonly proposal: Proposal },
): Shortage | undefined {
  const { fit, proposal } = on;
  const { fleet } = proposal;
  const node = fleet.rows[row];
  if (!node) return undefined;
  // Allocations are never preempted for devices or node_max_allocs.
  if (!fit.devicesOn(row) || fit.isAtMaxAllocs(row)) return undefined;
  const ports = portShortage(row, node, on);
  if (!ports) return undefined;
  const cores = fit.ask.cores > 0 ? fit.ask.cores - proposal.freeCores(row).length : 0;
  return {
    missing: [
      (proposal.cpuUsed[row] ?? 0) + fit.cpuOn(row) - (fleet.cpuTotal[row] ?? 0),
      (proposal.memoryUsed[row] ?? 0) + fit.memory - (fleet.memoryTotal[row] ?? 0),
      (proposal.diskUsed[row] ?? 0) + fit.ask.total.diskMb - (fleet.diskTotal[row] ?? 0),
      cores,
      ...ports.networks.map((network) => network.missing),
    ],
    holders: ports.holders,
    givesOf: (alloc) => {
      const total = allocResourcesTotal(alloc);
      const amounts = [total.cpuShares, total.memoryMb, total.diskMb, total.cores.length];
      return ports.networks.length === 0
        ? amounts
        : [...amounts, ...dynamicGives(alloc, node, ports.networks)];
    },
  };
}

interface NetworkShortage {
  readonly address: string;
  readonly ask: HostNetworkAsk;
  readonly missing: number;
  readonly use: PortUse;
}

function portShortage(
  row: number,
  node: FleetRow,
  on: { readonly fit: GroupFit; readonly proposal: Proposal },
): { readonly networks: readonly NetworkShortage[]; readonly holders: ReadonlySet<string> } | undefined {
  const holders = new Set<string>();
  const networks: NetworkShortage[] = [];
  if (!on.fit.ask.hasPorts) return { networks, holders };
  const use = on.proposal.portsOf(row);
  if (!use) return undefined;
  for (const ask of on.fit.ask.hostNetworks) {
    const address = on.fit.addressOn(row, ask.hostNetwork);
    if (address === undefined) return undefined;
    for (const port of ask.reservedValues) {
      if (!use.isTaken(address, port)) continue;
      const holding = on.proposal.allocsOf(row).filter((alloc) => holdsPort(alloc, node, { address, port }));
      if (holding.length === 0) return undefined;
      for (const alloc of holding) holders.add(alloc.ID);
    }
    const missing = ask.dynamic === 0 ? 0 : ask.dynamic - use.freeDynamic(address, ask.reservedValues);
    networks.push({ address, ask, missing, use });
  }
  return { networks, holders };
}

function holdsPort(
  alloc: Allocation,
  node: FleetRow,
  wanted: { readonly address: string; readonly port: number },
): boolean {
  let holds = false;
  forEachPort(alloc, addressesOf(node), (address, port) => {
    if (address === wanted.address && port === wanted.port) holds = true;
  });
  return holds;
}

/** Counts the dynamic ports that evicting an allocation frees on each network, except those requested as static. */
function dynamicGives(alloc: Allocation, node: FleetRow, networks: readonly NetworkShortage[]): number[] {
  const gives = networks.map(() => 0);
  forEachPort(alloc, addressesOf(node), (address, port) => {
    for (const [i, network] of networks.entries()) {
      if (network.address !== address || !network.use.isDynamic(port)) continue;
      if (!network.ask.reservedValues.includes(port)) gives[i] = (gives[i] ?? 0) + 1;
    }
  });
  return gives;
}
