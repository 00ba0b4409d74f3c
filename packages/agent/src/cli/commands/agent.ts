// SPDX-License-Identifier: MPL-2.0

import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { LoadedConfig } from '#agent';
import { UsageError } from '#base';
import { type ConfigOrigin, dataDirLayout, testLeafTtlMs, warningText } from '#bootstrap';
import { type AgentFlags, compileConfig, configFlags, loadConfig, systemNetwork } from '#config';
import { downgradeFlag, runAgent } from '../agent/run-agent.ts';
import { type CommandContext, defineCommand, type FlagsOf } from '../command.ts';
import type { FlagSpec, FlagSpecs, Flags } from '../flags.ts';

const help: Readonly<Record<string, string>> = {
  bind: 'Address to listen on. Default: 0.0.0.0, or 127.0.0.1 with -dev.',
  'bootstrap-expect': 'Number of servers to wait for before the first leader is elected.',
  client: 'Run as a client, which runs allocations on this machine.',
  server: 'Run as a server, which stores the state and schedules jobs.',
  'data-dir': "Directory for the agent's state, accessible only to its user.",
  dc: 'Datacenter of this agent.',
  'log-level': 'One of trace, debug, info, warn, error or off.',
  node: 'Name of this agent. Default: the host name.',
  region: 'Region of this agent.',
  'retry-interval': 'Sets retry_interval in server.server_join, or in client.server_join with only -client.',
  'retry-join': 'Sets retry_join in server.server_join, or in client.server_join with only -client.',
  'retry-max': 'Sets retry_max in server.server_join, or in client.server_join with only -client.',
};

const boolFlags = new Set(['client', 'server', 'rejoin', 'log-json', 'log-include-location']);
const listFlags = new Set(['join', 'retry-join']);

function configSpec(name: string, key: string): FlagSpec {
  const kind = boolFlags.has(name) ? 'bool' : listFlags.has(name) ? 'list' : 'text';
  return { kind, help: help[name] ?? `Sets ${key} in the configuration.` };
}

/** The flags of `serai agent`. Commands that reconstruct an agent's configuration accept them too. */
export const agentFlags = {
  ...Object.fromEntries(Object.entries(configFlags).map(([name, key]) => [name, configSpec(name, key)])),
  config: {
    kind: 'list',
    hint: 'path',
    help: 'Configuration file, or directory whose .hcl and .json files are read in order. Later files override earlier ones, and flags override all files.',
  },
  dev: {
    kind: 'bool',
    help: 'Development mode: server and client in one process, on loopback, with raw_exec enabled. Without -data-dir, no state is persisted.',
  },
  'dev-connect': {
    kind: 'bool',
    help: 'Same as -dev. Unlike in Nomad, the agent stays on loopback unless you pass -bind and -network-interface.',
  },
  'dev-consul': { kind: 'bool', help: 'Like -dev, with workload identities for a Consul at 127.0.0.1:8500.' },
  'dev-vault': {
    kind: 'bool',
    help: 'Like -dev, with a workload identity for a Vault at http://127.0.0.1:8200.',
  },
  meta: { kind: 'list', hint: 'key=value', help: 'Node metadata of the client.' },
  servers: {
    kind: 'list',
    hint: 'addresses',
    help: 'Comma-separated addresses of the servers that the client connects to.',
  },
  'acl-enabled': { kind: 'bool', help: 'Enable ACLs.' },
  ...downgradeFlag,
} satisfies FlagSpecs;

/** The `serai agent` command. */
export const command = defineCommand({
  usage: 'agent [options]',
  help: `
Runs an agent as a server, a client or both, until it is interrupted.

SIGINT and SIGTERM shut it down gracefully. A client's tasks keep running, and the next agent with the same data
directory reattaches to them. With -dev, or on SIGUSR2, the tasks are stopped. SIGHUP reloads the configuration and
logs each changed key that requires a restart.

State that was served with ACLs or TLS is not opened without them, unless -allow-security-downgrade lists what may be
disabled.`,
  flags: agentFlags,
  usesApi: false,
  flagsAnywhere: true,
  run: async (context, flags, args): Promise<number> => {
    if (args.length > 0)
      throw new UsageError(`this command takes no arguments, only options: ${args.join(' ')}`);
    const read = (): LoadedConfig => {
      const { config, warnings } = loadAgentConfig(context, flags);
      return { config, warnings: warnings.map(warningText) };
    };
    const { config, warnings } = read();
    for (const warning of warnings) context.ui.warn(`==> WARNING: ${warning}`);
    const stateDir = config.client.stateDir || join(config.dataDir, 'client');
    if (config.client.enabled && existsSync(join(stateDir, 'state.db'))) {
      const { requireMigratedTasks } = await import('#migrate');
      await requireMigratedTasks(stateDir);
    }
    const onStarted = async (): Promise<void> => {
      // "serai up" has already saved a context for its agent.
      const byUp = config.files.includes(dataDirLayout(config.dataDir).configFile);
      if (config.tls.auto && config.server.enabled && !byUp)
        context.ui.output(`==> To use the CLI on this machine: ${contextCreateCommand(flags)}\n`);
    };
    return runAgent(context, config, { readAgain: read, onStarted, origin: originOf(context, flags) });
  },
});

function originOf({ cwd }: CommandContext, flags: FlagsOf<typeof command>): ConfigOrigin {
  const given = agentFlagValues(flags);
  return {
    paths: flags.list('config').map((path) => resolve(cwd, path)),
    flags: Object.fromEntries(Object.entries(given).filter(([name]) => !/token|encrypt|auth/.test(name))),
    flagKeys: Object.entries(configFlags).flatMap(([name, key]) => (name in given ? [key] : [])),
  };
}

/** Loads and compiles the configuration of an agent started with these flags. */
export function loadAgentConfig(
  { env }: CommandContext,
  flags: Flags<'config'>,
): ReturnType<typeof compileConfig> {
  const raw = loadConfig({ paths: flags.list('config'), flags: agentFlagValues(flags), environment: env });
  return compileConfig(raw, { network: systemNetwork(), minLeafTtlMs: testLeafTtlMs(env) });
}

/** Returns the `serai context create` command line for an agent started with these flags. */
function contextCreateCommand(flags: Flags<never>): string {
  const pathFlags = flags.inOrder.filter(({ name }) => name === 'config' || name === 'data-dir');
  return ['serai context create', ...pathFlags.map(({ name, value }) => `-${name}=${value}`)].join(' ');
}

/**
 * Returns the values of the agent flags that the user set. Defaults are omitted so that they do not override files.
 */
export function agentFlagValues(flags: Flags<never>): AgentFlags {
  const specs: FlagSpecs = agentFlags;
  const values: Record<string, string | boolean | readonly string[]> = {};
  for (const { name } of flags.inOrder) {
    const spec = specs[name];
    if (name === 'config' || !spec || !flags.declares(name)) continue;
    values[name] =
      spec.kind === 'bool' ? flags.bool(name) : spec.kind === 'list' ? flags.list(name) : flags.text(name);
  }
  return values;
}
