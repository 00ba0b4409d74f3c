// SPDX-License-Identifier: MPL-2.0
// Keeps published ports away from the node's own services. A port is published with a NAT rule, which needs no socket and
// would silently take over the traffic of whatever listens there: the agent, sshd, or another namespace's task.

import { endianness } from 'node:os';
import type { AllocatedPortMapping } from '@serai/api';
import { AppError, formatIp, unmapIp } from '#base';
import type { NetworkHost } from './network-host.ts';
import { type HostPort, hostPorts } from './ports.ts';

/** A socket on the host that accepts TCP or UDP traffic. */
export interface HostListener {
  /** Empty: all addresses. */
  readonly address: string;
  readonly port: number;
  readonly protocol: string;
  /** Whether it is an IPv6 socket. On all addresses, that usually accepts IPv4 too. */
  readonly isIpv6: boolean;
}

/** The kernel's socket tables, and the state of a socket that accepts traffic: LISTEN for TCP, unconnected for UDP. */
const tcpTables = { tcp: '0A', tcp6: '0A' };
const udpTables = { udp: '07', udp6: '07' };

/** Lists the host's listening TCP and UDP sockets from /proc/net. */
export const readListeners = async (host: Pick<NetworkHost, 'read'>): Promise<HostListener[]> =>
  (await readTables(host)).map(({ inode: _, ...listener }) => listener);

/** Lists the same sockets by their inodes, each with a name such as `5432/tcp`. */
export const readListenerInodes = async (host: Pick<NetworkHost, 'read'>) =>
  (await readTables(host)).map(({ inode, port, protocol }) => ({ inode, name: `${port}/${protocol}` }));

async function readTables({
  read,
}: Pick<NetworkHost, 'read'>): Promise<(HostListener & { inode: string })[]> {
  const found = await Promise.all(
    Object.entries({ ...tcpTables, ...udpTables }).map(async ([name, state]) => {
      const rows = new RegExp(`^ *\\d+: ([0-9A-F]+):([0-9A-F]{4}) \\S+ ${state} (.*)`, 'gm');
      const text = (await read(`/proc/net/${name}`)) ?? '';
      return Array.from(text.matchAll(rows), ([, address = '', port = '', rest = '']) => ({
        inode: rest.split(/ +/)[5] ?? '',
        address: addressOf(address),
        port: Number.parseInt(port, 16),
        protocol: name.slice(0, 3),
        isIpv6: name.endsWith('6'),
      }));
    }),
  );
  return found.flat();
}

/** Decodes an address of /proc/net: 32-bit words in the machine's byte order. */
function addressOf(hex: string): string {
  const bytes = Buffer.from(hex, 'hex');
  if (endianness() === 'LE') bytes.swap32();
  const address = unmapIp(bytes);
  return address.every((byte) => byte === 0) ? '' : formatIp(address);
}

/**
 * Chooses the host addresses on which to publish an allocation's ports, so that its NAT rules take no traffic from the
 * host's own services. A port that the host listens to on other addresses is published only on the address that the
 * scheduler assigned.
 * @throws AppError `conflict` when the host already listens on that address.
 */
export function freeHostPorts(
  ports: readonly AllocatedPortMapping[],
  listeners: readonly Pick<HostListener, 'address' | 'port'>[],
  { publishEverywhere }: { readonly publishEverywhere: boolean },
): HostPort[] {
  return ports.flatMap((mapping) => {
    const { Label, HostIP, Value } = mapping;
    const others = listeners.filter(({ port }) => port === Value);
    if (others.some(({ address }) => address === '' || HostIP === '' || address === HostIP))
      throw portTakenError(Label, Value);
    return hostPorts([mapping], { publishEverywhere: publishEverywhere && others.length === 0 });
  });
}

/** Returns the error for a port that can't be published because one of the host's own services listens on it. */
export function portTakenError(label: string, port: number): AppError {
  return new AppError(
    'conflict',
    `port "${label}" can't be published: a process on the node already listens on port ${port}; choose another port, or stop that process`,
  );
}
