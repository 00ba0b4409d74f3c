// SPDX-License-Identifier: MPL-2.0
// Network modes and host networks that a node offers.

import { bridgeProblemAttribute, clusterNetworkProblemAttribute, type Node, type Port } from '@serai/api';
import { isNomadNode } from '#model';
import { defaultHostNetwork } from '../fleet/port-use.ts';
import { type TargetContext, targetReader } from './target.ts';

/**
 * Whether a node supports a network mode. `host` and `none` always work, while `bridge` and `cni/<name>` must be
 * fingerprinted.
 */
export function hasNetworkMode(node: Node, mode: string): boolean {
  if (mode === '' || mode === 'host' || mode === 'none') return true;
  return (
    (node.NodeResources?.Networks ?? []).some((network) => network.Mode === mode) ||
    (node.NodeResources?.NodeNetworks ?? []).some((network) => network.Mode === mode)
  );
}

/** Returns why a node without the network mode `cluster` lacks it. */
export const clusterNetworkProblem = (node: Node): string =>
  node.Attributes?.[clusterNetworkProblemAttribute] ??
  (isNomadNode(node) ? 'it runs Nomad' : 'it has not reported that mode');

/**
 * Returns why a node lacks a network mode, with a fix if the node reports one, or undefined if it supports the mode.
 */
export function missingNetwork(node: Node, mode: string): string | undefined {
  if (hasNetworkMode(node, mode)) return undefined;
  if (mode === 'cluster') return `missing network cluster: ${clusterNetworkProblem(node)}`;
  const problem = mode === 'bridge' ? node.Attributes?.[bridgeProblemAttribute] : undefined;
  if (problem !== undefined) return `missing network bridge: ${problem}`;
  return mode === 'bridge' ? 'missing network' : `missing network ${mode}`;
}

/** Returns the name of the host network that a port is published on, resolved for this node. */
export function hostNetworkOf(port: Port, node: Node, context: TargetContext): string {
  if (port.HostNetwork === '' || port.HostNetwork === defaultHostNetwork) return defaultHostNetwork;
  return targetReader(port.HostNetwork, context)(node) ?? '';
}

/** Returns the filter reason if a node lacks the host network of one of the ports, otherwise undefined. */
export function missingHostNetwork(
  node: Node,
  ports: readonly Port[],
  context: TargetContext,
): string | undefined {
  for (const port of ports) {
    const name = hostNetworkOf(port, node, context);
    if (name === defaultHostNetwork) continue;
    const found = (node.NodeResources?.NodeNetworks ?? []).some((network) =>
      (network.Addresses ?? []).some((address) => address.Alias === name),
    );
    if (!found) return `missing host network ${JSON.stringify(name)} for port ${JSON.stringify(port.Label)}`;
  }
  return undefined;
}
