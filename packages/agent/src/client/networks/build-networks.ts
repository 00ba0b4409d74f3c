// SPDX-License-Identifier: MPL-2.0
// Builds the client's allocation networking and its fingerprinters.

import { networkInterfaces } from 'node:os';
import { findEngineNetworks } from '#artifact';
import type { Logger } from '#base';
import { namespaceManagerOf } from '#drivers';
import { AllocNetworks, hostResolvers, NetworkDetector, type NetworkHost, NodeEgress } from '#network';
import type { Fingerprinter } from '../fingerprint/fingerprinter.ts';
import type { ClientDependencies, ClientOptions } from '../options.ts';
import { NodeClusterNetwork, type NodeClusterNetworkDependencies } from './cluster-network.ts';
import { EgressFeed } from './egress-feed.ts';
import { clusterFingerprinter, egressFingerprinter, networkFingerprinters } from './fingerprinters.ts';
import { ChangeGate, HostChanges } from './host-changes.ts';
import { hostCheckFingerprinter } from './host-check.ts';
import { IncomingFeed } from './incoming-feed.ts';

/** A client's allocation networking, and the fingerprinters that advertise it. */
export interface ClientNetworks {
  /** Undefined if all tasks use the host network. */
  readonly networks: AllocNetworks | undefined;
  readonly cluster?: NodeClusterNetwork;
  readonly incoming?: IncomingFeed;
  readonly outbound?: EgressFeed;
  readonly fingerprinters: readonly Fingerprinter[];
}

/** Builds a client's allocation networking. */
export function buildNetworks(
  clientOptions: ClientOptions,
  dependencies: ClientDependencies,
  client: Pick<NodeClusterNetworkDependencies, 'node' | 'registered' | 'usesMesh'> & {
    readonly log: Logger;
    readonly attribute: (name: string) => string | undefined;
  },
): ClientNetworks {
  const { stateDir, networks: options, ingress } = clientOptions;
  const { networkHost: machine, random, drivers, clock } = dependencies;
  const { log, attribute } = client;
  if (!machine) return { networks: undefined, fingerprinters: [] };
  const makerOf = (driver: string) => namespaceManagerOf(drivers, driver);
  const dockerGateway = (): string | undefined => attribute('driver.docker.bridge_ip');
  // Only a server's own client is introduced in process.
  const isServer = dependencies.introduce !== undefined;
  const changes = new HostChanges();
  const cluster = new NodeClusterNetwork(clientOptions, {
    ...dependencies,
    ...client,
    machine,
    changes,
    isServer,
    networks: () => networks,
  });
  const incoming = new IncomingFeed(clientOptions.region, {
    ...dependencies,
    ...client,
    apply: (view) => networks.firewall.setIncoming(view),
  });
  const networks: AllocNetworks = new AllocNetworks(
    { stateDir, ...options },
    { machine, random, log, makerOf, dockerGateway, cluster },
  );
  const egress = buildEgress(clientOptions, { ...dependencies, machine, log }, cluster);
  const outbound = new EgressFeed(clientOptions.region, { ...dependencies, ...client, egress, changes });
  return {
    networks,
    cluster,
    incoming,
    outbound,
    fingerprinters: [
      ...networkFingerprinters(new NetworkDetector(options, machine), { log }),
      clusterFingerprinter({ machine, isServer, conditions: () => cluster.conditions() }),
      egressFingerprinter(outbound),
      hostCheckFingerprinter(
        { networks: options, ingress },
        { machine, firewall: networks.firewall, gate: new ChangeGate(changes, clock), dockerGateway },
      ),
    ],
  };
}

function buildEgress(
  { stateDir, networks: { bridge }, ingress, minDynamicPort, maxDynamicPort }: ClientOptions,
  { machine, clock, log, catalogPorts = [] }: ClientDependencies & { readonly machine: NetworkHost },
  cluster: NodeClusterNetwork,
): NodeEgress {
  const localPorts = [...catalogPorts, ...(ingress ? [ingress.httpPort, ingress.httpsPort] : [])];
  const openServices = async () => ({
    resolvers: await hostResolvers(machine),
    localPorts: localPorts.filter((port) => port > 0),
    clusterRange: cluster.activeRange(),
  });
  const localNetworks = () => ({
    addresses: Object.values(networkInterfaces()).flatMap((list) =>
      (list ?? []).map(({ address }) => address),
    ),
    tasks: [bridge.subnet, bridge.subnetIpv6, cluster.activeRange(), ...findEngineNetworks()].filter(Boolean),
  });
  const options = { stateDir, dynamicPorts: [minDynamicPort, maxDynamicPort] } as const;
  return new NodeEgress(options, { machine, clock, log, openServices, localNetworks });
}
