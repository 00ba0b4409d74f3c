// SPDX-License-Identifier: MPL-2.0
// Authorizes catalog registrations. `service:write` is enough for a service on an existing, unchanged node, so that
// agents can register services with their users' tokens.

import type { Catalog_Register, CatalogNode } from '@serai/api';
import { type Authorizer, requirePermission } from '#consul';
import { equalObjects, proxyDestination } from '#model';
import { catalogKey, catalogNodeKey, type StateReader } from '#state';
import type { Args } from '../core/endpoint.ts';

/** Requires the node and service permissions that a catalog registration needs. @throws AppError `denied` */
export function authorizeRegistration(
  state: StateReader,
  args: Args<typeof Catalog_Register>,
  authorizer: Authorizer,
): void {
  const { Node: node, Service: service, SkipNodeUpdate: skip } = args;
  const known = state.get('catalogNodes', catalogNodeKey(node.Node))?.Node;
  const isSame = known !== undefined && (skip || sameNode(known, node));
  if (!isSame) requirePermission(authorizer, 'node:write', node.Node);
  const nameOf = (id: string): string | undefined =>
    state.get('catalogServices', catalogKey(node.Node, id))?.Service.Service;
  // A proxy receives the connections to its destination, so it needs the permission for that service too.
  const names = service
    ? [service.Service, nameOf(service.ID || service.Service), proxyDestination(service)]
    : [];
  for (const { ServiceID: id } of args.Checks ?? []) {
    if (id !== '' && id === service?.ID) continue;
    const name = id === '' ? undefined : nameOf(id);
    if (name === undefined) requirePermission(authorizer, 'node:write', node.Node);
    else names.push(name);
  }
  for (const name of names) if (name !== undefined) requirePermission(authorizer, 'service:write', name);
}

function sameNode(known: CatalogNode, { ID, Address, TaggedAddresses, Meta }: CatalogNode): boolean {
  return (
    (ID === '' || ID === known.ID) &&
    Address === known.Address &&
    equalObjects(TaggedAddresses ?? {}, known.TaggedAddresses ?? {}) &&
    equalObjects(Meta ?? {}, known.Meta ?? {})
  );
}
