// SPDX-License-Identifier: MPL-2.0
// Decides how a node reaches each peer, from the results of its probes, and plans its WireGuard peers and routes. Pure.

import type { NetworkPath, NetworkPeer } from '@serai/api';
import { splitHostPort } from '#base';
import { nodeAddressesOf } from '#model';
import type { NetworkView } from './view.ts';

/** The MTU of the cluster network's interfaces. With WireGuard's overhead over IPv6, it fits a path of 1460 bytes. */
export const clusterMtu = 1_380;
/** Number of failed probes in a row after which a path counts as down. */
export const failuresUntilDown = 3;

/** What a node's probes have found out about a peer. */
export interface PathState {
  /** Whether traffic takes the direct path. */
  readonly isDirect: boolean;
  /** The number of failed probes of the direct path in a row. */
  readonly failures: number;
  /** Whether the peer responds through the relay, while the direct path is down. */
  readonly isRelayed: boolean;
  /** The largest packet that passes the direct path, or 0 for `clusterMtu`. */
  readonly mtu: number;
  /** Where WireGuard sends the peer's packets, or ''. */
  readonly endpoint: string;
}

/** Returns the peers that a node exchanges traffic with directly. The relation is symmetric; the others are relayed. */
export function neededPeers(view: NetworkView, self: NetworkPeer): NetworkPeer[] {
  if (self.PublicKey === '') return [];
  const all = view.all('Peer').filter(({ PublicKey }) => PublicKey !== '');
  const needsAll = self.Relay || self.Ingress || !all.some(({ Relay }) => Relay);
  // The nodes that only guests call don't know of them.
  const mutual = view
    .all('Endpoint')
    .filter(({ Namespace }) => !view.head.Guests?.Topics?.includes(Namespace));
  const hosts = new Set(mutual.map(({ NodeID }) => NodeID));
  return all.filter(
    ({ NodeID, Relay, Ingress }) =>
      NodeID !== self.NodeID && (needsAll || Relay || Ingress || hosts.has(NodeID)),
  );
}

/** Returns the state of a peer that has not been probed. Both sides assume the same, so that traffic flows at once. */
export function initialPath(self: NetworkPeer, peer: NetworkPeer): PathState {
  const isDirect = self.Relay || peer.Relay;
  return { isDirect, failures: 0, isRelayed: false, mtu: 0, endpoint: peer.Endpoints?.[0] ?? '' };
}

/** Returns the endpoint to try after a failed probe. Each is kept for a few, since a handshake is retried only every 5 s. */
export function nextEndpoint(candidates: readonly string[], { failures, endpoint }: PathState): string {
  if (endpoint !== '' && failures % failuresUntilDown !== 0) return endpoint;
  return candidates[(candidates.indexOf(endpoint) + 1) % candidates.length] ?? endpoint;
}

/** Returns the relay of a node: the first that it reaches directly. All nodes sort them alike. */
export function relayOf(
  peers: readonly NetworkPeer[],
  paths: ReadonlyMap<string, PathState>,
): NetworkPeer | undefined {
  const relays = peers.filter(({ Relay }) => Relay).sort((a, b) => (a.NodeID < b.NodeID ? -1 : 1));
  return relays.find(({ NodeID }) => paths.get(NodeID)?.isDirect);
}

/** The WireGuard peers and the routes of a node. */
export interface TunnelPlan {
  /** By public key. */
  readonly peers: ReadonlyMap<string, { readonly endpoint: string; readonly allowed: string }>;
  /** The MTU of each block whose path is narrower than the tunnel, and of its link address. */
  readonly narrow: ReadonlyMap<string, number>;
}

/** Plans a node's tunnel. Whatever has no direct path goes to the relay. */
export function planTunnel(
  {
    range,
    self,
    peers,
  }: { readonly range: string; readonly self: NetworkPeer; readonly peers: readonly NetworkPeer[] },
  paths: ReadonlyMap<string, PathState>,
): TunnelPlan {
  const relay = relayOf(peers, paths);
  // A relay hands packets only to the first relay, so that none travels in a circle.
  const via = self.Relay && (relay?.NodeID ?? '') > self.NodeID ? undefined : relay;
  const plan = { peers: new Map(), narrow: new Map<string, number>() };
  for (const peer of peers) {
    const { isDirect, mtu, endpoint } = paths.get(peer.NodeID) ?? initialPath(self, peer);
    const blocks = peer.Blocks ?? [];
    const link = `${nodeAddressesOf(blocks).link}/32`;
    const allowed = isDirect || !via ? blocks : [link];
    plan.peers.set(peer.PublicKey, {
      endpoint,
      allowed: [...allowed, ...(peer === via ? [range] : [])].join(','),
    });
    // The relay's own routes limit the second half of a relayed path.
    const size = isDirect || !via ? mtu : (paths.get(via.NodeID)?.mtu ?? 0);
    if (size === 0) continue;
    for (const block of blocks) plan.narrow.set(block, size);
    // The kernel would fragment larger probes, so they could not tell whether the path has recovered.
    plan.narrow.set(link, clusterMtu);
  }
  return plan;
}

/** Returns what a node reports about a peer, or undefined while its first probes are under way. */
export function reportedPath(NodeID: string, path: PathState): NetworkPath | undefined {
  const { isDirect, isRelayed, failures, mtu: MTU, endpoint } = path;
  if (isDirect) return { NodeID, State: 'direct', Endpoint: endpoint, MTU };
  if (failures < failuresUntilDown) return undefined;
  return { NodeID, State: isRelayed ? 'relayed' : 'broken', Endpoint: '', MTU };
}

/** The ends of a path, the cluster's relays, and all paths that `from` reports. */
interface PathContext {
  readonly from: NetworkPeer;
  readonly to: NetworkPeer;
  readonly relays: readonly NetworkPeer[];
  readonly paths: readonly Pick<NetworkPath, 'NodeID' | 'State'>[];
}

/** Returns the link to a relay that a broken path depends on: that of `to`, unless `from` reaches no relay itself. */
function brokenRelayLink({ from, to, relays, paths }: PathContext) {
  const usable = relays.filter(({ PublicKey }) => PublicKey !== '');
  const reached = usable.find(
    ({ NodeID }) => !paths.some((path) => path.NodeID === NodeID && path.State !== 'direct'),
  );
  const relay = reached ?? usable[0];
  return relay && to.Up && !from.Relay && !to.Relay ? { relay, node: reached ? to : from } : undefined;
}

/** Describes what is wrong with a path and how to fix it. Both are '' for a direct path of full size, or one that connects. */
export function describePath(
  { State, MTU }: Pick<NetworkPath, 'State' | 'MTU'>,
  context: PathContext,
): { readonly what: string; readonly fix: string } {
  const { from, to } = context;
  const portOf = ({ Endpoints, Name }: NetworkPeer): string =>
    `UDP port ${splitHostPort(Endpoints?.[0] ?? '')?.port} on ${Name}`;
  const open = `allow ${portOf(to)} or ${portOf(from)} in the host's and the provider's firewall`;
  const silent = `${to.Name} does not respond to ${from.Name} at ${to.Endpoints?.join(' or ')}`;
  const cut = State === 'broken' ? brokenRelayLink(context) : undefined;
  if (cut)
    return {
      what: `${from.Name} and ${to.Name} have no direct path, and the link between ${cut.node.Name} and the relay ${cut.relay.Name} is broken`,
      fix: `allow ${portOf(cut.relay)} in the host's and the provider's firewall, and outbound UDP on ${cut.node.Name}`,
    };
  if (State === 'broken') return { what: silent, fix: to.Up ? open : `start node ${to.Name}, which is down` };
  if (State === 'connecting') return { what: '', fix: '' };
  if (MTU > 0)
    return {
      what: `the path from ${from.Name} to ${to.Name} drops large packets, so its MTU was lowered to ${MTU}`,
      fix: 'correct the MTU of the interfaces on the path, or let ICMP "fragmentation needed" and IP fragments pass',
    };
  if (State === 'direct') return { what: '', fix: '' };
  return {
    what: `${silent}, so a server relays`,
    fix: `for a direct path, ${open}, or forward it through the NAT`,
  };
}
