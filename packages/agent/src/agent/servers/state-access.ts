// SPDX-License-Identifier: MPL-2.0
// Decides whether a server can reach its state without help from the others. After a long outage their certificates may
// have expired too, and each would wait for another.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readEtcdPeerCertificate } from '#pki';
import type { AgentOptions } from '../options.ts';

/**
 * Whether a starting server can open the cluster state store without first getting a TLS certificate from another
 * server.
 */
export function canReachStateAlone({ dataDir, state, server }: AgentOptions, nowMs: number): boolean {
  const pki = join(dataDir, 'server', 'pki');
  switch (state.kind) {
    case 'embedded':
      return true;
    case 'managed':
      return readEtcdPeerCertificate(pki, nowMs) !== undefined;
    case 'external': {
      // An external etcd does not use our certificates. The sealing key opens the CA stored there, which issues new ones.
      const wrapping = server?.keyring.wrapping;
      const opens = wrapping?.kind !== 'file' || existsSync(wrapping.path);
      return opens && existsSync(join(pki, 'certificate.pem'));
    }
  }
}
