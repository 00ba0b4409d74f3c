// SPDX-License-Identifier: MPL-2.0
// Up to Serai 0.6.0, any node that enabled the ingress got the sites' keys, unless an operator had listed the nodes.

import { admitsEveryIngressNode, ingressSettingsRow, updateIngressSettings } from '../operations/ingress.ts';
import type { Tx } from '../tx.ts';

/** Lists the nodes that serve the ingress now. Until all servers are upgraded, further ones may register. */
export function admitServingIngressNodes(tx: Tx): void {
  const Nodes = tx.byIndex('nodes', 'ingress', 'yes').map(({ ID }) => ID);
  if (Nodes.length === 0 || !admitsEveryIngressNode(tx)) return;
  updateIngressSettings(tx, { Settings: { ...ingressSettingsRow(tx).Settings, Nodes } });
}
