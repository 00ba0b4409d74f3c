// SPDX-License-Identifier: MPL-2.0
// Judges an allocation's connection to something outside the cluster network, as its node's rules do. Pure.

import { isIP } from 'node:net';
import type { NetworkEndpoint, Node } from '@serai/api';
import { findTaskGroup, overlappingNetwork } from '#model';
import { isAddressInUse, machineAddresses, type StateReader } from '#state';
import { entriesOf, peerOf } from './entries.ts';

/** An address or name outside the cluster network's range. */
export interface OutsideTarget {
  readonly host: string;
  readonly port: number | undefined;
}

type Verdict = readonly [isAllowed: boolean, reason: string];

/** Returns whether an allocation's node lets it connect to a target outside the cluster network, and why. */
export function judgeOutside(state: StateReader, source: NetworkEndpoint, target: OutsideTarget): Verdict {
  const { host } = target;
  const isIn = (network: string): boolean => overlappingNetwork(network, [host]) !== undefined;
  const alloc = state.alloc(source.AllocID);
  const own = state.node(source.NodeID);
  if (['localhost', '::1'].includes(host) || isIn('127.0.0.0/8'))
    return [true, `${host} is the allocation's own loopback, not its node's`];
  if (isIP(host) === 6) return [false, `${host} is an IPv6 address: tasks in cluster mode connect over IPv4`];
  if (alloc && findTaskGroup(alloc.Job, alloc.TaskGroup)?.Networks?.[0]?.Internal)
    return [false, `${host} is outside the cluster network, and the group has internal = true`];
  if (isIn('169.254.0.0/16')) return [false, `${host} is a link-local address, which tasks may not reach`];
  const hasHost = (node: Node): boolean =>
    peerOf(state, node.ID) !== undefined && machineAddresses(state, node).includes(host);
  if (own && (hasHost(own) || [...state.nodes()].some(hasHost)))
    return judgeNodePort(state, { source, own, isOwn: hasHost(own) }, target);
  return [true, `${host} is outside the cluster network, and the node forwards connections to it`];
}

function judgeNodePort(
  state: StateReader,
  { source, own, isOwn }: { readonly source: NetworkEndpoint; readonly own: Node; readonly isOwn: boolean },
  { host, port }: OutsideTarget,
): Verdict {
  const { MinDynamicPort: first = 0, MaxDynamicPort: last = 0 } = own.NodeResources ?? {};
  const rule = `tasks reach a node on all ports but ${first} to ${last}`;
  if (port === undefined || port < first || port > last)
    return [true, `${host} is a node's address: ${rule}`];
  const isService = entriesOf(state, source.Namespace).some(
    ({ HostPort }) => HostPort?.Address === host && HostPort.Port === port,
  );
  if (isService) return [true, `${host}:${port} belongs to a service of namespace "${source.Namespace}"`];
  if (isOwn && staticPortsOn(state, own.ID).includes(port))
    return [true, `${host}:${port} is a static port of the allocation's own node`];
  return [
    false,
    `${host}:${port} is a node's dynamic port that no service of namespace "${source.Namespace}" has: ${rule}`,
  ];
}

function staticPortsOn(state: StateReader, nodeId: string): number[] {
  return state.byIndex('networkAddresses', 'node', nodeId).flatMap((row) => {
    const alloc = isAddressInUse(state, row) ? state.alloc(row.AllocID) : undefined;
    const group = alloc && findTaskGroup(alloc.Job, alloc.TaskGroup);
    return (group?.Networks?.[0]?.ReservedPorts ?? []).map(({ Value }) => Value);
  });
}
