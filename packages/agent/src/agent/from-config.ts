// SPDX-License-Identifier: MPL-2.0
// Converts the compiled configuration into options for the agent's components.

import { existsSync } from 'node:fs';
import { isIP } from 'node:net';
import { hostname, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { make, SchedulerConfiguration } from '@serai/api';
import { AppError, installPaths, joinHostPort, type LogLevel, type Random, splitHostPort } from '#base';
import { certificatePaths, type TlsOptions, tlsRules } from '#certs';
import type { CompiledConfig } from '#config';
import { chosenAddress } from '#config';
import { catalogOptions } from '#consul';
import { pluginsByDriver } from '#drivers';
import type { HttpOptions, RateOptions } from '#http';
import { gossipSettings } from '#membership';
import type { YamuxLimits } from '#rpc';
import {
  type AclOptions,
  defaultEvalBrokerOptions,
  type IntroductionOptions,
  type ServerOptions,
} from '#server';
import { auditOptions } from './audit-trail.ts';
import { artifactOptions } from './client-options/artifact-options.ts';
import { clientOptions } from './client-options/client-options.ts';
import {
  clientConsulOptions,
  consulIdentities,
  usesExternalConsul,
} from './client-options/consul-options.ts';
import { discoveryOptions } from './client-options/discovery-options.ts';
import { keyringOptions } from './keyring/keyring-options.ts';
import type { AgentOptions } from './options.ts';
import { plainObject } from './plain-value.ts';
import { redactedConfig } from './redacted-config.ts';
import { engineOptions } from './servers/state-engine.ts';
import { serverVaults } from './vault/vault-options.ts';

/** What `agentOptions` needs besides the configuration. */
interface AgentEnvironment {
  readonly version: { readonly serai: string; readonly nomad: string };
  readonly random: Random;
  /** The number of CPUs, which sets the default number of schedulers. */
  readonly cpus: number;
}

const defaultRpcPort = 4647;
const allSchedulers = ['service', 'batch', 'system', 'sysbatch'];
/**
 * Maximum number of scheduler workers when `server.num_schedulers` is not set. A machine with fewer CPUs runs one per
 * CPU.
 */
const maxWorkers = 4;

/** The agent's files and directories, which sandboxed tasks must not see. */
function privatePaths({ client, tls, files, directories }: CompiledConfig, dataDir: string): string[] {
  const paths = [dataDir, client.allocDir, client.stateDir, client.hostVolumesDir, tls.keyFile, ...files];
  // A hidden file reappears in running tasks when an editor replaces it, unless its directory is hidden too.
  return [...directories, ...paths].filter((path) => path !== '').map((path) => resolve(path));
}

/** Converts the compiled configuration into the agent's options. @throws AppError if it can't run on this machine */
export function agentOptions(config: CompiledConfig, from: AgentEnvironment): AgentOptions {
  if (!config.server.enabled && !config.client.enabled) {
    throw new AppError('invalid', 'Must specify either server, client or dev mode for the agent.');
  }
  const temporaryData = config.dataDir === '' && config.dev;
  // Keep it short: it is the prefix of each task's API socket path, which is limited to 107 bytes.
  const dataDir = temporaryData
    ? join(tmpdir(), `serai-dev-${from.random.uuid().slice(-12)}`)
    : resolve(config.dataDir);
  if (config.dataDir === '' && !config.dev) {
    throw new AppError('invalid', 'Must specify "data_dir" config option or "data-dir" CLI flag');
  }
  const tls = tlsOptions(config, dataDir);
  return {
    name: config.name,
    region: config.region,
    datacenter: config.datacenter,
    dataDir,
    temporaryData,
    dev: config.dev,
    // With ACLs, the caller's permissions decide, as in Nomad.
    debug: config.enableDebug || config.acl.enabled,
    server: config.server.enabled ? serverOptions(config, { ...from, dataDir, tls }) : null,
    snapshots: { intervalMs: config.server.snapshotIntervalMs, retain: config.server.snapshotRetain },
    gossip: config.server.enabled
      ? gossipSettings(config, hostPort(config.advertised.serf, config.ports.serf))
      : null,
    state: config.server.enabled ? engineOptions(config, dataDir) : { kind: 'embedded' },
    choosesAddress: !config.dev && Boolean(chosenAddress(config, 'rpc') && chosenAddress(config, 'serf')),
    moveToEtcd: etcdMigrationOptions(config),
    client: config.client.enabled
      ? {
          ...clientOptions(config, { dataDir, version: from.version.serai }),
          catalog: config.catalog.enabled,
        }
      : null,
    leaveOn: { interrupt: config.leaveOnInterrupt, terminate: config.leaveOnTerminate },
    rpc: { yamux: yamuxLimits(config), dialTimeoutMs: config.rpc.dialTimeoutMs },
    servers: serverAddresses(config),
    drivers: {
      plugins: pluginsByDriver(
        Object.entries(config.plugin).map(([name, plugin]) => [name, plainObject(plugin.config)]),
      ),
      chroot: config.client.chrootEnv,
      clientOptions: config.client.options,
      privatePaths: privatePaths(config, dataDir),
    },
    artifacts: artifactOptions(config, process.env),
    acl: {
      enabled: config.acl.enabled,
      // One cached response covers the token, its roles and its policies.
      ttlMs: Math.min(config.acl.tokenTtlMs, config.acl.policyTtlMs, config.acl.roleTtlMs),
    },
    http: httpOptions(config),
    catalog: catalogOptions(config),
    consul: clientConsulOptions(config),
    discovery: discoveryOptions(config),
    tls,
    configFiles: config.files.map((file) => resolve(file)),
    configDirectories: config.directories.map((directory) => resolve(directory)),
    allowedDowngrades: config.allowSecurityDowngrade,
    log: {
      level: config.logLevel.toLowerCase() as LogLevel,
      json: config.logJson,
      file: config.logFile,
      rotateBytes: config.logRotateBytes,
      rotateMs: config.logRotateDurationMs,
      maxFiles: config.logRotateMaxFiles,
    },
    audit: auditOptions(config, dataDir),
    telemetry: {
      childJobs: !config.telemetry.disableDispatchedJobSummaryMetrics,
      prometheus: config.telemetry.prometheusMetrics,
      hostLabel: hostLabelOf(config.telemetry),
      intervalMs: config.telemetry.inMemoryCollectionIntervalMs,
    },
    version: from.version,
    redactedConfig: redactedConfig(config, from.version),
  };
}

function etcdMigrationOptions({
  server: { state },
  peerBind,
}: CompiledConfig): NonNullable<AgentOptions['moveToEtcd']> {
  return {
    peerListener: state.peerAddress === '' ? { host: peerBind.etcd, port: state.peerPort } : undefined,
    allowed: state.engine !== 'embedded',
    binary: state.etcdBinary,
  };
}

/** Uses the hostname, as Nomad does, so that dashboards can join these metrics with other exporters'. */
function hostLabelOf({ disableHostname, enableHostnameLabel }: CompiledConfig['telemetry']): string {
  return disableHostname && !enableHostnameLabel ? '' : hostname();
}

function hostPort(address: string, fallbackPort: number): { host: string; port: number } {
  const split = splitHostPort(address);
  if (!split)
    throw new AppError('invalid', `${JSON.stringify(address)} is not an address: use host or host:port`);
  return { host: split.host, port: split.port ?? fallbackPort };
}

function schedulerConfig(config: CompiledConfig['server']['defaultSchedulerConfig']): SchedulerConfiguration {
  const { preemptionConfig: preemption } = config;
  return make(SchedulerConfiguration, {
    SchedulerAlgorithm: config.schedulerAlgorithm,
    MemoryOversubscriptionEnabled: config.memoryOversubscriptionEnabled,
    RejectJobRegistration: config.rejectJobRegistration,
    PauseEvalBroker: config.pauseEvalBroker,
    PreemptionConfig: {
      SystemSchedulerEnabled: preemption.systemSchedulerEnabled,
      SysBatchSchedulerEnabled: preemption.sysbatchSchedulerEnabled,
      BatchSchedulerEnabled: preemption.batchSchedulerEnabled,
      ServiceSchedulerEnabled: preemption.serviceSchedulerEnabled,
    },
  });
}

function serverOptions(
  config: CompiledConfig,
  from: AgentEnvironment & { readonly dataDir: string; readonly tls: TlsOptions },
): ServerOptions {
  const { server } = config;
  return {
    region: config.region,
    datacenter: config.datacenter,
    name: config.name,
    serverId: '',
    rpcBind: { host: config.bind.rpc, port: config.ports.rpc },
    agentPorts: [config.ports.rpc, config.ports.serf, server.state.peerPort],
    rpcAdvertise: hostPort(config.advertised.rpc, config.ports.rpc),
    serfAdvertise: hostPort(config.advertised.serf, config.ports.serf),
    httpPort: hostPort(config.advertised.http, config.ports.http).port,
    // `consul agent` has `offers`, and is no Nomad server to its users.
    listsItself: config.catalog.enabled && !usesExternalConsul(config) && config.offers === undefined,
    version: from.version,
    numSchedulers:
      server.numSchedulers > 0 ? server.numSchedulers : Math.min(maxWorkers, Math.max(1, from.cpus)),
    enabledSchedulers: server.enabledSchedulers.length > 0 ? server.enabledSchedulers : allSchedulers,
    jobMaxPriority: server.jobMaxPriority,
    jobDefaultPriority: server.jobDefaultPriority,
    jobMaxSourceBytes: server.jobMaxSourceSizeBytes,
    jobTrackedVersions: server.jobTrackedVersions,
    jobMaxCount: server.jobMaxCount,
    defaultSchedulerConfig: schedulerConfig(server.defaultSchedulerConfig),
    heartbeat: {
      minTtlMs: server.minHeartbeatTtlMs,
      maxPerSecond: server.maxHeartbeatsPerSecond,
      graceMs: server.heartbeatGraceMs,
      failoverTtlMs: server.failoverHeartbeatTtlMs,
    },
    evalBroker: defaultEvalBrokerOptions,
    gc: {
      intervalMs: server.jobGcIntervalMs,
      jobThresholdMs: server.jobGcThresholdMs,
      evalThresholdMs: server.evalGcThresholdMs,
      batchEvalThresholdMs: server.batchEvalGcThresholdMs,
      deploymentThresholdMs: server.deploymentGcThresholdMs,
      nodeThresholdMs: server.nodeGcThresholdMs,
      csiClaimIntervalMs: server.csiVolumeClaimGcIntervalMs,
      csiClaimThresholdMs: server.csiVolumeClaimGcThresholdMs,
    },
    catalog: config.catalog.enabled,
    mesh: { enabled: config.catalog.connect.enabled, clusterId: config.catalog.connect.clusterId },
    catalogAcl: {
      enabled: config.catalog.acl.enabled,
      allowByDefault: config.catalog.acl.defaultPolicy === 'allow',
      datacenter: config.datacenter,
      initialManagement: config.catalog.acl.tokens.initialManagement,
      resetFile: join(from.dataDir, 'catalog', 'acl-bootstrap-reset'),
    },
    events: { enabled: server.enableEventBroker, bufferSize: server.eventBufferSize },
    acl: aclOptions(config, from.dataDir),
    introduction: {
      enforcement: server.clientIntroduction.enforcement as IntroductionOptions['enforcement'],
      defaultTtlMs: server.clientIntroduction.defaultIdentityTtlMs,
      maxTtlMs: server.clientIntroduction.maxIdentityTtlMs,
    },
    search: {
      fuzzyEnabled: server.search.fuzzyEnabled,
      limitQuery: server.search.limitQuery,
      limitResults: server.search.limitResults,
      minTermLength: server.search.minTermLength,
    },
    limits: {
      handshakeTimeoutMs: config.limits.rpcHandshakeTimeoutMs,
      maxConnsPerClient: config.limits.rpcMaxConnsPerClient,
      rates: ratesOf(config),
    },
    yamux: yamuxLimits(config),
    keyring: keyringOptions(config, from.dataDir, process.env['CREDENTIALS_DIRECTORY']),
    vaults: serverVaults(config),
    consulIdentities: consulIdentities(config),
    gossipKeyRotationMs: server.gossipKeyRotationThresholdMs,
    ...ownCa(from.tls, { dataDir: from.dataDir, vaultPath: config.tls.vaultPki }),
  };
}

function aclOptions({ acl, server }: CompiledConfig, dataDir: string): AclOptions {
  return {
    enabled: acl.enabled,
    minTokenTtlMs: acl.tokenMinExpirationTtlMs,
    maxTokenTtlMs: acl.tokenMaxExpirationTtlMs,
    readableSecrets: acl.tokenSecretsReadable,
    tokenGcThresholdMs: server.aclTokenGcThresholdMs,
    resetFile: join(dataDir, 'server', 'acl-bootstrap-reset'),
    authoritativeRegion: server.authoritativeRegion,
    replicationToken: acl.replicationToken,
  };
}

function yamuxLimits({ rpc }: CompiledConfig): Partial<YamuxLimits> {
  return {
    maxUnackedOpens: rpc.acceptBacklog,
    keepAliveMs: rpc.keepAliveIntervalMs,
    writeTimeoutMs: rpc.connectionWriteTimeoutMs,
    // A ping has the same timeout as a write.
    pingTimeoutMs: rpc.connectionWriteTimeoutMs,
    openTimeoutMs: rpc.streamOpenTimeoutMs,
    closeTimeoutMs: rpc.streamCloseTimeoutMs,
  };
}

function serverAddresses(config: CompiledConfig): string[] {
  const { servers } = config.client;
  const { client } = config.join;
  const all = [...servers, ...client.retryJoin, ...client.startJoin];
  return [...new Set(all)].map((address) => {
    const { host, port } = hostPort(address, defaultRpcPort);
    return joinHostPort(host, port);
  });
}

function ratesOf({ limits }: CompiledConfig): RateOptions {
  return {
    perToken: limits.ratePerToken,
    perAddress: limits.ratePerAddress,
    exemptManagement: limits.rateExemptManagement,
  };
}

function httpOptions(config: CompiledConfig): HttpOptions {
  return {
    addresses: config.bind.http.map((host) => ({ host, port: config.ports.http })),
    region: config.region,
    maxConnectionsPerClient: config.limits.httpMaxConnsPerClient,
    rates: ratesOf(config),
    handshakeTimeoutMs: config.limits.httpsHandshakeTimeoutMs,
    responseHeaders: config.httpApiResponseHeaders,
    hostNames: [
      config.name,
      hostname(),
      hostPort(config.advertised.http, config.ports.http).host,
      ...config.bind.http,
    ],
    ...(config.ui.enabled && existsSync(installPaths.ui) ? { uiDirectory: installPaths.ui } : {}),
    uiLabel: {
      text: config.ui.label.text,
      backgroundColor: config.ui.label.backgroundColor,
      textColor: config.ui.label.textColor,
    },
    browserAddresses:
      config.ui.enabled && config.ui.address !== '' ? [browserAddress(config.ui.address)] : [],
  };
}

function browserAddress(address: string): { readonly host: string; readonly port: number } {
  const { host, port } = hostPort(address, 0);
  return { host: host === '' ? '0.0.0.0' : host, port };
}

/** Resolves relative paths against the working directory, as Nomad does. */
function tlsOptions(config: CompiledConfig, dataDir: string): TlsOptions {
  const { tls, server } = config;
  const path = (file: string): string => (file === '' ? '' : resolve(file));
  const files = tls.auto
    ? certificatePaths(join(dataDir, server.enabled ? 'server' : 'client', 'pki'))
    : { ca: path(tls.caFile), certificate: path(tls.certFile), key: path(tls.keyFile) };
  return {
    http: tls.http,
    rpc: tls.rpc,
    caFile: files.ca,
    certFile: files.certificate,
    keyFile: files.key,
    verifyServerHostname: tls.verifyServerHostname,
    verifyHttpsClient: tls.verifyHttpsClient,
    rpcUpgradeMode: tls.rpcUpgradeMode,
    minVersion: tls.tlsMinVersion,
    cipherSuites: tls.tlsCipherSuites,
    auto: tls.auto,
    leafTtlMs: tls.leafTtlMs,
    joinTokenFile: path(tls.joinTokenFile),
    names: namesOf(config),
  };
}

/** With `tls.auto`, a server runs the region's CA and issues its own certificate. */
function ownCa(
  tls: TlsOptions,
  { dataDir, vaultPath }: { readonly dataDir: string; readonly vaultPath: string },
): Pick<ServerOptions, 'pki'> {
  if (!tls.auto) return {};
  return {
    pki: {
      directory: join(dataDir, 'server', 'pki'),
      leafLifetimeMs: tls.leafTtlMs,
      rules: tlsRules(tls),
      dnsNames: tls.names.dns,
      ipAddresses: tls.names.ip,
      vaultPath,
    },
  };
}

/** Returns the advertised and bound hosts, for the agent's certificate. */
function namesOf({ advertised, bind, ports }: CompiledConfig): TlsOptions['names'] {
  const hosts = [
    hostname(),
    hostPort(advertised.http, ports.http).host,
    hostPort(advertised.rpc, ports.rpc).host,
    ...bind.http,
    bind.rpc,
  ].filter((host) => host !== '' && host !== '0.0.0.0' && host !== '::');
  const unique = [...new Set(hosts)];
  return {
    dns: unique.filter((host) => isIP(host) === 0 && dnsName.test(host)).map((host) => host.toLowerCase()),
    ip: unique.filter((host) => isIP(host) !== 0),
  };
}

/** Matches a name that is valid as a DNS name in a certificate. */
const dnsName = /^(?=.{1,253}$)[A-Za-z0-9]([A-Za-z0-9-]{0,62})(\.[A-Za-z0-9][A-Za-z0-9-]{0,62})*$/;
