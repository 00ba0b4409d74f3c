// SPDX-License-Identifier: MPL-2.0
// Converts the configuration into the client's options.

import { join, resolve } from 'node:path';
import { splitHostPort } from '#base';
import type { ClientOptions } from '#client';
import { allowListOf, type CompiledConfig } from '#config';
import { maxStopGraceMs } from '#model';
import { clientVaults } from '../vault/vault-options.ts';

/** Default metadata of every Nomad node, which jobs and tools read. */
const connectMeta: Readonly<Record<string, string>> = {
  'connect.gateway_image': 'docker.io/envoyproxy/envoy:v${NOMAD_envoy_version}',
  'connect.log_level': 'info',
  'connect.proxy_concurrency': '1',
  'connect.sidecar_image': 'docker.io/envoyproxy/envoy:v${NOMAD_envoy_version}',
};

/** Converts the agent configuration into the options of the client, the part of an agent that runs allocations. */
export function clientOptions(
  config: CompiledConfig,
  of: { dataDir: string; version: string },
): ClientOptions {
  const { client, telemetry, ingress } = config;
  const ingressPorts = ingress.enabled ? [ingress.httpPort, ingress.httpsPort] : [];
  return {
    region: config.region,
    datacenter: config.datacenter,
    nodeName: config.name,
    nodeClass: client.nodeClass,
    nodePool: client.nodePool,
    meta: { ...connectMeta, ...client.meta },
    httpAddr: config.advertised.http,
    version: of.version,
    stateDir: client.stateDir === '' ? join(of.dataDir, 'client') : resolve(client.stateDir),
    allocDir: client.allocDir === '' ? join(of.dataDir, 'alloc') : resolve(client.allocDir),
    reserved: {
      cpuMhz: client.reserved.cpu,
      cores: numbers(client.reserved.cores),
      memoryMb: client.reserved.memory,
      diskMb: client.reserved.disk,
      ports: [client.reserved.reservedPorts, ...ingressPorts].filter((each) => each !== '').join(','),
    },
    ...ingressOptions(ingress),
    cpuTotalComputeMhz: client.cpuTotalCompute,
    memoryTotalMb: client.memoryTotalMb,
    diskTotalMb: client.diskTotalMb,
    diskFreeMb: client.diskFreeMb,
    reservableCores: client.reservableCores === '' ? null : numbers(client.reservableCores),
    ...placementOptions(client),
    hostNetworks: Object.fromEntries(
      Object.entries(client.hostNetwork).map(([name, network]) => [
        name,
        { cidr: network.cidr, interface: network.interface, reservedPorts: network.reservedPorts },
      ]),
    ),
    hostVolumes: Object.fromEntries(
      Object.entries(client.hostVolume).map(([name, volume]) => [
        name,
        { path: volume.path, readOnly: volume.readOnly },
      ]),
    ),
    ...pluginOptions(client, of.dataDir),
    minDynamicPort: client.minDynamicPort,
    maxDynamicPort: client.maxDynamicPort,
    ...networkOptions(config),
    cgroupParent: client.cgroupParent,
    disableRemoteExec: client.disableRemoteExec,
    maxKillTimeoutMs: client.maxKillTimeoutMs,
    composeKillTimeoutMs: config.hasMaxKillTimeout ? undefined : maxStopGraceMs,
    nomadServiceDiscovery: client.nomadServiceDiscovery,
    templates: templateSettings(config),
    options: client.options,
    introToken: client.introToken,
    vaults: clientVaults(config),
    vaultDefaultLeaseMs: client.template.vaultDefaultLeaseDurationMs,
    gc: {
      intervalMs: client.gcIntervalMs,
      diskUsagePercent: client.gcDiskUsageThreshold,
      inodeUsagePercent: client.gcInodeUsageThreshold,
      maxAllocs: client.gcMaxAllocs,
      parallelDestroys: client.gcParallelDestroys,
    },
    logSinks: client.logSink,
    logRetention: logRetentionOptions(client.logRetention),
    devMode: config.dev,
    destroyAllocsOnStop: config.dev,
    ...publishing(telemetry),
  };
}

function networkOptions({
  client,
  opensPublishedPorts,
  join: { client: joins },
}: CompiledConfig): Pick<ClientOptions, 'networks' | 'clusterNetwork'> {
  const hosts = [...client.servers, ...joins.retryJoin].map((address) => splitHostPort(address)?.host ?? '');
  return {
    networks: {
      cniPath: client.cniPath,
      cniConfigDir: client.cniConfigDir,
      bridge: {
        name: client.bridgeNetworkName,
        subnet: client.bridgeNetworkSubnet,
        subnetIpv6: client.bridgeNetworkSubnetIpv6,
        hairpinMode: client.bridgeNetworkHairpinMode,
      },
      allowFrom: allowListOf(client),
      opensPorts: opensPublishedPorts,
      publishEverywhere:
        client.bindWildcardDefaultHostNetwork && Object.keys(client.hostNetwork).length === 0,
    },
    clusterNetwork: { port: client.clusterNetworkPort, serverHosts: hosts },
  };
}

function placementOptions(client: CompiledConfig['client']) {
  const { networkInterface, networkSpeed, preferredAddressFamily, nodeMaxAllocs, defaultIneligible } = client;
  return {
    networkInterface,
    networkSpeedMbits: networkSpeed,
    preferredAddressFamily,
    nodeMaxAllocs,
    defaultIneligible,
  };
}

function pluginOptions(client: CompiledConfig['client'], dataDir: string) {
  return {
    hostVolumesDir: client.hostVolumesDir && resolve(client.hostVolumesDir),
    hostVolumePluginDir: client.hostVolumePluginDir && resolve(client.hostVolumePluginDir),
    secretPlugins: {
      directory: resolve(client.commonPluginDir || join(dataDir, 'common_plugins'), 'secrets'),
      policies: new Map(
        Object.entries(client.secretPlugin).map(([name, { allowedNamespaces, allowedEnv }]) => [
          name,
          { allowedNamespaces, allowedEnv },
        ]),
      ),
    },
  };
}

function logRetentionOptions(block: CompiledConfig['client']['logRetention']): ClientOptions['logRetention'] {
  const { enabled, maxAgeMs, maxSizeBytes, maxNamespaceSizeBytes } = block;
  return enabled ? { maxAgeMs, maxSizeBytes, maxNamespaceSizeBytes } : undefined;
}

function ingressOptions(block: CompiledConfig['ingress']): Pick<ClientOptions, 'ingress'> {
  const { address, httpPort, httpsPort, trustedProxies, proxyProtocolFrom, accessLog, capacity } = block;
  return block.enabled
    ? { ingress: { address, httpPort, httpsPort, trustedProxies, proxyProtocolFrom, accessLog, capacity } }
    : {};
}

function publishing(telemetry: CompiledConfig['telemetry']) {
  const { collectionIntervalMs, publishAllocationMetrics, publishNodeMetrics } = telemetry;
  const { includeAllocMetadataInMetrics: withMeta, allowedMetadataKeysInMetrics: keys } = telemetry;
  return {
    collectionIntervalMs,
    publishAllocationMetrics,
    publishNodeMetrics,
    metricMetaKeys: withMeta ? keys : undefined,
  };
}

function templateSettings({ client: { template } }: CompiledConfig): ClientOptions['templates'] {
  return {
    denied: template.functionDenylist,
    sandbox: !template.disableFileSandbox,
    wait: { minMs: template.wait.minMs, maxMs: template.wait.maxMs },
    waitBounds: { minMs: template.waitBounds.minMs, maxMs: template.waitBounds.maxMs },
    blockQueryWaitMs: template.blockQueryWaitMs,
    retry: {
      nomad: {
        attempts: template.nomadRetry.attempts,
        backoffMs: template.nomadRetry.backoffMs,
        maxBackoffMs: template.nomadRetry.maxBackoffMs,
      },
      vault: {
        attempts: template.vaultRetry.attempts,
        backoffMs: template.vaultRetry.backoffMs,
        maxBackoffMs: template.vaultRetry.maxBackoffMs,
      },
      consul: template.consulRetry,
    },
  };
}

/** Expands ranges such as `0-2,5`. */
function numbers(ranges: string): number[] {
  const out: number[] = [];
  for (const range of ranges.split(',').map((each) => each.trim())) {
    const match = /^(\d+)(?:-(\d+))?$/.exec(range);
    if (!match) continue;
    const first = Number(match[1]);
    for (let n = first; n <= Number(match[2] ?? first); n++) out.push(n);
  }
  return out;
}
