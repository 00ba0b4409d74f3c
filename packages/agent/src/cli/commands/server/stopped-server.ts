// SPDX-License-Identifier: MPL-2.0
// The `server` commands that work on the state of a stopped server.

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { AppError, LogHub, nullMetrics, systemClock, systemRandom, UsageError } from '#base';
import { currentDataDirectory, dataDirLayout } from '#bootstrap';
import { compileConfig, loadConfig, systemNetwork } from '#config';
import { type CommandContext, defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { readContextIfValid } from '../../context/saved-context.ts';
import type { FlagSpecs, Flags } from '../../flags.ts';
import { confirmNamedLoss, guardFlags } from '../../guard.ts';

/** The `-config` and `-data-dir` flags that locate a stopped server's state. */
const stoppedServerFlags = {
  config: {
    kind: 'list',
    hint: 'path',
    help: 'Agent configuration, as for "serai agent". Default: the file that "serai up" wrote to the data directory.',
  },
  'data-dir': {
    kind: 'text',
    hint: 'path',
    help: 'Data directory of the agent, if no configuration sets it. Default: the one that "serai up" uses.',
  },
} satisfies FlagSpecs;

/** Returns the `-config` paths, or else the file that "serai up" wrote. */
function configuration({ cwd, env }: CommandContext, flags: Flags<'config' | 'data-dir'>): readonly string[] {
  const input = flags.list('config');
  if (input.length > 0) return input;
  const of = { cwd, env, isRoot: process.getuid?.() === 0 };
  const { configFile } = dataDirLayout(
    currentDataDirectory(flags.text('data-dir'), of, readContextIfValid(env)?.dataDir),
  );
  return existsSync(configFile) ? [configFile] : [];
}

/** Loads a stopped server's configuration. Returns the options and dependencies for operating on its state. */
function loadStoppedServer(context: CommandContext, flags: Flags<'data-dir' | 'config'>) {
  const input = flags.text('data-dir');
  const raw = loadConfig({
    paths: configuration(context, flags),
    flags: { server: true, ...(input === '' ? {} : { 'data-dir': resolve(context.cwd, input) }) },
    environment: context.env,
  });
  const { config } = compileConfig(raw, { network: systemNetwork() });
  // A migration would fill a local etcd, and the agent would then start with the external one's empty state.
  if (config.server.state.endpoints.length > 0) {
    throw new AppError(
      'invalid',
      'this command does not work with an external etcd (server.state.endpoints): move the state with "serai operator snapshot save" and "restore"',
    );
  }
  const hub = new LogHub(systemClock, 'error');
  hub.addSink(({ message, fields }) => context.ui.warn(`${message} ${JSON.stringify(fields)}`));
  const log = hub.logger('state');
  return {
    options: async () => {
      const { managedEtcdOptions } = await import('#agent');
      return { dataDir: config.dataDir, region: config.region, etcd: managedEtcdOptions(config) };
    },
    dependencies: { clock: systemClock, random: systemRandom, log, metrics: nullMetrics },
  };
}

/** The `serai server migrate-state` command. */
export const migrateState = defineCommand({
  usage: 'server migrate-state -to=<engine> [options]',
  help: `
Migrates the state of a stopped server between embedded storage and etcd. High availability requires etcd. Afterward,
start the server as before; other servers can then join it.

All rows are verified after the migration, and the old state is kept next to the new one until you delete it. Indexes
continue from their previous values.`,
  flags: {
    to: { kind: 'text', hint: 'engine', help: 'Target storage engine: etcd or embedded.' },
    ...stoppedServerFlags,
  },
  usesApi: false,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const to = flags.text('to');
    if (to !== 'etcd' && to !== 'embedded') throw new UsageError('-to must be etcd or embedded');
    const { options, dependencies } = loadStoppedServer(context, flags);
    const { migrateState } = await import('#storage');
    const { rows, index, kept } = await migrateState({ ...(await options()), to }, dependencies);
    context.ui.output(`Moved ${rows} rows to ${to}. Index: ${index.before}, now ${index.after}`);
    context.ui.output(`The old state is kept in ${kept}: delete it once the server is healthy.`);
    context.ui.output(
      'If the configuration sets server.state.engine, as "serai join -server" does, remove that key. Then start the agent.',
    );
    return 0;
  },
});

const recoveryLossLines = [
  "This makes this server's state the only copy:",
  '  writes that only the other servers have are lost',
  '  if the others still run, there are two clusters until they meet, and their changes since are lost too',
  'If they are only off or cut off, start them with "serai up" or restore the network instead.',
];

/** The `serai server recover-state` command. */
export const recoverState = defineCommand({
  usage: 'server recover-state -alone [options]',
  help: `
Recovers a region after a majority of its servers is permanently lost, or when etcd starts on none of them. The state
of this server, whose agent must be stopped, becomes the only copy. It may lack the latest writes, so choose the
server with the highest index. Without -alone, the command only prints this server's index. With it, the
command shows what is lost, and asks on a terminal.

If etcd cannot read its log, the state is recovered from its database into a new etcd.

Other servers that start later, or that were only cut off, set their old state aside and rejoin this one. If
certificates come from files and verify_server_hostname is off, they cannot do that automatically: first remove
<data_dir>/server/etcd on each.`,
  flags: {
    alone: {
      kind: 'bool',
      help: 'Confirm that the other servers are lost, or that their state will be removed.',
    },
    ...guardFlags,
    ...stoppedServerFlags,
  },
  usesApi: false,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const { options, dependencies } = loadStoppedServer(context, flags);
    const { recoverState, stateIndex } = await import('#storage');
    if (!flags.bool('alone')) {
      const index = await stateIndex(await options());
      throw new UsageError(
        `the state of this server has index ${index}. Pass -alone if the other servers are permanently lost: they cannot rejoin with their current state`,
      );
    }
    const confirm = (): Promise<void> => confirmNamedLoss(context, recoveryLossLines, flags.bool('yes'));
    const { index, kept, isLogReadable } = await recoverState(await options(), dependencies, confirm);
    if (!isLogReadable) {
      context.ui.output(
        `etcd could not read its log: the state was taken from its database, as of index ${index - 1}.`,
      );
    }
    context.ui.output(`The old etcd data is kept in ${kept}: delete it once the server is healthy.`);
    context.ui.output(
      'This server now has the only copy of the state. Start its agent, then let others join.',
    );
    return 0;
  },
});
