// SPDX-License-Identifier: MPL-2.0
// Summarizes a node's task drivers and networking right after startup, when gaps are easiest to fix.

import { bridgeProblemAttribute, routes } from '@serai/api';
import { driverAdvice, isDriverUsable, knownDrivers } from '#model';
import type { Api } from '../connection/api.ts';

/**
 * Returns rows with a node's task drivers, and with what it lacks for Compose projects. A job that needs another driver
 * gets its advice when it is submitted. There are no rows if there is no client or the request fails.
 */
export async function nodeCapabilityRows(api: Api, nodeId: string): Promise<(readonly [string, string])[]> {
  if (nodeId === '') return [];
  const node = await api.client.value(routes.nodes.get, { params: { id: nodeId } }).catch(() => undefined);
  if (!node) return [];
  const names = new Set([...Object.keys(knownDrivers), ...Object.keys(node.Drivers ?? {})]);
  const found = [...names].filter((name) => isDriverUsable(name, { Drivers: node.Drivers }));
  const bridge = node.Attributes?.[bridgeProblemAttribute];
  return [
    ['Task drivers', found.length > 0 ? found.join(', ') : 'no driver yet'],
    ...(found.includes('docker') ? [] : [['No docker', driverAdvice('docker', [node])] as const]),
    ...(bridge === undefined ? [] : [['No bridge networks', bridge] as const]),
  ];
}
