// SPDX-License-Identifier: MPL-2.0
// State operations for service registrations, which last as long as their allocation runs. The client deregisters them
// before it stops a task. Any that remain are removed when the allocation ends or the node is lost.

import type { ServiceCheckState, ServiceRegistration } from '@serai/api';
import { AppError } from '#base';
import { equalObjects, isClientTerminal } from '#model';
import type { Tx } from '../tx.ts';
import { holdIngressPort } from './ingress.ts';
import { forgetLastInstancesOfAlloc, supersedeLastInstances } from './last-instances.ts';
import { storeServiceChecks } from './service-history.ts';

const indexFields: ReadonlySet<string> = new Set(['CreateIndex', 'ModifyIndex']);

/**
 * Creates or updates service registrations, skipping unchanged ones so that clients can retry. Those of terminal or
 * unknown allocations are ignored, so that a late message can't bring a service back.
 */
export function upsertServiceRegistrations(tx: Tx, registrations: readonly ServiceRegistration[]): void {
  for (const { Checks: checks, Status: _, ...registration } of registrations) {
    const alloc = tx.alloc(registration.AllocID);
    if (!alloc || isClientTerminal(alloc)) continue;
    const existing = tx.serviceRegistration(registration.ID);
    if (existing && existing.AllocID !== registration.AllocID)
      throw new AppError(
        'conflict',
        `service registration "${registration.ID}" belongs to another allocation`,
      );
    putChecks(tx, registration, checks ?? []);
    if (existing && equalObjects(existing, registration, indexFields)) continue;
    holdIngressPort(tx, registration, alloc);
    tx.put('services', {
      ...registration,
      CreateIndex: existing?.CreateIndex ?? tx.index,
      ModifyIndex: tx.index,
    });
  }
  for (const { ID } of registrations) supersedeLastInstances(tx, ID);
}

/** A restarted agent reports its checks as pending. They keep their last result, so that the instance keeps its traffic. */
function putChecks(tx: Tx, service: ServiceRegistration, reported: readonly ServiceCheckState[]): void {
  const { ID } = service;
  const known = tx.get('serviceChecks', ID)?.Checks ?? [];
  const Checks = reported.map(
    (check) => (check.Pending && !check.Starting && known.find((each) => each.ID === check.ID)) || check,
  );
  if (equalObjects(known, Checks)) return;
  if (Checks.length > 0) storeServiceChecks(tx, service, Checks);
  else tx.delete('serviceChecks', ID);
}

/** The namespace and ID that identify a service registration. */
interface ServiceRegistrationName {
  readonly namespace: string;
  readonly id: string;
}

/** Deletes a service registration and its checks. @throws AppError `not-found` */
export function deleteServiceRegistration(tx: Tx, { namespace, id }: ServiceRegistrationName): void {
  const existing = tx.serviceRegistration(id);
  if (!existing || existing.Namespace !== namespace)
    throw new AppError('not-found', 'service registration not found');
  removeOne(tx, id);
}

function removeOne(tx: Tx, id: string): void {
  tx.delete('services', id);
  tx.delete('serviceChecks', id);
}

/** Deletes all service registrations of a node and returns their number. */
export function deleteServicesOfNode(tx: Tx, nodeId: string): number {
  return deleteAll(tx, tx.servicesByNode(nodeId));
}

/** Deletes all service registrations of an allocation. */
export function deleteServicesOfAlloc(tx: Tx, allocId: string): void {
  deleteAll(tx, tx.servicesByAlloc(allocId));
  forgetLastInstancesOfAlloc(tx, allocId);
}

function deleteAll(tx: Tx, found: readonly ServiceRegistration[]): number {
  const ids = found.map((registration) => registration.ID);
  for (const id of ids) removeOne(tx, id);
  return ids.length;
}
