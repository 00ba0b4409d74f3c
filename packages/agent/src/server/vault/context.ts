// SPDX-License-Identifier: MPL-2.0

import type { VaultClusters } from '#vault';
import type { CoreContext } from '../core/context.ts';

/** Dependencies of the code that derives and revokes Vault tokens. */
export interface VaultContext extends CoreContext {
  readonly vaults: VaultClusters;
}
