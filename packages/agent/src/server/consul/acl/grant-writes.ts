// SPDX-License-Identifier: MPL-2.0
// Creates, updates and deletes the catalog's ACL policies, roles, auth methods and binding rules (its grants).

import type { CatalogACL_Apply, ReplyOf, RequestOf } from '@serai/api';
import { rejected500 } from '#base';
import {
  type CatalogGrantKind,
  catalogGrant,
  deleteCatalogAuthMethod,
  deleteCatalogGrant,
  putCatalogGrant,
} from '#state';
import { contentHash } from '../../core/content-hash.ts';
import type { CoreContext } from '../../core/context.ts';
import { builtInPolicy } from './built-in.ts';
import { checkAuthMethod, checkBindingRule, checkPolicy, checkRole, validateGrants } from './validate.ts';

type Context = Pick<CoreContext, 'store' | 'writes' | 'random'>;
type Args = RequestOf<typeof CatalogACL_Apply>;
/**
 * The result of creating, updating or deleting a Consul ACL object (the CatalogACL.Apply RPC): the affected object and
 * the index of the write.
 */
export type ApplyResult = Partial<ReplyOf<typeof CatalogACL_Apply>> & { readonly Index: number };

/** Returns the ID of the object to update, or a new one. @throws AppError if the ID is unknown */
function idOf(
  context: Context,
  kind: CatalogGrantKind,
  of: { readonly id: string; readonly what: string },
): string {
  if (of.id === '') return context.random.uuid();
  const isBuiltIn = kind === 'policy' && builtInPolicy(of.id) !== undefined;
  if (!isBuiltIn && !catalogGrant(context.store.snapshot(), kind, of.id))
    throw rejected500(`cannot find ${of.what} ${of.id}`);
  return of.id;
}

/** Validates and stores the Consul ACL policy, role, auth method or binding rule in a request. */
export async function setGrant(context: Context, args: Args): Promise<ApplyResult> {
  const { Policy, Role, AuthMethod, BindingRule } = args;
  const state = context.store.snapshot();
  if (Policy) {
    const ID = idOf(context, 'policy', { id: Policy.ID, what: 'policy' });
    const Value = { ...Policy, ID, Hash: contentHash({ ...Policy, ID: '' }) };
    const Warnings = checkPolicy(state, Value);
    const row = { Kind: 'policy', ID, Name: Policy.Name, Value } as const;
    const { index, result } = await context.writes.write('catalog policy', (tx) => putCatalogGrant(tx, row));
    return { Policy: result, Warnings, Index: index };
  }
  if (Role) {
    const ID = idOf(context, 'role', { id: Role.ID, what: 'role' });
    const { Policies: _p, ServiceIdentities: _s, NodeIdentities: _n, ...plain } = Role;
    const { Roles: _, ...grants } = validateGrants(state, Role);
    const Value = { ...plain, ...grants, ID, Hash: contentHash({ ...plain, ...grants, ID: '' }) };
    checkRole(state, Value);
    const row = { Kind: 'role', ID, Name: Role.Name, Value } as const;
    const { index, result } = await context.writes.write('catalog role', (tx) => putCatalogGrant(tx, row));
    return { Role: result, Index: index };
  }
  if (AuthMethod) {
    checkAuthMethod(AuthMethod);
    const existing = catalogGrant(state, 'auth-method', AuthMethod.Name);
    if (existing && existing.Type !== AuthMethod.Type)
      throw rejected500(
        `Changing an auth method's type from ${existing.Type} to ${AuthMethod.Type} is not permitted.`,
      );
    const row = { Kind: 'auth-method', ID: AuthMethod.Name, Name: '', Value: AuthMethod } as const;
    const { index, result } = await context.writes.write('catalog auth method', (tx) =>
      putCatalogGrant(tx, row),
    );
    return { AuthMethod: result, Index: index };
  }
  if (!BindingRule) throw rejected500('nothing to set');
  const ID = idOf(context, 'binding-rule', { id: BindingRule.ID, what: 'binding rule' });
  checkBindingRule(state, BindingRule);
  const row = { Kind: 'binding-rule', ID, Name: '', Value: { ...BindingRule, ID } } as const;
  const { index, result } = await context.writes.write('catalog binding rule', (tx) =>
    putCatalogGrant(tx, row),
  );
  return { BindingRule: result, Index: index };
}

/** Deletes a Consul ACL policy, role, auth method or binding rule. Deleting a missing one succeeds. */
export async function removeGrant(
  context: Context,
  { Policy, Role, AuthMethod, BindingRule }: Args,
): Promise<ApplyResult> {
  const builtIn = Policy && builtInPolicy(Policy.ID);
  if (builtIn) throw rejected500(`Delete operation not permitted on the builtin ${builtIn.Name} policy`);
  const { index } = await context.writes.write('delete from catalog ACLs', (tx) => {
    if (Policy) deleteCatalogGrant(tx, 'policy', Policy.ID);
    else if (Role) deleteCatalogGrant(tx, 'role', Role.ID);
    else if (BindingRule) deleteCatalogGrant(tx, 'binding-rule', BindingRule.ID);
    else if (AuthMethod) deleteCatalogAuthMethod(tx, AuthMethod.Name);
  });
  return { Index: index };
}
