// SPDX-License-Identifier: MPL-2.0
// The `join-token` commands.

import { type ContextGrant, routes } from '@serai/api';
import { UsageError } from '#base';
import { clusterHasIngress } from '../agent/ingress-notice.ts';
import { defineCommand } from '../command.ts';
import { exactArgs, jsonFlag } from '../common-flags.ts';
import { type Api, connect } from '../connection/api.ts';
import { attempting } from '../failure.ts';
import { formatJson, formatUntil } from '../output/format.ts';
import { formatKeyValue } from '../output/ui.ts';
import { changeCommand, listCommand } from '../verbs.ts';

/** The `serai join-token create` command. */
export const create = defineCommand({
  usage: 'join-token create [options]',
  help: `
Creates a token that lets a machine join the cluster with "serai join <token>@<server address>". The token is shown
only once, because the servers store only its hash. By default, it can be used once within 15 minutes. It also pins
the cluster's CA key, so that the joining machine cannot be misled into another cluster.`,
  flags: {
    role: {
      kind: 'text',
      default: 'client',
      hint: 'role',
      help: 'Role of the joining machine: client or server.',
    },
    ttl: { kind: 'duration', default: '15m', help: 'Lifetime of the token, at most 24h.' },
    uses: { kind: 'int', default: 1, help: 'Number of machines that can use the token.' },
    'node-name': {
      kind: 'text',
      hint: 'pattern',
      help: 'Only for nodes whose name matches this pattern. * matches any characters.',
    },
    'node-pool': {
      kind: 'text',
      hint: 'pool',
      help: 'Only for machines that pass the same -node-pool to "serai join". Checked when joining; root on the machine can change its pool later.',
    },
    ingress: {
      kind: 'bool',
      help: 'Let a client serve the ingress, for which it gets the private keys of all sites. A server always may.',
    },
    ...jsonFlag,
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const Role = flags.text('role');
    if (Role !== 'client' && Role !== 'server') throw new UsageError('-role must be client or server');
    const body = {
      Role,
      ...(flags.bool('ingress') && { Ingress: true }),
      NodePool: flags.text('node-pool'),
      NodeName: flags.text('node-name'),
      TTL: flags.durationMs('ttl') * 1e6,
      Uses: flags.int('uses'),
    };
    const { client } = connect(context, flags);
    const reply = await attempting(
      'Error creating the join token',
      client.value(routes.pki.createJoinToken, { body }),
    );
    for (const warning of reply.Warnings ?? []) context.ui.warn(`==> WARNING: ${warning}`);
    if (flags.bool('json')) {
      context.ui.output(formatJson(reply));
      return 0;
    }
    // Only the token goes to standard output, for scripts.
    context.ui.output(reply.Token);
    const stub = reply.Stub;
    context.ui.warn(
      formatKeyValue([
        ['Token ID', stub?.ID ?? ''],
        ['Role', stub?.Role ?? Role],
        ...(!stub || stub.Region === 'global'
          ? []
          : [['Region', `${stub.Region} (pass -region=${stub.Region} to "serai join")`] as const]),
        ...(body.NodePool === ''
          ? []
          : [['Node Pool', `${body.NodePool} (pass -node-pool=${body.NodePool} to "serai join")`] as const]),
        ...(await ingressRows({ client }, Role === 'server' || flags.bool('ingress'))),
        ['Uses', String(stub?.UsesLeft ?? body.Uses)],
        ['Expires', formatUntil(Date.parse(stub?.Expires ?? ''), context.clock.nowMs())],
      ]),
    );
    return 0;
  },
});

async function ingressRows(api: Pick<Api, 'client'>, isAdmitted: boolean): Promise<[string, string][]> {
  if (!(await clusterHasIngress(api))) return [];
  const commands = isAdmitted ? '"serai join"' : '"serai join-token create" and "serai join"';
  return [['Ingress', `in use (pass -ingress to ${commands} if the machine is to serve sites)`]];
}

/** The `serai join-token list` command. */
export const list = listCommand({
  usage: 'join-token list [options]',
  help: 'Lists the join tokens that can still be used. Their secrets are not stored.',
  route: routes.pki.joinTokens,
  empty: 'No join tokens found',
  columns: {
    ID: (token) => token.ID,
    Role: (token) => (token.Ingress ? `${token.Role}, ingress` : token.Role),
    'Uses Left': (token) => String(token.UsesLeft),
    'Node Name': (token) => token.NodeName || '*',
    'Node Pool': (token) => token.NodePool || '*',
    Expires: (token, { clock }) => formatUntil(Date.parse(token.Expires), clock.nowMs()),
    Invitation: (token) => (token.Grant ? grantText(token.Grant) : '-'),
  },
});

/** Returns whom an invitation is for and what it grants: `alice: policy dev, role ops`. */
function grantText({ Name, Management, Policies, Roles }: ContextGrant): string {
  const granted = [
    ...(Policies ?? []).map((name) => `policy ${name}`),
    ...(Roles ?? []).map((name) => `role ${name}`),
  ];
  return `${Name}: ${Management ? 'management' : granted.join(', ')}`;
}

/** The `serai join-token delete` command. */
export const remove = changeCommand({
  usage: 'join-token delete [options] <token id>',
  help: 'Deletes a join token. Machines that have already joined with it are not affected.',
  argument: 'the id of the token',
  attempt: 'Error deleting the join token',
  change: async ({ api, argument: id }) => {
    await api.client.value(routes.pki.deleteJoinToken, { params: { id } });
    return `Successfully deleted join token ${id}!`;
  },
});
