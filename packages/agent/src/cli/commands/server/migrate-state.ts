// SPDX-License-Identifier: MPL-2.0

import { type Command, UsageError } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { stoppedServer, stoppedServerFlags } from './stopped-server.ts';

export const command: Command = {
  usage: 'server migrate-state -to=<engine> [options]',
  help: `
Moves the state of a server that is stopped from its own files to etcd or back. Several servers need it in etcd; after the
move this one starts as before, and others can join it.

All rows are compared after the move, and the old state is kept beside the new one until you delete it. Indexes go on
from where they were.`,
  flags: {
    to: { kind: 'text', hint: 'engine', help: 'Where the state goes: etcd or embedded.' },
    ...stoppedServerFlags,
  },
  usesApi: false,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const to = flags.text('to');
    if (to !== 'etcd' && to !== 'embedded') throw new UsageError('-to must be etcd or embedded');
    const { options, dependencies } = stoppedServer(context, flags);
    const { migrateState } = await import('#storage');
    const { rows, index, kept } = await migrateState({ ...(await options()), to }, dependencies);
    context.ui.output(`Moved ${rows} rows to ${to}. Index: ${index.before}, now ${index.after}`);
    context.ui.output(`The old state is kept in ${kept}: delete it when all is well.`);
    context.ui.output('Start the agent as before. A line "engine" in server.state must name the new engine.');
    return 0;
  },
};
