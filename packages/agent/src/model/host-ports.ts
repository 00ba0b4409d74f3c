// SPDX-License-Identifier: MPL-2.0
// The ports that an allocation occupies on its node's addresses.

import type { Allocation, Job, Port, TaskGroup } from '@serai/api';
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

/** In cluster mode, a dynamic port is published only if it names its protocol. */
const isPublished = (dynamic: Port, group: TaskGroup): boolean =>
  !usesClusterNetwork(group) || Boolean(dynamic.Protocol);

/** Returns an allocation's ports on its node's addresses, except loopback. */
export function hostPortsOf(
  { AllocatedResources: resources }: Allocation,
  group: TaskGroup,
): AllocHostPort[] {
  const dynamic = (group.Networks ?? []).flatMap(({ DynamicPorts }) => DynamicPorts ?? []);
  const ofGroup = (resources?.Shared.Ports ?? []).flatMap(({ Label, Value, HostIP }) => {
    const declared = dynamic.find((port) => port.Label === Label);
    if (isLoopbackHost(HostIP) || (declared && !isPublished(declared, group))) return [];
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

/** Returns the labels of the ports that a job's allocations occupy on their nodes' addresses, except loopback. */
export function hostPortLabels({ TaskGroups }: Job): string[] {
  return (TaskGroups ?? []).flatMap((group) => {
    const networks = [group.Networks, ...(group.Tasks ?? []).map(({ Resources }) => Resources?.Networks)];
    return networks
      .flatMap((each) => each ?? [])
      .flatMap(({ ReservedPorts, DynamicPorts }) => [
        ...(ReservedPorts ?? []),
        ...(DynamicPorts ?? []).filter((port) => isPublished(port, group)),
      ])
      .flatMap(({ Label, HostNetwork }) => (HostNetwork === 'loopback' ? [] : Label));
  });
}
