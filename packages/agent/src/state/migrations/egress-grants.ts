// SPDX-License-Identifier: MPL-2.0
// Up to Serai 0.6.0, confined tasks reached private networks and the nodes.

import { broadEgressGrants } from '@serai/api';
import type { Tx } from '../tx.ts';

/**
 * Lets the namespaces with confined jobs keep reaching private networks and the nodes. The previous release would drop the
 * grants, so this waits until all servers are upgraded. Nodes enforce no rules before that.
 */
export function grantEgressInUse(tx: Tx): void {
  const using = new Set<string>();
  for (const { Job } of tx.list('jobVersions')) if (Job.ConfinedAs) using.add(Job.Namespace);
  // It has these grants by default.
  using.delete('default');
  for (const name of using) {
    const row = tx.namespace(name);
    const Egress = { Allow: broadEgressGrants, ConfinedOnly: true };
    if (row && !row.Egress) tx.put('namespaces', { ...row, Egress, ModifyIndex: tx.index });
  }
}
