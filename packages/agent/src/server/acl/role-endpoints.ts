// SPDX-License-Identifier: MPL-2.0
// ACL.ListRoles, ACL.GetRoleByID, ACL.GetRoleByName, ACL.GetRolesByID, ACL.UpsertRoles, ACL.DeleteRolesByID.

import {
  ACL_DeleteRolesByID,
  ACL_GetRoleByID,
  ACL_GetRoleByName,
  ACL_GetRolesByID,
  ACL_ListRoles,
  ACL_UpsertRoles,
  type ACLRole,
} from '@serai/api';
import { AppError } from '#base';
import { validateAclRole } from '#model';
import { aclRole, aclRoleByName, deleteAclRoles, type StateReader, upsertAclRoles } from '#state';
import { cascadeOf } from '../core/cascade.ts';
import { contentHash } from '../core/content-hash.ts';
import type { CoreContext } from '../core/context.ts';
import type { Args, Endpoint, ServerCall } from '../core/endpoint.ts';
import { query } from '../core/query.ts';
import { aclEndpoint, requireAclObjects, throwIfAclObjectInvalid } from './acl-endpoint.ts';
import { callerGrants } from './caller-grants.ts';

const manage = { on: 'management' } as const;

/** Returns the RPC endpoints that read and write ACL roles. */
export function aclRoleEndpoints(context: CoreContext): readonly Endpoint[] {
  return [
    ...listEndpoints(context),
    ...getEndpoints(context),
    aclEndpoint(context, ACL_UpsertRoles, async (args) => {
      const roles = requireAclObjects(args.ACLRoles, 'role').map((role, at) => admitted(context, role, at));
      const { index } = await context.writes.write('upsert ACL roles', (tx) => upsertAclRoles(tx, roles));
      const snapshot = context.store.snapshot();
      return { ACLRoles: roles.flatMap(({ ID }) => aclRole(snapshot, ID) ?? []), Index: index };
    }),
    aclEndpoint(context, ACL_DeleteRolesByID, async (args, { guard }) => {
      const ids = requireAclObjects(args.ACLRoleIDs, 'role');
      const { index } = await context.writes.write('delete ACL roles', (tx) =>
        deleteAclRoles(tx, ids, cascadeOf(context, args, guard)),
      );
      return { Index: index };
    }),
  ];
}

function admitted(context: CoreContext, submitted: ACLRole, at: number): ACLRole {
  if (submitted.ID !== '' && !aclRole(context.store.snapshot(), submitted.ID)) {
    throw new AppError('invalid', `cannot find role ${submitted.ID}`);
  }
  throwIfAclObjectInvalid('role', at, validateAclRole(submitted));
  const names = new Set((submitted.Policies ?? []).map(({ Name }) => Name));
  const Policies = [...names].sort().map((Name) => ({ Name }));
  const role = { ...submitted, ID: submitted.ID || context.random.uuid(), Policies };
  return { ...role, Hash: contentHash(role) };
}

function listEndpoints(context: CoreContext): readonly Endpoint[] {
  return [
    aclEndpoint(context, ACL_ListRoles, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.table('aclRoles', 'aclTokens');
        const caller = callerGrants(snapshot, rpc);
        const ACLRoles = [...snapshot.list('aclRoles', { prefix: args.Prefix })].filter(
          ({ ID }) => caller.management || caller.roles.has(ID),
        );
        return { index: snapshot.tableIndex('aclRoles'), value: { ACLRoles } };
      }),
    ),
    aclEndpoint(context, ACL_GetRolesByID, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.table('aclRoles');
        const ids = args.ACLRoleIDs ?? [];
        const caller = callerGrants(snapshot, rpc);
        if (ids.some((id) => !caller.roles.has(id))) rpc.guard.demand(manage);
        const found = ids.flatMap((id) => aclRole(snapshot, id) ?? []);
        const ACLRoles = Object.fromEntries(found.map((role) => [role.ID, role]));
        return { index: snapshot.tableIndex('aclRoles'), value: { ACLRoles } };
      }),
    ),
  ];
}

function getEndpoints(context: CoreContext): readonly Endpoint[] {
  const one = (
    find: (state: StateReader) => ACLRole | undefined,
    call: {
      readonly args: Args<typeof ACL_GetRoleByID> | Args<typeof ACL_GetRoleByName>;
      readonly rpc: ServerCall;
    },
  ) =>
    query(context, call, (snapshot, watch) => {
      watch.table('aclRoles');
      const found = find(snapshot);
      const caller = callerGrants(snapshot, call.rpc);
      // Don't reveal whether the role exists.
      if (!found || !caller.roles.has(found.ID)) call.rpc.guard.demand(manage);
      return {
        index: found?.ModifyIndex ?? snapshot.tableIndex('aclRoles'),
        value: { ACLRole: found ?? null },
      };
    });
  return [
    aclEndpoint(context, ACL_GetRoleByID, (args, rpc) =>
      one((state) => aclRole(state, args.RoleID), { args, rpc }),
    ),
    aclEndpoint(context, ACL_GetRoleByName, (args, rpc) =>
      one((state) => aclRoleByName(state, args.RoleName), { args, rpc }),
    ),
  ];
}
