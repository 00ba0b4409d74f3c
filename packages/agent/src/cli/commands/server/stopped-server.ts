// SPDX-License-Identifier: MPL-2.0
// Commands that work on the state of a server whose agent does not run.

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { LogHub, nullMetrics, systemClock, systemRandom } from '#base';
import { layoutOf, ownDataDirectory } from '#bootstrap';
import { compileConfig, loadConfig, systemNetwork } from '#config';
import type { CommandContext } from '../../command.ts';
import { soundContext } from '../../context/saved-context.ts';
import type { FlagSpecs, Flags } from '../../flags.ts';

export const stoppedServerFlags = {
  config: {
    kind: 'list',
    hint: 'path',
    help: 'Configuration of the agent, as for the command agent. Default: that of "serai up" in the data directory.',
  },
  'data-dir': {
    kind: 'text',
    hint: 'path',
    help: 'Directory of the agent, where no configuration names it. Default: that of "serai up".',
  },
} satisfies FlagSpecs;

/** What was given, or what "serai up" wrote. */
function configuration({ cwd, env }: CommandContext, flags: Flags): readonly string[] {
  const given = flags.list('config');
  if (given.length > 0) return given;
  const of = { cwd, env, isRoot: process.getuid?.() === 0 };
  const { configFile } = layoutOf(ownDataDirectory(flags.text('data-dir'), of, soundContext(env)?.dataDir));
  return existsSync(configFile) ? [configFile] : [];
}

export function stoppedServer(context: CommandContext, flags: Flags) {
  const given = flags.text('data-dir');
  const raw = loadConfig({
    paths: configuration(context, flags),
    flags: { server: true, ...(given === '' ? {} : { 'data-dir': resolve(context.cwd, given) }) },
    environment: context.env,
  });
  const { config } = compileConfig(raw, { network: systemNetwork() });
  const hub = new LogHub(systemClock, 'error');
  hub.addSink(({ message, fields }) => context.ui.warn(`${message} ${JSON.stringify(fields)}`));
  const log = hub.logger('state');
  return {
    options: async () => {
      const { managedOptions } = await import('#agent');
      return { dataDir: config.dataDir, region: config.region, etcd: managedOptions(config) };
    },
    dependencies: { clock: systemClock, random: systemRandom, log, metrics: nullMetrics },
  };
}
