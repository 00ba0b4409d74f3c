// SPDX-License-Identifier: MPL-2.0
// Registers nodes, services and checks in the catalog. Unchanged entries are not rewritten.

import type { CatalogCheck, CatalogNode, CatalogService } from '@serai/api';
import { AppError, rejected500 } from '#base';
import { equalObjects } from '#model';
import { catalogKey, catalogNodeKey } from '../../tables/keys.ts';
import type { Tx } from '../../tx.ts';
import { removeNode } from './deregister.ts';
import { claimServiceName, touchService, touchServicesOf } from './service-index.ts';
import { endSessionsOf } from './session.ts';

/**
 * Metadata of a write to the Consul catalog: its time, and whether the servers made it automatically for a cluster node
 * or a job's service, or a user requested it.
 */
export interface CatalogStamp {
  readonly nowMs: number;
  /** Whether it mirrors the region's own nodes or jobs, rather than coming from a user. */
  readonly own?: boolean;
}

/** A node with a service and checks to register in the catalog. */
export interface CatalogRegistration {
  readonly node: CatalogNode;
  /** Leaves an existing node unchanged. */
  readonly skipNodeUpdate: boolean;
  readonly service: CatalogService | null;
  readonly checks: readonly CatalogCheck[];
}

const indexFields: ReadonlySet<string> = new Set(['CreateIndex', 'ModifyIndex']);
const serfHealth = 'serfHealth';

/** Registers a node, a service and checks in the catalog. */
export function registerInCatalog(tx: Tx, registration: CatalogRegistration, stamp: CatalogStamp): void {
  const { node, skipNodeUpdate, service, checks } = registration;
  const known = tx.get('catalogNodes', catalogNodeKey(node.Node)) !== undefined;
  if (!known || !skipNodeUpdate) attempt('failed inserting node', () => putNode(tx, node, stamp));
  if (service) attempt('failed inserting service', () => putService(tx, node.Node, service, stamp));
  for (const check of checks) attempt('failed inserting check', () => putCheck(tx, check, stamp));
}

function attempt(what: string, work: () => void): void {
  try {
    work();
  } catch (error) {
    if (!(error instanceof AppError)) throw error;
    throw new AppError(error.code, `${what}: ${error.message}`, { status: error.status, cause: error });
  }
}

/**
 * Creates the error for an attempt to change a Consul catalog entry that the servers generate from a job or cluster
 * node. Such a change would be overwritten or would silently diverge.
 */
export const mirroredEntryError = (what: string): AppError =>
  rejected500(
    `${what} belongs to this region: it mirrors a job or node and cannot be changed through the catalog`,
  );

/** Creates or updates a catalog node. A known ID with a new name replaces the old entry. */
export function putNode(tx: Tx, node: CatalogNode, stamp: CatalogStamp): CatalogNode {
  const known = node.ID === '' ? undefined : tx.byIndex('catalogNodes', 'id', node.ID.toLowerCase())[0];
  const key = catalogNodeKey(node.Node);
  const existing = tx.get('catalogNodes', key);
  if (!stamp.own) checkNameIsFree(tx, node, existing?.Node);
  if (known && catalogNodeKey(known.Node.Node) !== key) {
    // Renaming removes the node's services, including those of its running jobs.
    if (known.Own && !stamp.own) throw mirroredEntryError(`node ${JSON.stringify(known.Node.Node)}`);
    removeNode(tx, known.Node.Node, stamp.nowMs);
  }
  const own = stamp.own ?? existing?.Own ?? false;
  const row = {
    Node: {
      ...node,
      CreateIndex: existing?.Node.CreateIndex ?? tx.index,
      ModifyIndex: tx.index,
    },
    Own: own,
  };
  if (existing && existing.Own === own && equalObjects(existing.Node, row.Node, indexFields))
    return existing.Node;
  tx.put('catalogNodes', row);
  touchServicesOf(tx, node.Node);
  return row.Node;
}

/** A node that died may come back under its name with another ID. */
function checkNameIsFree(tx: Tx, node: CatalogNode, holder: CatalogNode | undefined): void {
  if (!holder || holder.ID === '' || node.ID === '' || holder.ID.toLowerCase() === node.ID.toLowerCase())
    return;
  if (tx.get('catalogChecks', catalogKey(holder.Node, serfHealth))?.Status === 'critical') return;
  throw rejected500(
    `Error while renaming Node ID: ${JSON.stringify(node.ID)} (${node.Address}): Node name ${node.Node} is reserved by node ${holder.ID} with name ${holder.Node} (${holder.Address})`,
  );
}

/** Creates or updates a service instance on a catalog node. @throws AppError if the node is not registered */
export function putService(
  tx: Tx,
  node: string,
  service: CatalogService,
  stamp: CatalogStamp,
): CatalogService {
  const place = tx.get('catalogNodes', catalogNodeKey(node));
  if (!place) throw rejected500('Missing node registration');
  const existing = tx.get('catalogServices', catalogKey(node, service.ID));
  const own = stamp.own ?? false;
  if (existing?.Own && !own) throw mirroredEntryError(`service ${JSON.stringify(service.ID)}`);
  const row = {
    Node: place.Node.Node,
    Service: { ...service, CreateIndex: existing?.Service.CreateIndex ?? tx.index, ModifyIndex: tx.index },
    Own: own,
  };
  if (existing && existing.Own === own && equalObjects(existing.Service, row.Service, indexFields))
    return existing.Service;
  tx.put('catalogServices', row);
  claimServiceName(tx, row);
  touchService(tx, service.Service);
  if (existing) followService(tx, existing.Service, row);
  return row.Service;
}

/** Copies a changed service name and tags to the service's checks. */
function followService(
  tx: Tx,
  before: CatalogService,
  { Node: node, Service: service }: { readonly Node: string; readonly Service: CatalogService },
): void {
  if (before.Service.toLowerCase() !== service.Service.toLowerCase()) touchService(tx, before.Service);
  const shown = { ServiceName: service.Service, ServiceTags: service.Tags };
  if (equalObjects(shown, { ServiceName: before.Service, ServiceTags: before.Tags }, indexFields)) return;
  for (const check of [...tx.byIndex('catalogChecks', 'instance', catalogKey(node, service.ID))])
    tx.put('catalogChecks', { ...check, ...shown, ModifyIndex: tx.index });
}

/** Creates or updates a catalog check. A critical status invalidates the sessions that depend on it. */
export function putCheck(tx: Tx, check: CatalogCheck, stamp: CatalogStamp): CatalogCheck {
  const place = tx.get('catalogNodes', catalogNodeKey(check.Node));
  if (!place) throw rejected500('Missing node registration');
  const service =
    check.ServiceID === '' ? undefined : tx.get('catalogServices', catalogKey(check.Node, check.ServiceID));
  if (check.ServiceID !== '' && !service)
    throw rejected500(`Missing service registration on node ${JSON.stringify(check.Node)}`);
  const existing = tx.get('catalogChecks', catalogKey(check.Node, check.CheckID));
  const row: CatalogCheck = {
    ...check,
    Node: place.Node.Node,
    Status: check.Status === '' ? 'critical' : check.Status,
    ServiceName: service?.Service.Service ?? '',
    ServiceTags: service ? service.Service.Tags : check.ServiceTags,
    CreateIndex: existing?.CreateIndex ?? tx.index,
    ModifyIndex: tx.index,
  };
  if (existing && equalObjects(existing, row, indexFields)) return existing;
  tx.put('catalogChecks', row);
  if (service) touchService(tx, service.Service.Service);
  else touchServicesOf(tx, row.Node);
  if (row.Status === 'critical') endSessionsOf(tx, { node: row.Node, check: row.CheckID }, stamp.nowMs);
  return row;
}
