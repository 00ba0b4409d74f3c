// SPDX-License-Identifier: MPL-2.0

import { resolve } from 'node:path';
import { ApiClient, ApiError } from '@serai/api';
import { AppError, UsageError } from '#base';
import { apiFlags } from '../../api-flags.ts';
import { type CommandContext, defineCommand, type FlagsOf } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { nodeTransport } from '../../connection/api.ts';
import { type ApiSettings, apiSettings } from '../../connection/settings.ts';
import { type Flags, parseFlags } from '../../flags.ts';
import { confirmUnnamedLoss, guardFlags } from '../../guard.ts';
import { withHangupAsInterrupt } from '../../hangup.ts';
import { waitFlagMs } from '../../wait-flag.ts';

/** The `serai import nomad` command. */
export const command = defineCommand({
  usage: 'import nomad -address=<old cluster> [options]',
  help: `
Migrates a live Nomad 1.4 to 1.11 cluster without stopping any task: jobs, allocations, volumes, variables, ACLs and tokens,
and with -consul the data of its Consul. Its clients switch from the old servers to the new ones. -address, -token and the TLS flags
apply to the old cluster. The new servers are those that other commands use, or -to.

Checks run first, and -check stops after them. They list what will behave differently, and write the configuration that Serai clients
need next to the journal. If a step fails or is interrupted, the migration is rolled back. If the command is killed, run it again,
or roll back with -undo. A run that resumes a migration never rolls back by itself.`,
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
    'to-ca-cert': {
      kind: 'text',
      hint: 'path',
      help: 'PEM file with the CA of the new servers. With it, they are sent the same client certificate as the old ones.',
    },
    'to-tls-server-name': {
      kind: 'text',
      hint: 'name',
      help: 'Name to expect in the certificate of the new servers, such as server.global.nomad. -tls-server-name applies only to the old ones.',
    },
    consul: {
      kind: 'text',
      hint: 'addr',
      help: 'URL of a Consul agent. Copies its keys, services, intentions and ACLs to the catalog.',
    },
    'consul-token': {
      kind: 'text',
      hint: 'token',
      help: 'Management token of Consul. Default: CONSUL_HTTP_TOKEN. For TLS, set CONSUL_CACERT, CONSUL_CLIENT_CERT and CONSUL_CLIENT_KEY.',
    },
    keystore: {
      kind: 'text',
      hint: 'path',
      help: 'The server/keystore directory of an old server. Keeps existing workload identities valid before Nomad 1.7.',
    },
    'by-hand': {
      kind: 'bool',
      help: 'Continue even if some clients must be pointed at the new servers manually.',
    },
    'without-lost-clients': {
      kind: 'bool',
      help: 'With -undo, continue without the clients that do not respond. Nomad replaces their tasks.',
    },
    journal: {
      kind: 'text',
      hint: 'path',
      default: 'serai-import.json',
      help: 'File that records the progress of the migration.',
    },
    wait: { kind: 'text', default: '2m', help: 'How long to wait for each client to reach the servers.' },
    ...guardFlags,
  },
  usesApi: true,
  run: async (context, flags, args): Promise<number> => {
    exactArgs(args, 0, '');
    if (flags.bool('undo') && flags.bool('check'))
      throw new UsageError('-undo has no dry run, so nothing was changed: remove -check to roll back');
    if (flags.bool('without-lost-clients') && !flags.bool('undo'))
      throw new UsageError('-without-lost-clients needs -undo');
    if (flags.has('consul-token') && !flags.has('consul'))
      throw new UsageError('-consul-token needs -consul');
    const settings = apiSettings(flags, context.env);
    if (settings.anyServer) throw new UsageError('name a server of the old cluster with -address');
    const own = ownSettings(context, flags);
    if (own.address === settings.address)
      throw new UsageError(`both are ${own.address}: name a new server with -to`);
    return await withHangupAsInterrupt(context.signal, (signal) =>
      migrate({ ...context, signal }, flags, { old: settings, own }),
    );
  },
});

async function migrate(
  context: CommandContext,
  flags: FlagsOf<typeof command>,
  at: { readonly old: ApiSettings; readonly own: ApiSettings },
): Promise<number> {
  const migration = await import('#migrate');
  const { clock, signal, cwd, env } = context;
  const say = (line: string): void => context.ui.output(line);
  const journal = await migration.MigrationJournal.open(resolve(cwd, flags.text('journal')), at.old.address);
  const own = await migration
    .openMigrationTarget(clientOf(at.own, context))
    .catch((error: unknown) => explainTargetError(error, flags.bool('undo')));
  const rootKeys = flags.has('keystore')
    ? await migration.readKeystore(resolve(cwd, flags.text('keystore')))
    : [];
  const withConsul = flags.has('consul');
  const readConsul = async ({ jobs }: Pick<Parameters<typeof migration.exportConsul>[1], 'jobs'>) => {
    if (!withConsul) return { objects: [], findings: [], settings: [] };
    const headers = { 'x-consul-token': flags.text('consul-token') || (env['CONSUL_HTTP_TOKEN'] ?? '') };
    const api = new migration.NomadApi(clientOf(consulSettings(context, flags)), { headers });
    return await migration.exportConsul(api, { jobs, target: own.facts });
  };
  const old = await migration.openMigrationSource(clientOf(at.old), {
    rootKeys,
    readConsul: async (facts) => (await readConsul(facts)).objects,
    clientAt: (address, name) =>
      clientOf({
        ...at.old,
        address,
        anyServer: false,
        tls: { ...at.old.tls, serverName: name ?? at.old.tls.serverName },
      }),
  });
  migration.requireDistinctClusters(old.facts, own.facts);
  const dependencies = { old, own, journal, clock, signal, say };
  const waitMs = waitFlagMs(flags.text('wait'));
  if (flags.bool('undo')) {
    const givesUpLostClients = flags.bool('without-lost-clients');
    await migration.rollBackClusterMigration(dependencies, { waitMs, givesUpLostClients });
    return 0;
  }
  journal.requireConsulAsBefore(withConsul);
  const reach = await migration.checkClientReachability(old);
  const choices = { byHand: flags.bool('by-hand'), hasRootKeys: rootKeys.length > 0, withConsul };
  const stem = journal.path.replace(/\.json$/, '');
  const consul = await readConsul(old.facts);
  const configs = migration.clientConfigs(old.facts, { withConsul, consulSettings: consul.settings });
  const findings = [
    ...migration.preflightFindings(old.facts, own.facts, reach, choices),
    ...consul.findings,
    ...(await migration.writeClientConfigs(`${stem}-clients`, configs)),
  ];
  const options = {
    findings,
    reach,
    withConsul,
    checkOnly: flags.bool('check'),
    confirmReplacing: (lines: readonly string[]) => confirmUnnamedLoss(context, lines, flags.bool('yes')),
    waitMs,
    snapshotPath: `${stem}.snap`,
  };
  return (await new migration.ClusterMigration(options, dependencies).runOrRollBack()) ? 0 : 1;
}

/** The usual hint for a denied request names -token, which applies to the old cluster here. */
function explainTargetError(error: unknown, isUndo: boolean): never {
  if (error instanceof ApiError && error.status === 404)
    throw new AppError(
      'invalid',
      '-to is not a Serai server: name the Nomad cluster with -address, and a new server with -to',
    );
  if (error instanceof ApiError && error.status === 403)
    throw new AppError(
      'denied',
      'the new servers denied the request: pass one of their management tokens with -to-token',
    );
  if (!isUndo) throw error;
  throw new AppError(
    'unavailable',
    `${AppError.from(error).message}\n-undo needs the new servers. If they are lost for good, start an empty server at one of their addresses, and repeat it. Do not unfreeze Nomad by hand, or it replaces all tasks`,
    { cause: error },
  );
}

/** Returns connection settings from flag values, skipping the empty ones. */
function settingsOf(
  values: Readonly<Record<string, string | undefined>>,
  env: CommandContext['env'],
): ApiSettings {
  const given = Object.entries(values).flatMap(([name, value]) => (value ? [`-${name}=${value}`] : []));
  return apiSettings(parseFlags(apiFlags, given).flags, env);
}

/** Returns the connection settings of the new servers. The NOMAD_* variables apply to the old cluster only. */
function ownSettings({ env }: CommandContext, flags: FlagsOf<typeof command>): ApiSettings {
  // The new servers have the `tls` block of the old ones, which may require a client certificate.
  const certificate = flags.has('to-ca-cert') && {
    'client-cert': flags.text('client-cert') || env['NOMAD_CLIENT_CERT'],
    'client-key': flags.text('client-key') || env['NOMAD_CLIENT_KEY'],
  };
  return settingsOf(
    {
      address: flags.text('to'),
      token: flags.text('to-token'),
      'ca-cert': flags.text('to-ca-cert'),
      'tls-server-name': flags.text('to-tls-server-name'),
      ...certificate,
    },
    Object.fromEntries(Object.entries(env).filter(([name]) => !name.startsWith('NOMAD_'))),
  );
}

/** Returns the connection settings of Consul, without any credential of Nomad or Serai. */
function consulSettings({ env }: CommandContext, flags: Flags<'consul'>): ApiSettings {
  const address = flags.text('consul');
  if (!/^https?:\/\//.test(address))
    throw new UsageError('-consul takes a URL, such as http://127.0.0.1:8500');
  const tls = {
    'ca-cert': env['CONSUL_CACERT'],
    'client-cert': env['CONSUL_CLIENT_CERT'],
    'client-key': env['CONSUL_CLIENT_KEY'],
    'tls-server-name': env['CONSUL_TLS_SERVER_NAME'],
  };
  return { ...settingsOf({ address, ...tls }, {}), token: '' };
}

const clientOf = (settings: ApiSettings, context?: CommandContext): ApiClient =>
  new ApiClient({ token: settings.token, region: '' }, { transport: nodeTransport(settings, context).send });
