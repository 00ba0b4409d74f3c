// SPDX-License-Identifier: MPL-2.0
// Up to Serai 0.6.0, dynamic ports were open to everyone, and published ports bypassed the host's firewall.

import { isTerminal, jobHostPorts } from '#model';
import { openJobPorts } from '../operations/incoming.ts';
import type { Tx } from '../tx.ts';

/** Keeps the ports of all jobs open, also of those that don't run now. Nodes close others once the schema version is raised. */
export function keepPortsOpen(tx: Tx): void {
  // An allocation may still run an earlier version of its job.
  const running = tx.list('allocs').flatMap((alloc) => (alloc.Job && !isTerminal(alloc) ? [alloc.Job] : []));
  for (const job of new Set([...tx.jobs(), ...running]))
    openJobPorts(tx, { Namespace: job.Namespace, JobID: job.ParentID || job.ID }, jobHostPorts(job));
}
