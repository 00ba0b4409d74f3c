// SPDX-License-Identifier: MPL-2.0
// The `acl auth-method` commands.

import { ACLAuthMethod, ACLAuthMethodConfig, DecodeError, decode, make, routes } from '@serai/api';
import { UsageError } from '#base';
import { type CommandContext, defineCommand } from '../../command.ts';
import { exactArgs, readDocument } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { attempting } from '../../failure.ts';
import type { FlagSpecs, Flags } from '../../flags.ts';
import { guardDeletion, guardFlags, guardWrite } from '../../guard.ts';
import { dataFlags, printData, schemaOf } from '../../output/data.ts';
import { changeCommand, listCommand, showCommand } from '../../verbs.ts';
import { authMethodText } from './show.ts';

/** The flags of `acl auth-method create` and `update`. */
const authMethodFlags = {
  'max-token-ttl': { kind: 'duration', help: 'Maximum lifetime of the tokens issued at login.' },
  'token-locality': { kind: 'text', help: 'Scope of the issued tokens: local (this region) or global.' },
  'token-name-format': {
    kind: 'text',
    hint: 'template',
    help: 'Name of the issued tokens. ${auth_method_type}, ${auth_method_name} and ${value.name} are interpolated.',
  },
  default: { kind: 'bool', help: 'Use this auth method when a login specifies none.' },
  config: {
    kind: 'text',
    hint: 'json',
    help: 'Configuration as inline JSON or a file path, optionally prefixed with "@". Use "-" for standard input.',
  },
  ...dataFlags,
} satisfies FlagSpecs;

/** Reads the auth method configuration from `-config` (inline JSON or a file). Returns null without the flag. */
async function readAuthMethodConfig(
  context: CommandContext,
  flags: Flags<'config'>,
): Promise<ACLAuthMethodConfig | null> {
  if (!flags.has('config')) return null;
  const input = flags.text('config');
  const text = input.trimStart().startsWith('{')
    ? input
    : await readDocument(context, input.replace(/^@/, ''), 'configuration of the auth method');
  try {
    return decode(ACLAuthMethodConfig, JSON.parse(text), 'config');
  } catch (error) {
    if (error instanceof DecodeError) throw new UsageError(error.message);
    throw new UsageError(`the configuration of the auth method is not valid JSON: ${String(error)}`);
  }
}

/** The `serai acl auth-method create` command. */
export const create = defineCommand({
  usage: 'acl auth-method create [options]',
  help: `
Creates an auth method for logging in through an identity provider (OIDC) or with tokens signed by another system
(JWT). Binding rules determine the permissions of a login.`,
  flags: {
    ...guardFlags,
    name: { kind: 'text', help: 'Name of the method: letters, digits and "-".' },
    type: { kind: 'text', help: 'Type of the auth method: OIDC or JWT.' },
    ...authMethodFlags,
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    for (const name of ['name', 'type', 'token-locality', 'max-token-ttl', 'config'] as const) {
      if (!flags.has(name)) throw new UsageError(`-${name} is required`);
    }
    const body = make(ACLAuthMethod, {
      Name: flags.text('name'),
      Type: flags.text('type').toUpperCase(),
      TokenLocality: flags.text('token-locality'),
      MaxTokenTTL: flags.durationMs('max-token-ttl') * 1e6,
      TokenNameFormat: flags.text('token-name-format'),
      Default: flags.bool('default'),
      Config: await readAuthMethodConfig(context, flags),
    });
    const api = connect(context, flags);
    const { client } = api;
    await guardWrite({ ...context, api, flags }, 'auth-method', { Name: body.Name });
    const route = routes.aclAuthMethods.create;
    const method = await attempting('Error creating ACL auth method', client.value(route, { body }));
    if (await printData(context, flags, { value: method, schema: schemaOf(route) })) return 0;
    context.ui.output(authMethodText(method, context.ui));
    return 0;
  },
});

/** The `serai acl auth-method delete` command. */
export const remove = changeCommand({
  usage: 'acl auth-method delete [options] <name>',
  help: 'Deletes an auth method with its binding rules and the tokens of its logins.',
  flags: guardFlags,
  argument: 'the name of the auth method',
  attempt: 'Error deleting ACL auth method',
  change: async (call) => {
    const { api, argument: name } = call;
    await guardDeletion(call, 'auth-method', name);
    await api.client.value(routes.aclAuthMethods.delete, { params: { name }, query: { cascade: true } });
    return `ACL auth method ${name} successfully deleted`;
  },
});

/** The `serai acl auth-method info` command. */
export const info = showCommand({
  usage: 'acl auth-method info [options] <name>',
  help: 'Shows an auth method and its configuration, without the client secret.',
  argument: 'the name of the auth method',
  attempt: 'Error reading ACL auth method',
  route: routes.aclAuthMethods.get,
  input: ({ argument: name }) => ({ params: { name } }),
  text: (method, { ui }) => authMethodText(method, ui),
});

/** The `serai acl auth-method list` command. */
export const list = listCommand({
  usage: 'acl auth-method list [options]',
  help: 'Lists the auth methods. No token is required.',
  route: routes.aclAuthMethods.list,
  empty: 'No ACL auth methods found',
  columns: {
    Name: (method) => method.Name,
    Type: (method) => method.Type,
    Default: (method) => String(method.Default),
  },
});

/** The `serai acl auth-method update` command. */
export const update = defineCommand({
  usage: 'acl auth-method update [options] <name>',
  help: `
Updates an auth method. Fields without a flag are unchanged. -config replaces the whole configuration, but an omitted
client secret is preserved.`,
  flags: { type: { kind: 'text', help: 'Type of the auth method: OIDC or JWT.' }, ...authMethodFlags },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the name of the auth method');
    const params = { name: args[0] ?? '' };
    const { client } = connect(context, flags);
    const response = await attempting(
      'Error reading ACL auth method',
      client.value(routes.aclAuthMethods.get, { params }),
    );
    const known = decode(ACLAuthMethod, response);
    const body = {
      ...known,
      Type: flags.textOr('type', known.Type).toUpperCase(),
      TokenLocality: flags.textOr('token-locality', known.TokenLocality),
      TokenNameFormat: flags.textOr('token-name-format', known.TokenNameFormat),
      MaxTokenTTL: flags.has('max-token-ttl') ? flags.durationMs('max-token-ttl') * 1e6 : known.MaxTokenTTL,
      Default: flags.has('default') ? flags.bool('default') : known.Default,
      Config: (await readAuthMethodConfig(context, flags)) ?? known.Config,
    };
    const route = routes.aclAuthMethods.put;
    const method = await attempting('Error updating ACL auth method', client.value(route, { params, body }));
    if (await printData(context, flags, { value: method, schema: schemaOf(route) })) return 0;
    context.ui.output(authMethodText(method, context.ui));
    return 0;
  },
});
