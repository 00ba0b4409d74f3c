// SPDX-License-Identifier: MPL-2.0

import { resolve } from 'node:path';
import { UsageError } from '#base';
import { readSnapshotAgentConfig, type SnapshotAgentConfig } from '#config';
import { type CommandContext, defineCommand } from '../../../command.ts';
import { readDocument } from '../../../common-flags.ts';
import { connect } from '../../../connection/api.ts';
import { keyFileFlag, snapshotKey } from '../../../snapshot-key.ts';

/** The `serai operator snapshot agent` command. */
export const command = defineCommand({
  usage: 'operator snapshot agent [options] [config-file]...',
  help: `
Saves snapshots of the server state to a directory periodically and keeps the newest ones. Each snapshot is verified
after it is written. Run it as a service on a machine other than the servers.

Configuration files use the blocks of Nomad's snapshot agent: nomad, snapshot and local_storage. Flags override files.`,
  flags: {
    interval: {
      kind: 'duration',
      help: 'Time between snapshots. 0 takes one snapshot and exits. Default: 1h.',
    },
    retain: { kind: 'int', help: 'Number of snapshots to keep. 0 keeps all. Default: 30.' },
    'local-path': {
      kind: 'text',
      hint: 'path',
      help: 'Directory for the snapshots. Default: the current directory.',
    },
    stale: {
      kind: 'bool',
      help: "For Nomad's servers. Any server of Serai provides snapshots, but only with a quorum.",
    },
    'max-failures': {
      kind: 'int',
      help: 'Number of consecutive failures after which the command exits. Default: 3.',
    },
    ...keyFileFlag,
  },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    const files: { name: string; text: string }[] = [];
    for (const name of args) files.push({ name, text: await readDocument(context, name, 'configuration') });
    const { nomad, snapshot, localStorage } = readSnapshotAgentConfig(files);
    const keyFile = flags.textOr('key-file', snapshot.keyFile);
    const key = await snapshotKey(context, keyFile);
    if (keyFile !== '' && !key) throw new UsageError(`"${keyFile}" contains no key`);
    const { client } = connect({ ...context, env: { ...context.env, ...environmentOf(nomad) } }, flags);
    const stale = flags.has('stale') ? flags.bool('stale') : snapshot.stale;
    const { saveSnapshotFile, saveOnSchedule } = await import('#storage');
    await saveOnSchedule(
      {
        directory: resolve(context.cwd, flags.textOr('local-path', localStorage.path)),
        prefix: snapshot.prefix,
        intervalMs: flags.has('interval') ? flags.durationMs('interval') : snapshot.intervalMs,
        retain: flags.has('retain') ? flags.int('retain') : snapshot.retain,
        maxFailures: flags.has('max-failures') ? flags.int('max-failures') : snapshot.maxFailures,
      },
      {
        clock: context.clock,
        ui: context.ui,
        signal: context.signal,
        save: (path) => saveSnapshotFile(client, { path, stale, key }),
      },
    );
    return 0;
  },
});

/** Converts the `nomad` block to the equivalent environment variables. */
function environmentOf(nomad: SnapshotAgentConfig['nomad']): CommandContext['env'] {
  const variables = {
    NOMAD_ADDR: nomad.address,
    NOMAD_REGION: nomad.region,
    NOMAD_TOKEN: nomad.token?.reveal() ?? '',
    NOMAD_CACERT: nomad.caFile,
    NOMAD_CAPATH: nomad.caPath,
    NOMAD_CLIENT_CERT: nomad.certFile,
    NOMAD_CLIENT_KEY: nomad.keyFile,
    NOMAD_TLS_SERVER_NAME: nomad.tlsServerName,
  };
  return Object.fromEntries(Object.entries(variables).filter(([, value]) => value !== ''));
}
