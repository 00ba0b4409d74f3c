// SPDX-License-Identifier: MPL-2.0
// Derives what a node needs to enforce outbound rules from the cluster state. Pure.

import { isIP } from 'node:net';
import { type EgressPolicy, type EgressView, egressOf, type Node } from '@serai/api';
import { tcpPortOfHost } from '#ingress';
import {
  type EgressSubject,
  egressFor,
  findTaskGroup,
  hostPortsOf,
  isClientTerminal,
  networkHas,
  parsePortSpan,
  publicAddressesAttribute,
  usesClusterNetwork,
} from '#model';
import type { AllocOutline, StateReader } from '#state';
import { digestOf } from '../core/query.ts';
import { addressesOf, nodeAddresses } from './node-addresses.ts';

/** The servers' addresses, which count as those of nodes, and the ports that only agents connect to. */
export interface ServerFacts {
  readonly hosts: readonly string[];
  readonly ports: readonly number[];
}

type OwnPorts = NonNullable<EgressPolicy['OwnPorts']>;

interface NamespacePorts {
  readonly everywhere: OwnPorts;
  /** Those on loopback, by node. */
  readonly local: ReadonlyMap<string, OwnPorts>;
  readonly statics: readonly number[];
}

/** Returns what decides which rules apply to an allocation. */
export const subjectOf = ({ Job, TaskGroup }: AllocOutline): EgressSubject => ({
  isConfined: Boolean(Job?.ConfinedAs),
  isCluster: usesClusterNetwork(findTaskGroup(Job, TaskGroup)),
});

/** Other nodes put these values into firewall rules, so nothing but an address may get through. */
const isPlainAddress = (text: string): boolean => isIP(text) !== 0 && !text.includes('%');
const isLoopback = (address: string): boolean => networkHas('127.0.0.0/8', address) || address === '::1';
/** The other tasks of a failed allocation may still be finishing. */
const mayRun = (alloc: AllocOutline): boolean => !isClientTerminal(alloc) || alloc.ClientStatus === 'failed';

/** Maximum number of a node's further public addresses that outbound rules know. The others count as the internet. */
const maxPublicAddresses = 16;

/** Returns a function that computes once for each snapshot and key, so that all nodes that ask share the result. */
function shared<T>(): (state: StateReader, key: string, compute: () => T) => T {
  const known = new WeakMap<StateReader, Map<string, T>>();
  return (state, key, compute) => {
    const byKey = known.get(state) ?? new Map<string, T>();
    const value = byKey.get(key) ?? compute();
    known.set(state, byKey.set(key, value));
    return value;
  };
}

const sharedPorts = shared<NamespacePorts>();
const sharedMachines = shared<Pick<EgressView, 'NodeAddresses' | 'Ingresses'>>();

/** Returns the host ports of a namespace's allocations. Those on loopback are listed by node, and the others once for all. */
function portsOfNamespace(state: StateReader, namespace: string): NamespacePorts {
  const ports = [...state.jobs({ namespace })]
    .flatMap(({ ID }) => [...state.allocOutlinesIncludingPurged(namespace, ID)])
    .filter((alloc) => !isClientTerminal(alloc))
    .flatMap((alloc) => {
      const running = (task: string) => {
        const found = state.alloc(alloc.ID)?.TaskStates?.[task];
        return found?.State === 'running' ? found : undefined;
      };
      return hostPortsOf(alloc, running).map((port) => ({ ...port, nodeId: alloc.NodeID }));
    })
    .filter(({ address, port }) => isPlainAddress(address) && port > 0);
  const own = (some: typeof ports): OwnPorts =>
    some.flatMap(({ address, port, ownProtocols }) =>
      ownProtocols.map((Protocol) => ({ Address: address, Protocol, Port: port })),
    );
  const byNode = Map.groupBy(ports, ({ address, nodeId }) => (isLoopback(address) ? nodeId : ''));
  return {
    everywhere: own(byNode.get('') ?? []),
    local: new Map(Array.from(byNode, ([nodeId, some]) => [nodeId, nodeId ? own(some) : []])),
    statics: [...new Set(ports.flatMap(({ isStatic, port }) => (isStatic ? port : [])))],
  };
}

/** Returns a namespace's rules for a node. They have its ports only if the node has an allocation that needs them. */
function policyOf(state: StateReader, Namespace: string, onNode: readonly AllocOutline[]): EgressPolicy {
  const Egress = egressOf(state.namespace(Namespace) ?? { Name: Namespace });
  const ruled = onNode.find(
    (alloc) => alloc.Namespace === Namespace && egressFor(Egress, subjectOf(alloc), true),
  );
  if (!ruled) return { Namespace, Egress, OwnPorts: null, StaticPorts: null };
  const { everywhere, local, statics } = sharedPorts(state, Namespace, () =>
    portsOfNamespace(state, Namespace),
  );
  const onLoopback = local.get(ruled.NodeID);
  const OwnPorts = onLoopback ? [...everywhere, ...onLoopback] : everywhere;
  const published = onNode
    .filter((alloc) => subjectOf(alloc).isCluster)
    .flatMap((alloc) => hostPortsOf(alloc))
    .flatMap(({ isStatic, port }) => (isStatic ? port : []));
  return { Namespace, Egress, OwnPorts, StaticPorts: [...new Set([...statics, ...published])] };
}

const publicAddressesOf = ({ Attributes }: Node): string[] =>
  (Attributes?.[publicAddressesAttribute] ?? '').split(',', maxPublicAddresses).filter(isPlainAddress);

/** Returns the addresses and ports of the ingress nodes: their HTTP and HTTPS ports, and those of TCP routes. */
function ingressesOf(state: StateReader, serverPorts: readonly number[]): EgressView['Ingresses'] {
  // A route can name a port that the ingress can't listen on, because a server has it.
  const ofRoutes = [...state.list('ingressHosts')]
    .flatMap(({ Name }) => tcpPortOfHost(Name) ?? [])
    .filter((port) => !serverPorts.includes(port));
  return state.byIndex('nodes', 'ingress', 'yes').flatMap((node) => {
    const listed = (node.Attributes?.['serai.ingress.ports'] ?? '80,443').split(',', 2);
    const ports = [...listed.flatMap((text) => parsePortSpan(text)?.[0] ?? []), ...ofRoutes];
    return [...new Set([...addressesOf(node), ...publicAddressesOf(node)])]
      .filter((address) => !isLoopback(address))
      .flatMap((Address) => ports.map((Port) => ({ Address, Port })));
  });
}

function machinesOf(
  state: StateReader,
  { hosts, ports }: ServerFacts,
): Pick<EgressView, 'NodeAddresses' | 'Ingresses'> {
  const publics = [...state.nodes()].flatMap(publicAddressesOf);
  const addresses = new Set([...nodeAddresses(state).Addresses, ...publics, ...hosts.filter(isPlainAddress)]);
  return { NodeAddresses: [...addresses].sort(), Ingresses: ingressesOf(state, ports) };
}

/** Whether a node has an allocation with outbound rules, so that its view depends on other nodes and their allocations. */
export const isInUse = ({ Policies }: Pick<EgressView, 'Policies'>): boolean =>
  Policies?.some(({ OwnPorts }) => OwnPorts !== null) === true;

/** Returns the outbound rules of the namespaces that have allocations on a node. */
export function egressView(state: StateReader, nodeId: string, servers: ServerFacts): EgressView {
  const all = [...state.allocOutlines.eachInIndex('node', nodeId)];
  const running = all.filter(mayRun);
  const namespaces = [...new Set(all.map(({ Namespace }) => Namespace))].sort();
  const Policies = namespaces.map((namespace) => policyOf(state, namespace, running));
  const view = {
    IsEnforced: state.hasCurrentSchema(),
    Policies,
    ServerPorts: servers.ports.filter((port) => port > 0),
  };
  // A node without an allocation that has outbound rules needs no addresses.
  if (!isInUse(view)) return { ...view, NodeAddresses: null, Ingresses: null };
  return { ...view, ...sharedMachines(state, servers.hosts.join(), () => machinesOf(state, servers)) };
}

const digests = new WeakMap<object, string>();

/** Returns a view's digest. It hashes each list that nodes share only once. */
export function digestOfView(view: EgressView): string {
  const once = (list: object | null): string => {
    if (!list) return '';
    const digest = digests.get(list) ?? digestOf(list);
    digests.set(list, digest);
    return digest;
  };
  const Policies = view.Policies?.map((policy) => ({ ...policy, OwnPorts: once(policy.OwnPorts) }));
  return digestOf({
    ...view,
    Policies,
    NodeAddresses: once(view.NodeAddresses),
    Ingresses: once(view.Ingresses),
  });
}
