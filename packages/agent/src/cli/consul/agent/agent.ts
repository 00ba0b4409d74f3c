// SPDX-License-Identifier: MPL-2.0
// `consul agent` and `consul validate`

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { testLeafTtlMs, warningText } from '#bootstrap';
import { type CompiledConfig, compileConfig, systemNetwork } from '#config';
import { type ConsulConfig, loadConsulConfig, offersOf } from '#consul';
import { downgradeFlag, runAgent } from '../../agent/run-agent.ts';
import { type Command, type CommandContext, UsageError } from '../../command.ts';
import type { FlagSpec, FlagSpecs, Flags } from '../../flags.ts';
import { severalConsuls } from './several-consuls.ts';

interface KeyFlag extends FlagSpec {
  /** in the configuration; parts of a path are parted by dots */
  readonly key: string;
}

const key = (name: string, kind: FlagSpec['kind'], help: string): KeyFlag => ({ kind, help, key: name });

const keyFlags: Readonly<Record<string, KeyFlag>> = {
  advertise: key('advertise_addr', 'text', 'Address that others are told.'),
  'alt-domain': key('alt_domain', 'text', 'A second domain for DNS.'),
  bind: key('bind_addr', 'text', 'Address for other agents.'),
  bootstrap: key('bootstrap', 'bool', 'The only server.'),
  'bootstrap-expect': key(
    'bootstrap_expect',
    'int',
    'Number of servers to wait for before there is a leader.',
  ),
  client: key('client_addr', 'text', 'Address for HTTP and DNS.'),
  'data-dir': key('data_dir', 'text', 'Directory for the agent’s state.'),
  datacenter: key('datacenter', 'text', 'Datacenter of the agent.'),
  'dns-port': key('ports.dns', 'int', 'Port of DNS. -1: off.'),
  domain: key('domain', 'text', 'Domain for DNS.'),
  'enable-script-checks': key('enable_script_checks', 'bool', 'Checks may run programs.'),
  encrypt: key('encrypt', 'text', 'Key of gossip, see "consul keygen".'),
  'http-port': key('ports.http', 'int', 'Port of HTTP. -1: off.'),
  join: key('start_join', 'list', 'Address of another agent.'),
  'log-file': key('log_file', 'text', 'File for the log.'),
  'log-json': key('log_json', 'bool', 'Log lines as JSON.'),
  'log-level': key('log_level', 'text', 'One of trace, debug, info, warn and error.'),
  node: key('node_name', 'text', 'Name of the agent. Default: the host’s name.'),
  'node-id': key('node_id', 'text', 'ID of the agent, at its first start. Default: a random one.'),
  recursor: key('recursors', 'list', 'DNS server for names of other domains.'),
  'retry-join': key('retry_join', 'list', 'Address of another agent, tried until it works.'),
  'serf-lan-port': key('ports.serf_lan', 'int', 'Port of gossip.'),
  server: key('server', 'bool', 'Run as server: hold the state.'),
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
    help: 'Configuration file; later ones win, flags win over all.',
  },
};

function configOf(flags: Flags): Record<string, unknown> {
  const config: Record<string, unknown> = {};
  for (const { name } of flags.given) {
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

/** `-dev`: one server on this machine, and nothing is kept. */
const dev = {
  server: true,
  bootstrap: true,
  bind_addr: '127.0.0.1',
  advertise_addr: '127.0.0.1',
  log_level: 'debug',
};

/** @param temporary directory of an agent whose state is not kept; '' : it is */
function load(context: CommandContext, flags: Flags, temporary: string): ConsulConfig {
  return loadConsulConfig({
    paths: flags.given.filter(({ name }) => name in fileFlags).map(({ value }) => value),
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
  const { giveNodeId } = await import('#storage');
  const { dataDir, server } = config;
  const known = await giveNodeId({ dataDir, isServer: server.enabled }, nodeId);
  if (known !== nodeId)
    ui.warn(`==> WARNING: node_id has no effect: others know this agent as ${known} already.`);
}

export const agent: Command = {
  usage: 'consul agent [options]',
  help: `
Runs an agent that carries the catalog alone, from files and flags in the form of Consul's: a server, or without -server a client.
Keys that have no effect here are named at the start. SIGHUP reads the files again: services, checks, tokens, dns_config, the log
level and certificates change without a restart.

To have the catalog beside jobs, in one agent, write catalog { enabled = true } into its configuration instead.`,
  flags: {
    ...fileFlags,
    ...Object.fromEntries(Object.entries(keyFlags).map(([name, { key: _, ...spec }]) => [name, spec])),
    ...downgradeFlag,
    dev: { kind: 'bool', help: 'A server alone on this machine, whose state is not kept.' },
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
      const missing = severalConsuls(config);
      if (missing !== undefined) throw new Error(`Error starting agent: ${missing}`);
      await takeNodeId(context, config, nodeId);
      return await runAgent(context, config, { readAgain: compiled, endsByApi: true });
    } finally {
      if (temporary !== '') await rm(temporary, { recursive: true, force: true });
    }
  },
};

export const validate: Command = {
  usage: 'consul validate [options] <file or directory> …',
  help: 'Checks configuration in the form of Consul’s, and says what of it has no effect here.',
  flags: { quiet: { kind: 'bool', help: 'Say nothing when it is valid.' } },
  usesApi: false,
  run: async (context, flags, args) => {
    if (args.length === 0) throw new UsageError('Must specify at least one config file or directory');
    try {
      const loaded = loadConsulConfig({ paths: args, flags: {}, environment: {} });
      const { warnings } = compileConfig(loaded.raw, { network: systemNetwork() });
      offersOf(loaded);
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
