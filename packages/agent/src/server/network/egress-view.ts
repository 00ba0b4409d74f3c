// SPDX-License-Identifier: MPL-2.0
// Derives what a node needs to enforce outbound rules from the cluster state. Pure.

import { isIP } from 'node:net';
import { type EgressPolicy, type EgressView, egressOf } from '@serai/api';
import {
  type EgressSubject,
  egressFor,
  findTaskGroup,
  hostPortsOf,
  isClientTerminal,
  networkHas,
  parsePortSpan,
  usesClusterNetwork,
} from '#model';
import type { AllocOutline, StateReader } from '#state';
import { addressesOf, nodeAddresses } from './node-addresses.ts';

/** The servers' addresses, which count as those of nodes, and the ports that only agents connect to. */
export interface ServerFacts {
  readonly hosts: readonly string[];
  readonly ports: readonly number[];
}

type Ports = readonly (ReturnType<typeof hostPortsOf>[number] & { readonly nodeId: string })[];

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

const known = new WeakMap<StateReader, Map<string, Ports>>();

/** All nodes that ask about one snapshot share the result. */
function portsOfNamespace(state: StateReader, namespace: string): Ports {
  const byNamespace = known.get(state) ?? new Map<string, Ports>();
  known.set(state, byNamespace);
  const ports =
    byNamespace.get(namespace) ??
    [...state.jobs({ namespace })]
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
  byNamespace.set(namespace, ports);
  return ports;
}

/** Returns a namespace's rules for a node. They have its ports only if the node has an allocation that needs them. */
function policyOf(state: StateReader, Namespace: string, onNode: readonly AllocOutline[]): EgressPolicy {
  const Egress = egressOf(state.namespace(Namespace) ?? { Name: Namespace });
  const ruled = onNode.find(
    (alloc) => alloc.Namespace === Namespace && egressFor(Egress, subjectOf(alloc), true),
  );
  if (!ruled) return { Namespace, Egress, OwnPorts: null, StaticPorts: null };
  const ports = portsOfNamespace(state, Namespace);
  const OwnPorts = ports
    .filter(({ address, nodeId }) => nodeId === ruled.NodeID || !isLoopback(address))
    .flatMap(({ address, port, ownProtocols }) =>
      ownProtocols.map((Protocol) => ({ Address: address, Protocol, Port: port })),
    );
  const published = onNode
    .filter((alloc) => subjectOf(alloc).isCluster)
    .flatMap((alloc) => hostPortsOf(alloc));
  const StaticPorts = [...ports, ...published].flatMap(({ isStatic, port }) => (isStatic ? port : []));
  return { Namespace, Egress, OwnPorts, StaticPorts: [...new Set(StaticPorts)] };
}

function ingressesOf(state: StateReader): EgressView['Ingresses'] {
  return state.byIndex('nodes', 'ingress', 'yes').flatMap((node) => {
    const listed = (node.Attributes?.['serai.ingress.ports'] ?? '80,443').split(',', 2);
    const ports = listed.flatMap((text) => parsePortSpan(text)?.[0] ?? []);
    return addressesOf(node)
      .filter((address) => !isLoopback(address))
      .flatMap((Address) => ports.map((Port) => ({ Address, Port })));
  });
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
  if (!isInUse(view)) return { ...view, NodeAddresses: null, Ingresses: null };
  const addresses = new Set([...nodeAddresses(state).Addresses, ...servers.hosts.filter(isPlainAddress)]);
  return { ...view, NodeAddresses: [...addresses].sort(), Ingresses: ingressesOf(state) };
}
