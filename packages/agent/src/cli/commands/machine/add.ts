// SPDX-License-Identifier: MPL-2.0

import { readFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { type ApiClient, routes } from '@serai/api';
import { AppError, joinHostPort, shellQuote, splitHostPort, UsageError } from '#base';
import { addMachines, type Cluster, type Machine } from '#provision';
import { setupFlags } from '../../agent/setup-flags.ts';
import { type CommandContext, defineCommand, type FlagsOf, incompleteExitCode } from '../../command.ts';
import { apiSettings } from '../../connection/settings.ts';
import { attempting } from '../../failure.ts';
import { parseFlags } from '../../flags.ts';
import { confirmNamedLoss, confirmUnnamedLoss } from '../../guard.ts';
import { tryConnect } from '../../join/ports.ts';
import { command as contextJoin } from '../context/join.ts';
import { clientFor, clusterOf, clusterOverSsh, isConnected, refreshKnownServers } from './cluster.ts';
import { readPendingHosts, rememberMachines } from './contacts.ts';
import { loginFlags, requireContextDirectory, withMachines } from './logins.ts';

const newClusterAdvice = 'To create another cluster instead, set SERAI_CONTEXT to a new directory.';

/** The `serai machine add` command. */
export const command = defineCommand({
  usage: 'machine add [options] <host> [<host> …]',
  help: `
Takes Debian or Ubuntu machines into a secured cluster: it installs Serai's package, and Docker if it is missing, and runs
"serai up" or "serai join" there. A host is whatever your ssh accepts, such as admin@203.0.113.1 or a name from
~/.ssh/config. Its user must be root or be able to use sudo.

The machines join the cluster that this CLI is connected to, which needs a management token. Without one, they join that
of a server among the hosts, or else the first host creates a cluster, which needs -server. This CLI is then connected to it.

All hosts are inspected before any is changed. Each server gets an address that all named machines reach, a private one
if possible. A machine that is a member already keeps its version and role, so after an interruption, run the same
command again. If it differs from -ingress, -raw-exec, -datacenter or -node-pool, it gets those settings, and its agent
restarts, one machine at a time. An omitted flag changes nothing.

It exits with 2 if a member still differs from the flags, or a new machine can't run containers.`,
  flags: {
    server: {
      kind: 'bool',
      help: 'Make the machines servers. They also run tasks. Three tolerate the loss of one.',
    },
    'no-client': { kind: 'bool', help: 'With -server: do not run tasks on these machines.' },
    ingress: setupFlags.ingress,
    datacenter: { ...setupFlags.datacenter, help: 'Datacenter of these machines.' },
    'node-pool': setupFlags['node-pool'],
    'raw-exec': setupFlags['raw-exec'],
    ...loginFlags,
    yes: {
      kind: 'bool',
      help: 'Do not ask before changing a cluster that exists, or the settings of its members.',
    },
  },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args): Promise<number> => {
    const { ui } = context;
    if (flags.bool('no-client') && (!flags.bool('server') || flags.bool('ingress')))
      throw new UsageError('-no-client requires -server, and excludes -ingress');
    const directory = requireContextDirectory(context);
    const connected = await connectedCluster(context, flags);
    const saved = readPendingHosts(directory);
    if (!connected && saved[0] && !saved.some(({ destination }) => args.includes(destination)))
      throw new AppError(
        'conflict',
        `an earlier run created a cluster on ${saved[0].destination}: name that machine too. ${newClusterAdvice}`,
      );

    if (connected) ui.output(`==> Using the cluster at ${connected.address}. ${newClusterAdvice}`);

    const approve = async (
      lines: readonly string[],
      reconfigured: readonly string[] = [],
    ): Promise<boolean> => {
      ui.output(['==> Plan', ...lines].join('\n    '));
      const notice = connected ? [`This changes the cluster at ${connected.address}.`] : [];
      const changes = reconfigured.map((name) => `This changes the settings of ${name}, which is a member.`);
      const guard = changes.length > 0 ? confirmUnnamedLoss : confirmNamedLoss;
      await guard(context, [...notice, ...changes], flags.bool('yes') || flags.bool('dry-run'));
      ui.output(flags.bool('dry-run') ? '==> Dry run: nothing was changed' : '==> Setting up');
      return !flags.bool('dry-run');
    };

    return await withMachines(
      context,
      flags,
      { destinations: args, packages: flags.list('package') },
      async (session, machines) => {
        const added = await addMachines(session, machines, {
          isServer: flags.bool('server'),
          runsTasks: !flags.bool('no-client'),
          hasIngress: flags.bool('ingress'),
          region: apiSettings(flags, context.env).region || 'global',
          flags: agentFlags(flags),
          connected,
          clusterOf: (host) => clusterOverSsh(context, host),
          approve,
          onReady: (ready) => rememberMachines(connected?.client, directory, ready),
        });
        if (!added) return 0;

        const server = added.find(({ facts }) => facts.agent?.serverId);
        if (!connected && server) await connectCli(context, server);
        const client = clientFor(context, flags);
        await rememberMachines(client, directory, []);
        await refreshKnownServers(client);
        const shortfalls = added.flatMap(({ host, shortfalls }) =>
          shortfalls.map((text) => `==> ${host.name}: ${text}`),
        );
        for (const line of shortfalls) ui.error(line);
        if (shortfalls.length > 0) return incompleteExitCode;
        ui.output(
          '==> The machines are ready. "serai machine list" shows them, and "serai attention" any problems.',
        );
        return 0;
      },
    );
  },
});

const agentFlags = (flags: FlagsOf<typeof command>): string[] => [
  ...(['no-client', 'ingress', 'raw-exec'] as const).flatMap((name) =>
    flags.has(name) ? [`-${name}=${flags.bool(name)}`] : [],
  ),
  ...(['datacenter', 'node-pool'] as const).flatMap((name) =>
    flags.has(name) ? [`-${name}=${flags.text(name)}`] : [],
  ),
];

interface ConnectedCluster {
  readonly cluster: Cluster;
  readonly address: string;
  readonly caPem: string;
  readonly client: ApiClient;
}

/** Returns the cluster that this CLI is connected to, if any. @throws AppError if it can't admit machines */
async function connectedCluster(
  context: CommandContext,
  flags: FlagsOf<typeof command>,
): Promise<ConnectedCluster | undefined> {
  if (!isConnected(context, flags)) return undefined;
  const { address, tls } = apiSettings(flags, context.env);

  try {
    const client = clientFor(context, flags);
    // This needs the same permission as creating a join token.
    await client.value(routes.pki.joinTokens, {});
    const cluster = clusterOf(context, client);
    const caPem = tls.caCert === '' ? '' : await readFile(tls.caCert, 'utf8');
    return { cluster, address, caPem, client };
  } catch (error) {
    return await attempting(`cannot add machines to the cluster at ${address}`, Promise.reject(error));
  }
}

/** Gives this CLI a context with a management token of its own. */
async function connectCli(context: CommandContext, { host, facts }: Machine): Promise<void> {
  const { ui, clock } = context;
  const { servers } = await clusterOverSsh(context, host).members();
  const own = splitHostPort(servers.find(({ ID }) => ID === facts.agent?.serverId)?.Address ?? '');
  const rpcPort = own?.port ?? 0;
  const ports = [facts.agent?.httpPort ?? 0, rpcPort];
  const candidates = [...new Set([host.address, own?.host, ...facts.addresses])].filter(
    (each) => each !== undefined,
  );
  const paths = await Promise.all(
    candidates.map((address) =>
      Promise.all(ports.map((port) => tryConnect(joinHostPort(address, port), clock))),
    ),
  );
  const address = candidates.find((_, at) => paths[at]?.every(Boolean));
  if (address === undefined)
    throw new AppError(
      'unavailable',
      `the cluster is ready, but this CLI is not connected, because it cannot reach ${candidates.join(' or ')}.
Open the servers' ports ${ports.join(' and ')} to this machine, directly or through a VPN, and run this command again.
Until then, use "sudo serai" on ${host.name}.`,
    );

  ui.output('==> Connecting this CLI');
  const name = /[A-Za-z0-9][A-Za-z0-9-]{0,40}/.exec(hostname())?.[0] ?? 'laptop';
  const printed = await host.run(`serai context invite -management ${shellQuote(name)}`);
  const invitation = /serai-1-cli-[^@\s]+/.exec(printed)?.[0] ?? '';
  const { flags } = parseFlags(contextJoin.flags, /-region=\S+/.exec(printed) ?? []);
  await contextJoin.run(context, flags, [`${invitation}@${joinHostPort(address, rpcPort)}`]);
}
