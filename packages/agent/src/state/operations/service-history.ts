// SPDX-License-Identifier: MPL-2.0
// Stores an instance's check results with what only their changes show: when it stopped serving, and whether it took a
// role over.

import type { ServiceCheckState, ServiceRegistration } from '@serai/api';
import { checkReadiness, hasRoleCheck, isAgentSilent, isServing, readinessOf } from '#model';
import type { Tx } from '../tx.ts';

/** Number of an instance's latest check failures whose times are stored. */
export const rememberedFailures = 3;

/** How long after the new holder of a role the old one may notice its loss, in milliseconds. */
export const roleOverlapMs = 30_000;
/** How long an agent may have been dead when its node is marked down, in milliseconds. */
const unnoticedMs = 150_000;

const sinceMs = (checks: readonly ServiceCheckState[]): number =>
  Math.max(...checks.map(({ Since = '' }) => Date.parse(Since) || 0));

/** Stores the changed check results of a service instance. */
export function storeServiceChecks(
  tx: Tx,
  service: ServiceRegistration,
  Checks: readonly ServiceCheckState[],
): void {
  const before = tx.get('serviceChecks', service.ID);
  const [was, is] = [before && readinessOf(before), readinessOf({ Checks })];
  const row = { ...before, ID: service.ID, Checks };
  if (was && isServing(was) && !isServing(is)) {
    row.ServedUntilMs = Date.parse(Checks.find((check) => checkReadiness(check) === is)?.Since ?? '') || 0;
    if (hasRoleCheck(Checks) && noteSharing(tx, service, row.ServedUntilMs)) row.Shared = true;
    if (is === 'failing')
      row.FailuresMs = [...(row.FailuresMs ?? []), row.ServedUntilMs].slice(-rememberedFailures);
  }
  const isPromoted = was === 'standby' && isServing(is);
  if (isPromoted) row.PromotedMs = sinceMs(Checks);
  if (hasRoleCheck(Checks))
    row.TookOver =
      isServing(is) && !row.Shared && !sharesRole(tx, service) && (isPromoted || row.TookOver === true);
  if (isPromoted && row.TookOver) demoteStaleHolders(tx, service);
  tx.put('serviceChecks', row);
}

/** Marks the instances that have served beside one for longer than a handover takes. Returns whether there are any. */
function noteSharing(tx: Tx, { ID, Namespace, ServiceName }: ServiceRegistration, untilMs: number): boolean {
  const lasting = tx
    .servicesByName(Namespace, ServiceName)
    .flatMap((each) => tx.get('serviceChecks', each.ID) ?? [])
    .filter((row) => isServing(readinessOf(row)) && sinceMs(row.Checks) < untilMs - roleOverlapMs);
  if (lasting.length < 2 || !lasting.some((row) => row.ID === ID)) return false;
  for (const row of lasting) if (!row.Shared) tx.put('serviceChecks', { ...row, Shared: true });
  return true;
}

/**
 * Completes the takeovers from a node that has just been lost. Until then its results looked fresh, so the new holder of
 * a role seemed to share it.
 */
export function settleRolesOf(tx: Tx, nodeId: string): void {
  const lostMs = (tx.node(nodeId)?.StatusUpdatedAt ?? 0) * 1_000;
  for (const lost of tx.servicesByNode(nodeId)) {
    if (!hasRoleCheck(tx.get('serviceChecks', lost.ID)?.Checks ?? [])) continue;
    for (const other of tx.servicesByName(lost.Namespace, lost.ServiceName)) {
      const row = isAgentSilent(tx.node(other.NodeID)) ? undefined : tx.get('serviceChecks', other.ID);
      if (!row?.PromotedMs || row.PromotedMs < lostMs - unnoticedMs || row.Shared) continue;
      if (!isServing(readinessOf(row)) || sharesRole(tx, other)) continue;
      tx.put('serviceChecks', { ...row, TookOver: true });
      demoteStaleHolders(tx, other);
    }
  }
}

/** Puts the instances on standby whose agents can't report that they lost a role. Their next real result counts again. */
function demoteStaleHolders(tx: Tx, { Namespace, ServiceName }: ServiceRegistration): void {
  const Output = "Another instance took over while this one's agent was not responding";
  for (const { ID, NodeID } of tx.servicesByName(Namespace, ServiceName)) {
    const row = isAgentSilent(tx.node(NodeID)) ? tx.get('serviceChecks', ID) : undefined;
    if (!row || !isServing(readinessOf(row))) continue;
    const Checks = row.Checks.map((check) =>
      check.Readiness ? { ...check, Status: 'critical', Output } : check,
    );
    tx.put('serviceChecks', { ...row, Checks, TookOver: false });
  }
}

/** Whether another instance of the service is known to serve too. That one then no longer counts as the only holder. */
function sharesRole(tx: Tx, { ID, Namespace, ServiceName }: ServiceRegistration): boolean {
  for (const other of tx.servicesByName(Namespace, ServiceName)) {
    const row = other.ID === ID ? undefined : tx.get('serviceChecks', other.ID);
    if (!row || !isServing(readinessOf(row)) || isAgentSilent(tx.node(other.NodeID))) continue;
    if (row.TookOver) tx.put('serviceChecks', { ...row, TookOver: false });
    return true;
  }
  return false;
}
