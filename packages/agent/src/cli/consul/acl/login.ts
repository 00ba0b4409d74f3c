// SPDX-License-Identifier: MPL-2.0
// `consul acl auth-method …`, `consul acl binding-rule …`, `consul login`, `consul logout`

import { open } from 'node:fs/promises';
import { resolve } from 'node:path';
import {
  any,
  decode,
  formatDuration,
  list,
  map,
  millisecond,
  opt,
  type Static,
  str,
  struct,
} from '@serai/api';
import { attempting } from '../../failure.ts';
import type { FlagSpec, FlagSpecs } from '../../flags.ts';
import { type ConsulCall, consulCommand, given } from '../api.ts';
import { ConsulIndexes, formatFlags, metaLines, printFormatted } from '../format.ts';
import { idByPrefix } from './objects.ts';

const AuthMethod = struct('AuthMethod', {
  ...ConsulIndexes.fields,
  Name: str,
  Type: str,
  DisplayName: opt(str),
  Description: str,
  MaxTokenTTL: opt(str),
  Config: opt(map(any)),
});
type AuthMethod = Static<typeof AuthMethod>;
const BindingRule = struct('BindingRule', {
  ...ConsulIndexes.fields,
  ID: str,
  AuthMethod: str,
  Description: str,
  BindType: str,
  BindName: str,
  Selector: str,
});
type BindingRule = Static<typeof BindingRule>;

const methodLines = (method: AuthMethod, indent: string): string[] => [
  `${indent}Type:         ${method.Type}`,
  `${indent}Description:  ${method.Description}`,
];
const methodText = (method: AuthMethod, meta: boolean): string =>
  [
    `Name:         ${method.Name}`,
    ...methodLines(method, ''),
    ...(method.MaxTokenTTL ? [`MaxTokenTTL:  ${method.MaxTokenTTL}`] : []),
    ...(meta ? metaLines(method) : []),
    'Config:',
    JSON.stringify(method.Config ?? {}, null, 2),
  ].join('\n');

const methodFlags = {
  name: { kind: 'text', hint: 'name', help: 'Name of the auth method.' },
  description: { kind: 'text', hint: 'text', help: 'Description of the auth method.' },
  'max-token-ttl': { kind: 'duration', help: 'Lifetime of the tokens that a login creates.' },
  config: {
    kind: 'text',
    hint: 'json',
    help: 'Configuration as JSON, @file to read it from a file, or - for standard input.',
  },
} satisfies FlagSpecs;

async function methodBody(
  { context, flags }: ConsulCall<'name' | keyof typeof methodFlags>,
  before?: AuthMethod,
): Promise<object> {
  const config: unknown = flags.has('config')
    ? JSON.parse(await given(context, flags.text('config')))
    : before?.Config;
  const ttl = flags.durationMs('max-token-ttl');
  return {
    Name: flags.text('name'),
    Type: before?.Type ?? (flags.declares('type') ? flags.text('type') : ''),
    Description: flags.textOr('description', before?.Description ?? ''),
    Config: config ?? {},
    ...(ttl > 0
      ? { MaxTokenTTL: formatDuration(ttl * millisecond) }
      : before?.MaxTokenTTL
        ? { MaxTokenTTL: before.MaxTokenTTL }
        : {}),
  };
}

const nameOf = ({ flags }: ConsulCall<'name'>): string => {
  if (flags.text('name') === '') throw new Error("Missing required '-name' flag");
  return flags.text('name');
};

/** The `serai consul acl auth-method create` command. */
export const createMethod = consulCommand({
  usage: 'acl auth-method create -name=<name> -type=<type> [options]',
  help: 'Creates an auth method, which lets users exchange credentials from an identity provider for a token.',
  flags: {
    type: { kind: 'text', hint: 'type', help: 'Type of the auth method: jwt.' },
    ...methodFlags,
    ...formatFlags,
  },
  run: async (call) => {
    nameOf(call);
    if (call.flags.text('type') === '') throw new Error("Missing required '-type' flag");
    const made = call.api.write(AuthMethod, 'acl/auth-method', { body: await methodBody(call) });
    printFormatted(call, await attempting('Failed to create new auth method', made), methodText);
    return 0;
  },
});
/** The `serai consul acl auth-method read` command. */
export const readMethod = consulCommand({
  usage: 'acl auth-method read -name=<name> [options]',
  help: 'Shows an auth method.',
  flags: { name: methodFlags['name'] as FlagSpec, ...formatFlags },
  run: async (call) => {
    const found = call.api.read(AuthMethod, `acl/auth-method/${encodeURIComponent(nameOf(call))}`);
    printFormatted(call, await attempting('Error reading auth method', found), methodText);
    return 0;
  },
});
/** The `serai consul acl auth-method list` command. */
export const listMethods = consulCommand({
  usage: 'acl auth-method list [options]',
  help: 'Lists the auth methods.',
  flags: formatFlags,
  run: async (call) => {
    const found = await attempting(
      'Failed to retrieve the auth method list',
      call.api.read(list(AuthMethod), 'acl/auth-methods'),
    );
    printFormatted(call, found ?? [], (all, meta) =>
      all
        .map((each) =>
          [`${each.Name}:`, ...methodLines(each, '   '), ...(meta ? metaLines(each, '   ') : [])].join('\n'),
        )
        .join('\n'),
    );
    return 0;
  },
});
/** The `serai consul acl auth-method update` command. */
export const updateMethod = consulCommand({
  usage: 'acl auth-method update -name=<name> [options]',
  help: 'Updates an auth method. Omitted settings keep their values.',
  flags: { ...methodFlags, ...formatFlags },
  run: async (call) => {
    const path = `acl/auth-method/${encodeURIComponent(nameOf(call))}`;
    const before = await attempting(
      'Error when retrieving current auth method',
      call.api.read(AuthMethod, path),
    );
    const made = call.api.write(AuthMethod, path, { body: await methodBody(call, before) });
    printFormatted(call, await attempting('Error updating auth method', made), methodText);
    return 0;
  },
});
/** The `serai consul acl auth-method delete` command. */
export const removeMethod = consulCommand({
  usage: 'acl auth-method delete -name=<name>',
  help: 'Deletes an auth method, its binding rules and the tokens of its logins.',
  flags: { name: methodFlags['name'] as FlagSpec },
  run: async (call) => {
    const name = nameOf(call);
    await attempting(
      `Error deleting auth method ${JSON.stringify(name)}`,
      call.api.delete(`acl/auth-method/${encodeURIComponent(name)}`),
    );
    call.print(`Auth-method ${JSON.stringify(name)} deleted successfully`);
    return 0;
  },
});

const ruleText = (rule: BindingRule, meta: boolean): string =>
  [
    `ID:           ${rule.ID}`,
    `AuthMethod:   ${rule.AuthMethod}`,
    `Description:  ${rule.Description}`,
    `BindType:     ${rule.BindType}`,
    `BindName:     ${rule.BindName}`,
    `Selector:     ${rule.Selector}`,
    ...(meta ? metaLines(rule) : []),
  ].join('\n');

const ruleFlags = {
  description: { kind: 'text', hint: 'text', help: 'What the rule is for.' },
  'bind-type': { kind: 'text', hint: 'type', help: 'Type of binding: service, node or role.' },
  'bind-name': { kind: 'text', hint: 'name', help: 'Name to bind to. ${claim} is interpolated.' },
  selector: {
    kind: 'text',
    hint: 'expression',
    help: 'Selects the logins that the rule applies to. Default: all.',
  },
} satisfies FlagSpecs;
const ruleId = { id: { kind: 'text', hint: 'id', help: 'ID or ID prefix of the rule.' } } satisfies FlagSpecs;
const ruleOf = async ({ api, flags }: ConsulCall<'id'>): Promise<string> =>
  await attempting('Error determining binding rule ID', idByPrefix(api, 'binding-rule', flags.text('id')));

/** The `serai consul acl binding-rule create` command. */
export const createRule = consulCommand({
  usage: 'acl binding-rule create [options]',
  help: 'Creates a binding rule, which determines the permissions of a login.',
  flags: {
    method: { kind: 'text', hint: 'name', help: 'The auth method.' },
    ...ruleFlags,
    ...formatFlags,
  },
  run: async (call) => {
    const { flags, api } = call;
    for (const flag of ['method', 'bind-type', 'bind-name'] as const)
      if (flags.text(flag) === '') throw new Error(`Missing required '-${flag}' flag`);
    const body = {
      AuthMethod: flags.text('method'),
      Description: flags.text('description'),
      BindType: flags.text('bind-type'),
      BindName: flags.text('bind-name'),
      Selector: flags.text('selector'),
    };
    const made = api.write(BindingRule, 'acl/binding-rule', { body });
    printFormatted(call, await attempting('Failed to create new binding rule', made), ruleText);
    return 0;
  },
});
/** The `serai consul acl binding-rule read` command. */
export const readRule = consulCommand({
  usage: 'acl binding-rule read -id=<id> [options]',
  help: 'Shows a binding rule.',
  flags: { ...ruleId, ...formatFlags },
  run: async (call) => {
    const found = call.api.read(BindingRule, `acl/binding-rule/${await ruleOf(call)}`);
    printFormatted(call, await attempting('Error reading binding rule', found), ruleText);
    return 0;
  },
});
/** The `serai consul acl binding-rule list` command. */
export const listRules = consulCommand({
  usage: 'acl binding-rule list [options]',
  help: 'Lists the binding rules.',
  flags: formatFlags,
  run: async (call) => {
    const found = await attempting(
      'Failed to retrieve the binding rule list',
      call.api.read(list(BindingRule), 'acl/binding-rules'),
    );
    printFormatted(call, found ?? [], (all, meta) =>
      all
        .map((each) =>
          ruleText(each, meta)
            .replace('ID:           ', '')
            .replace(/^(.*)$/m, '$1:'),
        )
        .join('\n'),
    );
    return 0;
  },
});
/** The `serai consul acl binding-rule update` command. */
export const updateRule = consulCommand({
  usage: 'acl binding-rule update -id=<id> [options]',
  help: 'Updates a binding rule. Omitted settings keep their values.',
  flags: { ...ruleId, ...ruleFlags, ...formatFlags },
  run: async (call) => {
    const { flags, api } = call;
    const path = `acl/binding-rule/${await ruleOf(call)}`;
    const before = await attempting(
      'Error when retrieving current binding rule',
      api.read(BindingRule, path),
    );
    const body = {
      ...before,
      Description: flags.textOr('description', before.Description),
      BindType: flags.textOr('bind-type', before.BindType),
      BindName: flags.textOr('bind-name', before.BindName),
      Selector: flags.textOr('selector', before.Selector),
    };
    printFormatted(
      call,
      await attempting('Error updating binding rule', api.write(BindingRule, path, { body })),
      ruleText,
    );
    return 0;
  },
});
/** The `serai consul acl binding-rule delete` command. */
export const removeRule = consulCommand({
  usage: 'acl binding-rule delete -id=<id>',
  help: 'Deletes a binding rule.',
  flags: ruleId,
  run: async (call) => {
    const id = await ruleOf(call);
    await attempting(
      `Error deleting binding rule ${JSON.stringify(id)}`,
      call.api.delete(`acl/binding-rule/${id}`),
    );
    call.print(`Binding rule ${JSON.stringify(id)} deleted successfully`);
    return 0;
  },
});

/** The `serai consul login` command. */
export const login = consulCommand({
  usage: 'login -method=<name> [options]',
  help: 'Logs in with an auth method and writes the secret of the new token to a file that only you can read.',
  flags: {
    method: { kind: 'text', hint: 'name', help: 'The auth method.' },
    'bearer-token-file': { kind: 'text', hint: 'path', help: 'File with the bearer token, such as a JWT.' },
    'token-sink-file': { kind: 'text', hint: 'path', help: 'File that the secret is written to.' },
    meta: { kind: 'list', hint: 'key=value', help: 'Metadata to store with the token.' },
  },
  run: async ({ api, flags, context }) => {
    for (const flag of ['method', 'token-sink-file', 'bearer-token-file'] as const)
      if (flags.text(flag) === '') throw new Error(`Missing required '-${flag}' flag`);
    const BearerToken = (await context.readInput(flags.text('bearer-token-file'), 64 * 1024)).trim();
    if (BearerToken === '') throw new Error(`No bearer token found in ${flags.text('bearer-token-file')}`);
    const Meta = Object.fromEntries(flags.list('meta').map((each) => each.split(/=(.*)/s).slice(0, 2)));
    const body = { AuthMethod: flags.text('method'), BearerToken, Meta };
    const response = await attempting('Error logging in', api.send('POST', 'acl/login', { body }));
    const { SecretID } = decode(struct('Token', { SecretID: str }), JSON.parse(await response.text()));
    const file = await open(resolve(context.cwd, flags.text('token-sink-file')), 'w', 0o600);
    try {
      await file.chmod(0o600);
      await file.writeFile(SecretID);
    } finally {
      await file.close();
    }
    return 0;
  },
});
/** The `serai consul logout` command. */
export const logout = consulCommand({
  usage: 'logout',
  help: 'Deletes the current token, which must have been created by a login.',
  run: async ({ api }) => {
    await attempting('Error destroying token', api.send('POST', 'acl/logout'));
    return 0;
  },
});
