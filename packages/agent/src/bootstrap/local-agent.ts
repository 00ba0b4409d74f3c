// SPDX-License-Identifier: MPL-2.0
// What the configuration of an agent on this machine says about how to reach it.

import { millisecond, parseDuration } from '@serai/api';
import {
  type CompiledConfig,
  compileConfig,
  isUnspecified,
  joinHostPort,
  loadConfig,
  systemNetwork,
} from '#config';
import { type AgentAccess, issuedFiles } from './agent-access.ts';
import type { Layout } from './layout.ts';

type Environment = Readonly<Record<string, string | undefined>>;

export interface KnownAgent extends AgentAccess {
  readonly role: 'server' | 'client';
  readonly region: string;
  /** certificates come from the cluster's own CA */
  readonly ownCa: boolean;
  readonly config: CompiledConfig;
  readonly warnings: readonly string[];
}

/** @throws AppError with all mistakes of the configuration file */
export function readAgent(layout: Layout, environment: Environment): KnownAgent {
  const raw = loadConfig({
    paths: [layout.configFile],
    flags: {},
    environment: agentEnvironment(environment),
  });
  const { config, warnings } = compileConfig(raw, {
    network: systemNetwork(),
    minLeafTtlMs: testLeafTtlMs(environment),
  });
  return {
    ...describeAgent(config, layout),
    warnings: withoutBootstrapWarning(warnings.map(warningText)),
  };
}

/** Drops Nomad's warning about a single server, which is what "serai up" creates and what a reload cannot change. */
export function withoutBootstrapWarning(warnings: readonly string[]): string[] {
  return warnings.filter((text) => !text.includes('Bootstrap mode enabled'));
}

/** On one line. A summary that says no more than that it is about the configuration is left out. */
export function warningText({
  summary,
  detail,
}: {
  readonly summary: string;
  readonly detail: string;
}): string {
  return summary === 'Configuration' ? detail : `${summary}; ${detail}`;
}

/** SERAI_TEST_MIN_LEAF_TTL, a duration: how short tls.leaf_ttl may be. Only for tests of renewal under load. */
export function testLeafTtlMs(environment: Environment): number | undefined {
  const text = environment['SERAI_TEST_MIN_LEAF_TTL'] ?? '';
  const ns = parseDuration(text);
  return ns === undefined ? undefined : ns / millisecond;
}

/** What the agent gets: without the settings of the command line, a token among them. */
export function agentEnvironment(env: Environment): Record<string, string | undefined> {
  return Object.fromEntries(
    Object.entries(env).filter(([name]) => !name.startsWith('NOMAD_') && name !== 'SERAI_CONTEXT'),
  );
}

export function describeAgent(config: CompiledConfig, layout: Layout): Omit<KnownAgent, 'warnings'> {
  const role = config.server.enabled ? 'server' : 'client';
  const { tls, region } = config;
  // Files that are written there win: then it is off.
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

/** How this machine itself reaches what is bound. */
function localHost(bound: string): string {
  if (!isUnspecified(bound)) return bound;
  return bound.includes(':') ? '::1' : '127.0.0.1';
}
