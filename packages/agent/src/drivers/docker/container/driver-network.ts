// SPDX-License-Identifier: MPL-2.0
// Finds a container's address in a Docker network. Pure.

import { boolField, type DockerTaskConfig, stringMapField } from '#model';
import type { DriverNetwork } from '../../contract.ts';
import type { ContainerInspect } from '../engine/objects.ts';

/**
 * The Docker task options that decide which address and ports its services advertise: `advertise_ipv6_address` and
 * `port_map`. They are stored with the task's handle.
 */
export interface ContainerAddressing {
  /** `advertise_ipv6_address` */
  readonly ipv6: boolean;
  /** `port_map` */
  readonly ports: Readonly<Record<string, number>>;
}

/** The engines' default networks, whose addresses are reachable only from this host. */
const defaultNetworks = ['bridge', 'default', 'podman'];

/** Extracts the address settings from a Docker task's configuration. */
export function addressingOf({
  advertise_ipv6_address: ipv6,
  port_map,
}: DockerTaskConfig): ContainerAddressing {
  const ports = Object.entries(port_map).map(([label, port]) => [label, Number(port)] as const);
  return { ipv6, ports: Object.fromEntries(ports) };
}

/**
 * Extracts the address settings from the `config` block of a task that Nomad started, whose other keys may be invalid
 * here. Its variables are not resolved, so ports that use them are left out.
 */
export function adoptedAddressing(config: Readonly<Record<string, unknown>>): ContainerAddressing {
  const ports = Object.entries(stringMapField().read(config['port_map'] ?? {}) ?? {})
    .map(([label, port]) => [label, Number(port)] as const)
    .filter(([, port]) => port > 0);
  return {
    ipv6: boolField().read(config['advertise_ipv6_address']) ?? false,
    ports: Object.fromEntries(ports),
  };
}

/** Returns a container's address and ports in its Docker network, or a string that says why it has none. */
export function containerNetworkOf(
  { NetworkSettings }: Pick<ContainerInspect, 'NetworkSettings'>,
  { ipv6, ports }: ContainerAddressing = { ipv6: false, ports: {} },
): DriverNetwork | string {
  const all = Object.entries(NetworkSettings?.Networks ?? {});
  for (const [name, { IPAddress, GlobalIPv6Address, MacAddress: mac }] of all) {
    const address = ipv6 ? GlobalIPv6Address : IPAddress || GlobalIPv6Address;
    const addresses = [IPAddress, GlobalIPv6Address].flatMap((each) => each || []);
    const advertised = ipv6 || !defaultNetworks.includes(name);
    if (address) return { address, advertised, ports, ...(mac && { link: { mac, addresses } }) };
  }
  const names = all.map(([name]) => name).join(', ');
  if (ipv6 && names !== '')
    return `its network ${names} gives it no IPv6 address: enable IPv6 in that network`;
  return 'the container has no address of its own; use "alloc" in a group with a network of its own, else "host"';
}
