// SPDX-License-Identifier: MPL-2.0
// The agent probes from the host's network, so it applies an allocation's outbound rules to its checks itself.

import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import type { Allocation, Node } from '@serai/api';
import { AppError, joinHostPort } from '#base';
import type { DriverNetwork } from '#drivers';
import {
  allowEgressCommand,
  allowsEgress,
  type EgressTarget,
  findTaskGroup,
  hostPortsOf,
  placeOf,
  whyUnenforced,
} from '#model';
import type { AllocEgress } from '#network';
import type { PlannedCheck } from './planned-check.ts';

/** The outbound rules of the allocation that a check belongs to. */
export interface CheckEgress extends Pick<AllocEgress, 'rules' | 'places' | 'isOwn'> {
  readonly namespace: string;
  /** Returns the address to probe for a host port that is the allocation's own, and else undefined. */
  readonly ownAddress: (address: string, port: number) => Promise<string | undefined>;
}

interface CheckedAlloc {
  readonly alloc: () => Allocation;
  readonly node: () => Node;
  readonly startedMs: (task: string) => number | undefined;
}

interface CheckedNetworks {
  readonly egress: AllocEgress | undefined;
  readonly driverNetwork: (task: string) => DriverNetwork | string | undefined;
}

/** Returns the outbound rules for health checks. `ownAddress` returns what to probe for one of the allocation's host ports. */
export function checkEgress(
  served: CheckedAlloc,
  { egress, driverNetwork }: CheckedNetworks,
): CheckEgress | undefined {
  const alloc = served.alloc();
  const group = findTaskGroup(alloc.Job, alloc.TaskGroup);
  if (!egress || !group) return undefined;
  const isContainer = (address: string): boolean =>
    (group.Tasks ?? []).some(({ Name }) => {
      const network = driverNetwork(Name);
      return (
        typeof network === 'object' && [network.address, ...(network.link?.addresses ?? [])].includes(address)
      );
    });
  const isOwn = (address: string, port: number): boolean =>
    isContainer(address) || egress.isOwn(address, port);
  const ownAddress = async (address: string, port: number): Promise<string | undefined> => {
    // Checks start only once a group's ports are published.
    const given = hostPortsOf({ ...alloc, ClientStatus: 'running' }, (task) =>
      served.startedMs(task) === undefined ? undefined : {},
    ).find((each) => each.port === port && (each.address === address || egress.isLocal(address)));
    if (!given) return undefined;
    const isPublished = given.ownProtocols.includes('tcp');
    // Where the rules are not enforced, the task's listeners are unknown, and it can connect by itself.
    const isUnenforced = whyUnenforced(served.node(), group, Boolean(alloc.Job?.ConfinedAs)) !== undefined;
    if (isUnenforced || (isPublished && given.address === address)) return address;
    const holdsAllListeners = await egress.holdsPort(port);
    if (holdsAllListeners) return address;
    // Undefined means that nothing listens. On the node's other addresses, the port may belong to another process.
    return isPublished || holdsAllListeners === undefined ? given.address : undefined;
  };
  return { ...egress, isOwn, ownAddress, namespace: alloc.Namespace };
}

const targetOf = (address: string, port: number, { places }: CheckEgress): EgressTarget => ({
  address,
  port,
  place: placeOf(places(), address),
});

async function firstAllowed(
  addresses: readonly string[],
  port: number,
  egress: CheckEgress,
): Promise<string | undefined> {
  for (const address of addresses) {
    if (egress.isOwn(address, port) || allowsEgress(egress.rules, targetOf(address, port, egress)))
      return address;
    const own = await egress.ownAddress(address, port);
    if (own) return own;
  }
  return undefined;
}

/**
 * Returns a check whose address is one that the rules allow. A host name is replaced, so that it can't resolve to another
 * address for the probe.
 * @throws AppError `denied`
 */
export async function withAllowedTarget(planned: PlannedCheck, egress: CheckEgress): Promise<PlannedCheck> {
  const { address: host, port, check } = planned;
  const found = await lookup(host || '127.0.0.1', { all: true, order: 'ipv4first' });
  const addresses = found.map(({ address }) => address);
  const allowed = await firstAllowed(addresses, port, egress);
  if (!allowed) {
    const fix = addresses[0]
      ? ` An operator can allow it: ${allowEgressCommand(egress.namespace, targetOf(addresses[0], port, egress))}`
      : '';
    throw new AppError('denied', `the namespace's outbound rules deny ${joinHostPort(host, port)}.${fix}`);
  }
  if (allowed === (host || '127.0.0.1')) return planned;
  const hasHost = Object.keys(check.Header ?? {}).some((name) => name.toLowerCase() === 'host');
  const Header = hasHost
    ? check.Header
    : { ...check.Header, Host: [joinHostPort(host || '127.0.0.1', port)] };
  return {
    ...planned,
    address: allowed,
    check: { ...check, Header, TLSServerName: check.TLSServerName || (isIP(host) === 0 ? host : '') },
  };
}
