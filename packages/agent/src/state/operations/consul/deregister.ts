// SPDX-License-Identifier: MPL-2.0
// Deregisters nodes, services and checks from the catalog. Removing something that does not exist succeeds.

import { catalogKey, catalogNodeKey } from '../../tables/keys.ts';
import type { Tx } from '../../tx.ts';
import { touchService, touchServicesOf } from './service-index.ts';
import { endSessionsOf } from './session.ts';

/** Removes a health check from the Consul catalog, and invalidates the Consul sessions that depend on it. */
export function removeCheck(
  tx: Tx,
  of: { readonly node: string; readonly check: string },
  nowMs: number,
): void {
  const key = catalogKey(of.node, of.check);
  const existing = tx.get('catalogChecks', key);
  if (!existing) return;
  tx.delete('catalogChecks', key);
  if (existing.ServiceName === '') touchServicesOf(tx, of.node);
  else touchService(tx, existing.ServiceName);
  endSessionsOf(tx, { node: of.node, check: existing.CheckID }, nowMs);
}

/** Removes a service instance and its checks from the catalog. */
export function removeService(
  tx: Tx,
  of: { readonly node: string; readonly id: string },
  nowMs: number,
): void {
  const key = catalogKey(of.node, of.id);
  const existing = tx.get('catalogServices', key);
  if (!existing) return;
  for (const check of [...tx.byIndex('catalogChecks', 'instance', key)])
    removeCheck(tx, { node: of.node, check: check.CheckID }, nowMs);
  tx.delete('catalogServices', key);
  touchService(tx, existing.Service.Service);
}

/** Removes a node and everything registered on it from the catalog. */
export function removeNode(tx: Tx, name: string, nowMs: number): void {
  const key = catalogNodeKey(name);
  const node = tx.get('catalogNodes', key)?.Node.Node;
  if (node === undefined) return;
  for (const { Service } of [...tx.byIndex('catalogServices', 'node', key)])
    removeService(tx, { node, id: Service.ID }, nowMs);
  for (const { CheckID: check } of [...tx.byIndex('catalogChecks', 'node', key)])
    removeCheck(tx, { node, check }, nowMs);
  for (const row of [...tx.byIndex('nodeCoordinates', 'node', key)])
    tx.delete('nodeCoordinates', catalogKey(row.Node, row.Segment));
  tx.delete('catalogNodes', key);
  endSessionsOf(tx, { node }, nowMs);
}
