// SPDX-License-Identifier: MPL-2.0

import { resolve } from 'node:path';
import { routes } from '@serai/api';
import type { Command } from '../../../command.ts';
import { exactArgs } from '../../../common-flags.ts';
import { connect } from '../../../connection/api.ts';
import { keyFileFlag, snapshotKeyOf } from '../../../snapshot-key.ts';

const caReminder = `==> The CA and its revocations are now as they were when the snapshot was taken.
    Repeat any later revocations. If you rotated the CA since, run "serai ca rotate" and "serai ca rotate -finish" again.
    A client that was offline and cannot reconnect needs "serai join" with a new token.`;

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
    // Ask first, because the restore can invalidate this caller's credentials. A failed query must not block a recovery.
    const caStatus = await client.value(routes.pki.status, {}).catch(() => undefined);
    await client.value(routes.operator.snapshotRestore, { body: await openSnapshotFile(path, key) });
    context.ui.output('Snapshot Restored');
    if (caStatus?.Enabled) context.ui.warn(caReminder);
    return 0;
  },
};
