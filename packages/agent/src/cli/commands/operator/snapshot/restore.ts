// SPDX-License-Identifier: MPL-2.0

import { resolve } from 'node:path';
import { routes } from '@serai/api';
import type { Command } from '../../../command.ts';
import { exactArgs } from '../../../common-flags.ts';
import { connect } from '../../../connection/api.ts';
import { keyFileFlag, snapshotKeyOf } from '../../../snapshot-key.ts';

/** The `serai operator snapshot restore` command. */
export const command: Command = {
  usage: 'operator snapshot restore [options] <file>',
  help: 'Replaces the state of the servers with a snapshot. The file is verified before anything is changed.',
  flags: { ...keyFileFlag },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the file');
    const path = resolve(context.cwd, args[0] ?? '');
    const key = await snapshotKeyOf(context, flags);
    const { inspectSnapshotFile, openSnapshotFile } = await import('#storage');
    await inspectSnapshotFile(path, key);
    const { client } = connect(context, flags);
    await client.value(routes.operator.snapshotRestore, { body: await openSnapshotFile(path, key) });
    context.ui.output('Snapshot Restored');
    return 0;
  },
};
