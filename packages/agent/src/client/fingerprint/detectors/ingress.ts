// SPDX-License-Identifier: MPL-2.0

import type { Fingerprinter } from '../fingerprinter.ts';

/**
 * Sets the node attribute `serai.ingress` if the client runs Serai's built-in ingress, the proxy for inbound HTTP and
 * HTTPS traffic to services.
 */
export const ingressFingerprinter: Fingerprinter = {
  name: 'ingress',
  periodMs: 0,
  detect: async ({ options: { ingress } }) =>
    ingress
      ? {
          attributes: {
            'serai.ingress': 'true',
            'serai.ingress.ports': `${ingress.httpPort},${ingress.httpsPort}`,
          },
        }
      : {},
};
