// SPDX-License-Identifier: MPL-2.0
// Compiles the loaded configuration into the one that the agent runs with.

import { AppError, type Secret } from '#base';
import { type Diagnostic, Diagnostics, formatDiagnostics } from '#hcl';
import { overlappingAddress } from '../address/bridge-subnet.ts';
import type { NetworkInfo } from '../address/network.ts';
import type { RawConfig } from '../load/load.ts';
import { type AgentSettings, agentShape } from '../schema/agent.ts';
import { allowListOf } from '../schema/client.ts';
import {
  type AdvertiseAddresses,
  agentAddresses,
  type BindAddresses,
  expandAddressSetting,
  type PeerAddresses,
  peerAddresses,
} from './addresses.ts';
import { checks } from './checks.ts';
import { clientJoin, type JoinConfig, serverJoin } from './join.ts';
import { currentOptions, functionDenylist } from './old-names.ts';
import { parsePorts } from './port-ranges.ts';
import { ConfigProblems } from './problems.ts';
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
  /** Where gossip and etcd listen. */
  readonly peerBind: PeerAddresses;
  /** Whether `client.published_ports_allow_from` is set to all networks, which opens the ports that are closed by default. */
  readonly opensPublishedPorts: boolean;
  /** The addresses advertised to other agents, as `host:port`. */
  readonly advertised: AdvertiseAddresses;
  /** Servers to join, old and new keys together. */
  readonly join: { readonly server: JoinConfig; readonly client: JoinConfig };
  /** The gossip encryption key, from whichever block sets it. */
  readonly gossipKey: Secret | null;
  /** Whether the configuration has a `consul` block, so that an external Consul agent is used. */
  readonly usesConsul: boolean;
  /** `client.reserved.reserved_ports` as a list. */
  readonly reservedPorts: readonly number[];
  /** Whether `client.max_kill_timeout` is set. Its default does not apply to Compose services. */
  readonly hasMaxKillTimeout: boolean;
  /** Files that were read, in order. */
  readonly files: readonly string[];
  /** The directories among the `-config` paths. */
  readonly directories: readonly string[];
  /** Services and checks defined in Consul-format configuration files, with the HTTP API's field names. */
  readonly offers?: {
    readonly services: readonly { readonly [key: string]: unknown }[];
    readonly checks: readonly { readonly [key: string]: unknown }[];
  };
}

/**
 * What compiling the agent configuration needs besides its files and flags: this machine's network addresses, and a
 * test override.
 */
export interface CompileDependencies {
  readonly network: NetworkInfo;
  /** Overrides the minimum tls.leaf_ttl in tests, in milliseconds. */
  readonly minLeafTtlMs?: number | undefined;
}

/** The result of validating the agent configuration: the effective settings, or the errors that prevented them. */
export interface CompileResult {
  /** Present when nothing is wrong. */
  readonly config: CompiledConfig | undefined;
  readonly errors: readonly Diagnostic[];
  readonly warnings: readonly Diagnostic[];
}

/**
 * Validates the loaded agent configuration and applies its defaults. Returns all errors and warnings, including those
 * from loading, instead of throwing.
 */
export function checkConfig(raw: RawConfig, dependencies: CompileDependencies): CompileResult {
  const diagnostics = new Diagnostics();
  diagnostics.addAll(raw.diagnostics.list);
  const problems = new ConfigProblems(diagnostics, raw.root);
  const config = build(raw, { diagnostics, problems, network: dependencies.network });
  const mode = { dev: raw.dev, minLeafTtlMs: dependencies.minLeafTtlMs };
  for (const check of checks) check(config, problems, mode);
  return {
    config: diagnostics.hasErrors() ? undefined : config,
    errors: inFileOrder(diagnostics.errors),
    warnings: inFileOrder(diagnostics.warnings),
  };
}

/** Sorts diagnostics by file and position. Those without a position go last. */
function inFileOrder(diagnostics: readonly Diagnostic[]): Diagnostic[] {
  const names = [...new Set(diagnostics.map((each) => each.subject?.source.name))];
  const rank = (each: Diagnostic): number =>
    each.subject ? names.indexOf(each.subject.source.name) : names.length;
  return [...diagnostics].sort(
    (a, b) => rank(a) - rank(b) || (a.subject?.start ?? 0) - (b.subject?.start ?? 0),
  );
}

/**
 * Validates the loaded agent configuration and returns its effective settings with any warnings.
 * @throws AppError `invalid` that lists all errors
 */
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
  readonly problems: ConfigProblems;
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
    consul: {
      ...written.consul,
      address: expandAddressSetting('consul.address', written.consul.address, context),
    },
  };
  const addresses = { settings, network, problems, dev: raw.dev };
  const { bind, advertised } = agentAddresses(addresses);
  checkBridgeSubnet(settings.client, context);
  const reserved = parsePorts(settings.client.reserved.reservedPorts);
  return {
    ...settings,
    dev: raw.dev,
    devConnect: raw.devConnect,
    hasMaxKillTimeout: problems.isSet('client.max_kill_timeout'),
    bind,
    advertised,
    peerBind: peerAddresses({ bind, advertised }, addresses),
    opensPublishedPorts:
      addresses.problems.isSet('client.published_ports_allow_from') && !allowListOf(settings.client),
    join: { server: serverJoin(settings, problems), client: clientJoin(settings, problems) },
    gossipKey,
    // With the catalog enabled, CONSUL_HTTP_TOKEN and similar variables are meant for commands to this agent.
    usesConsul: settings.catalog.enabled ? raw.namesConsul : raw.root.blocks.has('consul'),
    reservedPorts: typeof reserved === 'string' ? [] : reserved,
    files: raw.files,
    directories: raw.directories,
  };
}

function checkBridgeSubnet(
  { enabled, bridgeNetworkName, bridgeNetworkSubnet }: AgentSettings['client'],
  { network, problems }: Context,
): void {
  const addresses = network.addresses.filter(({ name }) => name !== bridgeNetworkName);
  const found = enabled ? overlappingAddress(bridgeNetworkSubnet, { addresses }) : undefined;
  if (found)
    problems.warning(
      'client.bridge_network_subnet',
      `the bridge's subnet ${bridgeNetworkSubnet} overlaps the network of ${found.name} (${found.address}/${found.prefix}), so tasks in bridge mode and machines in that range can be unreachable: set client.bridge_network_subnet`,
    );
}

/** Finds the gossip key, which is often misplaced at the top level or in the `client` block. */
function gossipKeyOf(settings: AgentSettings, problems: ConfigProblems): Secret | null {
  if (settings.encrypt) {
    problems.warning(
      'encrypt',
      'encrypt belongs in the server block: server { encrypt = "…" }. It is treated as if it were there.',
    );
  }
  if (settings.client.encrypt) {
    const effect =
      settings.server.enabled && !settings.server.encrypt
        ? 'It is treated as if it were there.'
        : 'It has no effect here.';
    problems.warning(
      'client.encrypt',
      `Clients do not gossip; encrypt belongs in the server block: server { encrypt = "…" }. ${effect}`,
    );
  }
  const fallback = settings.server.enabled ? settings.client.encrypt : null;
  return settings.server.encrypt ?? settings.encrypt ?? fallback;
}

/** Returns the `catalog` block, with `catalog.acl.enabled` defaulting to `acl.enabled`. */
function catalogOf(
  { acl, catalog, server }: AgentSettings,
  problems: ConfigProblems,
): AgentSettings['catalog'] {
  if (!problems.isSet('catalog.acl.enabled'))
    return { ...catalog, acl: { ...catalog.acl, enabled: acl.enabled } };
  // A client enforces its servers' catalog ACLs, whatever its own setting is.
  if (server.enabled && catalog.enabled && acl.enabled && !catalog.acl.enabled)
    problems.warning(
      'catalog.acl.enabled',
      'Anyone who can reach the catalog may change it, although ACLs are enabled: remove catalog.acl.enabled = false.',
    );
  return catalog;
}

/** In development mode the client uses the loopback interface. */
function clientInterface(settings: AgentSettings, dev: boolean, context: Context): string {
  const written = expandAddressSetting('client.network_interface', settings.client.networkInterface, context);
  if (written !== '' || !dev) return written;
  return context.network.addresses.find((each) => each.loopback)?.name ?? '';
}
