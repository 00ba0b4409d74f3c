// SPDX-License-Identifier: MPL-2.0

import type { CoreContext } from '../core/context.ts';
import type { Keyring } from '../keyring/keyring.ts';
import type { VaultClusters } from '../vault/vault-clusters.ts';

/** Dependencies of the import of a Nomad cluster. */
export interface ImportContext extends CoreContext {
  readonly keyring: Keyring;
  readonly vaults: VaultClusters;
}
