// SPDX-License-Identifier: MPL-2.0

import type { VaultClusters } from '#vault';
import type { CoreContext } from '../core/context.ts';
import type { Keyring } from '../keyring/keyring.ts';

/** The server's services and settings that the job RPC endpoints use. */
export interface JobContext extends CoreContext {
  readonly keyring: Keyring;
  readonly vaults: VaultClusters;
}
