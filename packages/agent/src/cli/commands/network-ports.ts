// SPDX-License-Identifier: MPL-2.0
// The `network` commands that show and decide who may connect to the cluster's machines.

import { type MachinePorts, routes } from '@serai/api';
import { UsageError } from '#base';
import { type Command, type CommandContext, defineCommand, incompleteExitCode } from '../command.ts';
import { exactArgs } from '../common-flags.ts';
import { connect } from '../connection/api.ts';
import { dataFlags, printData, schemaOf } from '../output/data.ts';
import { formatList } from '../output/ui.ts';

function formatPorts({ Machines }: MachinePorts): string {
  const rows = (Machines ?? []).flatMap(({ Name, Ports }) =>
    (Ports ?? []).map(({ Port, Protocol, Address, Service, IsPublic, Reason }) => [
      Name,
      `${Port}/${Protocol}`,
      Address === '0.0.0.0' ? 'all IPv4' : Address || 'all',
      Service,
      IsPublic ? 'OPEN' : 'closed',
      Reason,
    ]),
  );
  if (rows.length === 0) return 'No machine accepts connections beyond loopback';
  return formatList([['Machine', 'Port', 'Address', 'Service', 'Internet', 'Why'], ...rows]);
}

/** The `serai network ports` command. */
export const ports = defineCommand({
  usage: 'network ports [options]',
  help: `
Lists the ports on which each machine accepts connections, including those of other programs, whether the internet can
reach them, and why. It knows the machines' own firewalls, but not a provider's firewall or a router. It needs a
management token or an auditor's, and exits with 2 if a machine did not report.`,
  flags: dataFlags,
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const value = await connect(context, flags).client.value(routes.network.ports, {});
    if (!(await printData(context, flags, { value, schema: schemaOf(routes.network.ports) })))
      context.ui.output(formatPorts(value));
    for (const { Name, Error: error } of value.Missing ?? [])
      context.ui.warn(`The ports of ${Name} are not listed: ${error}`);
    return value.Missing?.length ? incompleteExitCode : 0;
  },
});

function reportIgnored({ ui }: CommandContext, nodes: readonly string[] | null): number {
  if (!nodes?.length) return 0;
  ui.warn(`This has no effect on ${nodes.join(', ')} until they run this release of Serai.`);
  return incompleteExitCode;
}

/** Defines `network open` or `network close`. `IgnoredBy` lists the nodes whose release is too old to apply the change. */
function portsCommand(Open: boolean, definition: Pick<Command, 'usage' | 'help'>): Command {
  return defineCommand({
    ...definition,
    flags: {},
    usesApi: true,
    flagsAnywhere: true,
    run: async (context, flags, [id, ...Labels]) => {
      if (id === undefined) throw new UsageError('this command takes a job, and the labels of its ports');
      const { client } = connect(context, flags);
      const { IgnoredBy } = await client.value(routes.network.openPorts, {
        params: { id },
        body: { Labels, Open },
      });
      const which = Labels.length > 0 ? Labels.join(', ') : 'all ports';
      context.ui.output(`${Open ? 'Opened' : 'Closed'} ${which} of job "${id}". See "serai network ports".`);
      return reportIgnored(context, IgnoredBy);
    },
  });
}

/** The `serai network open` command. */
export const open = portsCommand(true, {
  usage: 'network open [options] <job> <port label>...',
  help: `
Opens ports of a job or Compose project to everyone, on every node: dynamic ports, and published ports that a host's
firewall blocks. published_ports_allow_from and the guards of ingress routes still apply. It needs a management token.`,
});

/** The `serai network close` command. */
export const close = portsCommand(false, {
  usage: 'network close [options] <job> [<port label>...]',
  help: `
Undoes "network open", or what an upgrade kept open, for these ports or all of a job's. Dynamic ports then accept only
the cluster's nodes and private networks, and published ports obey the host's firewall. It needs a management token.`,
});

/** The `serai network limit-api` command. */
export const limitApi = defineCommand({
  usage: 'network limit-api [options] <network>...',
  help: `
Limits the API of all machines to these networks or addresses, which replace any earlier ones. The cluster's machines and
their tasks keep their access, but a machine can join only from a listed network. It refuses a list that would lock you
out. It needs a management token. If your address changes, run it on a server.`,
  flags: { off: { kind: 'bool', help: 'Lift the limit.' } },
  usesApi: true,
  run: async (context, flags, args) => {
    if (flags.bool('off') === args.length > 0) throw new UsageError('pass the networks, or -off');
    const AllowFrom = args.flatMap((list) => list.split(','));
    const { IgnoredBy } = await connect(context, flags).client.value(routes.network.limitApi, {
      body: { AllowFrom },
    });
    const who =
      AllowFrom.length > 0 ? `only the cluster's machines and ${AllowFrom.join(', ')}` : 'all networks';
    context.ui.output(`The API accepts ${who}.`);
    return reportIgnored(context, IgnoredBy);
  },
});
