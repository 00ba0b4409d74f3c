// SPDX-License-Identifier: MPL-2.0
// What an agent stores about the DNS resolvers of its tasks, and the DNS proxy's setup that follows from it.

import { readFile } from 'node:fs/promises';
import { bool, decode, list, opt, type Static, str, struct } from '@serai/api';
import type { DnsProxyConfig, DnsSettings } from '#consul';
import { type SocketGrant, socketGrantName, type WorkerSetup } from '#supervisor';

const StoredResolver = struct('resolver', {
  id: str,
  namespace: str,
  /** The task's name server: a loopback address of its own, or the gateway of Docker's default network. */
  address: str,
  netns: str,
  /** The container's address on Docker's default network while it runs, or ''. */
  source: str,
  /** The `name:address` entries that the proxy answers itself. */
  hosts: list(str),
  /** In other modes: pairs of a name in another namespace and its addresses. Stored, so that they resolve while the agent starts. */
  callees: opt(list(list(str))),
  /** In cluster mode: the zones in which its names are looked up first, and whether others stay unresolved. */
  cluster: opt(struct('cluster', { zones: list(str), isInternal: bool, servers: opt(list(str)) })),
});

/** Where containers find Docker's DNS server, which configuration files often name. */
const dockerDnsAddress = '127.0.0.11';

/** The DNS resolver of one task, as it is stored across restarts of the agent. */
export interface ResolverRecord extends Static<typeof StoredResolver> {}

/**
 * Reads the file in which an agent records its tasks' DNS resolvers across restarts. The file is not synced, since
 * tasks do not outlive their machine; a missing or damaged one counts as empty.
 */
export async function readResolverRecords(path: string): Promise<readonly ResolverRecord[]> {
  try {
    return decode(list(StoredResolver), JSON.parse(await readFile(path, 'utf8'))) ?? [];
  } catch {
    return [];
  }
}

/**
 * Whether a task's DNS resolver listens on the gateway of Docker's default network, an address that several tasks
 * share.
 */
export const isOnGateway = ({ address }: ResolverRecord): boolean => !address.startsWith('127.');

/**
 * Describes the UDP or TCP socket on port 53 at which a task's DNS resolver listens: its address and network namespace.
 */
export function resolverSocket({ address, netns }: ResolverRecord, kind: 'udp' | 'listen'): SocketGrant {
  return { kind, address, port: 53, netns };
}

/**
 * Returns a resolver at Docker's address for each group whose tasks have host entries or are in cluster mode. It can't tell the tasks apart, so it
 * has no identity for the catalog, and lacks the names that they resolve differently.
 */
function groupResolvers(records: readonly ResolverRecord[]): ResolverRecord[] {
  const groups = Map.groupBy(
    records.filter(({ hosts, cluster }) => hosts?.length || cluster),
    ({ netns }) => netns,
  );
  return [...groups].map(([netns, tasks]) => {
    const entries = new Set(tasks.flatMap(({ hosts }) => hosts ?? []));
    const byName = Map.groupBy(entries, (entry) => entry.split(':')[0]);
    const hosts = [...byName.values()].filter((each) => each.length === 1).flat();
    return {
      id: netns,
      namespace: tasks[0]?.namespace ?? '',
      address: dockerDnsAddress,
      netns,
      source: '',
      hosts,
      ...(tasks[0]?.cluster && { cluster: tasks[0].cluster }),
    };
  });
}

/** Returns the configuration and the sockets of the DNS proxy for a node's tasks. */
export function dnsProxySetup(
  ofTasks: readonly ResolverRecord[],
  { domains, allowStale, maxStaleMs }: DnsSettings,
): WorkerSetup<DnsProxyConfig> {
  const records = [...ofTasks, ...groupResolvers(ofTasks)];
  const tasks = records.map((record) => ({
    id: record.id,
    namespace: record.namespace,
    udp: socketGrantName(resolverSocket(record, 'udp')),
    tcp: socketGrantName(resolverSocket(record, 'listen')),
    source: isOnGateway(record) ? record.source : undefined,
    hosts: record.hosts ?? [],
    ...(record.callees?.length ? { callees: record.callees.map((pair) => pair ?? []) } : {}),
    ...(record.cluster && { zones: record.cluster.zones ?? [], isInternal: record.cluster.isInternal }),
    ...(record.cluster?.servers?.length ? { hasOwnServers: true } : {}),
  }));
  return {
    config: { tasks, domains, maxStaleMs: allowStale ? maxStaleMs : 0 },
    sockets: records.flatMap((record) => [resolverSocket(record, 'udp'), resolverSocket(record, 'listen')]),
  };
}
