// SPDX-License-Identifier: MPL-2.0

import { defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { nodeTransport } from '../../connection/api.ts';
import { apiSettings } from '../../connection/settings.ts';
import { waitFlagMs } from '../../wait-flag.ts';

/** The `serai tls migrate` command. */
export const command = defineCommand({
  usage: 'tls migrate [options]',
  help: `
Enables TLS in a running cluster without stopping its tasks. First add the certificates and the final tls block (without
rpc_upgrade_mode) to every agent's configuration, but do not restart or reload any agent. tls.auto is not supported.
Name each other server with -server: the command finds only the clients, and skips those that are down.

The command checks that every agent's files are valid and compatible, and changes nothing unless all are. Then the servers
accept both plaintext and TLS and extend their heartbeat grace, the clients switch one at a time, and finally the servers
require TLS. If a step fails, nothing is rolled back: fix the reported problem and run the command again to resume.

Set -ca-cert, -client-cert and -client-key (or their variables) to the files that apply after the migration.
Outside the region "global", also set -region. With ACLs, the token needs agent:write and node:read.`,
  usesApi: true,
  flags: {
    server: {
      kind: 'list',
      hint: 'address',
      help: 'HTTP address of a server besides -address.',
    },
    'heartbeat-grace': {
      kind: 'text',
      default: '1h',
      hint: 'duration',
      help: 'Extra time that servers wait for heartbeats during the migration.',
    },
    wait: {
      kind: 'text',
      default: '1m',
      hint: 'duration',
      help: 'How long to wait for each agent to become healthy again.',
    },
    'dry-run': { kind: 'bool', help: 'Run the checks and show what would be done.' },
  },
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const settings = apiSettings(flags, context.env);
    const { AgentFleet, TlsMigration } = await import('#migrate');
    const { region, namespace, token, tls } = settings;
    const servers = [settings.address, ...flags.list('server')];
    const fleet = new AgentFleet({ servers, region, namespace, token }, (address, name) =>
      nodeTransport({ ...settings, address, tls: { ...tls, serverName: tls.serverName || name } }),
    );
    const migration = new TlsMigration(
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
});
