// SPDX-License-Identifier: MPL-2.0
// The ports of a job or an allocation that other machines can connect to.

import type { Allocation, Job, Port, TaskGroup } from '@serai/api';
import { isLoopbackHost } from '#base';
import { findTaskGroup } from './alloc.ts';
import { usesClusterNetwork } from './cluster-network.ts';
import { hostPortsOf } from './egress/host-ports.ts';

/** The key in the details of a task event that says that the host's firewall closes a published port. */
export const closedPortDetail = 'closed_port';

/** In cluster mode, a dynamic port is published only if it names its protocol. */
const isPublished = (dynamic: Port, group: TaskGroup): boolean =>
  !usesClusterNetwork(group) || Boolean(dynamic.Protocol);

/** Returns the ports of an allocation that other machines can connect to. */
export function reachablePortsOf(alloc: Allocation): ReturnType<typeof hostPortsOf> {
  const group = findTaskGroup(alloc.Job, alloc.TaskGroup);
  const unpublished = (group?.Networks ?? [])
    .flatMap(({ DynamicPorts }) => DynamicPorts ?? [])
    .flatMap((port) => (group && isPublished(port, group) ? [] : port.Label));
  return hostPortsOf(alloc).filter(
    ({ address, label }) => !isLoopbackHost(address) && !unpublished.includes(label),
  );
}

/** Returns the ports that a job's allocations occupy on their nodes' addresses, except loopback. A dynamic one has the value 0. */
export function jobHostPorts({ TaskGroups }: Job): Port[] {
  return (TaskGroups ?? []).flatMap((group) => {
    const networks = [group.Networks, ...(group.Tasks ?? []).map(({ Resources }) => Resources?.Networks)];
    return networks
      .flatMap((each) => each ?? [])
      .flatMap(({ ReservedPorts, DynamicPorts }) => [
        ...(ReservedPorts ?? []),
        ...(DynamicPorts ?? []).filter((port) => isPublished(port, group)),
      ])
      .filter(({ HostNetwork }) => HostNetwork !== 'loopback');
  });
}
