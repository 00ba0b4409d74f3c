// SPDX-License-Identifier: MPL-2.0

import type { CoreContext } from '../core/context.ts';
import type { VaultClusters } from '../vault/vault-clusters.ts';

/** Dependencies of the job endpoints. */
export interface JobContext extends CoreContext {
  readonly vaults: VaultClusters;
}
