// SPDX-License-Identifier: MPL-2.0
// Reads a local agent's configuration and derives how to reach its API.

import { millisecond, parseDuration } from '@serai/api';
import { joinHostPort } from '#base';
import {
  bootstrapWarning,
  type CompiledConfig,
  type ConfigFiles,
  compileConfig,
  diskFiles,
  isUnspecified,
  loadConfig,
  systemNetwork,
} from '#config';
import { type AgentAccess, issuedFiles } from './agent-access.ts';
import type { DataDirLayout } from './layout.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** An agent on this machine: its configuration, and how to reach its API. */
export interface LocalAgent extends AgentAccess {
  readonly role: 'server' | 'client';
  readonly region: string;
  /** Its certificates come from the built-in CA. */
  readonly ownCa: boolean;
  readonly config: CompiledConfig;
  readonly warnings: readonly string[];
}

/** Loads the agent configured in a data directory's serai.hcl. @throws AppError with all errors in the file */
export function readLocalAgent(
  layout: DataDirLayout,
  environment: Environment,
  files = diskFiles,
): LocalAgent {
  const options = { network: systemNetwork(), minLeafTtlMs: testLeafTtlMs(environment) };
  const compile = (own?: CompiledConfig): ReturnType<typeof compileConfig> =>
    compileConfig(
      loadConfig(
        { paths: [layout.configFile], flags: {}, environment: agentEnvironment(environment, own) },
        files,
      ),
      options,
    );
  const plain = compile();
  const { config, warnings } = takesVaultToken(plain.config) ? compile(plain.config) : plain;
  return {
    ...describeAgent(config, layout),
    warnings: withoutBootstrapWarning(warnings.map(warningText)),
  };
}

/** Returns the configuration that an agent would have with this text as its serai.hcl, beside the existing drop-in files. */
export function plannedConfig(layout: DataDirLayout, environment: Environment, text: string): CompiledConfig {
  const files: ConfigFiles = {
    kind: (path) => (path === layout.configFile ? 'file' : diskFiles.kind(path)),
    list: diskFiles.list,
    read: (path) => (path === layout.configFile ? Buffer.from(text) : diskFiles.read(path)),
  };
  return readLocalAgent(layout, environment, files).config;
}

/**
 * Whether the configuration has a use for a Vault token. Otherwise VAULT_TOKEN is the operator's own, and passing it on
 * would switch the servers to legacy authentication, with which every job can use it.
 */
function takesVaultToken({ vault, tls, keyring }: CompiledConfig): boolean {
  // With a default identity, tasks never get tokens from the servers' one.
  const isSafe = vault.defaultIdentity.aud.length > 0;
  return isSafe || vault.createFromRole !== '' || tls.vaultPki !== '' || 'transit' in keyring;
}

/**
 * Removes Nomad's "Bootstrap mode enabled" warning from a list of configuration warnings. It is about a single server,
 * which is what "serai up" creates and what a reload cannot change.
 */
export function withoutBootstrapWarning(warnings: readonly string[]): string[] {
  return warnings.filter((text) => !text.includes(bootstrapWarning));
}

/** Formats a configuration warning on one line, omitting a generic summary. */
export function warningText({
  summary,
  detail,
}: {
  readonly summary: string;
  readonly detail: string;
}): string {
  return summary === 'Configuration' ? detail : `${summary}; ${detail}`;
}

/** Reads SERAI_TEST_MIN_LEAF_TTL, with which tests lower the minimum of `tls.leaf_ttl`. Returns milliseconds. */
export function testLeafTtlMs(environment: Environment): number | undefined {
  const text = environment['SERAI_TEST_MIN_LEAF_TTL'] ?? '';
  const ns = parseDuration(text);
  return ns === undefined ? undefined : ns / millisecond;
}

/** Returns the environment for a background agent, without the CLI's settings and the operator's tokens. */
export function agentEnvironment(
  env: Environment,
  config?: CompiledConfig,
): Record<string, string | undefined> {
  const dropped = ['SERAI_CONTEXT', ...(config && takesVaultToken(config) ? [] : ['VAULT_TOKEN'])];
  return Object.fromEntries(
    Object.entries(env).filter(([name]) => !name.startsWith('NOMAD_') && !dropped.includes(name)),
  );
}

/** Derives a local agent's role, API address and TLS files from its configuration. */
export function describeAgent(config: CompiledConfig, layout: DataDirLayout): Omit<LocalAgent, 'warnings'> {
  const role = config.server.enabled ? 'server' : 'client';
  const { tls, region } = config;
  // False if the configuration names certificate files, which take precedence.
  const ownCa = tls.auto;
  const host = localHost(config.bind.http[0] ?? '');
  const written = { caCert: tls.caFile, clientCert: tls.certFile, clientKey: tls.keyFile };
  return {
    role,
    region,
    ownCa,
    config,
    address: `${tls.http ? 'https' : 'http'}://${joinHostPort(host, config.ports.http)}`,
    serverName: `${role}.${region}.nomad`,
    files: ownCa ? issuedFiles(layout.dataDir, role) : tls.http ? written : undefined,
  };
}

/** Returns the address at which this machine reaches a bound address. */
export function localHost(bound: string): string {
  if (!isUnspecified(bound)) return bound;
  return bound.includes(':') ? '::1' : '127.0.0.1';
}
