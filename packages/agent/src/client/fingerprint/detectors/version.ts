// SPDX-License-Identifier: MPL-2.0
// Fingerprints this client's own version, and the Nomad version that it is compatible with.

import { featureAttribute, forPreviousRelease } from '@serai/api';
import { bootIdAttribute, secretPluginAttribute } from '#model';
import { readBootId } from '#supervisor';
import type { Fingerprinter } from '../fingerprinter.ts';

/** The Nomad version that this client is compatible with. Jobs constrain on it as `attr.nomad.version`. */
export const nomadCompatVersion = '1.11.3';

/** Fingerprints the client's versions, advertised address and service discovery support. */
export const versionFingerprinter: Fingerprinter = {
  name: 'nomad',
  periodMs: 0,
  detect: async ({ options }) => ({
    attributes: {
      'nomad.version': nomadCompatVersion,
      'nomad.advertise.address': options.httpAddr,
      'unique.advertise.address': options.httpAddr,
      'nomad.service_discovery': String(options.nomadServiceDiscovery),
      // Nomad's servers place a job with a `secret` block only on nodes that report its provider, even a built-in one.
      [secretPluginAttribute('nomad')]: '1.0.0',
      [secretPluginAttribute('vault')]: '1.0.0',
      'serai.version': options.version,
      [bootIdAttribute]: readBootId(),
      ...forPreviousRelease.nodeAttributes,
      ...featureAttribute('taskCommands'),
      ...featureAttribute('anyTaskName'),
      ...featureAttribute('incomingRules'),
      ...featureAttribute('imageRecipes'),
      ...(!options.disableRemoteExec && featureAttribute('attach')),
    },
  }),
};
