// SPDX-License-Identifier: MPL-2.0

import { routes } from '@serai/api';
import { defineCommand } from '../../command.ts';
import { detachFlag, exactArgs, verboseFlag } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { findAlloc } from '../../connection/find.ts';
import { attempting } from '../../failure.ts';
import { followUnlessDetached } from '../../monitor/follow.ts';

/** The `serai alloc stop` command. */
export const command = defineCommand({
  usage: 'alloc stop [options] <allocation>',
  help: 'Stops an allocation. The scheduler replaces it if the job still needs it.',
  flags: {
    ...verboseFlag,
    ...detachFlag,
    'no-shutdown-delay': { kind: 'bool', help: 'Stop tasks immediately, ignoring shutdown_delay.' },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the allocation');
    const api = connect(context, flags);
    const alloc = await findAlloc(api, args[0] ?? '');
    const response = await attempting(
      'Error stopping allocation',
      api.client.value(routes.allocations.stop, {
        params: { id: alloc.ID },
        query: { no_shutdown_delay: flags.bool('no-shutdown-delay'), reschedule: alloc.JobType === 'batch' },
      }),
    );
    return followUnlessDetached(api, context, { flags, evalId: response.EvalID });
  },
});
