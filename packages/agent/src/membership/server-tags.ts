// SPDX-License-Identifier: MPL-2.0
// The Nomad-compatible gossip tags that servers publish, and the rules for admitting a member by its tags.

import { type ServerOptions, upgradeAdvice, versionProblem } from '#server';
import { currentSchemaVersion } from '#state';

type Tags = Readonly<Record<string, string>>;

/** The region and cluster that a server belongs to. */
interface ClusterIdentity {
  readonly region: string;
  /** Empty until it is known. */
  readonly clusterId: string;
}

/** What a server publishes besides its configuration. */
interface ServerFacts {
  readonly clusterId: string;
  readonly expect: number;
  readonly rpcPort: number;
  /** The `host:port` at which its managed etcd is reached now. */
  readonly etcdAddress?: string | undefined;
  /** Grows with each `recover-state` in the history of its state. 0 if there was none. */
  readonly lineage?: number;
}

/** Returns the lineage in a server's tags. Of two clusters that share a past, the one with the higher lineage goes on. */
export const lineageOf = ({ lineage = '' }: Tags): number => Number(lineage) || 0;

/**
 * Returns a server's gossip tags. `serai`, `schema`, `cluster`, `authoritative_region`, `etcd_addr` and `lineage` are
 * Serai's own, and the rest are what Nomad's servers require.
 */
export function serverTags(options: ServerOptions, more: ServerFacts): Tags {
  const { host } = options.rpcAdvertise;
  return {
    role: 'nomad',
    region: options.region,
    dc: options.datacenter,
    id: options.serverId,
    build: options.version.nomad,
    serai: options.version.serai,
    schema: String(currentSchemaVersion),
    authoritative_region: options.acl.authoritativeRegion || options.region,
    rpc_addr: host,
    port: String(more.rpcPort),
    ...(options.listsItself && options.httpPort ? { http_port: String(options.httpPort) } : {}),
    vsn: '1',
    raft_vsn: '3',
    ...(more.expect > 1 ? { expect: String(more.expect) } : { bootstrap: '1' }),
    ...(more.clusterId === '' ? {} : { cluster: more.clusterId }),
    ...(more.etcdAddress ? { etcd_addr: more.etcdAddress } : {}),
    ...(more.lineage ? { lineage: String(more.lineage) } : {}),
  };
}

/**
 * Returns why a gossip member with these tags is rejected, or undefined if it is admitted. Admission grants no
 * permissions.
 */
export function memberRejection(tags: Tags, own: ClusterIdentity): string | undefined {
  const { role, region = '', port = '', build = '', expect, cluster = '', serai = '' } = tags;
  if (role !== 'nomad') return 'is not a server: its tag "role" is not "nomad"';
  if (region === '') return 'is not a server: it has no tag "region"';
  if (!isPort(port)) return 'is not a server: its tag "port" is not a port';
  if (!/^\d+\.\d+(\.\d+)?([-+][\w.+-]*)?$/.test(build))
    return 'is not a server: its tag "build" is not a version';
  if (expect !== undefined && !/^\d+$/.test(expect))
    return 'is not a server: its tag "expect" is not a number';
  if (region === own.region && serai === '') {
    return `is a Nomad server of region ${JSON.stringify(region)}, which Serai servers run here: the two cannot share state. Migrate it with "serai import nomad", or join it under another region name`;
  }
  if (region === own.region && cluster !== '' && own.clusterId !== '' && cluster !== own.clusterId) {
    return `belongs to another cluster that also calls itself region ${JSON.stringify(region)} (${cluster}, not ${own.clusterId})`;
  }
  const problem = versionProblem(serai);
  return problem && `${problem}: ${upgradeAdvice}`;
}

/**
 * Whether a server's gossip tags lack the ID of the cluster that it belongs to, as with a new server, which learns the
 * ID only from its region's state.
 */
export const lacksClusterId = ({ cluster = '' }: Tags): boolean => cluster === '';

function isPort(text: string): boolean {
  return /^\d{1,5}$/.test(text) && Number(text) >= 1 && Number(text) <= 65_535;
}
