// SPDX-License-Identifier: MPL-2.0
// Derives the items of a node's view of the cluster network from the cluster state. Pure.

import type { Allocation, NetworkEndpoint, NetworkEntry, NetworkPeer } from '@serai/api';
import { compileSources, type MeshSources } from '#mesh';
import {
  allocIndex,
  clusterNamesOf,
  findTaskGroup,
  isClientTerminal,
  isFinishingAfterFailure,
  isNomadNode,
  usesClusterNetwork,
} from '#model';
import {
  groupsDeclaringName,
  ingressNodeAttribute,
  isAddressInUse,
  isNetworkMember,
  type NetworkAddressRow,
  networkNameKey,
  type StateReader,
} from '#state';
import { intentionsFor } from '../mesh/lookups.ts';
import { namesOf, servedNames } from './name-backends.ts';

/** The topic of the peers. The others are namespaces. */
export const peersTopic = '';

/** Returns a node as its peers know it, or undefined if it is not in the cluster network. */
export function peerOf(state: StateReader, nodeId: string): NetworkPeer | undefined {
  const row = state.get('networkMembers', nodeId);
  const node = state.node(nodeId);
  if (!row || !node || !isNetworkMember(state, row)) return undefined;
  const { PublicKey, Blocks, Relay, Endpoints, Observed } = row;
  return {
    NodeID: nodeId,
    Name: node.Name,
    PublicKey,
    Blocks,
    Relay,
    Up: node.Status === 'ready',
    Endpoints: [...new Set([...Endpoints, Observed])].filter((each) => each !== ''),
    Ingress: node.Attributes?.[ingressNodeAttribute] === 'true',
  };
}

/** Returns the callers that intentions admit to each of a group's services. */
function callersOf(state: StateReader, namespace: string, services: readonly string[]): MeshSources[] {
  if (state.count('meshIntentions') === 0) return [];
  return (services.length > 0 ? services : ['*']).map((name) =>
    compileSources(
      intentionsFor(state, { namespace, name: name.toLowerCase() }, { version: undefined }),
      false,
    ),
  );
}

/** Returns an allocation's address with its readiness, or undefined if the allocation has ended. */
export function endpointOf(
  state: StateReader,
  row: NetworkAddressRow | undefined,
): NetworkEndpoint | undefined {
  const alloc = row && state.alloc(row.AllocID);
  if (!row || !alloc || !isAddressInUse(state, row)) return undefined;
  const { Address, AllocID, Namespace: namespace, NodeID, Networks, Services } = row;
  const isWanted = alloc.DesiredStatus === 'run' && !isClientTerminal(alloc);
  // An unpromoted canary gets no instance name that an older allocation has.
  const isCanary = alloc.DeploymentStatus?.Canary === true;
  // Without names, neither an alias that has no ready instance nor the instance's own name leads to it.
  const names = alloc.DesiredTransition.AwaitsDump ? [] : namesOf(row);
  return {
    Address,
    AllocID,
    Namespace: namespace,
    NodeID,
    Networks,
    Services,
    Names: names,
    ...servedNames(state, row),
    Index: allocIndex(alloc.Name),
    Rank: isWanted ? (isCanary ? 1 : 1 + row.CreateIndex) : 0,
    Callers: callersOf(state, namespace, Services),
  };
}

/** Returns the current value of an item. A key is a node's ID, or the first letter of a table and a row's key. */
export function entryOf(state: StateReader, Topic: string, Key: string): NetworkEntry {
  const entry = { Topic, Key };
  const id = Key.slice(1);
  if (Topic === peersTopic) {
    const Peer = peerOf(state, Key);
    return Peer ? { ...entry, Peer } : entry;
  }
  if (Key.startsWith('a')) {
    const Endpoint = endpointOf(state, state.get('networkAddresses', id));
    return Endpoint?.Namespace === Topic ? { ...entry, Endpoint } : entry;
  }
  if (Key.startsWith('n')) {
    const row = state.get('networkNames', id);
    if (!row) return entry;
    const { Address, Namespace, Network, Name } = row;
    const groups = groupsDeclaringName(state, row);
    const Callers = groups.flatMap((group) => callersOf(state, Namespace, clusterNamesOf(group).services));
    return { ...entry, Name: { Address, Namespace, Network, Name, Declared: groups.length > 0, Callers } };
  }
  const service = state.serviceRegistration(id);
  // A job can register any address, so only a port that the scheduler gave it counts.
  const isOwn = state
    .alloc(service?.AllocID ?? '')
    ?.AllocatedResources?.Shared.Ports?.some(
      ({ HostIP, Value }) => HostIP === service?.Address && Value === service.Port,
    );
  return service && isOwn
    ? { ...entry, HostPort: { Namespace: Topic, Address: service.Address, Port: service.Port } }
    : entry;
}

/** Returns all items of a topic. */
export function entriesOf(state: StateReader, topic: string): NetworkEntry[] {
  const keys =
    topic === peersTopic
      ? Array.from(state.list('networkMembers'), ({ ID }) => ID)
      : [
          ...state.byIndex('networkAddresses', 'namespace', topic).map(({ Address }) => `a${Address}`),
          ...state.byIndex('networkNames', 'namespace', topic).map((row) => `n${networkNameKey(row)}`),
          ...state.byIndex('services', 'namespace', topic).map(({ ID }) => `s${ID}`),
        ];
  return keys
    .map((key) => entryOf(state, topic, key))
    .filter(({ Peer, Endpoint, Name, HostPort }) => Peer ?? Endpoint ?? Name ?? HostPort);
}

/** Returns some namespaces, and those that an intention allows to call them or to be called by them. */
export function withLinkedNamespaces(state: StateReader, own: ReadonlySet<string>): string[] {
  const found = new Set(own);
  for (const { Action, SourceNS, DestinationNS } of own.size > 0 ? state.list('meshIntentions') : []) {
    const pair = [SourceNS, DestinationNS];
    if (Action !== 'allow' || !pair.some((each) => each === '*' || own.has(each))) continue;
    for (const [near = '', far = ''] of [pair, pair.toReversed()]) {
      if (near !== '*' && !own.has(near)) continue;
      for (const name of far === '*' ? state.list('namespaces').map(({ Name }) => Name) : [far])
        found.add(name);
    }
  }
  return [...found].sort();
}

/** Returns the topics that a node needs: none unless it has joined, and else the peers and its allocations' namespaces. */
export function topicsOf(state: StateReader, nodeId: string): string[] {
  if (!peerOf(state, nodeId)) return [];
  const own = state.byIndex('networkAddresses', 'node', nodeId).filter((row) => isAddressInUse(state, row));
  return [peersTopic, ...withLinkedNamespaces(state, new Set(own.map(({ Namespace }) => Namespace)))];
}

/** Whether an allocation may be running in another network mode than `cluster`. */
export function isGuest(alloc: Allocation | undefined): boolean {
  if (!alloc || (isClientTerminal(alloc) && !isFinishingAfterFailure(alloc))) return false;
  return !usesClusterNetwork(findTaskGroup(alloc.Job, alloc.TaskGroup));
}

/** Returns the namespaces whose addresses a node must know for its allocations in other network modes. */
export function guestTopicsOf(state: StateReader, nodeId: string): string[] {
  if (isNomadNode(state.node(nodeId))) return [];
  const guests = state.allocsByNode(nodeId).filter(isGuest);
  return withLinkedNamespaces(state, new Set(guests.map(({ Namespace }) => Namespace)));
}
