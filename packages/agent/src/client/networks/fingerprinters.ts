// SPDX-License-Identifier: MPL-2.0
// Fingerprints the network modes that groups can use on this node: the cluster network, the bridge, and the operator's CNI networks.

import {
  bridgeProblemAttribute,
  clusterNetworkProblemAttribute,
  conditionAttributes,
  featureAttribute,
  make,
  NetworkResource,
  type NodeCondition,
  NodeNetworkResource,
} from '@serai/api';
import type { Logger } from '#base';
import { placeOf, placesOf, publicAddressesAttribute } from '#model';
import { clusterHostProblems, type NetworkDetector, type NetworkHost } from '#network';
import type { Fingerprint, Fingerprinter } from '../fingerprint/fingerprinter.ts';
import type { EgressFeed } from './egress-feed.ts';

/** Interval in milliseconds between fingerprints. Plugins are often installed while the agent runs. */
const networksPeriodMs = 15_000;

/** Returns the fingerprinters for bridge and CNI networks. */
export function networkFingerprinters(
  detector: NetworkDetector,
  { log }: { readonly log: Logger },
): readonly Fingerprinter[] {
  const logged = new Set<string>();
  const bridge: Fingerprinter = {
    name: 'bridge',
    periodMs: networksPeriodMs,
    detect: async ({ options }) => {
      const { bridgeProblem } = await detector.detect();
      if (bridgeProblem !== '') return { attributes: { [bridgeProblemAttribute]: bridgeProblem } };
      const { name, hairpinMode } = options.networks.bridge;
      return {
        attributes: { 'nomad.bridge.hairpin_mode': String(hairpinMode) },
        ...offer('bridge', name),
      };
    },
  };
  const cni: Fingerprinter = {
    name: 'cni',
    periodMs: networksPeriodMs,
    detect: async () => {
      const { cniNetworks, problems } = await detector.detect();
      const versions = await detector.versions();
      for (const problem of problems.filter((each) => !logged.has(each)))
        log.warn('skipping an invalid CNI network', { problem });
      for (const problem of problems) logged.add(problem);
      const offers = cniNetworks.map((name) => offer(`cni/${name}`, ''));
      return {
        attributes: Object.fromEntries(
          Object.entries(versions).map(([name, version]) => [`plugins.cni.version.${name}`, version]),
        ),
        networks: offers.flatMap(({ networks }) => networks),
        nodeNetworks: offers.flatMap(({ nodeNetworks }) => nodeNetworks),
      };
    },
  };
  return [bridge, cni];
}

/** Returns the fingerprinter for the cluster network. A server's node may be the only one, so it needs no WireGuard. */
export function clusterFingerprinter(of: {
  readonly machine: NetworkHost;
  readonly isServer: boolean;
  readonly conditions: () => readonly NodeCondition[];
}): Fingerprinter {
  return {
    name: 'cluster_network',
    periodMs: networksPeriodMs,
    detect: async () => {
      const { local, tunnel } = await clusterHostProblems(of.machine);
      const problem = local || (of.isServer ? '' : tunnel);
      if (problem !== '') return { attributes: { [clusterNetworkProblemAttribute]: problem } };
      return { attributes: conditionAttributes(of.conditions()), ...offer('cluster', '') };
    },
  };
}

/** Returns the fingerprinter that shows for which tasks the node enforces outbound rules, and its addresses for those of others. */
export function egressFingerprinter(outbound: EgressFeed): Fingerprinter {
  return {
    name: 'egress_rules',
    periodMs: networksPeriodMs,
    detect: async ({ host }) => {
      const { rules, cgroups } = await outbound.support();
      const publics = host
        .addresses()
        .flatMap(({ address }) => (placeOf(placesOf([], []), address) === 'internet' ? address : []));
      const attributes = {
        ...(publics.length > 0 && { [publicAddressesAttribute]: publics.join() }),
        ...(rules && featureAttribute('egressRules')),
        ...(rules && (await outbound.egress.attributes())),
        ...(cgroups && featureAttribute('hostEgressRules')),
        ...conditionAttributes(outbound.egress.conditions()),
      };
      return { attributes };
    },
  };
}

function offer(mode: string, device: string): Required<Pick<Fingerprint, 'networks' | 'nodeNetworks'>> {
  return {
    networks: [make(NetworkResource, { Mode: mode })],
    nodeNetworks: [make(NodeNetworkResource, { Mode: mode, Device: device })],
  };
}
