// SPDX-License-Identifier: MPL-2.0
// The other servers that are known, of this region and of others. What is told here is where they are; who they are
// they prove with their certificate when they are called.

import type { Member, MemberStatus, Membership } from '#gossip';

export interface Peer {
  /** stable over restarts */
  readonly id: string;
  /** `<name>.<region>` */
  readonly name: string;
  readonly region: string;
  readonly datacenter: string;
  /** `ip:port` of its RPC */
  readonly address: string;
  readonly status: MemberStatus;
  /** version of Nomad that it stands for */
  readonly build: string;
}

export interface Peers {
  /** Without this server. */
  others(): readonly Peer[];
  /** Calls after each change; returns the function that ends it. */
  onChange(listener: () => void): () => void;
  /** A server that failed or left is no longer shown. */
  forget(name: string): Promise<void>;
}

export const noPeers: Peers = { others: () => [], onChange: () => () => {}, forget: async () => {} };

/** The role that Nomad's servers gossip. */
const serverRole = 'nomad';

/** Servers among the members of a gossip pool. */
export function gossipPeers(membership: Membership): Peers {
  /** names in the order in which they were heard of */
  const heard = new Set<string>();
  return {
    others: () => {
      const { name, tags } = membership.self();
      const others = membership.members().filter((member) => member.name !== name);
      for (const known of heard) if (!others.some((member) => member.name === known)) heard.delete(known);
      for (const member of others) heard.add(member.name);
      const peers = others.flatMap((member) => peerOf(member) ?? []);
      return withoutFormerNames(peers, { ownId: tags['id'] ?? '', heard: [...heard] });
    },
    onChange: (listener) => membership.onChange(() => listener()),
    forget: (name) => membership.forceLeave(name, { prune: true }),
  };
}

/**
 * A server that got another name is a member under its old one for a while, with the same id: at first as alive as the new one,
 * then as one that failed. It counts once, by the name that was heard of last.
 */
function withoutFormerNames(
  peers: readonly Peer[],
  { ownId, heard }: { readonly ownId: string; readonly heard: readonly string[] },
): readonly Peer[] {
  const rank = ({ name, status }: Peer): number =>
    (status === 'alive' ? heard.length : 0) + heard.indexOf(name);
  const newest = new Map<string, Peer>();
  for (const peer of peers) {
    const known = newest.get(peer.id);
    if (!known || rank(peer) > rank(known)) newest.set(peer.id, peer);
  }
  return peers.filter((peer) => peer.id === '' || (peer.id !== ownId && newest.get(peer.id) === peer));
}

function peerOf({ name, address, tags, status }: Member): Peer | undefined {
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
  };
}

/** Whether this peer is known to be gone, so that nobody has to wait for its lease. */
export const isGone = ({ status }: Peer): boolean => status === 'failed' || status === 'left';
