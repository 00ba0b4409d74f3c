// SPDX-License-Identifier: MPL-2.0

import { type Command, UsageError } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { stoppedServer, stoppedServerFlags } from './stopped-server.ts';

export const command: Command = {
  usage: 'server recover-state -alone [options]',
  help: `
Lets a region go on after more than half of its servers were lost for good, or when the etcd of none of them starts any more:
the state of this server, whose agent must be stopped, becomes the only one. What the others had answered in the last moments may
be missing in it, so take the server with the highest index: without -alone this command says which one it has.

Where etcd can't read its log, the state is taken from the database beside it, into a new etcd.

Start the others while this one runs: they set aside what they had, and join again. Where certificates come from files and
verify_server_hostname is off they can't ask: remove <data_dir>/server/etcd there before.`,
  flags: {
    alone: { kind: 'bool', help: 'Yes, the other servers are lost, or their state will be removed.' },
    ...stoppedServerFlags,
  },
  usesApi: false,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const { options, dependencies } = stoppedServer(context, flags);
    const { recoverState, stateIndex } = await import('#storage');
    if (!flags.bool('alone')) {
      const index = await stateIndex(await options());
      throw new UsageError(
        `the state of this server has index ${index}. Say -alone when the other servers are lost for good: they can never come back as they are`,
      );
    }
    const { index, kept } = await recoverState(await options(), dependencies);
    if (kept !== undefined) {
      context.ui.output(
        `etcd could not read its log: the state was taken from its database, as of index ${index - 1}.`,
      );
      context.ui.output(`What etcd had is kept in ${kept}: delete it when all is well.`);
    }
    context.ui.output('This server holds the state alone now. Start its agent, then let others join.');
    return 0;
  },
};
