// SPDX-License-Identifier: MPL-2.0
// Summarizes a node's task drivers and networking right after startup, when gaps are easiest to fix.

import { bridgeProblemAttribute, type Node, routes } from '@serai/api';
import { driverAdvice, isDriverUsable, knownDrivers } from '#model';
import type { Api } from '../connection/api.ts';
import { formatKeyValue } from '../output/ui.ts';

/**
 * Fetches a node and formats its available and missing drivers. Returns '' if there is no client or the request
 * fails.
 */
export async function fetchNodeCapabilitiesText(api: Api, nodeId: string): Promise<string> {
  if (nodeId === '') return '';
  const node = await api.client.value(routes.nodes.get, { params: { id: nodeId } }).catch(() => undefined);
  return node ? nodeCapabilitiesText(node) : '';
}

/** Formats a node's available task drivers, with advice on missing drivers and bridge networking. */
export function nodeCapabilitiesText({
  Name,
  Drivers,
  Attributes,
}: Pick<Node, 'Name' | 'Drivers' | 'Attributes'>): string {
  const node = { Name, Drivers };
  const names = [...new Set([...Object.keys(knownDrivers), ...Object.keys(Drivers ?? {})])];
  const found = names.filter((name) => isDriverUsable(name, node));
  const missing = Object.keys(knownDrivers).filter((name) => !found.includes(name));
  const bridge = Attributes?.[bridgeProblemAttribute];
  return formatKeyValue([
    ['Task drivers', found.length > 0 ? found.join(', ') : 'no driver yet'],
    ...missing.map((name) => [`No ${name}`, driverAdvice(name, [node])] as const),
    ...(bridge === undefined ? [] : [['No bridge networks', bridge] as const]),
  ]);
}
