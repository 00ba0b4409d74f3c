// SPDX-License-Identifier: MPL-2.0

import type { VaultClusters } from '#vault';
import type { CoreContext } from '../core/context.ts';

/** Dependencies of the job endpoints. */
export interface JobContext extends CoreContext {
  readonly vaults: VaultClusters;
}
