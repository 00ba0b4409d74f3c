// SPDX-License-Identifier: MPL-2.0
import type { SharedVault } from '@serai/api';
import type { VaultClusterOptions } from './options.ts';

/** Maximum size in bytes of a Vault CA that servers pass on with each heartbeat. With a larger one, clients need their own block. */
const maxSharedCaBytes = 8 * 1024;

/** Returns the Vault clusters that clients can take from a server: those that it verifies, without its client certificate. */
export function sharedVaults(clusters: readonly VaultClusterOptions[]): SharedVault[] {
  return clusters.flatMap(({ name, jwtMount = '', server: { address, namespace, tls } }) =>
    tls.skipVerify || (tls.ca?.length ?? 0) > maxSharedCaBytes
      ? []
      : {
          Name: name,
          Address: address,
          Namespace: namespace,
          CA: tls.ca ?? '',
          ServerName: tls.serverName,
          JWTMount: jwtMount,
        },
  );
}
