// SPDX-License-Identifier: MPL-2.0

import { resolve } from 'node:path';
import type { LoadedConfig } from '#agent';
import type { ConfigOrigin } from '#bootstrap';
import { layoutOf, testLeafTtlMs, warningText } from '#bootstrap';
import { type AgentFlags, compileConfig, configFlags, loadConfig, systemNetwork } from '#config';
import { downgradeFlag, runAgent } from '../agent/run-agent.ts';
import { type Command, type CommandContext, UsageError } from '../command.ts';
import type { FlagSpec, FlagSpecs, Flags } from '../flags.ts';

const help: Readonly<Record<string, string>> = {
  bind: 'Address to listen on. Default: 0.0.0.0, with -dev 127.0.0.1.',
  'bootstrap-expect': 'Number of servers to wait for before the first leader is elected.',
  client: 'Run as client: run allocations on this machine.',
  server: 'Run as server: hold the state and schedule.',
  'data-dir': 'Directory for the agent’s state. Private to its user.',
  dc: 'Datacenter of this agent.',
  'log-level': 'One of trace, debug, info, warn, error or off.',
  node: 'Name of this agent. Default: the host’s name.',
  region: 'Region of this agent.',
};

const boolFlags = new Set(['client', 'server', 'rejoin', 'log-json', 'log-include-location']);
const listFlags = new Set(['join', 'retry-join']);

function configSpec(name: string, key: string): FlagSpec {
  const kind = boolFlags.has(name) ? 'bool' : listFlags.has(name) ? 'list' : 'text';
  return { kind, help: help[name] ?? `Sets ${key} of the configuration.` };
}

/** Also of commands that want to know the agent as it was started. */
export const agentFlags: FlagSpecs = {
  ...Object.fromEntries(Object.entries(configFlags).map(([name, key]) => [name, configSpec(name, key)])),
  config: {
    kind: 'list',
    hint: 'path',
    help: 'Configuration file, or directory whose .hcl and .json files are read in order. Later ones win, flags win over all.',
  },
  dev: {
    kind: 'bool',
    help: 'Server and client in one, on loopback, with raw_exec on. Without -data-dir nothing is kept.',
  },
  'dev-connect': { kind: 'bool', help: 'As -dev, on an address that tasks in network namespaces reach.' },
  'dev-consul': { kind: 'bool', help: 'As -dev, for trying out Consul.', hidden: true },
  'dev-vault': { kind: 'bool', help: 'As -dev, for trying out Vault.', hidden: true },
  meta: { kind: 'list', hint: 'key=value', help: 'Metadata of the client’s node.' },
  servers: { kind: 'list', hint: 'addresses', help: 'Servers of the client, separated by commas.' },
  'acl-enabled': { kind: 'bool', help: 'Turn ACLs on.' },
  ...downgradeFlag,
};

export const command: Command = {
  usage: 'agent [options]',
  help: `
Runs an agent until it is interrupted: a server, a client or both. SIGINT and SIGTERM end it in order; tasks of a client
go on running and are taken over by the next agent with the same data directory (with -dev they are stopped; SIGUSR2 stops
them in any case). SIGHUP reloads the configuration and logs each changed key that needs a restart.

Data that was served with ACLs or TLS is not opened without them, unless -allow-security-downgrade names what may be off.`,
  flags: agentFlags,
  usesApi: false,
  flagsAnywhere: true,
  run: async (context, given, args) => {
    if (args.length > 0)
      throw new UsageError(`this command takes no arguments, only options: ${args.join(' ')}`);
    const read = (): LoadedConfig => {
      const { config, warnings } = readConfig(context, given);
      return { config, warnings: warnings.map(warningText) };
    };
    const { config, warnings } = read();
    for (const warning of warnings) context.ui.warn(`==> WARNING: ${warning}`);
    const onStarted = async (): Promise<void> => {
      // An agent of "serai up" has been seen to.
      const byUp = config.files.includes(layoutOf(config.dataDir).configFile);
      if (config.tls.auto && config.server.enabled && !byUp)
        context.ui.output(`==> For commands on this machine: ${contextCommand(given)}\n`);
    };
    return runAgent(context, config, { readAgain: read, onStarted, origin: originOf(context, given) });
  },
};

function originOf({ cwd }: CommandContext, given: Flags): ConfigOrigin {
  const flags = Object.entries(flagValues(given));
  return {
    paths: given.list('config').map((path) => resolve(cwd, path)),
    flags: Object.fromEntries(flags.filter(([name]) => !/token|encrypt|auth/.test(name))),
    flagKeys: Object.entries(configFlags).flatMap(([name, key]) => (given.has(name) ? [key] : [])),
  };
}

/** The configuration of an agent that is started with these options. */
export function readConfig({ env }: CommandContext, given: Flags): ReturnType<typeof compileConfig> {
  const raw = loadConfig({ paths: given.list('config'), flags: flagValues(given), environment: env });
  return compileConfig(raw, { network: systemNetwork(), minLeafTtlMs: testLeafTtlMs(env) });
}

/** What gives commands their way to an agent that was started with these options. */
export function contextCommand(given: Flags): string {
  const place = given.given.filter(({ name }) => name === 'config' || name === 'data-dir');
  return ['serai context create', ...place.map(({ name, value }) => `-${name}=${value}`)].join(' ');
}

/** Only what was given: a flag at its default must not win over a file. */
export function flagValues(given: Flags): AgentFlags {
  const values: Record<string, string | boolean | readonly string[]> = {};
  for (const { name } of given.given) {
    const spec = agentFlags[name];
    if (name === 'config' || !spec) continue;
    values[name] =
      spec.kind === 'bool' ? given.bool(name) : spec.kind === 'list' ? given.list(name) : given.text(name);
  }
  return values;
}
