// SPDX-License-Identifier: MPL-2.0
// Fingerprints Docker: its version, runtimes and what the operator allows, so that jobs that need more are rejected
// before placement.

import { conditionAttributes, featureAttribute, type NodeCondition } from '@serai/api';
import { AppError, formatIp, parseCidr } from '#base';
import { allowedPathsAttribute, safeLogDrivers } from '#model';
import type { DriverFingerprint } from '../contract.ts';
import type { DockerPluginConfig } from './config/plugin-config.ts';
import type { EngineClient } from './engine/engine-client.ts';
import { NetworkInspect, SystemInfo } from './engine/objects.ts';

const snapProblem =
  'Docker is a snap, which cannot mount the directories of tasks: run "snap remove docker", which deletes its containers and volumes, and install the package docker.io';

/** Reports the Docker daemon's health and node attributes. */
export class DockerFingerprint {
  readonly #plugin: DockerPluginConfig;
  readonly #engine: EngineClient;
  readonly #keepsContainers: boolean;
  /** Whether the daemon was ever reached. If so, a failure means unhealthy rather than undetected. */
  #wasThere = false;

  constructor(plugin: DockerPluginConfig, engine: EngineClient, keepsContainers: boolean) {
    this.#plugin = plugin;
    this.#engine = engine;
    this.#keepsContainers = keepsContainers;
  }

  async read(signal: AbortSignal, { mayAdopt = true } = {}): Promise<DriverFingerprint> {
    try {
      // The daemon may have been upgraded.
      this.#engine.forget();
      const { version, isPodman } = await this.#engine.info();
      const call = { what: 'reading Docker system information', signal };
      const [system, bridge] = await Promise.all([
        this.#engine.read(SystemInfo, 'GET', '/info', call),
        this.#engine.read(NetworkInspect, 'GET', '/networks/bridge', call).catch(() => undefined),
      ]);
      this.#wasThere = true;
      if (system.DockerRootDir?.startsWith('/var/snap/')) throw new AppError('unsupported', snapProblem);
      const runtimes = Object.keys(system.Runtimes ?? {}).sort();
      const gateway = gatewayOf(bridge);
      const isRemapped = system.SecurityOptions?.includes('name=userns');
      return {
        health: 'healthy',
        description: 'Healthy',
        attributes: {
          'driver.docker': '1',
          'driver.docker.version': version,
          'driver.docker.os_type': system.OSType ?? 'linux',
          ...(runtimes.length > 0 ? { 'driver.docker.runtimes': runtimes.join(',') } : {}),
          ...(gateway === undefined ? {} : { 'driver.docker.bridge_ip': gateway }),
          ...(isPodman ? { 'driver.docker.engine': 'podman' } : {}),
          ...(this.#keepsContainers && !isPodman ? featureAttribute('keptContainers') : {}),
          ...(isRemapped || !mayAdopt ? featureAttribute('dockerNamespaces') : {}),
          ...dockerAllowances(this.#plugin),
          // The podman driver checks Podman's limits itself.
          ...(isPodman ? {} : conditionAttributes(dockerConditions(system))),
        },
      };
    } catch (error) {
      const { message } = AppError.from(error);
      return { health: this.#wasThere ? 'unhealthy' : 'undetected', description: message, attributes: {} };
    }
  }
}

/**
 * Returns the node attributes that advertise what the `plugin "docker"` block permits, such as privileged containers
 * and volumes, so that jobs can be checked against them. Nomad's flags are present only if they are enabled.
 */
export function dockerAllowances(plugin: DockerPluginConfig): Readonly<Record<string, string>> {
  return {
    ...(plugin.allow_privileged ? { 'driver.docker.privileged.enabled': 'true' } : {}),
    ...(plugin.volumes.enabled ? { 'driver.docker.volumes.enabled': 'true' } : {}),
    ...(plugin.allow_host_network || plugin.allow_privileged
      ? { 'driver.docker.host_network.enabled': 'true' }
      : {}),
    ...(plugin.pids_limit > 0 ? { 'driver.docker.pids.limit': String(plugin.pids_limit) } : {}),
    ...(plugin.volumes.allow_paths.length > 0
      ? { [allowedPathsAttribute]: plugin.volumes.allow_paths.join(',') }
      : {}),
    ...featureAttribute('timeZoneMounts'),
    'driver.docker.networks': allowed(plugin, ['bridge', 'none', ...plugin.allow_networks]),
    'driver.docker.log_drivers': allowed(plugin, [...safeLogDrivers, ...plugin.allow_log_drivers]),
    'driver.docker.caps': plugin.allow_caps.join(','),
    'driver.docker.allow_memory_hard_limit': String(plugin.allow_memory_hard_limit),
    ...Object.fromEntries(
      (['allow_log_drivers', 'allow_networks', 'allow_runtimes', 'allow_sysctls'] as const)
        .filter((key) => plugin[key].length > 0)
        .map((key) => [`driver.docker.${key}`, plugin[key].join(',')]),
    ),
  };
}

/** Returns the protections that a Docker daemon reports as missing. */
export function dockerConditions({
  MemoryLimit,
  CPUShares,
  PidsLimit,
  SecurityOptions,
}: SystemInfo): NodeCondition[] {
  const conditions: NodeCondition[] = [];
  const limits = Object.entries({ memory: MemoryLimit, CPU: CPUShares, process: PidsLimit });
  const missing = limits.filter(([, isEnforced]) => isEnforced === false).map(([name]) => name);
  // This replaces the host check's condition of the same ID, which usually has the same cause.
  if (missing.length > 0)
    conditions.push({
      kind: 'protection',
      id: 'cgroups',
      what: `${missing.join(' and ')} limits are not enforced: Docker lacks their cgroup controller`,
      fix: 'enable it on the kernel command line and reboot (Raspberry Pi: cgroup_enable=memory in /boot/firmware/cmdline.txt); for rootless Docker, delegate it to its user',
    });
  const seccomp = SecurityOptions?.find((option) => option.startsWith('name=seccomp'));
  if (SecurityOptions !== undefined && (!seccomp || seccomp.endsWith('profile=unconfined')))
    conditions.push({
      kind: 'protection',
      id: 'docker-seccomp',
      what: 'Docker runs containers without a seccomp filter',
      fix: 'remove "seccomp-profile" from /etc/docker/daemon.json, or install a Docker and kernel with seccomp',
    });
  return conditions;
}

function allowed({ allow_privileged }: DockerPluginConfig, names: readonly string[]): string {
  return allow_privileged ? '*' : [...new Set(names)].join(',');
}

/** After its first start the daemon reports only the subnet, whose first address it has taken. */
function gatewayOf(bridge: NetworkInspect | undefined): string | undefined {
  const config = bridge?.IPAM?.Config?.find(({ Subnet = '' }) => !Subnet.includes(':'));
  const network = parseCidr(config?.Subnet ?? '')?.address;
  return config?.Gateway || (network && formatIp(network.with(3, (network[3] ?? 0) | 1)));
}
