// SPDX-License-Identifier: MPL-2.0
// The security-relevant settings that this agent is running with.

import { existsSync } from 'node:fs';
import { readdir, readFile, realpath, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import {
  AgentFacts,
  type AgentTlsStatus,
  make,
  type Node,
  type PostureFile,
  type PostureTask,
} from '@serai/api';
import { keyFile as auditKeyFile } from '#audit';
import { type Clock, joinHostPort, readBuildInfo } from '#base';
import { configFilesOf, containsSecrets, diskFiles } from '#config';
import { parseDockerPlugin, parsePodmanPlugin, pluginCredentialFiles } from '#drivers';
import { opensHost } from '#model';
import { readBootId } from '#supervisor';
import type { AgentOptions } from '../options.ts';
import type { PendingConfig } from '../pending-config.ts';
import { runsRawExec } from '../protections/workload-settings.ts';
import type { DefaultTokenRights } from './default-token.ts';
import { pendingReboot } from './pending-reboot.ts';
import { changedSandboxSettings } from './sandbox-settings.ts';

/** The Linux capabilities that containers get by default. */
const defaultCapabilities = new Set(
  'audit_write chown dac_override fowner fsetid kill mknod net_bind_service setfcap setgid setpcap setuid sys_chroot'.split(
    ' ',
  ),
);

/** Read at the start, since an upgrade replaces the file before the agent restarts. */
const build = readBuildInfo();

const isOffLoopback = ({ host }: { readonly host: string }): boolean =>
  !/^(127\.|::1$|localhost$)/.test(host);

type Plugin = Readonly<Record<string, unknown>>;

/** Collects the security-relevant settings of a running agent, for the security checks. */
export async function agentFacts(
  {
    options,
    pending,
    nodeId,
    clock,
    learnedAcl = false,
    defaultToken,
    tasks = [],
    offeredVolumes,
    rebootObstacle = '',
  }: {
    readonly options: AgentOptions;
    readonly pending: PendingConfig | 'invalid';
    readonly nodeId: string;
    readonly clock: Clock;
    /** A client enforces ACLs if its servers do, whatever its own configuration says. */
    readonly learnedAcl?: boolean;
    readonly defaultToken?: DefaultTokenRights | undefined;
    readonly tasks?: readonly PostureTask[];
    readonly offeredVolumes?: Node['HostVolumes'] | undefined;
    readonly rebootObstacle?: string;
  },
  tls: AgentTlsStatus,
): Promise<AgentFacts> {
  const { server, client, audit, http } = options;
  // Parsed as the drivers do: blocks are lists, and "true" is a boolean.
  const docker = parseDockerPlugin(client ? pluginOf(options, 'docker') : {});
  const podman = parsePodmanPlugin(client ? pluginOf(options, 'podman') : {});
  const rates = http.rates;
  return make(AgentFacts, {
    Name: options.name,
    Region: options.region,
    NodeID: nodeId,
    Server: server !== null,
    ...(await installationFacts(options)),
    RebootObstacle: rebootObstacle,
    Now: new Date(clock.nowMs()).toISOString(),
    UserID: process.getuid?.() ?? -1,
    LogLevel: options.log.level,
    Debug: options.debug,
    HTTPOpen: http.addresses.some(isOffLoopback),
    HTTPS: options.tls.http,
    HTTPSClientCertificates: options.tls.verifyHttpsClient,
    RPCTls: options.tls.rpc,
    RPCServerNames: options.tls.verifyServerHostname,
    TLSMinVersion: options.tls.minVersion,
    TLSUpgradeMode: options.tls.rpcUpgradeMode,
    ACL: server ? server.acl.enabled : options.acl.enabled || learnedAcl,
    CatalogOpen:
      server?.catalog === true &&
      (server.catalogAcl?.enabled === false || server.catalogAcl?.allowByDefault === true),
    CatalogOpenWhenDown: options.catalog?.downPolicy === 'allow',
    CatalogDefaultPrivileges: [...(defaultToken?.privileges ?? [])],
    CatalogDefaultGrants: [...(defaultToken?.grants ?? [])],
    CatalogPlaintext: (options.catalog?.http ?? [])
      .filter(isOffLoopback)
      .map(({ host, port }) => joinHostPort(host, port)),
    CatalogScriptChecks: options.catalog?.scripts === true,
    Tasks: [...tasks],
    TokenMaxTTL: (server?.acl.maxTokenTtlMs ?? 0) * 1e6,
    TokenSecretsReadable: server?.acl.readableSecrets === true,
    Audit: audit !== null,
    AuditBestEffort: audit !== null && !audit.sinks.some(({ enforced }) => enforced),
    AuditFilters: audit?.filters.length ?? 0,
    Metrics: options.telemetry.prometheus,
    RateLimits: (rates?.perToken ?? 0) > 0 || (rates?.perAddress ?? 0) > 0,
    GossipKeyInFile: options.gossip?.key !== null && options.gossip !== null,
    RawExec: runsRawExec(options),
    Privileged: docker.allow_privileged || podman.allow_privileged,
    HostPaths: [docker, podman].some(
      ({ volumes }) => volumes.enabled || opensHost(volumes.allow_paths, options.dataDir),
    ),
    Capabilities: capabilitiesOf(options),
    DeniedUsers: (client?.options['user.denylist'] ?? 'root,Administrator')
      .split(',')
      .map((name) => name.trim()),
    TemplatesEverywhere: client?.templates.sandbox === false,
    ArtifactsUnconfined: client !== null && !options.artifacts.isolated,
    ChangedSandboxSettings: changedSandboxSettings(options),
    OpenVaults: openVaults(options),
    VaultToken: server?.vaults?.some(({ auth }) => auth.kind === 'token') === true,
    ...(await volumeFacts(options, offeredVolumes ?? null)),
    Files: await filesOf(options),
    TLS: tls,
    ...pendingFacts(pending),
    AllowedDowngrades: [...(options.allowedDowngrades ?? [])],
  });
}

async function installationFacts({ version, dataDir }: AgentOptions): Promise<Partial<AgentFacts>> {
  const PendingReboot = await pendingReboot();
  return {
    Version: version.serai,
    NodeJSVersion: process.versions.node,
    SealingKeyInFile: existsSync(join(dataDir, 'server', 'pki', 'sealing.key')),
    BootID: readBootId(),
    BuildCommit: build.commit,
    ...(build.date && { BuildDate: build.date }),
    ...(PendingReboot && { PendingReboot }),
  };
}

function pendingFacts(pending: PendingConfig | 'invalid'): Partial<AgentFacts> {
  return {
    ConfigInvalid: pending === 'invalid',
    PendingReload: pending === 'invalid' ? [] : [...pending.reload],
    PendingRestart: pending === 'invalid' ? [] : [...pending.restart],
    RefusedDowngrades: pending === 'invalid' ? [] : [...pending.refused],
  };
}

/** Returns the Vault clusters that are reached without verified TLS, except over loopback. */
function openVaults({ server, client }: AgentOptions): string[] {
  const vaults = [...(server?.vaults ?? []), ...(client?.vaults ?? [])];
  const isOpen = ({ server: { address, tls } }: (typeof vaults)[number]): boolean =>
    tls.skipVerify || /^http:\/\/(?!127\.|localhost[:/]|\[::1\])/i.test(address);
  return [...new Set(vaults.filter(isOpen).map(({ name }) => name))];
}

function pluginOf({ drivers }: AgentOptions, name: string): Plugin {
  return drivers.plugins[name] ?? {};
}

function capabilitiesOf(options: AgentOptions): string[] {
  const allowed = ['docker', 'podman', 'exec', 'java'].flatMap((name) => {
    const list = pluginOf(options, name)['allow_caps'];
    return Array.isArray(list) ? list.map((each) => String(each).toLowerCase().replace(/^cap_/, '')) : [];
  });
  return [...new Set(allowed)].filter((name) => !defaultCapabilities.has(name));
}

async function volumeFacts(
  { client, dataDir }: AgentOptions,
  offered: Node['HostVolumes'],
): Promise<Pick<AgentFacts, 'Volumes' | 'DynamicVolumes' | 'DataDir'>> {
  const real = (path: string): Promise<string> => realpath(path).catch(() => resolve(path));
  const volumes = Object.entries(client?.hostVolumes ?? {}).map(async ([Name, { path, readOnly }]) => ({
    Name,
    Path: await real(path),
    ReadOnly: readOnly,
  }));
  const dynamic = Object.entries(offered ?? {})
    .filter(([, { ID }]) => ID)
    .map(async ([Name, { Path, ReadOnly }]) => ({ Name, Path: await real(Path), ReadOnly }));
  return {
    Volumes: await Promise.all(volumes),
    DynamicVolumes: await Promise.all(dynamic),
    DataDir: await real(dataDir),
  };
}

const stickyBit = 0o1000;

type SensitiveFile = readonly [kind: string, path: string];

/** Returns the configuration files, including those that were added to a directory since the agent started. */
async function configurationFiles({
  configFiles = [],
  configDirectories = [],
  drivers,
  client,
}: AgentOptions): Promise<SensitiveFile[]> {
  const current = configDirectories.flatMap((directory) => {
    try {
      return configFilesOf(directory, diskFiles).files;
    } catch {
      // The check `config-pending` reports an unreadable configuration.
      return [];
    }
  });
  const credentials = client ? pluginCredentialFiles(drivers.plugins) : [];
  const files: SensitiveFile[] = [];
  for (const path of new Set([...configFiles, ...current, ...credentials])) {
    // Reading a pipe would block.
    if (!(await stat(path).catch(() => undefined))?.isFile()) continue;
    const isSecret =
      credentials.includes(path) || containsSecrets(await readFile(path, 'utf8').catch(() => ''));
    files.push([isSecret ? 'configuration with secrets' : 'configuration', path]);
  }
  return files;
}

/** Returns the directories through which configuration files can be added or replaced. */
async function configurationDirectories({
  configFiles = [],
  configDirectories = [],
}: AgentOptions): Promise<string[]> {
  const directories = new Set(configDirectories);
  for (const path of configFiles) {
    const [file, parent] = await Promise.all(
      [path, dirname(path)].map((each) => stat(each).catch(() => undefined)),
    );
    // In a sticky directory such as /tmp, only its owner can replace a file.
    if (file?.isFile() && parent && (parent.mode & stickyBit) === 0) directories.add(dirname(path));
  }
  return [...directories];
}

/** Returns the directory of the host volume plugins, which run as the agent, and the files in it. */
async function volumePluginPaths({ client }: AgentOptions): Promise<string[]> {
  if (!client) return [];
  const directory = client.hostVolumePluginDir || join(dirname(client.allocDir), 'host_volume_plugins');
  const names = await readdir(directory).catch(() => []);
  return [directory, ...names.map((name) => join(directory, name))];
}

/** Returns the mode and owner of the agent's sensitive files that exist. */
async function filesOf(options: AgentOptions): Promise<PostureFile[]> {
  const { tls, dataDir, audit, client } = options;
  const stateDirs = new Set(['server', 'client', 'catalog', 'resolvers'].map((name) => join(dataDir, name)));
  if (client) stateDirs.add(client.stateDir);
  const files: readonly SensitiveFile[] = [
    ...(await configurationFiles(options)),
    ...[...(await configurationDirectories(options)), ...(await volumePluginPaths(options)), tls.caFile].map(
      (path) => ['configuration', path] as const,
    ),
    ['tls key', tls.keyFile],
    ['secret', join(dataDir, 'operator-token')],
    ['secret', join(dataDir, 'audit', auditKeyFile)],
    ...[...stateDirs].map((path) => ['state', path] as const),
    ...(audit?.sinks ?? []).flatMap(({ path }) => (path === '' ? [] : [['audit log', path] as const])),
  ];
  const found = await Promise.all(
    files.map(async ([Kind, Path]) => {
      const known = Path === '' ? undefined : await stat(Path).catch(() => undefined);
      return known ? [{ Kind, Path, Mode: known.mode & 0o7777, UserID: known.uid }] : [];
    }),
  );
  return found.flat();
}
