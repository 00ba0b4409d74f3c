// SPDX-License-Identifier: MPL-2.0
// Writes /etc/hosts and /etc/resolv.conf for tasks that don't use the host's.

import { writeFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { join } from 'node:path';
import type { AllocNetworkStatus, DNSConfig } from '@serai/api';
import { hostsFile } from './names/hosts-file.ts';
import { resolvConf } from './names/resolv-conf.ts';
import type { NetworkHost } from './network-host.ts';

/** systemd-resolved's upstream servers. /etc/resolv.conf may list only its local stub. */
const upstreamServers = '/run/systemd/resolve/resolv.conf';

/** Paths of the hosts and resolver files that are mounted into an allocation's tasks. */
export interface TaskNetworkFiles {
  /** Null to use the host's. */
  readonly hosts: string | null;
  readonly resolvConf: string | null;
  /** The host's resolvers, if they are unreachable from the allocation and no other is known. */
  readonly lostServers: readonly string[];
}

/**
 * The value that mounts no generated /etc/hosts or /etc/resolv.conf into an allocation's tasks, so that they use the
 * host's files.
 */
export const noNetworkFiles: TaskNetworkFiles = { hosts: null, resolvConf: null, lostServers: [] };

/**
 * The directory, host name, network status and DNS settings from which a task's hosts and resolv.conf files are
 * written.
 */
export interface TaskFilesInput {
  readonly directory: string;
  /** The network namespace's host name. Undefined on the host network. */
  readonly hostname: string | undefined;
  readonly status: AllocNetworkStatus | null;
  readonly dns: DNSConfig | null;
  /** Additional lines for /etc/hosts. */
  readonly hosts: readonly string[];
}

/** Writes an allocation's hosts and resolver files, and returns their paths. */
export async function writeTaskFiles(
  machine: Pick<NetworkHost, 'read'>,
  { directory, hostname, status, dns, hosts }: TaskFilesInput,
): Promise<TaskNetworkFiles> {
  const resolver = resolvConf({
    host: (await machine.read('/etc/resolv.conf')) ?? '',
    upstream: (await machine.read(upstreamServers)) ?? '',
    wanted: firstOf(dns, status?.DNS),
    isIsolated: hostname !== undefined,
  });
  const files: TaskNetworkFiles = {
    hosts: hostname === undefined ? null : join(directory, 'hosts'),
    resolvConf: join(directory, 'resolv.conf'),
    lostServers: resolver.lost,
  };
  // After a reboot, only an isolated network is set up again.
  await writeFile(join(directory, 'resolv.conf'), resolver.text, {
    mode: 0o644,
    flush: hostname === undefined,
  });
  if (hostname !== undefined) {
    const addresses = [status?.Address, status?.AddressIPv6].filter((each) => each !== undefined);
    await writeFile(join(directory, 'hosts'), hostsFile(hostname, [...new Set(addresses)], hosts), {
      mode: 0o644,
    });
  }
  return files;
}

/** Merges DNS settings field by field, preferring the group's to its network's. */
function firstOf(group: DNSConfig | null, network: DNSConfig | null | undefined): DNSConfig {
  const part = (key: keyof DNSConfig): DNSConfig[typeof key] =>
    group?.[key]?.length ? group[key] : (network?.[key] ?? null);
  return { Servers: part('Servers'), Searches: part('Searches'), Options: part('Options') };
}

/** Returns the DNS servers that tasks get from the host. */
export async function hostResolvers(machine: Pick<NetworkHost, 'read'>): Promise<string[]> {
  const files = await Promise.all(['/etc/resolv.conf', upstreamServers].map((path) => machine.read(path)));
  const servers = files.join('\n').matchAll(/^[ \t]*nameserver\s+([\da-f.:]+)/gim);
  return Array.from(servers, ([, address = '']) => address).filter((address) => isIP(address) !== 0);
}
