// SPDX-License-Identifier: MPL-2.0
// The summary that "serai up" and "serai join" print: what is enabled, and where.

import { isIP } from 'node:net';
import { joinHostPort, splitHostPort } from '#base';
import { type BackgroundAgent, type DataDirLayout, type LocalAgent, runsRawExec } from '#bootstrap';
import {
  type CompiledConfig,
  expandAddressTemplate,
  isPrivate,
  isPublic,
  type NetworkInfo,
  systemNetwork,
} from '#config';

/** What the summary of "serai up" and "serai join" describes. */
interface AgentSummary {
  readonly agent: LocalAgent;
  readonly layout: DataDirLayout;
  readonly running: BackgroundAgent;
  /** The directory of the saved CLI context, if any. */
  readonly context: string | undefined;
  /** Whether the user has a CLI context already, such as one from an invitation. */
  readonly hasContext?: boolean;
}

/** A line of the summary. */
export type SummaryRow = readonly [label: string, text: string];

/** The rows that the short summary leaves out, unless they warn. */
const detailLabels: ReadonlySet<string> = new Set([
  ...['Agent', 'Region', 'Node', 'RPC', 'Catalog', 'Catalog HTTP', 'Catalog DNS', 'Certificates', 'Gossip'],
  ...['Access control', 'Audit log', 'Configuration', 'Log', 'Commands use', 'For backups'],
]);
/** Matches the texts that report a missing protection. Plain HTTP counts unless it is on loopback. */
const warning = /\b(NOT|OFF|OPEN)\b|plain connections|http:\/\/(?!127\.|\[::1\])/;

/** Returns the rows that a new user needs, and all warnings. */
export const shortSummary = (rows: readonly SummaryRow[]): SummaryRow[] =>
  rows.filter(([label, text]) => !detailLabels.has(label) || warning.test(text));

/** Returns the rows with an agent's addresses, security settings and files. */
export function agentSummaryRows({
  agent,
  layout,
  running,
  context,
  hasContext,
}: AgentSummary): SummaryRow[] {
  const { config } = agent;
  const { nodeId, nodeName, inheritsAcl = false } = running.readiness;
  const roles = [config.server.enabled ? 'server' : '', config.client.enabled ? 'client' : ''].filter(
    Boolean,
  );
  return [
    ['Agent', `${nodeName} (${roles.join(' and ')}), pid ${running.process.pid}`],
    ['Starts at boot', running.atBoot],
    ['Region', `${config.region}, datacenter ${config.datacenter}`],
    ...(nodeId === '' ? [] : ([['Node', `${nodeId.slice(0, 8)}, ready`]] as [string, string][])),
    ['HTTP API', `${agent.address}, ${secured(agent)}`],
    ...(config.ui.address === ''
      ? []
      : ([['Web UI', `https://${config.ui.address}: serai ui -authenticate`]] as [string, string][])),
    ...ingressRows(config),
    ['RPC', `${config.server.enabled ? config.advertised.rpc : 'outbound only'}, ${rpcSecurity(config.tls)}`],
    ...(config.client.enabled
      ? taskAddressRows(config.advertised.rpc, config.client.networkInterface, systemNetwork())
      : []),
    ...catalogRows(config),
    ['Certificates', certificates(agent)],
    ...(config.client.enabled ? ([['raw_exec', rawExec(config)]] as [string, string][]) : []),
    ...(config.server.enabled ? ([['Gossip', 'encrypted']] as [string, string][]) : []),
    ['Access control', accessControl(config.acl.enabled || inheritsAcl, context)],
    ['Audit log', config.audit.enabled ? 'on: serai audit search' : 'OFF'],
    ['Data', `${layout.dataDir} (keys and state are readable only by their owner)`],
    ['Configuration', config.files.join(', ') || 'command-line flags'],
    ['Log', config.logFile || 'standard output of the agent'],
    ...(hasContext && context === undefined ? [] : contextRows(agent, context)),
  ];
}

function ingressRows({ client, ingress }: CompiledConfig): SummaryRow[] {
  if (!client.enabled || !ingress.enabled) return [];
  return [['Ingress', `ports ${ingress.httpPort} and ${ingress.httpsPort}: serai ingress status`]];
}

/** Points out that tasks are behind NAT, or use another interface than the agent or the default route. */
export function taskAddressRows(
  advertised: string,
  networkInterface: string,
  { addresses, defaultInterface }: Pick<NetworkInfo, 'addresses' | 'defaultInterface'>,
): [string, string][] {
  const host = splitHostPort(advertised)?.host ?? '';
  const own = addresses.find(({ address }) => address === host);
  const ofTasks = addresses.find(({ name }) => name === defaultInterface);
  const chosen = addresses.find(({ name }) => name === networkInterface);
  if (chosen && !chosen.loopback && ofTasks && chosen.name !== ofTasks.name)
    return [
      [
        'Task address',
        `${chosen.address} (${chosen.name}). To publish the ports of containers on ${ofTasks.address} too, use the network mode cluster or bridge`,
      ],
    ];
  if (!own && isIP(host) !== 0 && isPublic(host) && ofTasks && isPrivate(ofTasks.address))
    return [
      [
        'Task address',
        `${ofTasks.address} (${ofTasks.name}), behind NAT. Nodes in other networks, and their ingress, reach ONLY tasks in the network mode cluster`,
      ],
    ];
  if (networkInterface !== '' || !own || own.loopback || !ofTasks || own.name === ofTasks.name) return [];
  return [
    [
      'Task address',
      `${ofTasks.address} (${ofTasks.name}), NOT on the agent’s interface. If other nodes can’t reach it, set client { network_interface = "${own.name}" }`,
    ],
  ];
}

function contextRows({ role, ownCa }: LocalAgent, context: string | undefined): [string, string][] {
  if (context !== undefined) return [['Commands use', `${context}/context.json`]];
  if (role === 'server' || !ownCa) return [];
  return [['Commands here', 'need a context: run "serai context invite" on a server']];
}

function accessControl(enabled: boolean, context: string | undefined): string {
  if (!enabled) return 'OFF: anyone who reaches the HTTP API has full access';
  return context === undefined
    ? 'on: every call needs a token'
    : 'on: every call needs a token; commands here have one';
}

function rpcSecurity({ rpc, rpcUpgradeMode }: CompiledConfig['tls']): string {
  if (!rpc) return 'NOT encrypted';
  return rpcUpgradeMode ? 'TLS and plain connections (rpc_upgrade_mode)' : 'TLS, both ends verified';
}

function secured({ ownCa, config, files }: LocalAgent): string {
  if (!files) return 'NOT encrypted';
  return ownCa || config.tls.verifyHttpsClient ? 'TLS, certificate needed' : 'TLS';
}

function certificates({ ownCa, config }: LocalAgent): string {
  if (ownCa) return 'from the cluster’s own CA, renewed automatically';
  return config.tls.certFile === '' ? 'none' : config.tls.certFile;
}

function rawExec(config: CompiledConfig): string {
  if (!runsRawExec(config)) return 'off';
  return process.getuid?.() === 0
    ? 'on: its tasks run without a sandbox, as root unless their job is confined'
    : 'on: its tasks run as the agent’s user, without isolation';
}

function catalogRows({ catalog, tls, server }: CompiledConfig): [string, string][] {
  if (!catalog.enabled) return [['Catalog', 'off']];
  const { addresses, ports, acl } = catalog;
  const listeners = (template: string, port: number, scheme = ''): string[] => {
    const hosts = expandAddressTemplate(template, systemNetwork()).trim() || '127.0.0.1';
    return port < 0 ? [] : hosts.split(/\s+/).map((host) => scheme + joinHostPort(host, port));
  };
  const http = [
    ...listeners(addresses.http, ports.http, 'http://').map((url) => `${url} (no TLS)`),
    ...(tls.http ? listeners(addresses.https || addresses.http, ports.https, 'https://') : []),
  ];
  // The catalog's ACLs are configured on the servers.
  const isOpen = server.enabled && (!acl.enabled || acl.defaultPolicy === 'allow');
  if (isOpen && http.length > 0) http.push('OPEN to requests without a token');
  return [
    ['Catalog HTTP', http.join(', ') || 'off'],
    ['Catalog DNS', listeners(addresses.dns, ports.dns).join(', ') || 'off'],
  ];
}

const firstSteps = `Next:
  serai compose up                         in the directory of a Compose file
  serai job run <file>                     for a job file; "serai job init -short" writes one`;

/** The commands that "serai up" suggests after its short and its full summary. */
export const nextSteps = {
  short: `${firstSteps}
  serai up -verbose                        all settings, and how to add a machine or stop`,
  full: `${firstSteps}
  serai join-token create -role client     then "serai join <token>@<host>" there
  serai context invite -management laptop  for the CLI and web UI on another machine
  serai down`,
} as const;
