// SPDX-License-Identifier: MPL-2.0
// The configuration file that "serai up" and "serai join" write: everything secure, nothing that has to be known.

import { makeDurableDirectory, type Secret } from '#base';
import type { Layout } from './layout.ts';

export interface AgentPlace {
  readonly region: string;
  readonly datacenter: string;
  /** '' : the host's name */
  readonly name: string;
  readonly nodePool: string;
  readonly bind: string;
  /** address that others are told; '' : found at each start */
  readonly advertise: string;
  readonly ports: { readonly http: number; readonly rpc: number; readonly serf: number };
  readonly rawExec: boolean;
  /** Consul's API and DNS are answered, too */
  readonly catalog?: boolean;
}

export interface ServerFile extends AgentPlace {
  /** `host:port` for browsers, on loopback; '': none */
  readonly uiAddress: string;
  readonly client: boolean;
  /** base64 of 32 bytes */
  readonly gossipKey: Secret;
}

export interface ClientFile extends AgentPlace {
  /** `host:port` */
  readonly server: string;
}

export interface JoinedServerFile extends ClientFile {
  /** tasks run there, too */
  readonly client: boolean;
}

/** Size at which the log file is closed and numbered, and closed ones that are kept: 60 MiB at most. */
const logBytes = 10 * 1024 * 1024;
const logFiles = 5;
/** The same for the audit log: 600 MiB at most. */
const auditBytes = 50 * 1024 * 1024;
const auditFiles = 11;

export function serverFileText(file: ServerFile, layout: Layout): string {
  return [
    head('serai up'),
    place(file, layout),
    block('server', [
      ['enabled', 'true'],
      ['bootstrap_expect', '1'],
      ['encrypt', quoted(file.gossipKey.reveal())],
    ]),
    ...(file.client ? clientBlocks(file, []) : []),
    block('tls', [['auto', 'true']]),
    ...(file.uiAddress === '' ? [] : [browserBlock(file.uiAddress)]),
    aclBlock,
    auditBlock,
    metricsBlock,
    ...(file.catalog ? [catalogBlock] : []),
  ].join('\n');
}

/** Gossip keys and the other servers it hears of by itself. */
export function joinedServerFileText(file: JoinedServerFile, layout: Layout): string {
  const servers = [['servers', `[${quoted(file.server)}]`]] as const;
  return [
    head('serai join -server'),
    place(file, layout),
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
    aclBlock,
    auditBlock,
    metricsBlock,
    ...(file.catalog ? [catalogBlock] : []),
  ].join('\n');
}

export function clientFileText(file: ClientFile, layout: Layout): string {
  return [
    head('serai join'),
    place(file, layout),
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

const aclBlock = `# Every call needs a token. Commands on the machine of "serai up" have one in their context.
acl {
  enabled = true
}
`;

/** Who reads them needs a token, so nothing is open that was closed. */
const metricsBlock = `# For Prometheus: /v1/metrics?format=prometheus, or "serai operator metrics -format=prometheus".
telemetry {
  prometheus_metrics         = true
  publish_allocation_metrics = true
  publish_node_metrics       = true
}
`;

const catalogBlock = `# Consul's HTTP API (8500, 8501) and DNS (8600), for this machine alone: docs/guides/catalog.md says how to open them.
catalog {
  enabled = true
  acl {
    # The token that DNS was given by "consul acl set-agent-token" outlives a restart.
    enable_token_persistence = true
  }
}
`;

const auditBlock = `# Every call is recorded in audit/audit.log of the data directory: "serai audit search", "serai audit verify".
audit {
  enabled = true
  sink "file" {
    rotate_bytes     = ${auditBytes}
    rotate_max_files = ${auditFiles}
  }
}
`;

const head = (command: string): string => `# Written once by "${command}"; from now on this file is yours.
# After editing it, send the agent SIGHUP. Its log and "serai up" name the keys that need a restart instead.
# With tls.auto all ports speak TLS with certificates of the cluster's own CA.
`;

function place(file: AgentPlace, layout: Layout): string {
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

function clientBlocks(file: AgentPlace, more: readonly Setting[]): string[] {
  return [
    block('client', [
      ['enabled', 'true'],
      ...(file.nodePool === '' ? [] : [['node_pool', quoted(file.nodePool)] as const]),
      ...more,
    ]),
    `# Tasks of this driver run as the agent's user, without isolation.
plugin "raw_exec" {
  config {
    enabled = ${file.rawExec}
  }
}
`,
  ];
}

const browserBlock = (address: string): string => `
# For browsers, which have no certificate of the cluster: every request there needs a token. "serai ui -authenticate" opens it.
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

/** As the configuration reads it: JSON's escapes, and no interpolation. */
function quoted(text: string): string {
  return JSON.stringify(text).replaceAll('${', '$${');
}

/** Mode as the agent makes it: others may pass, not look. */
export async function makeDataDirectory({ dataDir }: Layout): Promise<void> {
  await makeDurableDirectory(dataDir, 0o711);
}
