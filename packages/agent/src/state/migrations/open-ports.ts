// SPDX-License-Identifier: MPL-2.0
// Up to Serai 0.6.0, dynamic ports were open to everyone, and published ports bypassed the host's firewall.

import { openPortLabels, portsInUse, setOpenPorts } from '../operations/incoming.ts';
import type { Tx } from '../tx.ts';

/** Keeps the ports that are in use open. Nodes close the others once the schema version is raised. */
export function keepPortsOpen(tx: Tx): void {
  for (const alloc of [...tx.list('allocs')]) {
    const { job, ports } = portsInUse(alloc);
    const open = openPortLabels(tx, job);
    const missing = ports.map(({ label }) => label).filter((label) => !open.includes(label));
    if (missing.length > 0) setOpenPorts(tx, job, [...open, ...missing]);
  }
}
