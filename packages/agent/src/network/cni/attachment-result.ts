// SPDX-License-Identifier: MPL-2.0
// Converts the result of a CNI plugin chain to an allocation's network status. Pure.

import { isIP } from 'node:net';
import type { AllocNetworkStatus } from '@serai/api';
import { AppError, isObject } from '#base';

interface FoundAddress {
  readonly address: string;
  readonly interfaceName: string;
  /** Whether the interface is inside the namespace. */
  readonly isInside: boolean;
}

/** Returns an allocation's network status from a CNI result. @throws AppError `invalid` if it has no address */
export function networkStatusOf(result: unknown, interfaceName: string): AllocNetworkStatus {
  const raw = isObject(result) ? result : {};
  const all = addressesOf(raw, interfaceName);
  const inside = all.filter((each) => each.isInside);
  const found = inside.length > 0 ? inside : all;
  const ipv4 = found.find(({ address }) => isIP(address) === 4);
  const ipv6 = found.find(({ address }) => isIP(address) === 6);
  const first = ipv4 ?? ipv6;
  if (!first)
    throw new AppError(
      'invalid',
      'its plugins gave the allocation no address; does it have an "ipam" section?',
    );
  return {
    InterfaceName: first.interfaceName,
    Address: first.address,
    ...(ipv6 && { AddressIPv6: ipv6.address }),
    DNS: dnsOf(raw['dns']),
  };
}

/** Returns the MAC address of the interface inside the namespace from a CNI result, if it has one. */
export function macAddressOf(result: unknown): string | undefined {
  const inside = objects(isObject(result) && result['interfaces']).find(({ sandbox }) => sandbox);
  return typeof inside?.['mac'] === 'string' ? inside['mac'] : undefined;
}

function addressesOf(raw: Readonly<Record<string, unknown>>, interfaceName: string): FoundAddress[] {
  const interfaces = objects(raw['interfaces']);
  // Results before version 0.3 have one address per family, and no interfaces.
  const old = [raw['ip4'], raw['ip6']].filter(isObject).map(({ ip }) => ({ address: ip }));
  return [...objects(raw['ips']), ...old].flatMap((entry) => {
    const address = String(entry['address'] ?? '').split('/')[0] ?? '';
    if (isIP(address) === 0) return [];
    const index = 'interface' in entry ? Number(entry['interface']) : undefined;
    const device = index === undefined ? undefined : interfaces[index];
    return {
      address,
      interfaceName: typeof device?.['name'] === 'string' ? device['name'] : interfaceName,
      isInside: device === undefined || Boolean(device['sandbox']),
    };
  });
}

function dnsOf(raw: unknown): AllocNetworkStatus['DNS'] {
  if (!isObject(raw)) return null;
  const dns = {
    Servers: texts(raw['nameservers']),
    Searches: texts(raw['search']),
    Options: texts(raw['options']),
  };
  return Object.values(dns).some((list) => list.length > 0) ? dns : null;
}

function objects(value: unknown): Record<string, unknown>[] {
  return Array.isArray(value) ? value.filter(isObject) : [];
}

function texts(value: unknown): string[] {
  return Array.isArray(value) ? value.filter((item) => typeof item === 'string') : [];
}
