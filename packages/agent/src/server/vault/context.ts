// SPDX-License-Identifier: MPL-2.0

import type { VaultClusters } from '#vault';
import type { CoreContext } from '../core/context.ts';

/** The server's services and settings that are needed to derive Vault tokens for tasks and to revoke them. */
export interface VaultContext extends CoreContext {
  readonly vaults: VaultClusters;
}
