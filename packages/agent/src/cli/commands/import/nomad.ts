// SPDX-License-Identifier: MPL-2.0

import { resolve } from 'node:path';
import { ApiClient } from '@serai/api';
import { UsageError } from '#base';
import type { Command, CommandContext } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { nodeTransport } from '../../connection/api.ts';
import { type ApiSettings, apiFlags, apiSettings } from '../../connection/settings.ts';
import { type Flags, parseFlags } from '../../flags.ts';
import { waitFlagMs } from '../../wait-flag.ts';

/** The `serai import nomad` command. */
export const command: Command = {
  usage: 'import nomad -address=<old cluster> [options]',
  help: `
Migrates a live Nomad 1.4 to 1.6 cluster without stopping any task: jobs, allocations, variables, ACLs and tokens. Its
clients switch from the old servers to the new ones. -address, -token and the TLS flags apply to the old cluster. The new servers are
those that other commands use, or -to.

Checks run first, and -check stops after them. Each step shows what it does and how to roll it back. If the command is interrupted,
run it again, or roll back with -undo.`,
  flags: {
    check: {
      kind: 'bool',
      help: 'Check both clusters and show what would happen, without changing anything.',
    },
    undo: { kind: 'bool', help: 'Roll back a complete or partial migration.' },
    to: {
      kind: 'text',
      hint: 'addr',
      help: 'Address of a new server. Default: the cluster that "serai up" saved, else http://127.0.0.1:4646.',
    },
    'to-token': {
      kind: 'text',
      hint: 'token',
      help: 'Management token of the new servers. Default: that of the saved cluster.',
    },
    'to-ca-cert': { kind: 'text', hint: 'path', help: 'PEM file with the CA of the new servers.' },
    keystore: {
      kind: 'text',
      hint: 'path',
      help: 'The server/keystore directory of an old server. Keeps existing workload identities valid.',
    },
    'by-hand': {
      kind: 'bool',
      help: 'Continue even if some clients must be pointed at the new servers manually.',
    },
    journal: {
      kind: 'text',
      hint: 'path',
      default: 'serai-import.json',
      help: 'File that records the progress of the migration.',
    },
    wait: { kind: 'text', default: '2m', help: 'How long to wait for each client to reach the new servers.' },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const settings = apiSettings(flags, context.env);
    if (settings.anyServer) throw new UsageError('name an agent of the old cluster with -address');
    const own = ownSettings(context, flags);
    if (own.address === settings.address)
      throw new UsageError(`both are ${own.address}: name a new server with -to`);
    const {
      MigrationJournal,
      ClusterMigration,
      preflightFindings,
      openMigrationTarget,
      openMigrationSource,
      checkClientReachability,
      readKeystore,
      rollBackClusterMigration,
    } = await import('#migrate');
    const say = (line: string): void => context.ui.output(line);
    const journal = await MigrationJournal.open(
      resolve(context.cwd, flags.text('journal')),
      settings.address,
    );
    const to = await openMigrationTarget(clientOf(own, context));
    const rootKeys = flags.has('keystore')
      ? await readKeystore(resolve(context.cwd, flags.text('keystore')))
      : [];
    const old = await openMigrationSource(clientOf(settings), {
      rootKeys,
      clientAt: (address) => clientOf({ ...settings, address, anyServer: false }),
    });
    if (flags.bool('undo')) {
      await rollBackClusterMigration({ old, own: to, journal, say });
      return 0;
    }
    const reach = await checkClientReachability(old);
    const byHand = flags.bool('by-hand');
    const findings = preflightFindings(old.facts, to.facts, reach, {
      byHand,
      hasRootKeys: rootKeys.length > 0,
    });
    const options = {
      findings,
      reach,
      checkOnly: flags.bool('check'),
      waitMs: waitFlagMs(flags.text('wait')),
      snapshotPath: `${journal.path.replace(/\.json$/, '')}.snap`,
    };
    const { clock, signal } = context;
    return (await new ClusterMigration(options, { old, own: to, journal, clock, signal, say }).run()) ? 0 : 1;
  },
};

/** Returns the connection settings of the new servers. The NOMAD_* variables apply to the old cluster only. */
function ownSettings(context: CommandContext, flags: Flags): ApiSettings {
  const env = Object.fromEntries(Object.entries(context.env).filter(([name]) => !name.startsWith('NOMAD_')));
  const given = [
    ['to', 'address'],
    ['to-token', 'token'],
    ['to-ca-cert', 'ca-cert'],
  ].flatMap(([from = '', name]) => (flags.has(from) ? [`-${name}=${flags.text(from)}`] : []));
  return apiSettings(parseFlags(apiFlags, given).flags, env);
}

const clientOf = (settings: ApiSettings, context?: CommandContext): ApiClient =>
  new ApiClient({ token: settings.token, region: '' }, { transport: nodeTransport(settings, context).send });
