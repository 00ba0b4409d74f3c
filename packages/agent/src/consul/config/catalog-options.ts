// SPDX-License-Identifier: MPL-2.0
// Converts the `catalog` block into options for the catalog's components.

import { type CompiledConfig, isUnspecified, splitHostPort } from '#config';
import type { ConfiguredTokens } from '../acl/agent-tokens.ts';
import type { HttpAccessOptions } from '../agent/http-access.ts';
import { type Offers, offersOf } from '../catalog/service-summary.ts';
import type { DnsServerOptions } from '../dns/dns-server.ts';
import { dnsOptions } from './dns-options.ts';
import { type Address, listeners, loopback } from './listeners.ts';

export interface CatalogOptions {
  readonly http: readonly Address[];
  /** served where the agent has a certificate */
  readonly https: readonly Address[];
  readonly datacenter: string;
  /** that the catalog shows for this agent */
  readonly address: string;
  /** of the node of this agent */
  readonly meta: Readonly<Record<string, string>>;
  /** programs may be started for checks that are registered over the API */
  readonly scripts: boolean;
  /** the same for checks of the configuration */
  readonly localScripts: boolean;
  readonly access: HttpAccessOptions;
  readonly dns: DnsServerOptions;
  readonly tokens: ConfiguredTokens;
  /** tokens that are given to the agent while it runs outlive it */
  readonly keepsTokens: boolean;
  /** what counts for an agent while no server answers */
  readonly downPolicy: string;
  /** services and checks of the configuration */
  readonly offers?: Offers;
}

/** Returns the catalog's options from the configuration, or undefined if it is disabled. */
export function catalogOptions(config: CompiledConfig): CatalogOptions | undefined {
  if (!config.catalog.enabled) return undefined;
  const secure = config.catalog.addresses.https || config.catalog.addresses.http;
  const https = listeners(secure, config.catalog.ports.https);
  return {
    http: listeners(config.catalog.addresses.http, config.catalog.ports.http),
    https: config.tls.http ? https : [],
    datacenter: config.datacenter,
    meta: config.catalog.nodeMeta,
    address: hostOf(config.advertised.rpc),
    scripts: config.catalog.enableScriptChecks,
    localScripts: config.catalog.enableLocalScriptChecks,
    access: {
      blocked: config.catalog.httpConfig.blockEndpoints,
      writers: config.catalog.httpConfig.allowWriteHttpFrom,
    },
    dns: dnsOptions(config),
    tokens: tokensOf(config),
    keepsTokens: config.catalog.acl.enableTokenPersistence,
    downPolicy: config.catalog.acl.downPolicy,
    offers: offersOf(config.offers ?? { services: [], checks: [] }),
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
