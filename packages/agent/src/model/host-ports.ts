// SPDX-License-Identifier: MPL-2.0
// The ports that an allocation occupies on its node's addresses.

import type { Allocation, TaskGroup } from '@serai/api';
import { isLoopbackHost } from '#base';
import { usesClusterNetwork } from './cluster-network.ts';

/** The key in the details of a task event that says that the host's firewall closes a published port. */
export const closedPortDetail = 'closed_port';

/** A port of an allocation that other machines can connect to. */
export interface AllocHostPort {
  readonly label: string;
  readonly port: number;
  readonly isDynamic: boolean;
}

/** Returns an allocation's ports on its node's addresses, except loopback. */
export function hostPortsOf(
  { AllocatedResources: resources }: Allocation,
  group: TaskGroup,
): AllocHostPort[] {
  const dynamic = (group.Networks ?? []).flatMap(({ DynamicPorts }) => DynamicPorts ?? []);
  const ofGroup = (resources?.Shared.Ports ?? []).flatMap(({ Label, Value, HostIP }) => {
    const declared = dynamic.find((port) => port.Label === Label);
    // In cluster mode, a dynamic port is published only if it names its protocol.
    if (isLoopbackHost(HostIP) || (declared && usesClusterNetwork(group) && !declared.Protocol)) return [];
    return { label: Label, port: Value, isDynamic: declared !== undefined };
  });
  const ofTasks = Object.values(resources?.Tasks ?? {})
    .flatMap(({ Networks }) => Networks ?? [])
    .filter(({ IP }) => !isLoopbackHost(IP))
    .flatMap(({ ReservedPorts, DynamicPorts }) => [
      ...(ReservedPorts ?? []).map(({ Label, Value }) => ({ label: Label, port: Value, isDynamic: false })),
      ...(DynamicPorts ?? []).map(({ Label, Value }) => ({ label: Label, port: Value, isDynamic: true })),
    ]);
  return [...ofGroup, ...ofTasks];
}
