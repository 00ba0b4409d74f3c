// SPDX-License-Identifier: MPL-2.0
// The kernel settings without which a host forwards no packet of its allocations. A reload of the sysctl files may reset them.

import { AppError } from '#base';
import type { NetworkHost } from './network-host.ts';

/** The sysctls that must be 1. With `validMark`, the reverse path filter sees the cluster network's packet mark. */
export const forwardingSettings = {
  ipv4: 'net.ipv4.ip_forward',
  ipv6: 'net.ipv6.conf.all.forwarding',
  validMark: 'net.ipv4.conf.all.src_valid_mark',
} as const;

type Settings = Pick<NetworkHost, 'read' | 'set'>;

const pathOf = (name: string): string => `/proc/sys/${name.replaceAll('.', '/')}`;

/** Returns the interfaces that have an IPv6 address of global scope. */
export async function ipv6Interfaces({ read }: Pick<NetworkHost, 'read'>): Promise<string[]> {
  const text = (await read('/proc/net/if_inet6')) ?? '';
  return [...new Set(Array.from(text.matchAll(/^\S+ \S+ \S+ 00 \S+ +(\S+)$/gm), ([, name = '']) => name))];
}

/** Sets one of the `forwardingSettings` to 1. @throws AppError */
export async function enableSetting(machine: Settings, name: string): Promise<void> {
  try {
    // A host that forwards ignores router advertisements unless this is 2, and would lose its default route.
    for (const each of name === forwardingSettings.ipv6 ? await ipv6Interfaces(machine) : []) {
      const path = `/proc/sys/net/ipv6/conf/${each}/accept_ra`;
      if ((await machine.read(path))?.trim() === '1') await machine.set(path, '2');
    }
    await machine.set(pathOf(name), '1');
  } catch (cause) {
    throw new AppError('unavailable', `${name} can't be set to 1: ${AppError.from(cause).message}`, {
      cause,
    });
  }
}

/** Turns on those of some `forwardingSettings` that are off, and returns their names. @throws AppError */
export async function restoreSettings(machine: Settings, names: readonly string[]): Promise<string[]> {
  const off: string[] = [];
  for (const name of names) if ((await machine.read(pathOf(name)))?.trim() === '0') off.push(name);
  for (const name of off) await enableSetting(machine, name);
  return off;
}
