// SPDX-License-Identifier: MPL-2.0
// `consul intention …`

import { bool, float, list as listOf, map, opt, type Static, str, struct } from '@serai/api';
import { UsageError } from '#base';
import { exactArgs } from '../common-flags.ts';
import { attempting } from '../failure.ts';
import { formatList } from '../output/ui.ts';
import { type ConsulCall, consulCommand, validated } from './api.ts';

const Intention = struct('Intention', {
  ID: opt(str),
  SourceNS: opt(str),
  SourceName: str,
  DestinationNS: opt(str),
  DestinationName: str,
  Action: str,
  Description: opt(str),
  Meta: opt(map(str)),
  Precedence: opt(float),
  CreatedAt: opt(str),
});
type Intention = Static<typeof Intention>;

const path = 'connect/intentions';
const named = (namespace: string | undefined, name: string): string =>
  !namespace || namespace === 'default' ? name : `${namespace}/${name}`;
const sourceOf = (of: Intention): string => named(of.SourceNS, of.SourceName);
const destinationOf = (of: Intention): string => named(of.DestinationNS, of.DestinationName);
const summary = (of: Intention): string => `${sourceOf(of)} => ${destinationOf(of)} (${of.Action})`;

/** Returns the route of the intention that the arguments name by ID, or by source and destination. */
function target({ args }: ConsulCall): { path: string; query: Record<string, string> } {
  const [first, destination, ...rest] = args;
  if (first === undefined || rest.length > 0)
    throw new UsageError('command requires exactly 1 or 2 arguments');
  return destination === undefined
    ? { path: `${path}/${encodeURIComponent(first)}`, query: {} }
    : { path: `${path}/exact`, query: { source: first, destination } };
}

async function described({
  context,
  flags,
  args,
}: ConsulCall<'allow' | 'deny' | 'file' | 'meta'>): Promise<Intention[]> {
  if (flags.bool('allow') && flags.bool('deny'))
    throw new UsageError('Only one of -allow or -deny may be specified.');
  if (
    flags.bool('file') &&
    (args.length === 0 || flags.bool('allow') || flags.bool('deny') || flags.has('meta'))
  )
    throw new UsageError('-file takes one or more files, which have the action and metadata');
  if (flags.bool('file'))
    return await Promise.all(
      args.map(async (name) => validated(Intention, JSON.parse(await context.readInput(name)))),
    );
  exactArgs(args, 2, '<source> <destination>');
  const [SourceName = '', DestinationName = ''] = args;
  const Meta = Object.fromEntries(
    flags.list('meta').map((pair) => [pair.split('=', 1)[0], pair.replace(/^[^=]*=?/, '')]),
  );
  return [{ SourceName, DestinationName, Action: flags.bool('deny') ? 'deny' : 'allow', Meta }];
}

/** The `serai consul intention create` command. */
export const create = consulCommand({
  usage: 'intention create [options] <source> <destination>',
  help: 'Creates an intention that allows or denies connections between two mesh services, written name or namespace/name.',
  flags: {
    allow: { kind: 'bool', help: 'Allow the connections. This is the default.' },
    deny: { kind: 'bool', help: 'Deny the connections.' },
    file: { kind: 'bool', help: 'The arguments are JSON files with one intention each.' },
    replace: { kind: 'bool', help: 'Replace an intention with the same source and destination.' },
    meta: { kind: 'list', hint: 'key=value', help: 'Metadata.' },
  },
  run: async (call) => {
    const { api, flags, print } = call;
    for (const body of await described(call)) {
      const query = { source: sourceOf(body), destination: destinationOf(body) };
      const sent = flags.bool('replace')
        ? api.send('PUT', `${path}/exact`, { query, body })
        : api.send('POST', path, { body });
      await (await attempting(`Error creating intention ${JSON.stringify(summary(body))}`, sent)).text();
      print(`Created: ${summary(body)}`);
    }
    return 0;
  },
});

/** The `serai consul intention delete` command. */
export const remove = consulCommand({
  usage: 'intention delete [options] <source> <destination> | <ID>',
  help: 'Deletes an intention. Open connections that are no longer allowed are closed.',
  run: async (call) => {
    const { path: at, query } = target(call);
    await attempting('Error deleting the intention', call.api.delete(at, { query }));
    call.print('Intention deleted.');
    return 0;
  },
});

/** The `serai consul intention get` command. */
export const get = consulCommand({
  usage: 'intention get [options] <source> <destination> | <ID>',
  help: 'Shows an intention.',
  run: async (call) => {
    const { path: at, query } = target(call);
    const found = await attempting('Error reading the intention', call.api.read(Intention, at, { query }));
    const rows = [
      ['Source:', sourceOf(found)],
      ['Destination:', destinationOf(found)],
      ['Action:', found.Action],
      ['ID:', found.ID],
      ['Description:', found.Description],
      ...Object.entries(found.Meta ?? {}).map(([key, value]) => [`Meta[${key}]:`, value]),
      ['Created At:', found.ID && found.CreatedAt],
    ];
    for (const [label = '', value] of rows) if (value) call.print(`${label.padEnd(13)} ${value}`);
    return 0;
  },
});

/** The `serai consul intention list` command. */
export const list = consulCommand({
  usage: 'intention list [options]',
  help: 'Lists the intentions by precedence, including those that jobs declare.',
  run: async ({ api, args, print }) => {
    exactArgs(args, 0, '');
    const all = await attempting('Failed to retrieve the intentions list', api.read(listOf(Intention), path));
    const rows = (all ?? []).map((each) => [
      each.ID ?? '',
      sourceOf(each),
      each.Action,
      destinationOf(each),
      String(each.Precedence),
    ]);
    print(
      rows.length === 0
        ? 'There are no intentions.'
        : formatList([['ID', 'Source', 'Action', 'Destination', 'Precedence'], ...rows]),
    );
    return 0;
  },
});

/** The `serai consul intention match` command. */
export const match = consulCommand({
  usage: 'intention match [options] <service>',
  help: 'Lists the intentions that match a service, in the order in which they are evaluated.',
  flags: {
    source: { kind: 'bool', help: 'Match the service as the source.' },
    destination: { kind: 'bool', help: 'Match the service as the destination. This is the default.' },
  },
  run: async ({ api, flags, args, print }) => {
    exactArgs(args, 1, '<service>');
    if (flags.bool('source') && flags.bool('destination'))
      throw new UsageError('only one of -source or -destination may be specified');
    const query = { by: flags.bool('source') ? 'source' : 'destination', name: args[0] };
    const found = await attempting(
      'Error matching the connection',
      api.read(map(listOf(Intention)), `${path}/match`, { query }),
    );
    for (const each of Object.values(found ?? {})[0] ?? []) print(summary(each));
    return 0;
  },
});

/** The `serai consul intention check` command. */
export const check = consulCommand({
  usage: 'intention check [options] <source> <destination>',
  help: 'Checks whether the intentions allow a connection, and exits with 1 if they deny it. "serai mesh explain" says why.',
  run: async ({ api, args, print }) => {
    exactArgs(args, 2, '<source> <destination>');
    const query = { source: args[0], destination: args[1] };
    const { Allowed } = await attempting(
      'Error checking the connection',
      api.read(struct('Response', { Allowed: bool }), `${path}/check`, { query }),
    );
    print(Allowed ? 'Allowed' : 'Denied');
    return Allowed ? 0 : 1;
  },
});
