// SPDX-License-Identifier: MPL-2.0
// Decides which nodes may serve the ingress. Pure.

import type { Node } from '@serai/api';
import type { ReasonCode } from '#base';
import { admitsEveryIngressNode, ingressNodeAttribute, ingressSettingsRow, type StateReader } from '#state';
import { serverIdOf } from './node-server.ts';

/** Returns why a node may not receive the ingress's routes and keys, or undefined if it may. */
export function ingressNodeDenial(
  state: StateReader,
  node: Node | undefined,
): { readonly text: string; readonly reason?: ReasonCode } | undefined {
  if (node?.Attributes?.[ingressNodeAttribute] !== 'true')
    return { text: 'the node has not registered as an ingress node' };
  const admitted = ingressSettingsRow(state).Settings.Nodes ?? [];
  // A server has the keys anyway.
  if (admitted.includes(node.ID) || serverIdOf(state, node) || admitsEveryIngressNode(state))
    return undefined;
  const text = `the node is not admitted as an ingress, which gets the keys of all sites: serai ingress configure -admit=${node.ID.slice(0, 8)}`;
  return { text, reason: 'ingress-node-excluded' };
}
