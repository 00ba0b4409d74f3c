// SPDX-License-Identifier: MPL-2.0
// The `operator snapshot` commands that save, inspect and restore one snapshot.

import { resolve } from 'node:path';
import { routes } from '@serai/api';
import { UsageError } from '#base';
import { defineCommand } from '../../../command.ts';
import { exactArgs, jsonFlag } from '../../../common-flags.ts';
import { connect } from '../../../connection/api.ts';
import { confirmNamedLoss, guardFlags } from '../../../guard.ts';
import { formatBytes, formatJson, formatTime } from '../../../output/format.ts';
import { formatKeyValue, formatList } from '../../../output/ui.ts';
import { keyFileFlag, snapshotKeyOf } from '../../../snapshot-key.ts';
import { retryAfterLeaderChange } from './restore-retry.ts';

/** The `serai operator snapshot save` command. */
export const save = defineCommand({
  usage: 'operator snapshot save [options] [file]',
  help: `
Saves a snapshot of the server state to a file. It contains secrets, so protect it or encrypt it. It does not contain the
sealing key (by default <data_dir>/server/pki/sealing.key), which a restore on another cluster also needs.`,
  flags: {
    stale: {
      kind: 'bool',
      help: "For Nomad's servers. Any server of Serai provides a snapshot, but only with a quorum.",
    },
    encrypt: { kind: 'bool', help: 'Encrypt the file with the key from -key-file or SERAI_SNAPSHOT_KEY.' },
    ...keyFileFlag,
  },
  usesApi: true,
  run: async (context, flags, args) => {
    if (args.length > 1) throw new UsageError('this command takes at most one argument: the file to write');
    const name = args[0] ?? `serai-state-${formatTime(context.clock.nowMs()).replace(/[-:]/g, '')}.snap`;
    const isEncrypted = flags.bool('encrypt') || flags.has('key-file');
    const key = isEncrypted ? await snapshotKeyOf(context, flags) : undefined;
    if (isEncrypted && !key) {
      throw new UsageError(
        flags.has('key-file')
          ? `the key file ${JSON.stringify(flags.text('key-file'))} holds no key, so no snapshot was saved`
          : '-encrypt needs a key: write 32 random bytes in base64 to a file ("openssl rand -base64 32") and pass it with -key-file, or set SERAI_SNAPSHOT_KEY',
      );
    }
    const { client } = connect(context, flags);
    const path = resolve(context.cwd, name);
    const { saveSnapshotFile } = await import('#storage');
    const found = await saveSnapshotFile(client, { path, stale: flags.bool('stale'), key });
    context.ui.output(`State file written to ${name}`);
    context.ui.output(`  Size: ${found.size} bytes`);
    context.ui.output(`  Index: ${found.index}`);
    if (key) context.ui.output('  Encrypted: it cannot be restored without its key');
    return 0;
  },
});

/** The `serai operator snapshot inspect` command. */
export const inspect = defineCommand({
  usage: 'operator snapshot inspect [options] <file>',
  help: 'Verifies a snapshot file and summarizes its contents.',
  flags: { ...jsonFlag, ...keyFileFlag },
  usesApi: false,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the file');
    const path = resolve(context.cwd, args[0] ?? '');
    const { inspectSnapshotFile } = await import('#storage');
    const found = await inspectSnapshotFile(path, await snapshotKeyOf(context, flags));
    if (flags.bool('json')) {
      context.ui.output(formatJson(found));
      return 0;
    }
    context.ui.output(
      formatKeyValue([
        ['ID', found.id],
        ['Size', String(found.size)],
        ['Index', String(found.index)],
        ['Term', '1'],
        ['Version', String(found.version)],
        ...(found.encrypted ? ([['Encrypted', 'yes']] as const) : []),
      ]),
    );
    const rows = found.tables.map((table) => [table.name, String(table.rows), formatBytes(table.bytes)]);
    context.ui.output(`\n${formatList([['Table', 'Rows', 'Size'], ...rows])}`);
    return 0;
  },
});

const trustReminder = `==> ACL tokens, policies and intentions are as they were when the snapshot was taken: repeat any later deletions.
    If the snapshot is from this cluster, later certificate revocations and CA rotations still apply.
    If it is from a lost or other cluster, its CA is back as it was. Repeat any later revocations, and if you
    rotated the CA since, run "serai ca rotate" and "serai ca rotate -finish" again.
    Later snapshots need this cluster's sealing key, not the other cluster's: back up server/pki/sealing.key.`;

/** The `serai operator snapshot restore` command. */
export const restore = defineCommand({
  usage: 'operator snapshot restore [options] <file>',
  help: 'Replaces the state of the servers with a snapshot. The file is verified before anything is changed. Certificate revocations and CA rotations that this cluster made after the snapshot stay in effect.',
  flags: { ...keyFileFlag, ...guardFlags },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the file');
    const path = resolve(context.cwd, args[0] ?? '');
    const key = await snapshotKeyOf(context, flags);
    const { inspectSnapshotFile, openSnapshotFile } = await import('#storage');
    await inspectSnapshotFile(path, key);
    const { client } = connect(context, flags);
    await confirmNamedLoss(
      context,
      [
        'This discards the changes to jobs, variables, policies and all other state since the snapshot was saved.',
      ],
      flags.bool('yes'),
    );
    // Ask first, because the restore can invalidate this caller's credentials. A failed query must not block a recovery.
    const caStatus = await client.value(routes.pki.status, {}).catch(() => undefined);
    await retryAfterLeaderChange(context, async () =>
      client.value(routes.operator.snapshotRestore, { body: await openSnapshotFile(path, key) }),
    );
    context.ui.output('Snapshot Restored');
    if (caStatus?.Enabled) context.ui.warn(trustReminder);
    return 0;
  },
});
