// SPDX-License-Identifier: MPL-2.0
// The networks that groups can have here: the bridge, and those that the operator has described for CNI plugins.

import { bridgeProblemAttribute, make, NetworkResource, NodeNetworkResource } from '@serai/api';
import type { Logger } from '#base';
import type { NetworkDetector } from '#network';
import type { Fingerprint, Fingerprinter } from '../fingerprint/fingerprinter.ts';

/** Plugins are often installed after the agent: so soon it sees them. */
const networksPeriodMs = 15_000;

export function networkFingerprinters(
  detector: NetworkDetector,
  { log, restoreFirewall }: { readonly log: Logger; readonly restoreFirewall: () => Promise<void> },
): readonly Fingerprinter[] {
  const told = new Set<string>();
  let isFirst = true;
  const bridge: Fingerprinter = {
    name: 'bridge',
    periodMs: networksPeriodMs,
    detect: async ({ options }) => {
      const { bridgeProblem } = await detector.detect();
      await restoreFirewall().catch((error: unknown) =>
        log.error('the rules of the bridge could not be looked at', { error }),
      );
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
      // a start doesn't wait for a dozen programs
      const versions = isFirst ? {} : await detector.versions();
      isFirst = false;
      for (const problem of problems.filter((each) => !told.has(each)))
        log.warn('a CNI network can not be used', { problem });
      for (const problem of problems) told.add(problem);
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

function offer(mode: string, device: string): Required<Pick<Fingerprint, 'networks' | 'nodeNetworks'>> {
  return {
    networks: [make(NetworkResource, { Mode: mode })],
    nodeNetworks: [make(NodeNetworkResource, { Mode: mode, Device: device })],
  };
}
