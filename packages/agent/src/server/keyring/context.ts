// SPDX-License-Identifier: MPL-2.0

import type { VaultClusters } from '#vault';
import type { CoreContext } from '../core/context.ts';
import type { Keyring } from './keyring.ts';

/** Dependencies of the keyring endpoints and workload identities. */
export interface KeyringContext extends CoreContext {
  readonly keyring: Keyring;
  readonly vaults: VaultClusters;
}
