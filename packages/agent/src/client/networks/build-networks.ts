// SPDX-License-Identifier: MPL-2.0
// Builds the client's allocation networking and its fingerprinters.

import type { Logger } from '#base';
import { namespaceManagerOf } from '#drivers';
import { AllocNetworks, NetworkDetector } from '#network';
import type { Fingerprinter } from '../fingerprint/fingerprinter.ts';
import type { ClientDependencies, ClientOptions } from '../options.ts';
import { NodeClusterNetwork, type NodeClusterNetworkDependencies } from './cluster-network.ts';
import { clusterFingerprinter, networkFingerprinters } from './fingerprinters.ts';
import { ChangeGate, HostChanges } from './host-changes.ts';
import { hostCheckFingerprinter } from './host-check.ts';
import { IncomingFeed } from './incoming-feed.ts';

/** A client's allocation networking, and the fingerprinters that advertise it. */
export interface ClientNetworks {
  /** Undefined if all tasks use the host network. */
  readonly networks: AllocNetworks | undefined;
  readonly cluster?: NodeClusterNetwork;
  readonly incoming?: IncomingFeed;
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
  return {
    networks,
    cluster,
    incoming,
    fingerprinters: [
      ...networkFingerprinters(new NetworkDetector(options, machine), { log }),
      clusterFingerprinter({ machine, isServer, conditions: () => cluster.conditions() }),
      hostCheckFingerprinter(
        { networks: options, ingress },
        { machine, firewall: networks.firewall, gate: new ChangeGate(changes, clock), dockerGateway },
      ),
    ],
  };
}
