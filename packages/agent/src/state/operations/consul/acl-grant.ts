// SPDX-License-Identifier: MPL-2.0
// State operations for the catalog's ACL policies, roles, auth methods and binding rules (together called grants).

import { AppError } from '#base';
import type { StateReader } from '../../reader.ts';
import type { CatalogGrantKind, CatalogGrantRow, CatalogGrants } from '../../tables/consul-acl-rows.ts';
import { catalogGrantKey } from '../../tables/keys.ts';
import type { Tx } from '../../tx.ts';

/** Maximum total number of Consul ACL policies, roles, auth methods and binding rules. Creating more fails. */
export const maxCatalogGrants = 50_000;

/** Looks up a Consul ACL policy, role, auth method or binding rule in the state by ID. */
export function catalogGrant<K extends CatalogGrantKind>(
  state: StateReader,
  kind: K,
  id: string,
): CatalogGrants[K] | undefined {
  return state.get('catalogGrants', catalogGrantKey(kind, id))?.Value as CatalogGrants[K] | undefined;
}

/** Looks up a Consul ACL policy or role in the state by name. */
export function catalogGrantByName<K extends CatalogGrantKind>(
  state: StateReader,
  kind: K,
  name: string,
): CatalogGrants[K] | undefined {
  return state.byIndex('catalogGrants', 'name', catalogGrantKey(kind, name))[0]?.Value as
    | CatalogGrants[K]
    | undefined;
}

/** Lists all stored Consul ACL objects of one kind, such as policies or roles. */
export function catalogGrantsOf<K extends CatalogGrantKind>(state: StateReader, kind: K): CatalogGrants[K][] {
  const rows = state.list('catalogGrants', { prefix: catalogGrantKey(kind, '') });
  return [...rows].map(({ Value }) => Value as CatalogGrants[K]);
}

/**
 * Creates or updates a Consul ACL policy, role, auth method or binding rule, and returns it with its create and modify
 * indexes set.
 */
export function putCatalogGrant<K extends Exclude<CatalogGrantKind, 'bootstrap'>>(
  tx: Tx,
  row: CatalogGrantRow<K>,
): CatalogGrants[K] {
  const existing = catalogGrant(tx, row.Kind, row.ID);
  if (!existing && tx.count('catalogGrants') >= maxCatalogGrants)
    throw new AppError(
      'limit',
      `there are ${maxCatalogGrants} ACL policies, roles and rules already: delete some`,
    );
  const CreateIndex = existing?.CreateIndex ?? tx.index;
  const Value = { ...row.Value, CreateIndex, ModifyIndex: tx.index };
  tx.put('catalogGrants', { ...row, Value });
  return Value;
}

/** Deletes a Consul ACL policy, role, auth method or binding rule from the state. */
export function deleteCatalogGrant(tx: Tx, kind: CatalogGrantKind, id: string): void {
  tx.delete('catalogGrants', catalogGrantKey(kind, id));
}
