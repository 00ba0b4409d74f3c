// SPDX-License-Identifier: MPL-2.0

import type { Command } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { nodeTransport } from '../../connection/api.ts';
import { apiSettings } from '../../connection/settings.ts';
import { waitFlagMs } from '../../wait-flag.ts';

export const command: Command = {
  usage: 'tls migrate [options]',
  help: `
Switches a cluster that runs without TLS to TLS, step by step, while its tasks run on. Before it, put certificates and the
final tls block into the configuration of every agent (without rpc_upgrade_mode), and start nothing anew.

It asks every agent whether its files are good and fit those of the others, and changes nothing unless all are. Then servers
take both plain and encrypted connections and wait longer for heartbeats, clients are switched one after the other, and when
nothing speaks plain any more the servers demand TLS. Each step says what it saw. When a step fails, nothing is undone: mend
what it names and run the command again, it goes on where it stopped.

-ca-cert, -client-cert and -client-key (or the variables) are those for the time after.`,
  usesApi: true,
  flags: {
    server: {
      kind: 'list',
      hint: 'address',
      help: 'HTTP address of another server. May be repeated; the one of -address is always asked.',
    },
    'heartbeat-grace': {
      kind: 'text',
      default: '1h',
      hint: 'duration',
      help: 'How much longer servers wait for a heartbeat during the change.',
    },
    wait: {
      kind: 'text',
      default: '1m',
      hint: 'duration',
      help: 'How long each agent may take to be well again.',
    },
    'dry-run': { kind: 'bool', help: 'Check everything and say what would be done.' },
  },
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const settings = apiSettings(flags, context.env);
    const { Fleet, Migration } = await import('#migrate');
    const { region, namespace, token, tls } = settings;
    const servers = [settings.address, ...flags.list('server')];
    const fleet = new Fleet({ servers, region, namespace, token }, (address, name) =>
      nodeTransport({ ...settings, address, tls: { ...tls, serverName: tls.serverName || name } }),
    );
    const migration = new Migration(
      {
        grace: flags.text('heartbeat-grace'),
        waitMs: waitFlagMs(flags.text('wait')),
        dryRun: flags.bool('dry-run'),
        own: {
          ca: settings.tls.caCert !== '' || settings.tls.caPath !== '' || settings.tls.skipVerify,
          certificate: settings.tls.clientCert !== '',
        },
      },
      {
        fleet,
        clock: context.clock,
        signal: context.signal,
        say: (line) => context.ui.output(line),
      },
    );
    return (await migration.run()) ? 0 : 1;
  },
};
