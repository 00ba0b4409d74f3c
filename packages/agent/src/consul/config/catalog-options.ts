// SPDX-License-Identifier: MPL-2.0
// Converts the `catalog` block into options for the catalog's components.

import { splitHostPort } from '#base';
import { type CompiledConfig, isUnspecified } from '#config';
import type { ConfiguredTokens } from '../acl/agent-tokens.ts';
import type { HttpAccessOptions } from '../agent/http-access.ts';
import {
  type ConfiguredRegistrations,
  parseConfiguredRegistrations,
} from '../catalog/input/configured-registrations.ts';
import type { DnsServerOptions } from '../dns/dns-server.ts';
import { dnsOptions } from './dns-options.ts';
import { type Address, listeners, loopback } from './listeners.ts';

/** The settings of an agent's Consul-compatible HTTP API, DNS server and local registrations. */
export interface CatalogOptions {
  readonly http: readonly Address[];
  /** Empty unless the agent has a certificate. */
  readonly https: readonly Address[];
  readonly datacenter: string;
  /** This agent's address in the catalog. */
  readonly address: string;
  /** This agent's node metadata. */
  readonly meta: Readonly<Record<string, string>>;
  /** Whether script checks may be registered through the API. */
  readonly scripts: boolean;
  /** Whether configuration files may define script checks. */
  readonly localScripts: boolean;
  /** Whether the HTTP API serves the status page at /ui/. */
  readonly ui?: boolean;
  readonly access: HttpAccessOptions;
  readonly dns: DnsServerOptions;
  /** Whether tasks resolve catalog names through the node's DNS proxy. */
  readonly taskDns: boolean;
  readonly tokens: ConfiguredTokens;
  /** Whether tokens set through the API survive a restart. */
  readonly persistTokens: boolean;
  /** Consul's `down_policy`, which applies while no server responds. */
  readonly downPolicy: string;
  /** Set for `consul agent`: the servers' RPC port for `consul join`, and whether that needs no token. */
  readonly join?: { readonly rpcPort: number; readonly isOpen: boolean };
  /** The services and checks from configuration files. */
  readonly offers?: ConfiguredRegistrations;
}

/** Returns the catalog's options from the configuration, or undefined if it is disabled. */
export function catalogOptions(config: CompiledConfig): CatalogOptions | undefined {
  if (!config.catalog.enabled) return undefined;
  const secure = config.catalog.addresses.https || config.catalog.addresses.http;
  const https = listeners(secure, config.catalog.ports.https);
  const dns = dnsOptions(config);
  return {
    http: listeners(config.catalog.addresses.http, config.catalog.ports.http),
    https: config.tls.http ? https : [],
    datacenter: config.datacenter,
    meta: config.catalog.nodeMeta,
    address: hostOf(config.advertised.rpc),
    scripts: config.catalog.enableScriptChecks,
    localScripts: config.catalog.enableLocalScriptChecks,
    ui: config.catalog.ui,
    access: {
      blocked: config.catalog.httpConfig.blockEndpoints,
      writers: config.catalog.httpConfig.allowWriteHttpFrom,
    },
    dns,
    // The proxy could not listen next to an agent that has port 53 on all addresses.
    taskDns:
      config.catalog.dnsConfig.tasks &&
      !dns.listeners.some(({ host, port }) => port === 53 && isUnspecified(host)),
    tokens: tokensOf(config),
    persistTokens: config.catalog.acl.enableTokenPersistence,
    downPolicy: config.catalog.acl.downPolicy,
    ...(config.offers ? { join: { rpcPort: config.ports.rpc, isOpen: !config.catalog.acl.enabled } } : {}),
    offers: parseConfiguredRegistrations(config.offers ?? { services: [], checks: [] }),
  };
}

function tokensOf({ catalog }: CompiledConfig): ConfiguredTokens {
  const {
    default: byDefault,
    agent,
    agentRecovery,
    replication,
    configFileServiceRegistration,
  } = catalog.acl.tokens;
  return {
    default: byDefault,
    agent,
    agent_recovery: agentRecovery,
    replication,
    config_file_service_registration: configFileServiceRegistration,
  };
}

function hostOf(address: string): string {
  const host = splitHostPort(address)?.host ?? '';
  return host === '' || isUnspecified(host) ? loopback : host;
}
