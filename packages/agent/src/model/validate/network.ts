// SPDX-License-Identifier: MPL-2.0
// Networks and ports of a group: modes, labels, and static ports that would clash on one node.

import type { NetworkResource, Port, TaskGroup } from '@serai/api';
import { type ErrorList, quote } from './error-list.ts';
import { isInterpolated } from './path.ts';

/** Highest port number in a job's network block. Higher ones are rejected. */
const maxPort = 65_535;
/** Maximum number of named networks, and of aliases, of a group in cluster mode. More are rejected. */
const maxClusterListLength = 32;
const dnsName =
  /^(?=.{1,253}$)[a-zA-Z0-9]([a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?(\.[a-zA-Z0-9]([a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?)*$/;

/** Whether a string is a valid DNS host name. */
export function isHostName(text: string): boolean {
  return dnsName.test(text);
}

/** Whether a string can name a group in the cluster network. As in Compose, it may have `_` and `-` anywhere. */
export const isClusterName = (text: string): boolean => isHostName(text.replace(/[_-]/g, 'x'));

/** Returns the port labels of a group's networks, to which services refer. */
export function portLabels(networks: readonly NetworkResource[] | null): Set<string> {
  const labels = new Set<string>();
  for (const network of networks ?? []) for (const port of portsOf(network)) labels.add(port.Label);
  return labels;
}

function portsOf(network: NetworkResource): readonly Port[] {
  return [...(network.ReservedPorts ?? []), ...(network.DynamicPorts ?? [])];
}

/** The owners of the port labels and static ports seen so far. */
interface Taken {
  readonly labels: Map<string, string>;
  readonly statics: Map<string, string>;
}

/** Validates a task group's `network` block, including its mode, port labels and static ports, adding to `errors`. */
export function validateGroupNetworks(errors: ErrorList, group: TaskGroup): void {
  errors.nest('Task group network validation failed', (inner) => {
    const networks = group.Networks ?? [];
    inner.addIf(networks.length > 1, `Task group can have one network block only; got ${networks.length}`);
    const taken: Taken = { labels: new Map(), statics: new Map() };
    for (const network of networks) {
      validateMode(inner, network);
      validateClusterSettings(inner, network);
      validatePorts(inner, network, { owner: 'taskgroup network', taken });
    }
    for (const task of group.Tasks ?? []) {
      for (const network of task.Resources?.Networks ?? [])
        validatePorts(inner, network, {
          owner: task.Name,
          taken: { labels: new Map(), statics: taken.statics },
        });
    }
  });
}

function validateMode(errors: ErrorList, network: NetworkResource): void {
  const known = ['none', 'bridge', 'host', 'cluster'].includes(network.Mode) || /^cni\/.+/.test(network.Mode);
  errors.addIf(
    !known && !isInterpolated(network.Mode),
    `Invalid network mode ${quote(network.Mode)}; must be none, bridge, host, cluster or cni/<name>`,
  );
  const hostname = network.Hostname ?? '';
  errors.addIf(
    hostname !== '' && !isInterpolated(hostname) && !isHostName(hostname),
    'Hostname is not a valid DNS name',
  );
  // Outside of host mode the port is published with a NAT rule, which would take over another allocation's traffic.
  for (const port of portsOf(network))
    errors.addIf(
      port.IgnoreCollision === true && network.Mode !== '' && network.Mode !== 'host',
      `Port ${quote(port.Label)} collision may not be ignored on non-host network mode ${quote(network.Mode)}`,
    );
  errors.addIf(network.Mode === 'none' && portsOf(network).length > 0, 'Network mode none cannot have ports');
}

function validateClusterSettings(
  errors: ErrorList,
  { Mode, Networks, Aliases, Internal }: NetworkResource,
): void {
  errors.addIf(
    Mode !== 'cluster' && Boolean(Networks?.length || Aliases?.length || Internal),
    'networks, aliases and internal need mode = "cluster"',
  );
  errors.addIf(
    Math.max(Networks?.length ?? 0, Aliases?.length ?? 0) > maxClusterListLength,
    `A group may have ${maxClusterListLength} networks and ${maxClusterListLength} aliases`,
  );
  for (const name of (Networks ?? []).slice(0, maxClusterListLength))
    errors.addIf(
      !/^[\w.-]{1,128}$/.test(name),
      `Invalid network name ${quote(name)}; use up to 128 letters, digits, "_", "." and "-"`,
    );
  for (const alias of (Aliases ?? []).slice(0, maxClusterListLength))
    errors.addIf(
      !isInterpolated(alias) && !isClusterName(alias),
      `Alias ${quote(alias)} is not a valid DNS name`,
    );
}

function validatePorts(
  errors: ErrorList,
  network: NetworkResource,
  where: { readonly owner: string; readonly taken: Taken },
): void {
  const { owner, taken } = where;
  for (const port of portsOf(network)) {
    if (port.Label === '') errors.add('Port label cannot be empty');
    if (port.Protocol && !['tcp', 'udp'].includes(port.Protocol))
      errors.add(`Port ${port.Label}: protocol must be tcp or udp; omit it for both`);
    else if (port.Protocol && !/^(bridge$|cluster$|cni\/)/.test(network.Mode))
      errors.add(`Port ${port.Label}: protocol needs the network mode bridge, cluster or cni/<name>`);
    const usedBy = taken.labels.get(port.Label);
    if (usedBy === undefined) taken.labels.set(port.Label, owner);
    else errors.add(`Port label ${port.Label} already in use by ${usedBy}`);
    errors.addIf(
      port.To > maxPort || port.To < -1,
      `Port ${port.Label} cannot be mapped to ${port.To}; must be -1 or 0 to ${maxPort}`,
    );
  }
  for (const port of network.ReservedPorts ?? []) {
    if (port.Value < 0 || port.Value > maxPort) {
      errors.add(`Port ${port.Label}: static port ${port.Value} must be between 0 and ${maxPort}`);
      continue;
    }
    if (port.Value === 0 || port.IgnoreCollision) continue;
    const key = `${port.HostNetwork}\n${port.Value}`;
    const usedBy = taken.statics.get(key);
    if (usedBy === undefined) taken.statics.set(key, `${owner}:${port.Label}`);
    else errors.add(`Static port ${port.Value} already reserved by ${usedBy}`);
  }
}
