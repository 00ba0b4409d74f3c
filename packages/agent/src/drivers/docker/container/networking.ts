// SPDX-License-Identifier: MPL-2.0
// Builds a container's network settings: the group's network, the host's, none, or a Docker network. Pure.

import { AppError } from '#base';
import { type DockerTaskConfig, groupNetworkProblems, splitExtraHost, throwConfigProblems } from '#model';
import type { TaskStart } from '../../contract.ts';
import { containerPorts, type PortBindings } from './ports.ts';

const defaultMode = 'default';

/** The network-related parts of a Docker create request. */
export interface Networking {
  readonly container: Readonly<Record<string, unknown>>;
  readonly host: Readonly<Record<string, unknown>>;
  readonly networkingConfig: Readonly<Record<string, unknown>>;
  readonly env: PortBindings['env'];
}

/**
 * Returns a container's network settings.
 * @throws AppError `invalid` for options that have no effect in its network mode
 */
export function containerNetworking(config: DockerTaskConfig, task: TaskStart): Networking {
  if (task.network) return groupNetwork(config, task.network.holder);
  const mode = config.network_mode === '' ? defaultMode : config.network_mode;
  const shares = mode === 'host' || mode.startsWith('container:');
  const dns = {
    Dns: config.dns_servers.length > 0 ? config.dns_servers : (task.dns?.Servers ?? []),
    DnsSearch: config.dns_search_domains.length > 0 ? config.dns_search_domains : (task.dns?.Searches ?? []),
    DnsOptions: config.dns_options.length > 0 ? config.dns_options : (task.dns?.Options ?? []),
  };
  // Docker's CLI also takes `name=address`, but its API takes only `name:address`.
  const extraHosts = config.extra_hosts.map(splitExtraHost).map(({ name, address }) => `${name}:${address}`);
  const host = { NetworkMode: mode, ExtraHosts: extraHosts };
  if (mode.startsWith('container:'))
    return { container: {}, host: { NetworkMode: mode }, networkingConfig: {}, env: {} };
  if (shares || mode === 'none')
    return { container: hostnameOf(config), host: { ...host, ...dns }, networkingConfig: {}, env: {} };
  const ports = containerPorts(config, task);
  const mac = task.macAddress ?? config.mac_address;
  return {
    container: {
      ...hostnameOf(config),
      ExposedPorts: ports.ExposedPorts,
      // Before API 1.44 the daemon reads the address only from here, and ignores that of the endpoint.
      ...(mac === '' ? {} : { MacAddress: mac }),
    },
    host: { ...host, ...dns, PortBindings: ports.PortBindings },
    networkingConfig: endpointOf({ ...config, mac_address: mac }, mode),
    env: ports.env,
  };
}

/** Joins the group's network, whose host name, DNS and ports are configured by the group. */
function groupNetwork(config: DockerTaskConfig, holder: string | null): Networking {
  if (holder === null)
    throw new AppError(
      'unsupported',
      'a container cannot join a network that the docker driver did not create',
    );
  throwConfigProblems(groupNetworkProblems(config));
  return { container: {}, host: { NetworkMode: `container:${holder}` }, networkingConfig: {}, env: {} };
}

function hostnameOf(config: DockerTaskConfig): Readonly<Record<string, string>> {
  return config.hostname === '' ? {} : { Hostname: config.hostname };
}

/** Returns the static addresses and aliases for a user-defined Docker network. */
function endpointOf(config: DockerTaskConfig, mode: string): Readonly<Record<string, unknown>> {
  const { network_aliases: aliases, ipv4_address: v4, ipv6_address: v6, mac_address: mac } = config;
  const endpoint = {
    ...(aliases.length > 0 ? { Aliases: aliases } : {}),
    ...(v4 !== '' || v6 !== '' ? { IPAMConfig: { IPv4Address: v4, IPv6Address: v6 } } : {}),
    ...(mac === '' ? {} : { MacAddress: mac }),
  };
  return Object.keys(endpoint).length === 0 ? {} : { EndpointsConfig: { [mode]: endpoint } };
}
