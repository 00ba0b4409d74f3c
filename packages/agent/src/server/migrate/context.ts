// SPDX-License-Identifier: MPL-2.0

import type { VaultClusters } from '#vault';
import type { CoreContext } from '../core/context.ts';
import type { Keyring } from '../keyring/keyring.ts';

/** Dependencies of the import of a Nomad cluster. */
export interface ImportContext extends CoreContext {
  readonly keyring: Keyring;
  readonly vaults: VaultClusters;
}
