// SPDX-License-Identifier: MPL-2.0
// Generates the secure-by-default configuration file that "serai up" and "serai join" write.

import { chown, stat } from 'node:fs/promises';
import { joinHostPort, makeDurableDirectory, splitHostPort, writeFileAtomic } from '#base';
import type { CompiledConfig } from '#config';
import type { DataDirLayout } from './layout.ts';

/** The settings that "serai up" and "serai join" write into any agent's configuration file. */
export interface AgentSettings {
  readonly region: string;
  readonly datacenter: string;
  /** Empty for the hostname. */
  readonly name: string;
  readonly nodePool: string;
  readonly bind: string;
  /** The advertised address, or an address template. If empty, it is detected at each start. */
  readonly advertise: string;
  /** The interface whose addresses tasks get. By default, that of the default route. */
  readonly networkInterface?: string;
  /** Whether the tasks' interface has no IPv4 address, so that bridge networks need IPv6 to publish ports. */
  readonly isIpv6Only?: boolean;
  /** Set only if the default is not usable. */
  readonly bridgeSubnet?: string;
  readonly ports: { readonly http: number; readonly rpc: number; readonly serf: number };
  readonly rawExec: boolean;
  /** Serves the ingress on ports 80 and 443 of the bind address. */
  readonly ingress?: boolean;
  /** Enables the Consul-compatible API and DNS. */
  readonly catalog?: boolean;
}

/** The settings for the configuration file of a cluster's first server. */
interface ServerSettings extends AgentSettings {
  /** The loopback `host:port` of the web UI; empty for none. */
  readonly uiAddress: string;
  readonly client: boolean;
}

/** The settings for the configuration file of a joining client. */
interface ClientSettings extends AgentSettings {
  /** `host:port` */
  readonly server: string;
}

/** The settings for the configuration file of a joining server. */
interface JoinedServerSettings extends ClientSettings {
  /** The loopback `host:port` of the web UI; empty for none. */
  readonly uiAddress: string;
  /** The server also runs tasks. */
  readonly client: boolean;
}

/** Rotation size in bytes of the log file. With the rotated files, it uses at most 60 MiB. */
const logBytes = 10 * 1024 * 1024;
const logFiles = 5;
/** Rotation size in bytes of the audit log. With the rotated files, it uses at most 600 MiB. */
const auditBytes = 50 * 1024 * 1024;
const auditFiles = 11;

/** Generates the HCL configuration that "serai up" writes. */
export function serverConfigHcl(file: ServerSettings, layout: DataDirLayout): string {
  return [
    head('serai up'),
    commonSettings(file, layout),
    block('server', [
      ['enabled', 'true'],
      ['bootstrap_expect', '1'],
    ]),
    oversubscriptionBlock,
    ...(file.client ? clientBlocks(file, []) : []),
    block('tls', [['auto', 'true']]),
    ...(file.uiAddress === '' ? [] : [browserBlock(file.uiAddress)]),
    aclBlock,
    auditBlock,
    metricsBlock,
    ...(file.catalog ? [catalogBlock] : []),
  ].join('\n');
}

/** Generates the HCL configuration that "serai join -server" writes. Gossip keys and peers are fetched at startup. */
export function joinedServerConfigHcl(file: JoinedServerSettings, layout: DataDirLayout): string {
  const servers = [['servers', `[${quoted(file.server)}]`]] as const;
  return [
    head('serai join -server'),
    commonSettings(file, layout),
    block('server', [['enabled', 'true']]),
    `# Several servers share their state in etcd, which this agent runs.
server {
  state {
    engine = "etcd"
  }
}
`,
    ...(file.client ? clientBlocks(file, servers) : [block('client', servers)]),
    block('tls', [
      ['auto', 'true'],
      ['join_token_file', quoted(layout.tokenFile)],
    ]),
    ...(file.uiAddress === '' ? [] : [browserBlock(file.uiAddress)]),
    aclBlock,
    auditBlock,
    metricsBlock,
    ...(file.catalog ? [catalogBlock] : []),
  ].join('\n');
}

/** Generates the HCL configuration that "serai join" writes for a client. */
export function clientConfigHcl(file: ClientSettings, layout: DataDirLayout): string {
  return [
    head('serai join'),
    commonSettings(file, layout),
    ...clientBlocks(file, [['servers', `[${quoted(file.server)}]`]]),
    block('tls', [
      ['auto', 'true'],
      ['join_token_file', quoted(layout.tokenFile)],
    ]),
    aclBlock,
    auditBlock,
    metricsBlock,
    ...(file.catalog ? [catalogBlock] : []),
  ].join('\n');
}

const oversubscriptionBlock = `# A task's memory_max may be above the memory that it reserves. This is only read for a new cluster.
server {
  default_scheduler_config {
    memory_oversubscription_enabled = true
  }
}
`;

const aclBlock = `# Every request needs a token. The CLI on each server uses that machine's own.
acl {
  enabled = true
}
`;

/** Reading metrics requires a token, so enabling them exposes nothing. */
const metricsBlock = `# For Prometheus: /v1/metrics?format=prometheus, or "serai operator metrics -format=prometheus".
telemetry {
  prometheus_metrics         = true
  publish_allocation_metrics = true
  publish_node_metrics       = true
}
`;

const catalogBlock = `# Consul's HTTP API (8500, 8501) and DNS (8600), on loopback only. See docs/guides/catalog.md to expose them.
catalog {
  enabled = true
  acl {
    # Keeps the DNS token from "consul acl set-agent-token" across restarts.
    enable_token_persistence = true
  }
}
`;

const auditBlock = `# The servers keep the cluster's audit log: "serai audit search". This agent also writes audit/audit.log in its data directory.
audit {
  enabled  = true
  requests = "evidence" # "all" adds routine reads to that file
  sink "file" {
    rotate_bytes     = ${auditBytes}
    rotate_duration  = "168h"
    rotate_max_files = ${auditFiles}
  }
}
`;

const head = (
  command: string,
): string => `# Written once by "${command}". You can edit this file, or override it with files in serai.hcl.d/.
# After editing it, send the agent SIGHUP. Its log and "serai up" name the keys that need a restart instead.
# With tls.auto, all ports use TLS with certificates from the cluster's built-in CA.
`;

function commonSettings(file: AgentSettings, layout: DataDirLayout): string {
  const { advertise } = file;
  return [
    lines([
      ...(file.name === '' ? [] : [['name', quoted(file.name)] as const]),
      ['region', quoted(file.region)],
      ['datacenter', quoted(file.datacenter)],
      ['data_dir', quoted(layout.dataDir)],
      ['bind_addr', quoted(file.bind)],
    ]),
    lines([
      ['log_file', quoted(layout.logFile)],
      ['log_rotate_bytes', String(logBytes)],
      ['log_rotate_max_files', String(logFiles)],
    ]),
    block('ports', [
      ['http', String(file.ports.http)],
      ['rpc', String(file.ports.rpc)],
      ['serf', String(file.ports.serf)],
    ]),
    ...(advertise === ''
      ? []
      : [
          block(
            'advertise',
            ['http', 'rpc', 'serf'].map((name) => [name, quoted(advertise)] as const),
          ),
        ]),
  ].join('\n');
}

function clientBlocks(file: AgentSettings, more: readonly Setting[]): string[] {
  return [
    block('client', [
      ['enabled', 'true'],
      ...(file.nodePool === '' ? [] : [['node_pool', quoted(file.nodePool)] as const]),
      ...(file.networkInterface ? [['network_interface', quoted(file.networkInterface)] as const] : []),
      ...(file.bridgeSubnet ? [['bridge_network_subnet', quoted(file.bridgeSubnet)] as const] : []),
      ...(file.isIpv6Only ? [['bridge_network_subnet_ipv6', quoted('fd00:172:26::/64')] as const] : []),
      ...more,
    ]),
    `# Tasks of this driver have no sandbox. They run as the agent's user, unless their job is confined.
plugin "raw_exec" {
  config {
    enabled = ${file.rawExec}
  }
}
`,
    ...(file.ingress ? [ingressBlock(file.bind)] : []),
  ];
}

const ingressBlock = (
  address: string,
): string => `# Serves the services that have an "ingress.host" tag on ports 80 and 443. See docs/guides/ingress.md.
ingress {
  enabled = true
  address = ${quoted(address)}
}
`;

const browserBlock = (address: string): string => `
# The web UI for browsers, which have no client certificate: every request needs a token. Open it with "serai ui -authenticate".
ui {
  address = ${quoted(address)}
}
`;

type Setting = readonly [name: string, value: string];

function lines(settings: readonly Setting[], indent = ''): string {
  const width = Math.max(...settings.map(([name]) => name.length));
  return settings.map(([name, value]) => `${indent}${name.padEnd(width)} = ${value}\n`).join('');
}

function block(name: string, settings: readonly Setting[]): string {
  return `${name} {\n${lines(settings, '  ')}}\n`;
}

/** Quotes a string for HCL, with JSON's escapes and without interpolation. */
function quoted(text: string): string {
  return JSON.stringify(text).replaceAll('${', '$${');
}

/** Creates the data directory with the agent's mode 0711: other users can traverse it but not list it. */
export async function makeDataDirectory({ dataDir }: DataDirLayout): Promise<void> {
  await makeDurableDirectory(dataDir, 0o711);
}

/** Whether an agent advertises all its ports at this host. A client has no gossip address. */
export const advertisesHost = ({ advertised }: CompiledConfig, host: string): boolean =>
  Object.values(advertised).every((address) => address === '' || splitHostPort(address)?.host === host);

/** Returns the text of a serai.hcl that advertises a host, with the ports and all other settings as before. */
export function withAdvertisedHost(text: string, config: CompiledConfig, host: string): string {
  if (advertisesHost(config, host)) return text;
  const settings = (['http', 'rpc', 'serf'] as const).map((name): Setting => {
    const port = splitHostPort(config.advertised[name])?.port ?? config.ports[name];
    return [name, quoted(port === config.ports[name] ? host : joinHostPort(host, port))];
  });
  const others = text.replace(/^advertise\s*\{(?:"(?:\\.|[^"\\])*"|[^"{}])*\}\n*/gm, '');
  return `${others.trimEnd()}\n\n${block('advertise', settings)}`;
}

/** Replaces the text of serai.hcl, which keeps its owner and mode. */
export async function replaceConfigFile({ configFile }: DataDirLayout, text: string): Promise<void> {
  const { uid, gid, mode } = await stat(configFile);
  await writeFileAtomic(configFile, text, {
    mode: mode & 0o777,
    verify: (temporary) => chown(temporary, uid, gid),
  });
}
