// SPDX-License-Identifier: MPL-2.0
// Rows of the built-in CA. Private keys are encrypted before they are stored.

import type { JoinTokenStub, PkiAuthority, PkiCertificate } from '@serai/api';

/** The single row that holds the cluster's unique ID. */
export interface ClusterMetadata {
  readonly ClusterID: string;
  /** Unix nanoseconds */
  readonly CreateTime: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

/**
 * A CA of the region. State: `pending` (a key that waits for its certificate) → `active` → `trusted` → `retired`.
 * Retired and foreign ones have no key.
 */
export interface PkiAuthorityRow extends PkiAuthority {
  /** root that it chains to; a root's own id */
  readonly RootID: string;
  /** AES-256-GCM under the sealing key, which is no part of the state; '': the key is not here */
  readonly SealedKey: string;
  readonly Created: string;
  /** who signs it anew in time; missing: the root's key is here, or an operator does it */
  readonly SignedBy?: string;
}

export interface PkiCertificateRow extends PkiCertificate {}

/**
 * An identity that holds certificates of the built-in CA. The row outlives them, so that a machine that was offline can
 * rejoin.
 */
export interface PkiHolder {
  /** `<role>/<holder>` */
  readonly ID: string;
  readonly Role: string;
  readonly Holder: string;
  readonly Region: string;
  /** of the key certified last; '': that key is not trusted any more */
  readonly KeyID: string;
  /** of the certificate issued last */
  readonly Serial: string;
  readonly RootID: string;
  readonly NotAfter: string;
  readonly NodeName: string;
  readonly NodePool: string;
  /** what its certificates say beside the role name */
  readonly DNSNames: readonly string[];
  readonly IPAddresses: readonly string[];
  readonly Joined: string;
  /** zero time: not revoked */
  readonly Revoked: string;
  readonly RevokedReason: string;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface JoinTokenRow extends JoinTokenStub {
  /** of the secret, which is stored nowhere */
  readonly Hash: string;
}
