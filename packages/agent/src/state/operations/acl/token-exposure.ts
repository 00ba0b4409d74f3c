// SPDX-License-Identifier: MPL-2.0
// Records what a token gave its person access to, before the token or its permissions change.

import type { StateReader } from '../../reader.ts';
import type { AclTokenRow } from '../../tables/acl-rows.ts';
import type { Tx } from '../../tx.ts';
import { aclOfPolicy, recordExposure, taskAccessOf } from '../exposure.ts';

const policiesOfRoles = (state: StateReader, { Roles }: AclTokenRow): string[] =>
  (Roles ?? []).flatMap(({ ID }) => state.get('aclRoles', ID)?.Policies?.map(({ Name }) => Name) ?? []);

/** Returns the names of the person who has a token: those of the login, or else the token's or its invitation's. */
export function usersOf({ Login, Name }: Pick<AclTokenRow, 'Login' | 'Name'>): readonly string[] {
  return Login?.Users ?? (Name === '' ? [] : [Name.replace(/ \(invitation \w+\)$/, '')]);
}

/** Adds a token that is being changed or deleted to the records of its person, and of those through whom it was created. */
export function recordTokenExposure(tx: Tx, token: AclTokenRow, state: StateReader = tx): void {
  const issuers = (token.Issuers ?? []).flatMap((issuer) => /^user:(.*)/s.exec(issuer)?.[1] ?? []);
  const ofRoles = policiesOfRoles(state, token);
  const Policies = [...(token.Policies ?? []), ...ofRoles].filter((name) => state.get('aclPolicies', name));
  const reached = Policies.flatMap((name) => taskAccessOf(state, aclOfPolicy(state, name)));
  const Namespaces = [...new Set(reached.map(({ namespace }) => namespace))];
  const Access = token.Type === 'management' ? (['management'] as const) : [];
  for (const name of [...usersOf(token), ...issuers])
    recordExposure(tx, `user/${name}`, { Policies, Namespaces, Access });
}

/** Records the tokens that have a policy, by its name, or a role, by its ID, before that is changed or deleted. */
export function recordHolderExposure(tx: Tx, kind: 'policy' | 'role', name: string): void {
  const holds = (token: AclTokenRow): boolean =>
    kind === 'role'
      ? (token.Roles ?? []).some(({ ID }) => ID === name)
      : [...(token.Policies ?? []), ...policiesOfRoles(tx, token)].includes(name);
  for (const token of [...tx.list('aclTokens').filter(holds)]) recordTokenExposure(tx, token);
}
