// SPDX-License-Identifier: MPL-2.0
// Finds the parts of a job that would use the host's network although no `network` block asks for it.

import type { Service, ServiceCheck, Task, TaskGroup } from '@serai/api';
import { usesClusterNetwork } from '../cluster-network.ts';
import { quote } from './error-list.ts';
import { isInterpolated } from './path.ts';

/**
 * Finds the tasks and checks of a group that could use the host's network without a `network` block asking for it, for
 * namespaces that forbid host networking. Returns a message with the cause and fix for each, which suggests `allowedMode`.
 */
export function hostNetworkUses(group: TaskGroup, allowedMode: string | undefined): string[] {
  const tasks = group.Tasks ?? [];
  return [
    ...tasks.flatMap((task) => taskUse(group, task, allowedMode) ?? []),
    ...checkUses(group.Services, ownPorts(group), group),
    ...tasks.flatMap((task) => checkUses(task.Services, ownPorts(group, task), group)),
  ];
}

function taskUse(group: TaskGroup, task: Task, allowedMode: string | undefined): string | undefined {
  const name = `task ${quote(task.Name)}`;
  const example = allowedMode ? `, such as network { mode = ${quote(allowedMode)} }` : '';
  const fix = `add a network block with an allowed mode to the group${example}`;
  // The mode of a group's block is checked by itself. A task's own block never creates a network.
  const hasNetwork = (group.Networks ?? []).length > 0;
  if (task.Driver !== 'docker' && task.Driver !== 'podman')
    return hasNetwork ? undefined : `${name} would run on it; ${fix}`;
  const config = task.Config ?? {};
  const mode = config['network_mode'] ?? '';
  if (mode === 'host') return `${name} has network_mode = "host"; remove it`;
  // In a group's network, the driver rejects every other network_mode.
  if (hasNetwork) return undefined;
  // Podman's `task:<name>` joins another container of the group, which is checked by itself.
  const plainName = task.Driver === 'podman' ? /^(task:)?[\w.-]*$/ : /^[\w.-]*$/;
  const isPlainName = typeof mode === 'string' && plainName.test(mode);
  if (isPlainName && !Object.keys(config).some(isInterpolated)) return undefined;
  return `the network_mode of ${name} could resolve to it; write a network's name without variables, or ${fix}`;
}

/** Labels of the ports that lead to the allocation. A task's static port is left out: another process may hold it. */
function ownPorts(group: TaskGroup, task?: Task): string[] {
  return [
    ...(group.Networks ?? []).flatMap((each) => [
      ...(each.ReservedPorts ?? []),
      ...(each.DynamicPorts ?? []),
    ]),
    ...(task?.Resources?.Networks ?? []).flatMap((each) => each.DynamicPorts ?? []),
  ].map((port) => port.Label);
}

function checkUses(
  services: readonly Service[] | null,
  ports: readonly string[],
  group: TaskGroup,
): string[] {
  return (services ?? []).flatMap((service) =>
    (service.Checks ?? []).flatMap((check) => {
      // In cluster mode, a check without an address of its own probes the allocation.
      if (usesClusterNetwork(group) && service.Address === '') return [];
      const use = checkUse(service, check, ports);
      return use === undefined ? [] : `a check of service ${quote(service.Name)} ${use}`;
    }),
  );
}

/** The client probes from the host's network, so a check must not choose its target freely. */
function checkUse(service: Service, check: ServiceCheck, ports: readonly string[]): string | undefined {
  if (check.Type === 'script' || ['alloc', 'alloc_ipv6', 'driver'].includes(check.AddressMode))
    return undefined;
  const fix = 'set address_mode = "alloc" in the check';
  if (check.AddressMode === '' && service.Address !== '')
    return `would probe the address ${quote(service.Address)} from it; remove the service's address, or ${fix}`;
  const port = check.PortLabel || service.PortLabel;
  if (ports.includes(port) && !isInterpolated(port)) return undefined;
  return `would probe port ${quote(port)} of the host; use a port label of the group's network block, or ${fix}`;
}
