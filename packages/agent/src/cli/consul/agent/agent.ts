// SPDX-License-Identifier: MPL-2.0
// `consul agent` and `consul validate`

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { UsageError } from '#base';
import { testLeafTtlMs, warningText } from '#bootstrap';
import { type CompiledConfig, compileConfig, systemNetwork } from '#config';
import { type ConsulConfig, loadConsulConfig, parseConfiguredRegistrations } from '#consul';
import { downgradeFlag, runAgent } from '../../agent/run-agent.ts';
import type { Command, CommandContext } from '../../command.ts';
import type { FlagSpec, FlagSpecs, Flags } from '../../flags.ts';
import { missingClusterSettings } from './cluster-settings.ts';

interface KeyFlag extends FlagSpec {
  /** The configuration key that the flag sets, as a dotted path. */
  readonly key: string;
}

const key = (name: string, kind: FlagSpec['kind'], help: string): KeyFlag => ({ kind, help, key: name });

const keyFlags: Readonly<Record<string, KeyFlag>> = {
  advertise: key('advertise_addr', 'text', 'Address to advertise to other agents.'),
  'alt-domain': key('alt_domain', 'text', 'A second domain for DNS.'),
  bind: key('bind_addr', 'text', 'Address for other agents.'),
  bootstrap: key('bootstrap', 'bool', 'Run as the only server.'),
  'bootstrap-expect': key(
    'bootstrap_expect',
    'int',
    'Number of servers to wait for before there is a leader.',
  ),
  client: key('client_addr', 'text', 'Address for HTTP and DNS.'),
  'data-dir': key('data_dir', 'text', 'Directory for the agent’s state.'),
  datacenter: key('datacenter', 'text', 'Datacenter of the agent.'),
  'dns-port': key('ports.dns', 'int', 'DNS port, or -1 to disable DNS.'),
  domain: key('domain', 'text', 'Domain for DNS.'),
  'enable-script-checks': key('enable_script_checks', 'bool', 'Allow health checks that run commands.'),
  encrypt: key('encrypt', 'text', 'Gossip encryption key. See "consul keygen".'),
  'http-port': key('ports.http', 'int', 'HTTP port, or -1 to disable HTTP.'),
  join: key('start_join', 'list', 'Address of another agent.'),
  'log-file': key('log_file', 'text', 'File for the log.'),
  'log-json': key('log_json', 'bool', 'Log lines as JSON.'),
  'log-level': key('log_level', 'text', 'One of trace, debug, info, warn and error.'),
  node: key('node_name', 'text', 'Name of the agent. Default: the host’s name.'),
  'node-id': key('node_id', 'text', 'ID of the agent, at its first start. Default: a random one.'),
  recursor: key('recursors', 'list', 'Upstream DNS server for other domains.'),
  'retry-join': key('retry_join', 'list', 'Address of an agent to join, with retries.'),
  'serf-lan-port': key('ports.serf_lan', 'int', 'Gossip port.'),
  server: key('server', 'bool', 'Run in server mode.'),
  'server-port': key('ports.server', 'int', 'Port for other agents.'),
  ui: key('ui', 'bool', 'Turn the web UI on.'),
};

const fileFlags: FlagSpecs = {
  'config-dir': {
    kind: 'list',
    hint: 'path',
    help: 'Directory whose .hcl and .json files are read in order.',
  },
  'config-file': {
    kind: 'list',
    hint: 'path',
    help: 'Configuration file. Later files override earlier ones, and flags override files.',
  },
};

function configOf(flags: Flags): Record<string, unknown> {
  const config: Record<string, unknown> = {};
  for (const { name } of flags.inOrder) {
    const spec = Object.hasOwn(keyFlags, name) ? keyFlags[name] : undefined;
    if (!spec) continue;
    const value = {
      text: () => flags.text(name),
      list: () => flags.list(name),
      bool: () => flags.bool(name),
      int: () => flags.int(name),
      duration: () => flags.text(name),
    }[spec.kind]();
    const [outer = '', inner] = spec.key.split('.');
    config[outer] =
      inner === undefined ? value : { ...(config[outer] as object | undefined), [inner]: value };
  }
  return config;
}

/** The settings of `-dev`: a single local server without persistent state. */
const dev = {
  server: true,
  bootstrap: true,
  bind_addr: '127.0.0.1',
  advertise_addr: '127.0.0.1',
  log_level: 'debug',
};

/** @param temporary the temporary data directory of a `-dev` agent, or '' */
function load(context: CommandContext, flags: Flags, temporary: string): ConsulConfig {
  return loadConsulConfig({
    paths: flags.inOrder.filter(({ name }) => name in fileFlags).map(({ value }) => value),
    flags: { ...(temporary === '' ? {} : { ...dev, data_dir: temporary }), ...configOf(flags) } as Parameters<
      typeof loadConsulConfig
    >[0]['flags'],
    environment: context.env,
    agentFlags: { 'allow-security-downgrade': flags.list('allow-security-downgrade') },
  });
}

interface Compiled {
  readonly config: CompiledConfig;
  readonly nodeId: string;
  readonly warnings: readonly string[];
}

async function takeNodeId({ ui }: CommandContext, config: CompiledConfig, nodeId: string): Promise<void> {
  if (nodeId === '') return;
  const { storeNodeId } = await import('#storage');
  const { dataDir, server } = config;
  const known = await storeNodeId({ dataDir, isServer: server.enabled }, nodeId);
  if (known !== nodeId)
    ui.warn(`==> WARNING: node_id has no effect: this agent already has the ID ${known}.`);
}

/** The `serai consul agent` command. */
export const agent: Command = {
  usage: 'consul agent [options]',
  help: `
Runs a catalog-only agent from Consul configuration files and flags: a server with -server, otherwise a client. Ignored keys are
listed at startup. SIGHUP reloads services, checks, tokens, dns_config, the log level and certificates without a restart.

To run the catalog and jobs in one agent, set catalog { enabled = true } in that agent's configuration instead.`,
  flags: {
    ...fileFlags,
    ...Object.fromEntries(Object.entries(keyFlags).map(([name, { key: _, ...spec }]) => [name, spec])),
    ...downgradeFlag,
    dev: { kind: 'bool', help: 'Run a single local server without persistent state.' },
  },
  usesApi: false,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    if (args.length > 0)
      throw new UsageError(`this command takes no arguments, only options: ${args.join(' ')}`);
    const temporary = flags.bool('dev') ? await mkdtemp(join(tmpdir(), 'serai-consul-')) : '';
    const compiled = (): Compiled => {
      const loaded = load(context, flags, temporary);
      const options = { network: systemNetwork(), minLeafTtlMs: testLeafTtlMs(context.env) };
      const { config, warnings } = compileConfig(loaded.raw, options);
      const { files, services, checks } = loaded;
      return {
        config: { ...config, files, offers: { services, checks } },
        nodeId: loaded.nodeId,
        warnings: [...loaded.warnings, ...warnings.map(warningText)],
      };
    };
    try {
      const { config, nodeId, warnings } = compiled();
      for (const warning of warnings) context.ui.warn(`==> WARNING: ${warning}`);
      const missing = missingClusterSettings(config);
      if (missing !== undefined) throw new Error(`Error starting agent: ${missing}`);
      await takeNodeId(context, config, nodeId);
      return await runAgent(context, config, { readAgain: compiled, endsByApi: true });
    } finally {
      if (temporary !== '') await rm(temporary, { recursive: true, force: true });
    }
  },
};

/** The `serai consul validate` command. */
export const validate: Command = {
  usage: 'consul validate [options] <file or directory> …',
  help: 'Validates Consul configuration files and lists the keys that Serai ignores.',
  flags: { quiet: { kind: 'bool', help: 'Print nothing if the configuration is valid.' } },
  usesApi: false,
  run: async (context, flags, args) => {
    if (args.length === 0) throw new UsageError('Must specify at least one config file or directory');
    try {
      const loaded = loadConsulConfig({ paths: args, flags: {}, environment: {} });
      const { warnings } = compileConfig(loaded.raw, { network: systemNetwork() });
      parseConfiguredRegistrations(loaded);
      if (!flags.bool('quiet'))
        for (const warning of [...loaded.warnings, ...warnings.map(warningText)])
          context.ui.warn(`==> WARNING: ${warning}`);
    } catch (error) {
      throw new Error(`Config validation failed: ${error instanceof Error ? error.message : String(error)}`);
    }
    if (!flags.bool('quiet')) context.ui.output('Configuration is valid!');
    return 0;
  },
};
