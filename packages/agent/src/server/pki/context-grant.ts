// SPDX-License-Identifier: MPL-2.0
// The ACL token of a CLI context that is created from an invitation: a join token of the role `cli`.

import { ACLToken, type ContextGrant, make } from '@serai/api';
import { AppError } from '#base';
import { aclRoleByName } from '#state';
import { grantedPolicies, rawExecWarnings } from '../acl/raw-exec.ts';
import { admitToken } from '../acl/token.ts';
import type { PkiContext } from './context.ts';

/** Valid names of an invitation. They become part of a certificate's identity. */
const namePattern = /^[A-Za-z0-9_.-]{1,64}$/;
/** Maximum number of policies and roles together in one invitation for a CLI context. */
const maxGrantedNames = 64;

/**
 * Validates the name, ACL policies and roles that a user invitation (a join token that sets up CLI access to the
 * cluster) grants, and returns warnings about them.
 * @throws AppError `invalid`, also for a policy or role that does not exist
 */
export function checkContextGrant(context: PkiContext, grant: ContextGrant): readonly string[] {
  const policies = grant.Policies ?? [];
  const roles = grant.Roles ?? [];
  const count = policies.length + roles.length;
  if (!namePattern.test(grant.Name))
    throw new AppError('invalid', 'the name must have 1 to 64 letters, digits, dots, dashes and underscores');
  if (count > maxGrantedNames)
    throw new AppError('invalid', `an invitation can have at most ${maxGrantedNames} policies and roles`);
  if (grant.Management === count > 0)
    throw new AppError('invalid', 'an invitation grants either policies and roles, or management');
  if (!context.options.acl.enabled) {
    if (grant.Management && grant.TokenTTL === 0 && !grant.RotateToken) return [];
    throw new AppError(
      'invalid',
      'ACLs are disabled, so every context has full access and no token: invite with -management alone, or enable ACLs',
    );
  }
  const state = context.store.snapshot();
  const missing = [
    ...policies
      .filter((name) => !state.get('aclPolicies', name))
      .map((name) => `policy ${JSON.stringify(name)}`),
    ...roles.filter((name) => !aclRoleByName(state, name)).map((name) => `role ${JSON.stringify(name)}`),
  ];
  if (missing.length > 0) throw new AppError('invalid', `there is no ACL ${missing.join(', ')}`);
  contextToken(context, { id: '', grant });
  return rawExecWarnings(state, 'This invitation', grantedPolicies(state, grant));
}

/**
 * Builds the ACL token for a user who redeems an invitation (a join token that sets up CLI access to the cluster). Its
 * name includes the invitation's ID, which is in the audit log.
 */
export function contextToken(
  context: PkiContext,
  { id, grant, issuer = '' }: { readonly id: string; readonly grant: ContextGrant; readonly issuer?: string },
): ReturnType<typeof admitToken> {
  const token = make(ACLToken, {
    Name: `${grant.Name} (invitation ${id})`,
    Type: grant.Management ? 'management' : 'client',
    Policies: grant.Policies,
    Roles: grant.Roles?.map((Name) => ({ ID: '', Name })) ?? null,
    ExpirationTTL: grant.TokenTTL,
  });
  const { row, secret } = admitToken(token, { at: 0, state: context.store.snapshot(), issuer }, context);
  return { row: grant.RotateToken ? { ...row, RotatesOnRenewal: true } : row, secret };
}
