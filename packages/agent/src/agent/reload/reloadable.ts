// SPDX-License-Identifier: MPL-2.0
// Which keys a reload applies. Every key that is not copied here needs a restart and is reported as such.

import { type CompiledConfig, changedKeys } from '#config';
import { reloadedPluginConfig } from '#drivers';
import type { PendingChanges } from '../pending-config.ts';

/** Lists the keys that differ between two configurations, split by whether a reload or a restart applies them. */
export function pendingChanges(running: CompiledConfig, next: CompiledConfig): PendingChanges {
  const reloaded = reloadedConfig(running, next);
  return { reload: changedKeys(running, reloaded), restart: changedKeys(reloaded, next) };
}

/**
 * Returns the configuration that an agent runs with after a reload: the reloadable keys from `next`, and all others
 * from `running`.
 */
export function reloadedConfig(running: CompiledConfig, next: CompiledConfig): CompiledConfig {
  const { catalog, client } = running;
  return {
    ...take(running, next, ['logLevel', 'allowSecurityDowngrade', 'vault', 'vaultClusters', 'offers']),
    // A change of tls.auto is taken so that the reload fails: the other keys of the block depend on it.
    tls: take(running.tls, next.tls, [
      'auto',
      'http',
      'rpc',
      'caFile',
      'certFile',
      'keyFile',
      'verifyServerHostname',
      'verifyHttpsClient',
      'rpcUpgradeMode',
      'tlsCipherSuites',
      'tlsMinVersion',
    ]),
    consul: takeConsulCredentials(running, next),
    audit: take(running.audit, next.audit, ['filter']),
    server: take(running.server, next.server, [
      'heartbeatGraceMs',
      'minHeartbeatTtlMs',
      'maxHeartbeatsPerSecond',
      'failoverHeartbeatTtlMs',
    ]),
    client: { ...client, options: takeDriverLists(client.options, next.client.options) },
    plugin: takePlugins(running.plugin, next.plugin),
    catalog: {
      ...take(catalog, next.catalog, ['addresses', 'ports', 'domain', 'altDomain', 'recursors', 'dnsConfig']),
      acl: {
        ...catalog.acl,
        tokens: take(next.catalog.acl.tokens, catalog.acl.tokens, ['initialManagement']),
      },
    },
  };
}

function take<T extends object>(base: T, from: T, keys: readonly (keyof T)[]): T {
  return { ...base, ...Object.fromEntries(keys.map((key) => [key, from[key]])) };
}

/** Credentials for another address, or for none, wait for the restart that applies it. */
function takeConsulCredentials(
  { consul, usesConsul }: CompiledConfig,
  next: CompiledConfig,
): CompiledConfig['consul'] {
  const isSame =
    next.usesConsul === usesConsul &&
    next.consul.address === consul.address &&
    next.consul.ssl === consul.ssl;
  return isSame ? take(consul, next.consul, ['token', 'auth', 'caFile', 'certFile', 'keyFile']) : consul;
}

type Options = CompiledConfig['client']['options'];

function takeDriverLists(running: Options, next: Options): Options {
  const isList = ([key]: [string, string]): boolean =>
    key === 'driver.allowlist' || key === 'driver.denylist';
  return Object.fromEntries([
    ...Object.entries(running).filter((entry) => !isList(entry)),
    ...Object.entries(next).filter(isList),
  ]);
}

type Plugins = CompiledConfig['plugin'];

function takePlugins(running: Plugins, next: Plugins): Plugins {
  const plugins = Object.keys({ ...running, ...next }).flatMap((name) => {
    const config = reloadedPluginConfig(name, running[name]?.config ?? {}, next[name]?.config ?? {});
    const isAbsent = !running[name] && Object.keys(config).length === 0;
    return isAbsent ? [] : [[name, { args: running[name]?.args ?? [], config }] as const];
  });
  return Object.fromEntries(plugins);
}
