// SPDX-License-Identifier: MPL-2.0
// Computed node classes: nodes of one class pass the same feasibility checks, except those on unique attributes.
// The scheduler checks one node per class, and a blocked evaluation waits for classes it could use.

import { createHash } from 'node:crypto';
import { type Node, seraiVersion } from '@serai/api';

/** Whether a node runs Nomad's client rather than Serai's, which sets `serai.version`. A missing node counts too. */
export const isNomadNode = (node: Pick<Node, 'Attributes'> | undefined): boolean =>
  seraiVersion(node) === undefined;

/** Prefix of node attributes and meta keys that are unique to a node, and so are left out of its computed class. */
export const uniquePrefix = 'unique.';

/** Whether a constraint target is unique to a node, so that it can't be evaluated once per computed class. */
export function isUniqueTarget(target: string): boolean {
  return (
    target.startsWith('${node.unique.') ||
    target.startsWith('${attr.unique.') ||
    target.startsWith('${meta.unique.')
  );
}

/**
 * Computes a node's `ComputedClass` as `v1:<number>`, which lets the scheduler check feasibility once for all
 * equivalent nodes. It hashes the datacenter, pool, class, non-unique attributes and meta, healthy drivers, host
 * volumes, host networks, network modes and devices.
 */
export function computeNodeClass(node: Node): string {
  const text = JSON.stringify([
    node.Datacenter,
    node.NodePool,
    node.NodeClass,
    sharedEntries(node.Attributes),
    sharedEntries(node.Meta),
    healthyDrivers(node),
    hostVolumes(node),
    Object.keys(node.HostNetworks ?? {}).sort(),
    networkModes(node),
    devices(node),
  ]);
  return `v1:${createHash('sha256').update(text).digest().readBigUInt64BE(0)}`;
}

function sharedEntries(map: Readonly<Record<string, string>> | null): [string, string][] {
  return Object.entries(map ?? {})
    .filter(([key]) => !key.startsWith(uniquePrefix))
    .sort(byKey);
}

function byKey(a: readonly [string, unknown], b: readonly [string, unknown]): number {
  return a[0] < b[0] ? -1 : a[0] > b[0] ? 1 : 0;
}

function healthyDrivers(node: Node): string[] {
  return Object.entries(node.Drivers ?? {})
    .filter(([, info]) => info.Detected && info.Healthy)
    .map(([name]) => name)
    .sort();
}

function hostVolumes(node: Node): [string, boolean][] {
  return Object.entries(node.HostVolumes ?? {})
    .map(([name, volume]): [string, boolean] => [name, volume.ReadOnly])
    .sort(byKey);
}

/** Modes and host network aliases, not addresses. */
function networkModes(node: Node): string[] {
  const seen = new Set<string>();
  for (const network of node.NodeResources?.NodeNetworks ?? []) {
    seen.add(network.Mode);
    for (const address of network.Addresses ?? []) seen.add(`${network.Mode}/${address.Alias}`);
  }
  for (const network of node.NodeResources?.Networks ?? []) seen.add(network.Mode);
  return [...seen].sort();
}

function devices(node: Node): unknown[] {
  return (node.NodeResources?.Devices ?? [])
    .map((device): [string, unknown] => [
      `${device.Vendor}/${device.Type}/${device.Name}`,
      Object.entries(device.Attributes ?? {}).sort(byKey),
    ])
    .sort(byKey);
}
