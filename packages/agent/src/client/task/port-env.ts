// SPDX-License-Identifier: MPL-2.0
// The environment variables that give a task its ports and those of its sibling tasks. Pure.

import type { AllocatedPortMapping, Allocation, AllocNetworkStatus, NetworkResource } from '@serai/api';
import { joinHostPort } from '#base';
import { reachablePort } from '#model';

/** Makes a string a valid environment variable name by replacing everything but letters, digits and `_` with `_`. */
export function envName(text: string): string {
  return text.replace(/[^A-Za-z0-9_]/g, '_');
}

/**
 * Returns the spellings of a port label or metadata key in a task's environment variable names: Nomad's, which keeps
 * dots, and one with underscores instead, since shells can't read the former.
 */
export function envNames(text: string): ReadonlySet<string> {
  return new Set([text.replace(/[^A-Za-z0-9_.]/g, '_'), envName(text)]);
}

/**
 * Returns a task's port environment variables, such as `NOMAD_PORT_http`, `NOMAD_ADDR_http` and `NOMAD_HOST_PORT_http`,
 * and `NOMAD_PORT_<task>_<label>` for other tasks.
 */
export function portEnv(alloc: Allocation, taskName: string): Record<string, string> {
  const env: Record<string, string> = {};
  const resources = alloc.AllocatedResources;
  for (const port of resources?.Shared.Ports ?? [])
    addMapping(env, reachablePort(alloc, port), alloc.NetworkStatus);
  for (const [name, task] of Object.entries(resources?.Tasks ?? {})) {
    const prefix = name === taskName ? '' : `${name}_`;
    for (const network of task.Networks ?? []) addNetwork(env, prefix, network);
  }
  return env;
}

/** A port of the group's network. `To` is where the task listens when it has a network of its own. */
function addMapping(
  env: Record<string, string>,
  port: AllocatedPortMapping,
  network: AllocNetworkStatus | null,
): void {
  const inside = port.To > 0 ? port.To : port.Value;
  const address = joinHostPort(port.HostIP, port.Value);
  for (const label of envNames(port.Label)) {
    env[`NOMAD_IP_${label}`] = port.HostIP;
    env[`NOMAD_PORT_${label}`] = String(inside);
    env[`NOMAD_ADDR_${label}`] = address;
    env[`NOMAD_HOST_PORT_${label}`] = String(port.Value);
  }
  // Nomad defines these with the label as written, including dashes.
  for (const label of new Set([envName(port.Label), port.Label])) {
    env[`NOMAD_ALLOC_PORT_${label}`] = String(inside);
    env[`NOMAD_HOST_IP_${label}`] = port.HostIP;
    env[`NOMAD_HOST_ADDR_${label}`] = address;
    if (!network?.Address) continue;
    env[`NOMAD_ALLOC_INTERFACE_${label}`] = network.InterfaceName;
    env[`NOMAD_ALLOC_IP_${label}`] = network.Address;
    env[`NOMAD_ALLOC_ADDR_${label}`] = joinHostPort(network.Address, inside);
  }
}

/** Adds the ports of a task's own `network` block, which is deprecated. */
function addNetwork(env: Record<string, string>, prefix: string, network: NetworkResource): void {
  for (const port of [...(network.ReservedPorts ?? []), ...(network.DynamicPorts ?? [])]) {
    const address = joinHostPort(network.IP, port.Value);
    for (const label of envNames(prefix + port.Label)) {
      env[`NOMAD_IP_${label}`] = network.IP;
      env[`NOMAD_PORT_${label}`] = String(port.Value);
      env[`NOMAD_ADDR_${label}`] = address;
      if (prefix !== '') continue;
      env[`NOMAD_IPv${network.IP.includes(':') ? 6 : 4}_${label}`] = network.IP;
      env[`NOMAD_HOST_IP_${label}`] = network.IP;
      env[`NOMAD_HOST_PORT_${label}`] = String(port.Value);
      env[`NOMAD_HOST_ADDR_${label}`] = address;
    }
  }
}
