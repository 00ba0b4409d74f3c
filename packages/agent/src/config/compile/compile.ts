// SPDX-License-Identifier: MPL-2.0
// Compiles the loaded configuration into the one that the agent runs with.

import { AppError, type Secret } from '#base';
import { type Diagnostic, Diagnostics, formatDiagnostics } from '#hcl';
import type { NetworkInfo } from '../address/network.ts';
import type { RawConfig } from '../load/load.ts';
import { type AgentSettings, agentShape } from '../schema/agent.ts';
import {
  type AdvertiseAddresses,
  advertiseAddresses,
  type BindAddresses,
  bindAddresses,
  expand,
} from './addresses.ts';
import { checks } from './checks.ts';
import { clientJoin, type JoinConfig, serverJoin } from './join.ts';
import { currentOptions, functionDenylist } from './old-names.ts';
import { parsePorts } from './port-ranges.ts';
import { Problems } from './problems.ts';
import { compileShape } from './settings.ts';
import { effectiveTls } from './tls-check.ts';

/**
 * The agent's effective configuration: all keys with defaults (in camel case, with units in the names), plus derived
 * values.
 */
export interface CompiledConfig extends AgentSettings {
  readonly dev: boolean;
  readonly devConnect: boolean;
  /** Never empty: the host's name when none is given. */
  readonly name: string;
  /** Where to listen: addresses of this machine, templates expanded. */
  readonly bind: BindAddresses;
  /** What others are told, `host:port`. */
  readonly advertised: AdvertiseAddresses;
  /** Servers to join, old and new keys together. */
  readonly join: { readonly server: JoinConfig; readonly client: JoinConfig };
  /** The key of gossip, wherever it was written. */
  readonly gossipKey: Secret | null;
  /** A Consul is there: a `consul` block names it, or says that it is at its usual place. */
  readonly usesConsul: boolean;
  /** `client.reserved.reserved_ports` as a list. */
  readonly reservedPorts: readonly number[];
  /** Files that were read, in order. */
  readonly files: readonly string[];
  /** What the agent offers in the catalog, where the files are in the form of Consul's; with the names of its API. */
  readonly offers?: {
    readonly services: readonly { readonly [key: string]: unknown }[];
    readonly checks: readonly { readonly [key: string]: unknown }[];
  };
}

export interface CompileDependencies {
  readonly network: NetworkInfo;
  /** floor of tls.leaf_ttl in milliseconds, for tests; undefined: the normal one */
  readonly minLeafTtlMs?: number | undefined;
}

export interface CompileResult {
  /** Present when nothing is wrong. */
  readonly config: CompiledConfig | undefined;
  readonly errors: readonly Diagnostic[];
  readonly warnings: readonly Diagnostic[];
}

/** Compiles a configuration and returns all errors and warnings, including those from loading, instead of throwing. */
export function checkConfig(raw: RawConfig, dependencies: CompileDependencies): CompileResult {
  const diagnostics = new Diagnostics();
  diagnostics.addAll(raw.diagnostics.list);
  const problems = new Problems(diagnostics, raw.root);
  const config = build(raw, { diagnostics, problems, network: dependencies.network });
  const mode = { dev: raw.dev, minLeafTtlMs: dependencies.minLeafTtlMs };
  for (const check of checks) check(config, problems, mode);
  return {
    config: diagnostics.hasErrors() ? undefined : config,
    errors: inFileOrder(diagnostics.errors),
    warnings: inFileOrder(diagnostics.warnings),
  };
}

/** By file, then from top to bottom; what has no place comes last. */
function inFileOrder(diagnostics: readonly Diagnostic[]): Diagnostic[] {
  const names = [...new Set(diagnostics.map((each) => each.subject?.source.name))];
  const rank = (each: Diagnostic): number =>
    each.subject ? names.indexOf(each.subject.source.name) : names.length;
  return [...diagnostics].sort(
    (a, b) => rank(a) - rank(b) || (a.subject?.start ?? 0) - (b.subject?.start ?? 0),
  );
}

/** Compiles a configuration and returns it with its warnings. @throws AppError `invalid` that lists all errors */
export function compileConfig(
  raw: RawConfig,
  dependencies: CompileDependencies,
): { config: CompiledConfig; warnings: readonly Diagnostic[] } {
  const { config, errors, warnings } = checkConfig(raw, dependencies);
  if (!config) throw new AppError('invalid', formatDiagnostics(errors));
  return { config, warnings };
}

interface Context {
  readonly diagnostics: Diagnostics;
  readonly problems: Problems;
  readonly network: NetworkInfo;
}

function build(raw: RawConfig, context: Context): CompiledConfig {
  const { problems, network } = context;
  const written = compileShape(raw.root, agentShape, context.diagnostics);
  const gossipKey = gossipKeyOf(written, problems);
  const settings: AgentSettings = {
    ...written,
    name: written.name === '' ? network.hostName : written.name,
    tls: effectiveTls(written, problems),
    server: { ...written.server, encrypt: gossipKey },
    client: {
      ...written.client,
      networkInterface: clientInterface(written, raw.dev, context),
      options: currentOptions(written, problems),
      template: { ...written.client.template, functionDenylist: functionDenylist(written, problems) },
    },
    catalog: catalogOf(written, problems),
    consul: { ...written.consul, address: expand('consul.address', written.consul.address, context) },
  };
  const addresses = { settings, network, problems, dev: raw.dev };
  const bind = bindAddresses(addresses);
  const reserved = parsePorts(settings.client.reserved.reservedPorts);
  return {
    ...settings,
    dev: raw.dev,
    devConnect: raw.devConnect,
    bind,
    advertised: advertiseAddresses(bind, addresses),
    join: { server: serverJoin(settings, problems), client: clientJoin(settings, problems) },
    gossipKey,
    // Beside a catalog, CONSUL_HTTP_TOKEN and its like are set for commands that ask this very agent.
    usesConsul: settings.catalog.enabled ? raw.namesConsul : raw.root.blocks.has('consul'),
    reservedPorts: typeof reserved === 'string' ? [] : reserved,
    files: raw.files,
  };
}

/** People write the key at the top, or for clients, too, though only servers gossip. */
function gossipKeyOf(settings: AgentSettings, problems: Problems): Secret | null {
  if (settings.encrypt) {
    problems.warning(
      'encrypt',
      'encrypt belongs into the server block: server { encrypt = "…" }. It is taken as if it stood there.',
    );
  }
  if (settings.client.encrypt) {
    const effect =
      settings.server.enabled && !settings.server.encrypt
        ? 'It is taken as if it stood there.'
        : 'It has no effect here.';
    problems.warning(
      'client.encrypt',
      `Clients take no part in gossip; encrypt belongs into the server block: server { encrypt = "…" }. ${effect}`,
    );
  }
  const fallback = settings.server.enabled ? settings.client.encrypt : null;
  return settings.server.encrypt ?? settings.encrypt ?? fallback;
}

/** Where nothing else is said the catalog is as guarded as everything else. */
function catalogOf({ acl, catalog }: AgentSettings, problems: Problems): AgentSettings['catalog'] {
  if (!problems.isSet('catalog.acl.enabled'))
    return { ...catalog, acl: { ...catalog.acl, enabled: acl.enabled } };
  if (catalog.enabled && acl.enabled && !catalog.acl.enabled)
    problems.warning(
      'catalog.acl.enabled',
      'Everybody who reaches the catalog may change it, though ACLs are on: remove catalog.acl.enabled = false.',
    );
  return catalog;
}

/** In development mode the client uses the loopback interface. */
function clientInterface(settings: AgentSettings, dev: boolean, context: Context): string {
  const written = expand('client.network_interface', settings.client.networkInterface, context);
  if (written !== '' || !dev) return written;
  return context.network.addresses.find((each) => each.loopback)?.name ?? '';
}
