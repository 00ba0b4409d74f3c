// SPDX-License-Identifier: MPL-2.0
// Builds the trust bundle that every agent receives.

import type { TrustBundle } from '@serai/api';
import {
  type CaRow,
  clusterMetadata,
  currentRevocations,
  type StateReader,
  trustedRoots,
  type WatchSet,
} from '#state';

/** Concatenates the roots' cross-signed certificates, which link older roots to the active one. */
export function crossSignedPems(roots: readonly CaRow[]): string {
  return roots.map(({ CrossSignedPEM }) => CrossSignedPEM).join('');
}

/** Builds the trust bundle: the trusted CAs, the active root and the current revocations. */
export function trustBundle(
  state: StateReader,
  options: { readonly leafLifetimeMs: number; readonly nowMs: number },
): TrustBundle {
  const roots = trustedRoots(state);
  const revoked = currentRevocations(state, options.nowMs);
  return {
    ClusterID: clusterMetadata(state)?.ClusterID ?? '',
    CAPEM: roots.map(({ CertificatePEM }) => CertificatePEM).join('') + crossSignedPems(roots),
    ActiveRootID: roots.find(({ State }) => State === 'active')?.ID ?? '',
    RevokedSerials: [...revoked.serials],
    RevokedHolders: [...revoked.holders],
    LeafTTL: options.leafLifetimeMs * 1e6,
  };
}

/** Returns the index of the last change to CAs or revocations. Issuing a certificate doesn't change it. */
export function trustIndex(state: StateReader, watch?: WatchSet): number {
  watch
    ?.table('pkiAuthorities')
    .index('pkiCertificates', 'revoked', 'yes')
    .index('pkiHolders', 'revoked', 'yes');
  let index = 1;
  const rows = [
    ...state.list('pkiAuthorities'),
    ...state.byIndex('pkiCertificates', 'revoked', 'yes'),
    ...state.byIndex('pkiHolders', 'revoked', 'yes'),
  ];
  for (const { ModifyIndex } of rows) index = Math.max(index, ModifyIndex);
  return index;
}
