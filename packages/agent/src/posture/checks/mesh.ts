// SPDX-License-Identifier: MPL-2.0
// Security checks of the service mesh.

import type { SecurityCheck } from '../check.ts';

/** The security checks of the service mesh. */
export const meshChecks: readonly SecurityCheck[] = [
  {
    id: 'mesh-bypass',
    severity: 'medium',
    title: 'Mesh services publish no port beside their sidecar',
    why: 'callers can reach the service there without mTLS or intentions',
    find: ({ meshBypasses = [] }) =>
      meshBypasses.map(({ job, namespace, service, label, byAddressMode }) => ({
        where: `job ${job} (${namespace}), service ${service}`,
        what: `its port "${label}" is reachable outside the mesh`,
        fix: byAddressMode
          ? 'remove address_mode = "alloc" from the service, and listen on 127.0.0.1'
          : 'remove the port from the network block, give the service its port as a number, and listen on 127.0.0.1',
      })),
  },
];
