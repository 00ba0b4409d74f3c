// SPDX-License-Identifier: MPL-2.0

import { type MachineStatus, routes } from '@serai/api';
import { defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { dataFlags, printData, schemaOf } from '../../output/data.ts';
import { shortId } from '../../output/format.ts';
import { formatList } from '../../output/ui.ts';

/** The `serai machine list` command. */
export const command = defineCommand({
  usage: 'machine list [options]',
  help: `
Lists the region's servers and clients, with the build that each runs and whether it awaits a reboot for a new kernel
or updated packages. It needs a token with node:read and agent:read.`,
  flags: dataFlags,
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const { client } = connect(context, flags);
    const machines = (await client.value(routes.machine.list, {})) ?? [];
    if (await printData(context, flags, { value: machines, schema: schemaOf(routes.machine.list) })) return 0;

    const header = ['ID', 'Name', 'Roles', 'State', 'Version', 'Build', 'Pending Reboot'];
    context.ui.output(formatList([header, ...machines.map(rowOf)]));
    return 0;
  },
});

function rowOf(machine: MachineStatus): string[] {
  const { ID, Name, Roles, Leader, State, Version, Commit, PendingReboot, BootID } = machine;
  const roles = [...(Roles ?? []), ...(Leader ? ['leader'] : [])].join(',');
  const reason = { kernel: 'new kernel', docker: 'new Docker or runc' }[PendingReboot] ?? 'updates';
  const pending = (PendingReboot && `yes (${reason})`) || (BootID ? 'no' : 'unknown');
  return [shortId(ID), Name, roles, State, Version, Commit.slice(0, 9), pending];
}
