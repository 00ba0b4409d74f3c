// SPDX-License-Identifier: MPL-2.0
// `consul agent` and `consul validate`

import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { UsageError } from '#base';
import { testLeafTtlMs, warningText } from '#bootstrap';
import { type CompiledConfig, compileConfig, systemNetwork } from '#config';
import { type ConsulConfig, loadConsulConfig, ownApiPort, parseConfiguredRegistrations } from '#consul';
import { downgradeFlag, runAgent } from '../../agent/run-agent.ts';
import { type CommandContext, defineCommand } from '../../command.ts';
import type { FlagSpec, FlagSpecs, Flags } from '../../flags.ts';
import { missingClusterSettings } from './cluster-settings.ts';

interface KeyFlag extends FlagSpec {
  /** The configuration key that the flag sets, as a dotted path. */
  readonly key: string;
  readonly isIgnored?: true;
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
  'allow-write-http-from': key(
    'http_config.allow_write_http_from',
    'list',
    'Network from which HTTP requests may write.',
  ),
  'enable-local-script-checks': key(
    'enable_local_script_checks',
    'bool',
    'Allow health checks that run commands, from configuration files only.',
  ),
  'https-port': key('ports.https', 'int', 'HTTPS port, or -1 to disable HTTPS.'),
  'log-rotate-bytes': key('log_rotate_bytes', 'int', 'Size at which the log file is rotated.'),
  'log-rotate-duration': key('log_rotate_duration', 'text', 'Age at which the log file is rotated.'),
  'log-rotate-max-files': key('log_rotate_max_files', 'int', 'Number of rotated log files to keep.'),
  'pid-file': key('pid_file', 'text', 'File that holds the process ID while the agent runs.'),
  rejoin: key('rejoin_after_leave', 'bool', 'Rejoin the cluster after having left it.'),
  'retry-interval': key('retry_interval', 'text', 'Time between attempts to join.'),
  'retry-max': key('retry_max', 'int', 'Number of attempts to join. 0 means no limit.'),
  'serf-lan-bind': key('serf_lan', 'text', 'Address for gossip.'),
  'serf-wan-port': key('ports.serf_wan', 'int', 'Port on which servers replicate their state.'),
  ...ignoredFlags('text', {
    'advertise-wan': 'advertise_addr_wan',
    check_output_max_size: 'check_output_max_size',
    'default-query-time': 'default_query_time',
    'max-query-time': 'max_query_time',
    protocol: 'protocol',
    'raft-protocol': 'raft_protocol',
    'retry-interval-wan': 'retry_interval_wan',
    'retry-max-wan': 'retry_max_wan',
    segment: 'segment',
    'serf-wan-bind': 'serf_wan',
    'ui-content-path': 'ui_content_path',
    'ui-dir': 'ui_dir',
  }),
  ...ignoredFlags('list', { 'join-wan': 'start_join_wan', 'retry-join-wan': 'retry_join_wan' }),
  ...ignoredFlags('int', { 'grpc-port': 'ports.grpc' }),
  ...ignoredFlags('bool', {
    'disable-host-node-id': 'disable_host_node_id',
    'disable-keyring-file': 'disable_keyring_file',
    'non-voting-server': 'non_voting_server',
    syslog: 'enable_syslog',
  }),
};

/** Declares flags of Consul, given with their configuration keys, that are accepted so that existing commands start. */
function ignoredFlags(
  kind: FlagSpec['kind'],
  keys: Readonly<Record<string, string>>,
): Record<string, KeyFlag> {
  return Object.fromEntries(
    Object.entries(keys).map(([flag, name]) => [
      flag,
      { ...key(name, kind, 'Has no effect.'), isIgnored: true },
    ]),
  );
}

const otherFlags = {
  hcl: {
    kind: 'list',
    hint: 'text',
    help: 'Configuration in HCL. It overrides files, and other flags override it.',
  },
  'node-meta': { kind: 'list', hint: 'key:value', help: 'Metadata of the node. Can be repeated.' },
  'config-format': {
    kind: 'text',
    hint: 'format',
    help: 'Read all configuration files as hcl or as json, whatever their names.',
  },
} satisfies FlagSpecs;

const fileFlags = {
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
} satisfies FlagSpecs;

function configOf(flags: Flags<'node-meta'>): Record<string, unknown> {
  const config: Record<string, unknown> = {};
  for (const { name } of flags.inOrder) {
    const spec = Object.hasOwn(keyFlags, name) ? keyFlags[name] : undefined;
    if (!spec || !flags.declares(name)) continue;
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
  const meta = flags.list('node-meta').map((pair) => /^([^:]*):?(.*)$/s.exec(pair)?.slice(1) ?? []);
  return meta.length > 0 ? { ...config, node_meta: Object.fromEntries(meta) } : config;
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
function load(
  context: CommandContext,
  flags: Flags<'hcl' | 'config-format' | 'allow-security-downgrade' | 'node-meta'>,
  temporary: string,
): ConsulConfig {
  return loadConsulConfig({
    paths: flags.inOrder.filter(({ name }) => name in fileFlags).map(({ value }) => value),
    flags: { ...(temporary === '' ? {} : { ...dev, data_dir: temporary }), ...configOf(flags) } as Parameters<
      typeof loadConsulConfig
    >[0]['flags'],
    fragments: flags.list('hcl'),
    format: flags.text('config-format'),
    environment: context.env,
    agentFlags: { 'allow-security-downgrade': flags.list('allow-security-downgrade') },
  });
}

/** Warns about the flags without effect that the configuration's own warnings don't name. */
function ignoredFlagWarnings(flags: Flags<never>, warnings: readonly string[]): string[] {
  return Object.entries(keyFlags)
    .filter(
      ([name, spec]) =>
        spec.isIgnored &&
        flags.declares(name) &&
        flags.has(name) &&
        !warnings.some((text) => text.startsWith(`${spec.key} has no effect`)),
    )
    .map(([name]) => `-${name} has no effect.`);
}

interface Compiled {
  readonly config: CompiledConfig;
  readonly nodeId: string;
  readonly pidFile: string;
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
export const agent = defineCommand({
  usage: 'consul agent [options]',
  help: `
Runs a catalog-only agent from Consul configuration files and flags: a server with -server, otherwise a client. Ignored keys are
listed at startup. SIGHUP reloads services, checks, tokens, dns_config, the log level and certificates without a restart.

To run the catalog and jobs in one agent, set catalog { enabled = true } in that agent's configuration instead.`,
  flags: {
    ...fileFlags,
    ...otherFlags,
    ...Object.fromEntries(
      Object.entries(keyFlags).map(([name, { key: _, isIgnored: _ignored, ...spec }]) => [name, spec]),
    ),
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
        pidFile: loaded.pidFile,
        warnings: [
          ...loaded.warnings,
          ...ignoredFlagWarnings(flags, loaded.warnings),
          ...warnings.map(warningText),
        ],
      };
    };
    let written = '';
    try {
      const { config, nodeId, pidFile, warnings } = compiled();
      for (const warning of warnings) context.ui.warn(`==> WARNING: ${warning}`);
      const missing = missingClusterSettings(config);
      if (missing !== undefined) throw new Error(`Error starting agent: ${missing}`);
      await takeNodeId(context, config, nodeId);
      // Only a started agent writes the file, so that a second one that fails leaves that of the first alone.
      const onStarted = async (): Promise<void> => {
        if (pidFile === '') return;
        await writeFile(pidFile, String(process.pid));
        written = pidFile;
      };
      return await runAgent(context, config, { readAgain: compiled, endsByApi: true, onStarted });
    } catch (error) {
      if (String(error).includes(`:${ownApiPort}`))
        context.ui.error(
          `Port ${ownApiPort} is Serai's own API. For a second agent on this machine, change ports.http or use a loopback bind_addr of its own.`,
        );
      throw error;
    } finally {
      if (written !== '') await rm(written, { force: true });
      if (temporary !== '') await rm(temporary, { recursive: true, force: true });
    }
  },
});

/** The `serai consul validate` command. */
export const validate = defineCommand({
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
});
