// SPDX-License-Identifier: MPL-2.0
// Real Vault, Consul and Nomad binaries to run next to Serai, as installed by `scripts/test-programs.ts`.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { shippedDirectory } from './shipped.ts';

/** Returns the binary's path, or undefined if it can't be installed. Tests that need it are then skipped. */
export function peerProgram(
  name:
    | 'actionlint'
    | 'mysqld'
    | 'patroni'
    | 'vault'
    | 'consul'
    | 'nomad'
    | 'restic'
    | 'weed'
    | 'traefik'
    | 'oauth2-proxy'
    | 'docker-compose'
    | 'docker-buildx',
): string | undefined {
  const path =
    name === 'restic'
      ? join(shippedDirectory, 'restic/restic')
      : fileURLToPath(new URL(`../../../../../.cache/peers/${name}/bin/${name}`, import.meta.url));
  return existsSync(path) ? path : undefined;
}
