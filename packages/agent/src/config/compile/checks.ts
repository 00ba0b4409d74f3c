// SPDX-License-Identifier: MPL-2.0
// Configuration checks that involve more than one key. Each reports problems by the key's path.

import { isAbsolute } from 'node:path';
import { parseCidr, splitHostPort } from '#base';
import type { AgentSettings } from '../schema/agent.ts';
import { protectionKeys, workloadKeys } from '../schema/security.ts';
import { checkConsulIdentities } from './consul-check.ts';
import { checkLogSinks } from './log-sinks.ts';
import { parsePorts } from './port-ranges.ts';
import type { ConfigProblems } from './problems.ts';
import { checkTls, type TlsCheckOptions } from './tls-check.ts';
import { checkVault } from './vault-check.ts';
import { checkWithoutEffect } from './without-effect.ts';

/** The warning about `bootstrap_expect = 1`. */
export const bootstrapWarning =
  'Bootstrap mode enabled! This is right for a single server, but a second server with this setting would form a cluster of its own.';

type Check = (settings: AgentSettings, problems: ConfigProblems, mode: CheckMode) => void;

/**
 * What validation of the agent configuration takes into account besides the configuration itself: `-dev` mode and test
 * overrides.
 */
export interface CheckMode extends TlsCheckOptions {
  readonly dev: boolean;
}

/**
 * The validation functions for the agent configuration that involve more than one key, in the order of the file's
 * blocks.
 */
export const checks: readonly Check[] = [
  checkMode,
  checkNames,
  checkLog,
  checkDirectories,
  checkBootstrap,
  checkServer,
  checkReplication,
  checkEncryption,
  checkKeyring,
  checkClient,
  checkPorts,
  checkVolumes,
  checkTls,
  checkDowngrades,
  checkUi,
  checkIngress,
  checkLogSinks,
  checkTelemetry,
  checkConsul,
  checkVault,
  checkConsulIdentities,
  checkDebug,
  checkWithoutEffect,
];

function checkMode(settings: AgentSettings, problems: ConfigProblems): void {
  if (settings.server.enabled || settings.client.enabled) return;
  problems.error('server.enabled', 'Must specify either server, client or dev mode for the agent.');
}

function checkDowngrades({ allowSecurityDowngrade }: AgentSettings, problems: ConfigProblems): void {
  const keys: readonly string[] = [...protectionKeys, ...workloadKeys];
  for (const name of allowSecurityDowngrade) {
    if (keys.includes(name)) continue;
    problems.error(
      'allow_security_downgrade',
      `allow_security_downgrade does not accept ${JSON.stringify(name)}; valid values are ${keys.join(', ')}`,
    );
  }
}

function checkNames(settings: AgentSettings, problems: ConfigProblems): void {
  if (/[\0]/.test(settings.region)) problems.error('region', 'Region contains invalid characters');
  if (/[\0*]/.test(settings.datacenter)) {
    problems.error('datacenter', "Datacenter contains invalid characters (null or '*')");
  }
}

function checkLog(settings: AgentSettings, problems: ConfigProblems): void {
  const levels = ['TRACE', 'DEBUG', 'INFO', 'WARN', 'ERROR', 'OFF'];
  if (levels.includes(settings.logLevel.toUpperCase())) return;
  problems.error(
    'log_level',
    `Invalid log level: ${settings.logLevel}. Valid log levels are: ${levels.join(', ')}`,
  );
}

function checkDirectories(settings: AgentSettings, problems: ConfigProblems, mode: CheckMode): void {
  const { client, server } = settings;
  const named: [string, string, string][] = [
    ['data_dir', 'data-dir', settings.dataDir],
    ['plugin_dir', 'plugin-dir', settings.pluginDir],
    ['client.alloc_dir', 'alloc-dir', client.allocDir],
    ['client.state_dir', 'state-dir', client.stateDir],
  ];
  for (const [path, name, value] of named) {
    if (value !== '' && !isAbsolute(value)) {
      problems.error(path, `${name} must be given as an absolute path: got ${value}`);
    }
  }
  if (mode.dev || settings.dataDir !== '') return;
  if (server.enabled) {
    problems.error('data_dir', 'Must specify "data_dir" config option or "data-dir" CLI flag');
  } else if (
    client.enabled &&
    (client.allocDir === '' || client.stateDir === '' || settings.pluginDir === '')
  ) {
    problems.error('data_dir', 'Must specify the state, alloc dir, and plugin dir if data-dir is omitted.');
  }
}

function checkBootstrap(settings: AgentSettings, problems: ConfigProblems, mode: CheckMode): void {
  const { bootstrapExpect, enabled } = settings.server;
  const path = 'server.bootstrap_expect';
  if (bootstrapExpect > 0 && !enabled)
    problems.warning(path, 'it has no effect, because server mode is not enabled');
  if (mode.dev || !enabled) return;
  if (bootstrapExpect === 1) problems.warning(path, bootstrapWarning);
  else if (bootstrapExpect > 0 && bootstrapExpect % 2 === 0) {
    problems.warning(path, 'WARNING: Number of bootstrap servers should ideally be set to an odd number.');
  }
}

const schedulers = ['service', 'batch', 'system', 'sysbatch', '_core'];

function checkServer(settings: AgentSettings, problems: ConfigProblems): void {
  const { server } = settings;
  for (const name of server.enabledSchedulers) {
    if (!schedulers.includes(name)) {
      problems.error(
        'server.enabled_schedulers',
        `unknown scheduler ${JSON.stringify(name)}; use ${schedulers.slice(0, 4).join(', ')}`,
      );
    }
  }
  if (server.jobDefaultPriority < 50 || server.jobDefaultPriority > server.jobMaxPriority) {
    problems.error(
      'server.job_default_priority',
      `job_default_priority must be between 50 and job_max_priority (${server.jobMaxPriority})`,
    );
  }
}

function checkReplication({ server, acl, region }: AgentSettings, problems: ConfigProblems): void {
  if (!server.enabled || server.authoritativeRegion === '' || server.authoritativeRegion === region) return;
  if (acl.enabled && acl.replicationToken) return;
  const missing = acl.enabled ? 'acl.replication_token is not set' : 'ACLs are disabled';
  problems.error(
    'server.authoritative_region',
    `nothing is replicated from region "${server.authoritativeRegion}", because ${missing}: policies, namespaces and token deletions made there do not apply here. Enable ACLs and set acl.replication_token to a global management token of that region, or remove authoritative_region`,
  );
}

function checkEncryption(settings: AgentSettings, problems: ConfigProblems): void {
  const key = settings.server.encrypt;
  if (!key) return;
  const text = key.reveal();
  const path = problems.isSet('server.encrypt') ? 'server.encrypt' : 'encrypt';
  if (!/^[A-Za-z0-9+/]*={0,2}$/.test(text) || text.length % 4 !== 0) {
    problems.error(
      path,
      'Invalid encryption key: it must be base64; make one with "operator gossip keyring generate"',
    );
    return;
  }
  const bytes = Buffer.from(text, 'base64').length;
  if (![16, 24, 32].includes(bytes)) {
    problems.error(
      path,
      `failed to configure keyring: Invalid key: key size must be 16, 24 or 32 bytes, this one has ${bytes}`,
    );
  }
}

function checkKeyring({ keyring }: AgentSettings, problems: ConfigProblems): void {
  if (Object.values(keyring).some(({ active }) => active)) return;
  for (const name of Object.keys(keyring)) {
    if (name === 'aead' || problems.setKeys('keyring.<name>.active').includes(`keyring.${name}.active`))
      continue;
    problems.error(
      `keyring.${name}.key_name`,
      `keyring ${JSON.stringify(name)} is not used, so a local sealing key wraps the root keys: set active = true in the block, or active = false`,
    );
  }
}

function checkClient(settings: AgentSettings, problems: ConfigProblems): void {
  const { client } = settings;
  for (const key of Object.keys(client.meta)) {
    if (!/^[^\s.${}"]+(\.[^\s.${}"]+)*$/.test(key))
      problems.error('client.meta', `Invalid Client.Meta key: ${key}`);
  }
  if (!/^[a-zA-Z0-9-_]{1,128}$/.test(client.nodePool) || client.nodePool === 'all') {
    problems.error(
      'client.node_pool',
      `Invalid node pool: ${JSON.stringify(client.nodePool)} must be 1 to 128 letters, digits, dashes or underscores, and not "all"`,
    );
  }
  const { minMs, maxMs } = client.template.wait;
  if (minMs > maxMs)
    problems.error('client.template.wait.min', 'client.template.wait: min must be less than or equal to max');
}

function checkPorts(settings: AgentSettings, problems: ConfigProblems): void {
  const { client } = settings;
  if (client.minDynamicPort > client.maxDynamicPort) {
    problems.error(
      'client.min_dynamic_port',
      `Invalid dynamic port range: min_dynamic_port=${client.minDynamicPort} and max_dynamic_port=${client.maxDynamicPort}`,
    );
  }
  const reserved = parsePorts(client.reserved.reservedPorts);
  if (typeof reserved === 'string') {
    problems.error(
      'client.reserved.reserved_ports',
      `reserved.reserved_ports ${JSON.stringify(client.reserved.reservedPorts)} invalid: ${reserved}`,
    );
  }
  for (const [name, network] of Object.entries(client.hostNetwork)) {
    if (network.cidr !== '' && !parseCidr(network.cidr, { prefixOptional: true })) {
      problems.warning(
        `client.host_network.${name}.cidr`,
        `${JSON.stringify(network.cidr)} is not a network like 192.0.2.0/24, so no port can use the host network ${JSON.stringify(name)}`,
      );
    }
    const ports = parsePorts(network.reservedPorts);
    if (typeof ports !== 'string') continue;
    problems.error(
      `client.host_network.${name}.reserved_ports`,
      `host_network[${JSON.stringify(name)}].reserved_ports ${JSON.stringify(network.reservedPorts)} invalid: ${ports}`,
    );
  }
}

function checkVolumes(settings: AgentSettings, problems: ConfigProblems): void {
  for (const [name, volume] of Object.entries(settings.client.hostVolume)) {
    if (volume.path === '') {
      problems.error(
        `client.host_volume.${name}.path`,
        `Missing path in host_volume config: host_volume ${JSON.stringify(name)} needs path = "…"`,
      );
    }
  }
}

function checkUi(settings: AgentSettings, problems: ConfigProblems): void {
  const { acl, tls, ui } = settings;
  if (ui.address === '') return;
  if (splitHostPort(ui.address)?.port === undefined)
    problems.error('ui.address', `ui.address ${JSON.stringify(ui.address)} has no port: write host:port`);
  if (!acl.enabled)
    problems.error(
      'ui.address',
      'ui.address opens a port without client certificates, so it needs ACLs: set acl { enabled = true }',
    );
  if (!tls.http && !tls.auto)
    problems.error('ui.address', 'ui.address needs tls { http = true }: tokens would be sent in cleartext');
}

function checkIngress({ ingress, client }: AgentSettings, problems: ConfigProblems): void {
  if (ingress.enabled && !client.enabled)
    problems.error(
      'ingress.enabled',
      'the ingress runs on clients: set client { enabled = true }, or remove the ingress block',
    );
  if (ingress.httpPort === ingress.httpsPort)
    problems.error('ingress.https_port', 'ingress.http_port and ingress.https_port must differ');
  for (const [key, networks] of [
    ['ingress.trusted_proxies', ingress.trustedProxies],
    ['ingress.proxy_protocol_from', ingress.proxyProtocolFrom],
  ] as const)
    for (const network of networks.filter((each) => !parseCidr(each, { prefixOptional: true })))
      problems.error(key, `${JSON.stringify(network)} is not an IP address or a network such as 10.0.0.0/8`);
}

function checkTelemetry(settings: AgentSettings, problems: ConfigProblems): void {
  for (const item of settings.telemetry.prefixFilter) {
    if (/^[+-]./.test(item)) continue;
    problems.error(
      'telemetry.prefix_filter',
      `Filter rule must begin with either '+' or '-': ${JSON.stringify(item)}`,
    );
  }
}

function checkConsul(settings: AgentSettings, problems: ConfigProblems): void {
  const { consul } = settings;
  if (!consul.autoAdvertise) return;
  if (settings.server.enabled && consul.serverServiceName === '') {
    problems.error(
      'consul.server_service_name',
      'server_service_name must be set when auto_advertise is enabled',
    );
  }
  if (settings.client.enabled && consul.clientServiceName === '') {
    problems.error(
      'consul.client_service_name',
      'client_service_name must be set when auto_advertise is enabled',
    );
  }
}

function checkDebug(settings: AgentSettings, problems: ConfigProblems, mode: CheckMode): void {
  if (settings.enableDebug && !settings.acl.enabled && !mode.dev) {
    problems.warning(
      'enable_debug',
      'enable_debug without ACLs exposes profiling to anyone who can reach the agent; turn it off in production',
    );
  }
}
