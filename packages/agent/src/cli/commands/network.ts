// SPDX-License-Identifier: MPL-2.0

import { type ApiClient, ApiError, type EgressDenial, type NetworkStatus, routes } from '@serai/api';
import { joinHostPort, UsageError } from '#base';
import { isAgentSilent } from '#model';
import { defineCommand, incompleteExitCode } from '../command.ts';
import { exactArgs } from '../common-flags.ts';
import { connect } from '../connection/api.ts';
import { CommandFailure } from '../failure.ts';
import { dataFlags, printData, schemaOf } from '../output/data.ts';
import { formatTime } from '../output/format.ts';
import { formatList } from '../output/ui.ts';
import { jobFlag, targetAlloc } from './alloc/target.ts';

function formatStatus({ Range, Nodes, Links, Problems }: NetworkStatus): string {
  const table = (title: string, head: string[], rows: string[][]): string[] =>
    rows.length === 0 ? [] : [`${title}\n${formatList([head, ...rows])}`];
  const problems = [...(Problems ?? []), ...(Links ?? []).flatMap(({ Detail }) => Detail || [])];
  return [
    `Range: ${Range}`,
    ...(Nodes?.length
      ? []
      : [
          'No node has joined the cluster network. Run a job with network { mode = "cluster" }.\nUnless you have configured the range, the first node picks another if it has a route into it.',
        ]),
    ...table(
      'Nodes',
      ['ID', 'Name', 'Address', 'Relay', 'Allocations'],
      (Nodes ?? []).map(({ ID, Name, Address, Relay, Allocations }) => [
        ID.slice(0, 8),
        Name,
        Address,
        String(Relay),
        String(Allocations),
      ]),
    ),
    ...table(
      'Links',
      ['From', 'To', 'State'],
      (Links ?? []).map(({ From, To, State }) => [From, To, State]),
    ),
    ...(problems.length === 0 ? [] : [`Details\n${problems.join('\n')}`]),
  ].join('\n\n');
}

/** The `serai network status` command. */
export const status = defineCommand({
  usage: 'network status [options]',
  help: `
Shows the nodes of the cluster network, and whether each pair that exchanges traffic is connected directly, through a
relay, or not at all, with the reason and the fix. Needs node:read.`,
  flags: dataFlags,
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const value = await connect(context, flags)
      .client.value(routes.network.status, {})
      .catch((error: unknown) => {
        const isDenied = error instanceof ApiError && error.status === 403;
        throw isDenied
          ? new CommandFailure('Error reading the network status, which needs node:read', error)
          : error;
      });
    if (!(await printData(context, flags, { value, schema: schemaOf(routes.network.status) })))
      context.ui.output(formatStatus(value));
    return 0;
  },
});

function formatDenials(denials: readonly EgressDenial[]): string {
  if (denials.length === 0) return 'No denied connections were reported in the last hour.';
  const rows = denials.map(({ Address, Port, Protocol, Count, Last, Command = '' }) => [
    `${joinHostPort(Address, Port)}/${Protocol}`,
    String(Count),
    formatTime(Date.parse(Last)),
    Command,
  ]);
  return formatList([['Denied', 'Attempts', 'Last', 'To allow it'], ...rows]);
}

/** The `serai network explain` command. */
export const explain = defineCommand({
  usage: 'network explain [options] <allocation> [<name or address>]',
  help: `
Resolves a name as the allocation's task does, opens a TCP connection from its network, and explains the result: which
instances are ready, whether they accept the caller, and how their nodes are linked. No data is sent. Without a port, it
uses the service's. Any other port, or an outside address, is tried only with the alloc-exec capability. Append /udp for
a UDP service, or to check only the rules. If no connection was tried, the last line says why, and the verdict follows
from the rules alone. Exits with 2 if something blocks the connection.

Without a name or address, it lists the connections that the namespace's outbound rules have denied to the allocation's
group in the last hour, each with the command that allows it, and exits with 2 if there are any. Nodes report them every
10 seconds.`,
  flags: { ...dataFlags, ...jobFlag },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    const [input, target, ...rest] = args;
    if (input === undefined || rest.length > 0)
      throw new UsageError(
        'this command takes one or two arguments: the allocation, and the name or address that it connects to',
      );
    const api = connect(context, flags);
    const { ID: id } = await targetAlloc(api, flags, input);
    if (target === undefined) {
      const value = (await api.client.value(routes.network.denials, { params: { id } })) ?? [];
      if (!(await printData(context, flags, { value, schema: schemaOf(routes.network.denials) })))
        context.ui.output(formatDenials(value));
      return value.length > 0 ? 2 : 0;
    }
    const value = await api.client.value(routes.network.explain, { params: { id }, query: { target } });
    if (!(await printData(context, flags, { value, schema: schemaOf(routes.network.explain) })))
      context.ui.output(
        (value.Steps ?? [])
          .map(({ OK, Text, Skipped }) => `${Skipped ? 'skipped' : OK ? 'ok     ' : 'BLOCKED'}  ${Text}`)
          .join('\n'),
      );
    return value.Reachable ? 0 : 2;
  },
});

/** Returns the names of the cluster network's nodes whose agents are down or restarting. */
async function silentMembers(client: ApiClient): Promise<string[]> {
  const { Nodes: members } = await client.value(routes.network.status, {});
  const nodes = (await client.value(routes.nodes.list, {})) ?? [];
  return nodes
    .filter((node) => isAgentSilent(node) && members?.some(({ ID }) => ID === node.ID))
    .map(({ Name }) => Name);
}

/** The `serai network configure` command. */
export const configure = defineCommand({
  usage: 'network configure [options]',
  help: `
Sets the cluster network's address range, or makes all its nodes replace their WireGuard keys. Needs operator:write.
It exits with 2 if a node is down, and so keeps its key, or if the token may not list the nodes.`,
  flags: {
    range: {
      kind: 'text',
      hint: 'network',
      help: 'A private IPv4 network, such as 10.208.0.0/13, that no machine is in. No allocation may be running in cluster mode.',
    },
    'rotate-keys': { kind: 'bool', help: 'Replace the keys now. Nodes also do so every 30 days.' },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const body = { Range: flags.text('range'), RotateKeys: flags.bool('rotate-keys') };
    if (body.Range === '' && !body.RotateKeys) throw new UsageError('pass -range or -rotate-keys');
    const { client } = connect(context, flags);
    await client.value(routes.network.configure, { body });
    if (body.Range !== '') context.ui.output(`The cluster network's range is ${body.Range}.`);
    if (!body.RotateKeys) return 0;
    context.ui.output('The nodes are replacing their keys.');
    // The rotation has begun, even if the token may not read nodes.
    const silent = await silentMembers(client).catch(() => ['any node whose agent is down']);
    if (silent.length === 0) return 0;
    context.ui.warn(
      `The tasks on ${silent.join(', ')} are cut off from other nodes until the agent there runs again and learns the new keys. Start it, or remove a lost machine with "serai node revoke".`,
    );
    return incompleteExitCode;
  },
});

export { close, limitApi, open, ports } from './network-ports.ts';
