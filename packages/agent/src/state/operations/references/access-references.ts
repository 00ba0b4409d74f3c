// SPDX-License-Identifier: MPL-2.0
// What refers to tokens, users, policies, roles, auth methods and binding rules.

import { zeroTime } from '@serai/api';
import type { StateReader } from '../../reader.ts';
import type { AclTokenRow, Issued } from '../../tables/acl-rows.ts';
import type { JoinTokenRow } from '../../tables/pki-rows.ts';
import { bindingRulesOf } from '../acl/auth-method.ts';
import { usersOf } from '../acl/token-exposure.ts';
import { catalogGrantByName, deleteCatalogGrant } from '../consul/acl-grant.ts';
import { deleteCatalogToken } from '../consul/acl-token.ts';
import { revokeCertSubject } from '../pki/revocation.ts';
import type { Dependent, Reference } from './reference.ts';

const labelOf = (id: string, name: string): string =>
  `${id.slice(0, 8)}${name && ` ${JSON.stringify(name)}`}`;

/** Returns the ACL tokens that match, as dependents that are deleted. */
export const tokensWhere = (
  state: StateReader,
  matches: (token: AclTokenRow) => boolean | undefined,
): Dependent[] =>
  [...state.list('aclTokens').filter(matches)].map(({ AccessorID: name, Name }) => ({
    label: labelOf(name, Name),
    is: { kind: 'token', name },
  }));

/** Returns the invitations and join tokens that match. */
const joinTokensWhere = (
  state: StateReader,
  matches: (token: JoinTokenRow) => boolean | undefined,
): Dependent[] =>
  [...state.list('joinTokens').filter(matches)].map(({ ID, Role, Grant }) => ({
    label: `${ID} for ${Grant ? JSON.stringify(Grant.Name) : `a ${Role}`}`,
    remove: (tx) => tx.delete('joinTokens', ID),
  }));

/** Returns the catalog policy with this name, if it exists. */
export function catalogPolicyNamed(state: StateReader, name: string): Dependent[] {
  const policy = catalogGrantByName(state, 'policy', name);
  return policy ? [{ label: name, remove: (tx) => deleteCatalogGrant(tx, 'policy', policy.ID) }] : [];
}

/** The credentials that were created through an issuer, directly or not. */
function derived(issuerOf: (name: string) => string): Reference[] {
  const from = (name: string) => (row: Issued) => row.Issuers?.includes(issuerOf(name));
  return [
    {
      what: 'derived token',
      fate: 'kept',
      findsDerived: true,
      find: (state, name) => tokensWhere(state, from(name)),
    },
    {
      what: 'derived catalog token',
      fate: 'kept',
      findsDerived: true,
      find: (state, name) =>
        [...state.list('catalogTokens').filter(from(name))].map(({ AccessorID, Description }) => ({
          label: labelOf(AccessorID, Description),
          remove: (tx) => deleteCatalogToken(tx, AccessorID),
        })),
    },
    {
      what: 'machine that joined with its join token',
      fate: 'kept',
      find: (state, name) =>
        [...state.list('pkiHolders').filter(from(name))]
          .filter(({ Revoked }) => Revoked === zeroTime)
          .map(({ ID, NodeName }) => ({ label: `${NodeName} (${ID})` })),
    },
  ];
}

const bindingRulesTo = (type: string, state: StateReader, name: string | undefined): Dependent[] =>
  [...state.list('aclBindingRules')]
    .filter(({ BindType, BindName }) => BindType === type && BindName === name)
    .map(({ ID, AuthMethod }) => ({
      label: labelOf(ID, AuthMethod),
      is: { kind: 'binding-rule', name: ID },
    }));

/** What refers to a token. Its web UI sessions and one-time tokens stop working with it. */
export const tokenReferences: readonly Reference[] = [
  {
    what: 'open invitation or join token',
    fate: 'removed',
    find: (state, id) => joinTokensWhere(state, ({ CreatedBy }) => CreatedBy === id),
  },
  ...derived((id) => id),
  {
    what: 'CLI certificate',
    fate: 'kept',
    find: (state, id) =>
      [...state.list('pkiHolders', { prefix: 'cli/' })]
        .filter(({ Holder, Revoked }) => Holder.endsWith(`.${id}`) && Revoked === zeroTime)
        .map(({ ID, Holder }) => ({
          label: ID,
          remove: (tx, nowMs) =>
            void revokeCertSubject(tx, 'cli', Holder, {
              at: new Date(nowMs).toISOString(),
              reason: 'its token was deleted',
            }),
        })),
  },
];

/** What refers to a person. */
export const userReferences: readonly Reference[] = [
  {
    what: 'token',
    fate: 'removed',
    find: (state, name) => tokensWhere(state, (token) => usersOf(token).includes(name)),
  },
  {
    what: 'open invitation',
    fate: 'removed',
    find: (state, name) => joinTokensWhere(state, ({ Grant }) => Grant?.Name === name),
  },
  ...derived((name) => `user:${name}`),
];

/** What refers to an ACL policy. */
export const policyReferences: readonly Reference[] = [
  {
    what: 'reference in token',
    fate: 'kept',
    isLink: true,
    find: (state, name) =>
      [...state.list('aclTokens').filter(({ Policies }) => Policies?.includes(name))].map(
        ({ AccessorID: id, Name }) => ({
          label: labelOf(id, Name),
          remove: (tx) => {
            const token = tx.get('aclTokens', id);
            const Policies = token?.Policies?.filter((each) => each !== name) ?? null;
            if (token) tx.put('aclTokens', { ...token, Policies, ModifyIndex: tx.index });
          },
        }),
      ),
  },
  {
    what: 'reference in role',
    fate: 'kept',
    isLink: true,
    find: (state, name) =>
      [...state.list('aclRoles')]
        .filter(({ Policies }) => Policies?.some(({ Name }) => Name === name))
        .map(({ ID, Name }) => ({
          label: Name,
          remove: (tx) => {
            const role = tx.get('aclRoles', ID);
            const Policies = role?.Policies?.filter((each) => each.Name !== name) ?? null;
            if (role) tx.put('aclRoles', { ...role, Policies, ModifyIndex: tx.index });
          },
        })),
  },
  {
    what: 'binding rule',
    fate: 'kept',
    isLink: true,
    find: (state, name) => bindingRulesTo('policy', state, name),
  },
  {
    what: 'open invitation',
    fate: 'kept',
    isLink: true,
    find: (state, name) => joinTokensWhere(state, ({ Grant }) => Grant?.Policies?.includes(name)),
  },
  {
    what: 'catalog policy',
    fate: 'kept',
    isLink: true,
    find: (state, name) => catalogPolicyNamed(state, `serai-policy-${name}`),
  },
];

/** The name of a role that is given by ID, or by name once it is deleted. */
const roleName = (state: StateReader, id: string): string => state.get('aclRoles', id)?.Name ?? id;

/** What refers to a role by its name. Tokens refer to its ID, which no later role has. */
export const roleReferences: readonly Reference[] = [
  {
    what: 'binding rule',
    fate: 'kept',
    isLink: true,
    find: (state, id) => bindingRulesTo('role', state, roleName(state, id)),
  },
  {
    what: 'open invitation',
    fate: 'removed',
    find: (state, id) => joinTokensWhere(state, ({ Grant }) => Grant?.Roles?.includes(roleName(state, id))),
  },
];

/** What refers to an auth method. */
export const authMethodReferences: readonly Reference[] = [
  {
    what: 'login token',
    fate: 'removed',
    find: (state, name) => tokensWhere(state, ({ Login }) => Login?.Method === name),
  },
  {
    what: 'binding rule',
    fate: 'kept',
    isLink: true,
    find: (state, method) =>
      bindingRulesOf(state, method).map(({ ID: name, BindName }) => ({
        label: labelOf(name, BindName),
        is: { kind: 'binding-rule', name },
      })),
  },
];

/** What refers to a binding rule. */
export const bindingRuleReferences: readonly Reference[] = [
  {
    what: 'login token',
    fate: 'removed',
    find: (state, id) => tokensWhere(state, ({ Login }) => Login?.Rules.includes(id)),
  },
];
