// SPDX-License-Identifier: MPL-2.0
// `consul acl token …`, `consul acl bootstrap` and `consul acl set-agent-token`

import { consulAnonymousTokenId, formatDuration, list as listOf, millisecond } from '@serai/api';
import { attempting } from '../../failure.ts';
import type { FlagSpec, FlagSpecs, Flags } from '../../flags.ts';
import { type ConsulApi, consulCommand, given } from '../api.ts';
import { formatFlags, printFormatted } from '../format.ts';
import { grantFlags, grantsOf, idByPrefix, roleFlags, Token } from './objects.ts';
import { tokensText, tokenText } from './show.ts';

const description = {
  description: { kind: 'text', hint: 'text', help: 'What the token is for.' },
} satisfies FlagSpecs;
const place = {
  id: { kind: 'text', hint: 'id', help: 'Accessor ID or ID prefix of the token.' },
} satisfies FlagSpecs;

async function tokenId(api: ConsulApi, flags: Flags<'id'>): Promise<string> {
  const id = flags.text('id');
  if (id === '') throw new Error('Must specify the -id parameter');
  return await attempting('Error determining token ID', idByPrefix(api, 'token', id));
}

/** The `serai consul acl token create` command. */
export const create = consulCommand({
  usage: 'acl token create [options]',
  help: 'Creates a token. Its secret is shown only once, unless the servers keep secrets readable.',
  flags: {
    ...description,
    ...grantFlags,
    ...roleFlags,
    ...formatFlags,
    local: { kind: 'bool', help: 'Make the token valid in this datacenter only.' },
    'expires-ttl': { kind: 'duration', help: 'How long the token is valid. Default: it never expires.' },
    accessor: { kind: 'text', hint: 'uuid', help: 'Accessor ID of the token. Default: a new one.' },
    secret: {
      kind: 'text',
      hint: 'uuid',
      help: 'Secret ID of the token. Default: a new one, which is safer.',
    },
  },
  run: async (call) => {
    const { api, flags } = call;
    const expires = flags.durationMs('expires-ttl');
    const body = {
      AccessorID: flags.text('accessor'),
      SecretID: flags.text('secret'),
      Description: flags.text('description'),
      Local: flags.bool('local'),
      ...(expires > 0 ? { ExpirationTTL: formatDuration(expires * millisecond) } : {}),
      ...(await attempting('Failed to create new token', grantsOf(api, flags))),
    };
    printFormatted(
      call,
      await attempting('Failed to create new token', api.write(Token, 'acl/token', { body })),
      tokenText,
    );
    return 0;
  },
});

/** The `serai consul acl token read` command. */
export const read = consulCommand({
  usage: 'acl token read -id=<id>|-self [options]',
  help: 'Shows a token.',
  flags: {
    ...place,
    ...formatFlags,
    self: { kind: 'bool', help: 'The token that this request is made with.' },
  },
  run: async (call) => {
    const { api, flags } = call;
    const id = flags.bool('self') ? 'self' : await tokenId(api, flags);
    const what = id === 'self' ? 'Error reading token' : `Error reading token ${JSON.stringify(id)}`;
    printFormatted(call, await attempting(what, api.read(Token, `acl/token/${id}`)), tokenText);
    return 0;
  },
});

/** The `serai consul acl token list` command. */
export const list = consulCommand({
  usage: 'acl token list [options]',
  help: 'Lists the tokens, without their secrets.',
  flags: formatFlags,
  run: async (call) => {
    const tokens = await attempting(
      'Failed to retrieve the token list',
      call.api.read(listOf(Token), 'acl/tokens'),
    );
    printFormatted(call, tokens ?? [], (all, meta) =>
      tokensText(
        all.map(({ SecretID: _, ...rest }) => rest),
        meta,
      ),
    );
    return 0;
  },
});

type MergedKind = 'policies' | 'roles' | 'service-identities' | 'node-identities';

const mergeFlag = (what: string): FlagSpec => ({
  kind: 'bool',
  help: `Keep the ${what} that the token has.`,
});

/** The `serai consul acl token update` command. */
export const update = consulCommand({
  usage: 'acl token update -id=<id> [options]',
  help: `
Updates a token. Policies, roles and identities replace those of their kind, unless -merge-policies or another -merge flag is
set. A kind that is not specified is kept, unless its -merge flag is false.`,
  flags: {
    ...place,
    ...description,
    ...grantFlags,
    ...roleFlags,
    ...formatFlags,
    'merge-policies': mergeFlag('policies'),
    'merge-roles': mergeFlag('roles'),
    'merge-service-identities': mergeFlag('service identities'),
    'merge-node-identities': mergeFlag('node identities'),
  },
  run: async (call) => {
    const { api, flags } = call;
    const id = await tokenId(api, flags);
    const before = await attempting(
      'Error when retrieving current token',
      api.read(Token, `acl/token/${id}`),
    );
    const keeps = (
      kind: MergedKind,
      ...given: (keyof typeof grantFlags | keyof typeof roleFlags)[]
    ): boolean =>
      flags.has(`merge-${kind}`) ? flags.bool(`merge-${kind}`) : !given.some((name) => flags.has(name));
    const kept = {
      Policies: keeps('policies', 'policy-id', 'policy-name') ? (before.Policies ?? []) : [],
      Roles: keeps('roles', 'role-id', 'role-name') ? (before.Roles ?? []) : [],
      ServiceIdentities: keeps('service-identities', 'service-identity')
        ? (before.ServiceIdentities ?? [])
        : [],
      NodeIdentities: keeps('node-identities', 'node-identity') ? (before.NodeIdentities ?? []) : [],
    };
    const grants = await attempting('Error updating token', grantsOf(api, flags, kept));
    const body = {
      AccessorID: id,
      Description: flags.textOr('description', before.Description),
      Local: before.Local,
      ...grants,
    };
    const writing = api.write(Token, `acl/token/${id}`, { body });
    const { SecretID: _, ...token } = await attempting('Error updating token', writing);
    printFormatted(call, token, tokenText);
    return 0;
  },
});

/** The `serai consul acl token clone` command. */
export const clone = consulCommand({
  usage: 'acl token clone -id=<id> [options]',
  help: 'Creates a token with the same permissions as another one.',
  flags: { ...place, ...description, ...formatFlags },
  run: async (call) => {
    const { api, flags } = call;
    const id = flags.text('id') === 'anonymous' ? consulAnonymousTokenId : await tokenId(api, flags);
    const body = { Description: flags.text('description') };
    printFormatted(
      call,
      await attempting('Error cloning token', api.write(Token, `acl/token/${id}/clone`, { body })),
      tokenText,
    );
    return 0;
  },
});

/** The `serai consul acl token delete` command. */
export const remove = consulCommand({
  usage: 'acl token delete -id=<id>',
  help: 'Deletes a token, which revokes it immediately.',
  flags: place,
  run: async ({ api, flags, print }) => {
    const id = await tokenId(api, flags);
    await attempting(`Error deleting token ${JSON.stringify(id)}`, api.delete(`acl/token/${id}`));
    print(`Token ${JSON.stringify(id)} deleted successfully`);
    return 0;
  },
});

/** The `serai consul acl bootstrap` command. */
export const bootstrap = consulCommand({
  usage: 'acl bootstrap [options] [secret]',
  help: `
Creates the catalog's first management token. This works once. To choose the secret, a UUID, name a file that contains it, or -
for standard input.

If the region has ACLs enabled, as after "serai up", this requires a management token of the region: the saved
context's, or one in CONSUL_HTTP_TOKEN. That token already manages the catalog, so a bootstrap is optional there.

If the token is lost, the bootstrap error names a reset index. Write it to catalog/acl-bootstrap-reset in the leader's data
directory, and bootstrap again.`,
  flags: formatFlags,
  run: async (call) => {
    const [source] = call.args;
    const text = source === undefined ? '' : await given(call.context, source === '-' ? '-' : `@${source}`);
    const body = text === '' ? undefined : { BootstrapSecret: text.trim() };
    const token = call.api.write(Token, 'acl/bootstrap', body ? { body } : {});
    printFormatted(call, await attempting('Failed ACL bootstrapping', token), tokenText);
    return 0;
  },
});

const agentTokens: Readonly<Record<string, string>> = {
  default: 'default',
  agent: 'agent',
  recovery: 'agent_recovery',
  master: 'agent_recovery',
  replication: 'replication',
  'config-file-registration': 'config_file_service_registration',
};

/** The `serai consul acl set-agent-token` command. */
export const setAgentToken = consulCommand({
  usage: 'acl set-agent-token <kind> <secret>',
  help: `
Sets one of the agent's tokens. Kinds: default (for requests without a token and DNS queries), agent (for the agent's own
operations), recovery (for /v1/agent while no server responds), replication, config-file-registration.

The token is lost when the agent exits, unless acl.enable_token_persistence is set.`,
  run: async ({ api, args, print }) => {
    const [kind = '', Token] = args;
    if (Token === undefined || args.length !== 2)
      throw new Error('This command takes two arguments: <kind> <secret>');
    const name = Object.hasOwn(agentTokens, kind) ? agentTokens[kind] : undefined;
    if (name === undefined)
      throw new Error(`Unknown token type: use one of ${Object.keys(agentTokens).join(', ')}`);
    await attempting(
      `Failed to set ACL token ${JSON.stringify(kind)}`,
      api.put(`agent/token/${name}`, { body: { Token } }),
    );
    print(`ACL token ${JSON.stringify(kind)} set successfully`);
    return 0;
  },
});
