// SPDX-License-Identifier: MPL-2.0
// The stored form of the service mesh CA.

import type { MeshTrust } from '@serai/api';

/** The key of the only row in the table of the service mesh CA. */
export const meshAuthorityKey = 'mesh';

/** The cluster state's record of the service mesh CA and its root certificates. Only the active root's key is kept. */
export interface MeshAuthorityRow {
  readonly Trust: MeshTrust;
  /** The active root's private key, encrypted with a root key of the keyring. */
  readonly SealedKey: string;
  /** Until when, in Unix milliseconds, certificates with an earlier and longer LeafTTL may be valid. */
  readonly LongerLeavesUntilMs: number;
  /** The roots that are known to have signed only for nodes, which report when they have renewed. */
  readonly NodeOnlyRootIDs?: readonly string[];
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}
