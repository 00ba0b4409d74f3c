// SPDX-License-Identifier: MPL-2.0
// The `acl token` commands.

import { ACLToken, type ACLTokenResponse, type ACLTokenRoleLink, make, routes } from '@serai/api';
import { UsageError } from '#base';
import { type CommandContext, defineCommand, type FlagsOf } from '../../command.ts';
import { exactArgs, pageFlags } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { findTokenAccessorId } from '../../connection/find-acl.ts';
import { attempting } from '../../failure.ts';
import type { Flags } from '../../flags.ts';
import { type Guarded, guardDeletion, guardFlags, restartLines } from '../../guard.ts';
import { cascadeId, takeVaultStep, unfinishedCascade } from '../../operations/lockout.ts';
import { dataFlags, printData, schemaOf } from '../../output/data.ts';
import { changeCommand, listCommand, showCommand } from '../../verbs.ts';
import { tokenText } from './show.ts';

/** Returns the ACL roles that the `-role-id` and `-role-name` flags link a token to. */
const roleLinks = (flags: Flags<'role-id' | 'role-name'>): readonly ACLTokenRoleLink[] => [
  ...flags.list('role-id').map((ID) => ({ ID, Name: '' })),
  ...flags.list('role-name').map((Name) => ({ ID: '', Name })),
];

/** The `serai acl token create` command. */
export const create = defineCommand({
  usage: 'acl token create [options]',
  help: `
Creates an ACL token with the permissions of its policies and roles. The secret is shown only once, because the servers store only its hash, unless acl.token_secrets_readable is set.`,
  flags: {
    name: { kind: 'text', help: 'Human-readable name of the token.' },
    type: {
      kind: 'text',
      default: 'client',
      help: 'Token type: client, or management for full access.',
    },
    policy: { kind: 'list', hint: 'name', help: 'Policy to attach to the token.' },
    'role-id': { kind: 'list', hint: 'id', help: 'ID of a role to attach to the token.' },
    'role-name': { kind: 'list', hint: 'name', help: 'Name of a role to attach to the token.' },
    global: { kind: 'bool', default: false, help: 'Make the token valid in all regions.' },
    ttl: {
      kind: 'duration',
      alias: 'expire',
      help: 'Lifetime of the token, such as 8h. By default, it never expires.',
    },
    ...dataFlags,
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const body = make(ACLToken, {
      Name: flags.text('name'),
      Type: flags.text('type'),
      Policies: flags.list('policy'),
      Roles: roleLinks(flags),
      Global: flags.bool('global'),
      ExpirationTTL: flags.durationMs('ttl') * 1e6,
    });
    const { client } = connect(context, flags);
    const { Warnings, ...token } = await attempting(
      'Error creating token',
      client.value(routes.aclTokens.create, { body, query: { show_once: true } }),
    );
    for (const warning of Warnings ?? []) context.ui.warn(warning);
    if (await printData(context, flags, { value: token, schema: schemaOf(routes.aclTokens.create) }))
      return 0;
    context.ui.output(tokenText(token, context.ui));
    return 0;
  },
});

/** Deletes the tokens of a person. A cascade also replaces the credentials of tasks that they could copy. */
async function deleteUser(
  call: Guarded & CommandContext,
  user: string,
  cascade: boolean | 'full-access',
): Promise<string> {
  const impact = await guardDeletion(call, 'user', user, cascade);
  const namespaces = impact?.ExposedNamespaces ?? [];
  if (impact && !impact.Removed?.length && namespaces.length === 0 && !impact.Exposed?.length)
    throw new Error(`${JSON.stringify(user)} has no token or invitation: see "serai acl token list"`);
  const mounts = impact?.VaultMounts ?? [];
  const advance = (isFirst = false) =>
    call.api.client
      .value(routes.aclTokens.deleteOfUser, {
        query: {
          user,
          cascade: cascade !== false,
          full_access: isFirst && cascade === 'full-access' ? true : undefined,
        },
      })
      .catch((error: unknown) => {
        throw mounts.length > 0 ? unfinishedCascade(error) : error;
      });
  await advance(true);
  for (const line of restartLines(impact?.Restarts)) call.ui.output(line);
  const matches = (namespace: string): boolean => namespace === '' || namespaces.includes(namespace);
  const operationId = mounts.length > 0 ? await cascadeId(call.api, 'user', user) : undefined;
  await takeVaultStep(call, call.api, {
    mounts,
    matches,
    address: impact?.VaultAddress ?? '',
    operationId,
    recheck: advance,
  });
  return `The tokens of ${user} were deleted`;
}

/** The `serai acl token delete` command. */
export const remove = changeCommand({
  usage: 'acl token delete [options] <accessor id>',
  flagsAnywhere: true,
  help: `
Deletes an ACL token. It stops working immediately, its streams and sessions are closed, and its open invitations and join
tokens are withdrawn. The tokens that were created with it are listed, and remain unless you pass -cascade.

To off-board a person, run "serai acl token delete -cascade -user alice@example.com". If they could get at the credentials
of tasks, it also replaces the workload identities, revokes those namespaces' Vault tokens with your VAULT_ADDR and
VAULT_TOKEN, and lists the secrets that they could read, also with tokens that have expired. The servers finish this even
if the command is interrupted.`,
  flags: {
    cascade: {
      kind: 'bool',
      help: 'Also revoke the tokens, catalog tokens and CLI certificates that derive from it, except your own token.',
    },
    'full-access': {
      kind: 'bool',
      help: 'With -cascade and -user: take every step, as for a person whose expired tokens the cluster has no record of.',
    },
    user: {
      kind: 'bool',
      help: "The argument is a person instead: the name of tokens or invitations, or a login's sub, email or preferred_username.",
    },
    ...guardFlags,
  },
  argument: 'the accessor id of the token',
  attempt: 'Error deleting token',
  change: async (call) => {
    const { api, argument, flags } = call;
    const cascade = flags.bool('cascade');
    const isFull = flags.bool('full-access');
    if (isFull && !(cascade && flags.bool('user')))
      throw new UsageError('-full-access needs -cascade and -user');
    if (flags.bool('user')) return await deleteUser(call, argument, isFull ? 'full-access' : cascade);
    const accessor = await findTokenAccessorId(api, argument);
    await guardDeletion(call, 'token', accessor, cascade);
    await api.client.value(routes.aclTokens.delete, {
      params: { accessor },
      query: { ...(cascade && { cascade }) },
    });
    return `Token ${accessor} successfully deleted`;
  },
});

/** The `serai acl token info` command. */
export const info = showCommand({
  usage: 'acl token info [options] <accessor id>',
  help: "Shows an ACL token. The secret is shown only to the token's own user and, with acl.token_secrets_readable, to management tokens.",
  argument: 'the accessor id of the token',
  attempt: 'Error fetching token',
  route: routes.aclTokens.get,
  input: async ({ api, argument }) => ({
    params: { accessor: await findTokenAccessorId(api, argument) },
    query: { show_once: true },
  }),
  text: (token, { ui }) => tokenText(token, ui),
});

/** The `serai acl token list` command. */
export const list = listCommand({
  usage: 'acl token list [options]',
  help: 'Lists the ACL tokens, without their secrets.',
  flags: pageFlags,
  route: routes.aclTokens.list,
  empty: 'No tokens found',
  columns: {
    Name: (token) => token.Name,
    Type: (token) => token.Type,
    Global: (token) => String(token.Global),
    'Accessor ID': (token) => token.AccessorID,
    Expired: ({ ExpirationTime: expires }, { clock }) =>
      String(expires !== null && Date.parse(expires) <= clock.nowMs()),
  },
});

/** The `serai acl token self` command. */
export const self = showCommand({
  usage: 'acl token self [options]',
  help: 'Shows the current ACL token: its policies, roles and expiry.',
  attempt: 'Error fetching self token',
  route: routes.aclTokens.self,
  text: (token, { ui }) => tokenText(token, ui),
});

/** The `serai acl token update` command. */
export const update = defineCommand({
  usage: 'acl token update [options] <accessor id>',
  help: `
Updates an ACL token. Fields without a flag are unchanged. -policy and the role flags replace the existing lists. The
secret and the expiry cannot be changed.`,
  flags: {
    name: { kind: 'text', help: 'Human-readable name of the token.' },
    type: { kind: 'text', help: 'Token type: client or management.' },
    policy: { kind: 'list', hint: 'name', help: 'Policy to attach to the token.' },
    'role-id': { kind: 'list', hint: 'id', help: 'ID of a role to attach to the token.' },
    'role-name': { kind: 'list', hint: 'name', help: 'Name of a role to attach to the token.' },
    global: { kind: 'bool', help: 'Accepted only if it matches the token. It cannot be changed.' },
    ...dataFlags,
  },
  usesApi: true,
  run: async (context, flags, args): Promise<number> => {
    exactArgs(args, 1, 'the accessor id of the token');
    const api = connect(context, flags);
    const { client } = api;
    const params = {
      accessor: await attempting('Error fetching token', findTokenAccessorId(api, args[0] ?? '')),
    };
    const known = await attempting('Error fetching token', client.value(routes.aclTokens.get, { params }));
    const body = changed(known, flags);
    const writing = client.value(routes.aclTokens.put, { params, body });
    const token = { ...(await attempting('Error updating token', writing)), SecretID: '' };
    for (const warning of token.Warnings ?? []) context.ui.warn(warning);
    if (await printData(context, flags, { value: token, schema: schemaOf(routes.aclTokens.put) })) return 0;
    context.ui.output(tokenText(token, context.ui));
    return 0;
  },
});

function changed(known: ACLTokenResponse, flags: FlagsOf<typeof update>): ACLToken {
  const Type = flags.textOr('type', known.Type);
  // A management token cannot have policies or roles.
  const none = Type === 'management' && known.Type !== 'management';
  const roles = roleLinks(flags);
  return {
    ...known,
    SecretID: '',
    Type,
    ExpirationTTL: 0,
    Name: flags.textOr('name', known.Name),
    Policies: flags.has('policy') ? flags.list('policy') : none ? [] : known.Policies,
    Roles: roles.length > 0 ? roles : none ? [] : known.Roles,
    Global: flags.has('global') ? flags.bool('global') : known.Global,
  };
}
