// SPDX-License-Identifier: MPL-2.0
// Stores an instance's check results with what only their changes show: when it stopped serving, and whether it took a
// role over.

import type { ServiceCheckState, ServiceRegistration } from '@serai/api';
import { checkReadiness, claimsPrimary, isAgentSilent, isServing, readinessOf, withoutRole } from '#model';
import type { StateReader } from '../reader.ts';
import type { Tx } from '../tx.ts';

/** Number of an instance's latest check failures whose times are stored. */
export const rememberedFailures = 3;

const sinceMs = (checks: readonly ServiceCheckState[]): number =>
  Math.max(...checks.map(({ Since = '' }) => Date.parse(Since) || 0));

/** Stores the changed check results of a service instance. */
export function storeServiceChecks(
  tx: Tx,
  service: ServiceRegistration,
  Checks: readonly ServiceCheckState[],
): void {
  const before = tx.get('serviceChecks', service.ID);
  const was = before && readinessOf(before);
  const is = readinessOf({ Checks });
  const row = { ...before, ID: service.ID, Checks };
  if (was && isServing(was) && !isServing(is)) {
    row.ServedUntilMs = Date.parse(Checks.find((check) => checkReadiness(check) === is)?.Since ?? '') || 0;
    if (is === 'failing')
      row.FailuresMs = [...(row.FailuresMs ?? []), row.ServedUntilMs].slice(-rememberedFailures);
  }
  if (was === 'standby' && claimsPrimary(Checks)) {
    const rivals = otherPrimaries(tx, service);
    // The nodes' clocks may differ.
    row.PromotedMs = Math.max(sinceMs(Checks), ...rivals.map((rival) => (rival.row.PromotedMs ?? 0) + 1));
    for (const rival of rivals) if (rival.isStale) demote(tx, rival.row.ID);
  }
  tx.put('serviceChecks', row);
}

/** Returns the other instances of a job's service whose last results say that they are its primary. */
function otherPrimaries(state: StateReader, { ID, Namespace, JobID, ServiceName }: ServiceRegistration) {
  return state.servicesByName(Namespace, ServiceName).flatMap((other) => {
    const row = other.ID !== ID && other.JobID === JobID && state.get('serviceChecks', other.ID);
    return row && claimsPrimary(row.Checks) ? { row, isStale: isAgentSilent(state.node(other.NodeID)) } : [];
  });
}

/** Whether another instance has become the primary after this one. A dead machine's results look fresh for a while. */
export function hasNewerPrimary(state: StateReader, service: ServiceRegistration): boolean {
  const ownMs = state.get('serviceChecks', service.ID)?.PromotedMs ?? 0;
  return otherPrimaries(state, service).some(({ row, isStale }) => !isStale && (row.PromotedMs ?? 0) > ownMs);
}

/** Puts the primaries of a node that has just been lost on standby, if they have a successor. */
export function settleRolesOf(tx: Tx, nodeId: string): void {
  for (const lost of tx.servicesByNode(nodeId)) {
    const wasPrimary = claimsPrimary(tx.get('serviceChecks', lost.ID)?.Checks ?? []);
    if (wasPrimary && otherPrimaries(tx, lost).some(({ isStale }) => !isStale)) demote(tx, lost.ID);
  }
}

/** Puts an instance on standby whose agent can't report that it lost its role. Its next real result counts again. */
function demote(tx: Tx, id: string): void {
  const row = tx.get('serviceChecks', id);
  if (row) tx.put('serviceChecks', { ...row, Checks: withoutRole(row.Checks) });
}
