// SPDX-License-Identifier: MPL-2.0
// Describes the cluster network's nodes and the links between them, from what the nodes report. Pure.

import {
  clusterNetworkProblemAttribute,
  type NetworkPeer,
  type NetworkStatus,
  nodeConditions,
} from '@serai/api';
import { nodeAddressesOf } from '#model';
import { describePath } from '#network';
import { clusterNetworkProblem } from '#scheduler';
import { isAddressInUse, isNetworkInUse, plannedNetworkRange, type StateReader } from '#state';
import { peerOf } from './entries.ts';

/** Maximum number of links in the cluster network's status. Faulty ones come first. */
const maxListedLinks = 1_000;
/** A node that has just returned knows better than its peer that their link is still connecting. */
const states = ['connecting', 'broken', 'relayed', 'direct'];

type Link = NonNullable<NetworkStatus['Links']>[number];

/** Returns the link between two nodes: the worse of what they report. Undefined if neither has reported the other. */
export function linkBetween(state: StateReader, a: NetworkPeer, b: NetworkPeer): Link | undefined {
  const names = { From: a.Name, To: b.Name };
  const keyless = [a, b].find(({ PublicKey }) => PublicKey === '');
  if (keyless)
    return {
      ...names,
      State: 'broken',
      Detail: `${keyless.Name} has no WireGuard: install wireguard-tools there`,
    };
  const reports = [[a, b] as const, [b, a] as const].flatMap(([from, to]) => {
    const paths = state.get('networkMembers', from.NodeID)?.Paths ?? [];
    const path = from.Up && paths.find(({ NodeID }) => NodeID === to.NodeID);
    return path ? [{ path, from, to, paths }] : [];
  });
  const [worst] = reports.sort(
    (x, y) => states.indexOf(x.path.State) - states.indexOf(y.path.State) || y.path.MTU - x.path.MTU,
  );
  if (!worst) return undefined;
  const relays = state.byIndex('networkMembers', 'relay', 'yes').flatMap(({ ID }) => peerOf(state, ID) ?? []);
  const { what, fix } = describePath(worst.path, { ...worst, relays });
  return { ...names, State: worst.path.State, Detail: fix === '' ? what : `${what}: ${fix}` };
}

/** Returns the state of the cluster network. */
export function networkStatus(state: StateReader): NetworkStatus {
  const members = [...state.list('networkMembers')];
  const peers = new Map(
    members.flatMap(({ ID }) => peerOf(state, ID) ?? []).map((peer) => [peer.NodeID, peer]),
  );
  const pairs = new Set(
    members.flatMap(({ ID, Paths }) => Paths.map(({ NodeID }) => [ID, NodeID].sort().join(' '))),
  );
  const links = [...pairs].flatMap((pair) => {
    const [a, b] = pair
      .split(' ')
      .flatMap((id) => peers.get(id) ?? [])
      .sort((x, y) => x.Name.localeCompare(y.Name));
    return (a && b && linkBetween(state, a, b)) ?? [];
  });
  return {
    Range: plannedNetworkRange(state),
    Nodes: Array.from(peers.values(), ({ NodeID: ID, Name, Blocks, PublicKey, Relay }) => ({
      ID,
      Name,
      PublicKey,
      Relay,
      Address: nodeAddressesOf(Blocks).node,
      Allocations: state.byIndex('networkAddresses', 'node', ID).filter((row) => isAddressInUse(state, row))
        .length,
    })).sort((a, b) => a.Name.localeCompare(b.Name)),
    Links: links
      .sort(
        (a, b) =>
          states.indexOf(a.State) - states.indexOf(b.State) || (a.From + a.To).localeCompare(b.From + b.To),
      )
      .slice(0, maxListedLinks),
    Problems: nodeProblems(state).slice(0, maxListedLinks),
  };
}

function nodeProblems(state: StateReader): string[] {
  const isInUse = isNetworkInUse(state);
  return [...state.nodes()].flatMap((node) => {
    const { Name, Status, Attributes, NodeResources } = node;
    if (Status !== 'ready') return [];
    const own = nodeConditions(Attributes).filter(({ id }) => id === 'cluster-network');
    if (own.length > 0) return own.map(({ what, fix }) => `Node ${Name}: ${what}: ${fix}`);
    if (NodeResources?.Networks?.some(({ Mode }) => Mode === 'cluster')) return [];
    if (Attributes?.[clusterNetworkProblemAttribute] === undefined && !isInUse) return [];
    return `Node ${Name} can't join the cluster network: ${clusterNetworkProblem(node)}`;
  });
}
