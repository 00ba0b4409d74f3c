// SPDX-License-Identifier: MPL-2.0
// Resolves ID prefixes of ACL objects, as shown in tables and the audit log.

import { ApiError, routes } from '@serai/api';
import type { Api } from './api.ts';
import { findByPrefix } from './find.ts';

const wholeId = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;

/** Resolves a prefix to a token's accessor ID. A caller that cannot list tokens can still match its own. */
export async function findTokenAccessorId({ client }: Api, input: string): Promise<string> {
  if (wholeId.test(input)) return input;
  const list = async (prefix: string) => {
    try {
      return (await client.value(routes.aclTokens.list, { options: { prefix } })) ?? [];
    } catch (error) {
      if (!(error instanceof ApiError && error.status === 403)) throw error;
      const own = await client.value(routes.aclTokens.self, {});
      if (own.AccessorID.startsWith(input.toLowerCase())) return [own];
      throw error;
    }
  };
  const found = await findByPrefix({
    what: 'token',
    input,
    find: async (prefix) => (await list(prefix)).map(({ AccessorID: ID, Name }) => ({ ID, Name })),
    columns: ['Accessor ID', 'Name'],
    row: ({ ID, Name }) => [ID, Name],
  });
  return found.ID;
}

/** Resolves an ID prefix to the ID of an ACL role. */
export async function findRoleId({ client }: Api, input: string): Promise<string> {
  if (wholeId.test(input)) return input;
  const found = await findByPrefix({
    what: 'role',
    input,
    find: (prefix) => client.value(routes.aclRoles.list, { options: { prefix } }),
    columns: ['ID', 'Name'],
    row: ({ ID, Name }) => [ID, Name],
  });
  return found.ID;
}

/** Resolves an ID prefix to the ID of a binding rule. */
export async function findBindingRuleId({ client }: Api, input: string): Promise<string> {
  if (wholeId.test(input)) return input;
  const found = await findByPrefix({
    what: 'binding rule',
    input,
    find: (prefix) => client.value(routes.aclBindingRules.list, { options: { prefix } }),
    columns: ['ID', 'Auth Method', 'Description'],
    row: ({ ID, AuthMethod, Description }) => [ID, AuthMethod, Description],
  });
  return found.ID;
}
