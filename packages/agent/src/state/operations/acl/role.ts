// SPDX-License-Identifier: MPL-2.0
// State operations for ACL roles, which are named sets of policies.

import type { ACLRole } from '@serai/api';
import { AppError } from '#base';
import type { StateReader } from '../../reader.ts';
import type { Tx } from '../../tx.ts';
import { aclPolicy } from './policy.ts';
import { recordHolderExposure } from './token-exposure.ts';

/** Maximum number of ACL roles in a region. Creating more fails. */
const maxAclRoles = 20_000;

/** Finds an ACL role by ID. */
export const aclRole = (state: StateReader, id: string): ACLRole | undefined => state.get('aclRoles', id);

/** Finds an ACL role by name. */
export const aclRoleByName = (state: StateReader, name: string): ACLRole | undefined =>
  state.byIndex('aclRoles', 'name', name)[0];

/** Creates or updates ACL roles. @throws AppError if another role has the name or a policy does not exist */
export function upsertAclRoles(tx: Tx, roles: readonly ACLRole[]): void {
  for (const role of roles) {
    const existing = aclRole(tx, role.ID);
    const named = aclRoleByName(tx, role.Name);
    if (named && named.ID !== role.ID) {
      throw new AppError('invalid', `role with name ${role.Name} already exists`);
    }
    for (const { Name } of role.Policies ?? []) {
      if (!aclPolicy(tx, Name)) throw new AppError('invalid', `cannot find policy ${Name}`);
    }
    if (!existing && tx.count('aclRoles') >= maxAclRoles) {
      throw new AppError('limit', `there are ${maxAclRoles} ACL roles already: delete some`);
    }
    if (existing) recordHolderExposure(tx, 'role', role.ID);
    tx.put('aclRoles', { ...role, CreateIndex: existing?.CreateIndex ?? tx.index, ModifyIndex: tx.index });
  }
}
