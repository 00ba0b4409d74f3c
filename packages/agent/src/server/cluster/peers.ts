// SPDX-License-Identifier: MPL-2.0
// The other known servers, in all regions. This only provides addresses: servers authenticate by certificate when called.

import type { Member, MemberStatus, Membership } from '#gossip';

/** Another server, in this or another region, as gossip reports it. */
export interface Peer {
  /** stable over restarts */
  readonly id: string;
  /** `<name>.<region>` */
  readonly name: string;
  readonly region: string;
  readonly datacenter: string;
  /** RPC address, as `ip:port`. */
  readonly address: string;
  readonly status: MemberStatus;
  /** The Nomad version that it is compatible with. */
  readonly build: string;
  /** Its version of Serai. Undefined for a Nomad server. */
  readonly version?: string | undefined;
  /** The newest schema version of the state that it knows, if it has migrations. */
  readonly schemaVersion?: number | undefined;
  /** The region that it replicates ACLs from, or else its own. Undefined for a Nomad server. */
  readonly authoritativeRegion?: string | undefined;
  /** Its other ports, if it wants the built-in catalog to list it as the service `nomad`. */
  readonly listedPorts?: { readonly http: number; readonly serf: number } | undefined;
}

/** The set of other known servers, in all regions. */
export interface Peers {
  /** Returns all peers except this server. */
  others(): readonly Peer[];
  /** Subscribes to changes. Returns the unsubscribe function. */
  onChange(listener: () => void): () => void;
  /** Removes a server that failed or left. */
  forget(name: string): Promise<void>;
}

/** The empty peer set of a server without gossip. */
export const noPeers: Peers = { others: () => [], onChange: () => () => {}, forget: async () => {} };

/** The role that Nomad's servers gossip. */
const serverRole = 'nomad';

/** Returns the servers among the members of a gossip pool. */
export function gossipPeers(membership: Membership): Peers {
  /** Member names, in the order in which they were first seen. */
  const seenNames = new Set<string>();
  return {
    others: () => {
      const { name, tags } = membership.self();
      const others = membership.members().filter((member) => member.name !== name);
      for (const known of seenNames)
        if (!others.some((member) => member.name === known)) seenNames.delete(known);
      for (const member of others) seenNames.add(member.name);
      const peers = others.flatMap((member) => peerOf(member) ?? []);
      return withoutFormerNames(peers, { ownId: tags['id'] ?? '', seenNames: [...seenNames] });
    },
    onChange: (listener) => membership.onChange(() => listener()),
    forget: (name) => membership.forceLeave(name, { prune: true }),
  };
}

/**
 * Deduplicates renamed servers. The old name stays in the pool for a while with the same ID, first alive and then failed,
 * so the most recently seen name wins.
 */
function withoutFormerNames(
  peers: readonly Peer[],
  { ownId, seenNames }: { readonly ownId: string; readonly seenNames: readonly string[] },
): readonly Peer[] {
  const rank = ({ name, status }: Peer): number =>
    (status === 'alive' ? seenNames.length : 0) + seenNames.indexOf(name);
  const newest = new Map<string, Peer>();
  for (const peer of peers) {
    const known = newest.get(peer.id);
    if (!known || rank(peer) > rank(known)) newest.set(peer.id, peer);
  }
  return peers.filter((peer) => peer.id === '' || (peer.id !== ownId && newest.get(peer.id) === peer));
}

function peerOf({ name, address, port: serf, tags, status }: Member): Peer | undefined {
  const { role, region, dc = '', id = '', port = '', build = '' } = tags;
  if (role !== serverRole || region === undefined || !/^\d{1,5}$/.test(port)) return undefined;
  const host = tags['rpc_addr'] || address;
  return {
    id,
    name,
    region,
    datacenter: dc,
    address: host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`,
    status,
    build,
    ...(tags['serai'] && { version: tags['serai'] }),
    ...(tags['schema'] && { schemaVersion: Number(tags['schema']) }),
    ...(tags['authoritative_region'] && { authoritativeRegion: tags['authoritative_region'] }),
    ...(/^\d{1,5}$/.test(tags['http_port'] ?? '')
      ? { listedPorts: { http: Number(tags['http_port']), serf } }
      : {}),
  };
}
