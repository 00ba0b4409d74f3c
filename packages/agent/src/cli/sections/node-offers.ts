// SPDX-License-Identifier: MPL-2.0
// What a machine can run, and what it lacks: told right after the start, when it is easiest to change.

import { bridgeProblemAttribute, type Node, routes } from '@serai/api';
import { driverAdvice, isDriverUsable, knownDrivers } from '#model';
import type { Api } from '../connection/api.ts';
import { formatKeyValue } from '../output/ui.ts';

/** Nothing where the agent is no client, or does not answer any more. */
export async function nodeOffers(api: Api, nodeId: string): Promise<string> {
  if (nodeId === '') return '';
  const node = await api.client.value(routes.nodes.get, { params: { id: nodeId } }).catch(() => undefined);
  return node ? offersText(node) : '';
}

export function offersText({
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
    ['Tasks run by', found.length > 0 ? found.join(', ') : 'no driver yet'],
    ...missing.map((name) => [`No ${name}`, driverAdvice(name, [node])] as const),
    ...(bridge === undefined ? [] : [['No bridge networks', bridge] as const]),
  ]);
}
