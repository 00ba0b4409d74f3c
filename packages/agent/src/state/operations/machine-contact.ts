// SPDX-License-Identifier: MPL-2.0
// How operators reach the machines.

import type { MachineContactRow } from '../tables/machine-rows.ts';
import type { Tx } from '../tx.ts';

/** Maximum number of machines whose SSH destinations are kept. Beyond it, the oldest is forgotten. */
const maxMachineContacts = 20_000;

/** Changes some of what is known about the machine with this server ID, or else node ID. */
export function updateMachineContact(tx: Tx, ID: string, change: Partial<MachineContactRow>): void {
  const old = tx.get('machineContacts', ID);
  if (!old && tx.count('machineContacts') >= maxMachineContacts) {
    const [oldest] = [...tx.list('machineContacts')].sort((a, b) => a.ModifyIndex - b.ModifyIndex);
    if (oldest) tx.delete('machineContacts', oldest.ID);
  }
  const unknown = { Name: '', NodeID: '', ServerID: '', Destination: '', OperatorHost: '', Hosts: [] };
  tx.put('machineContacts', {
    ...unknown,
    CreateIndex: tx.index,
    ...old,
    ...change,
    ID,
    ModifyIndex: tx.index,
  });
}
