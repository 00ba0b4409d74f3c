// SPDX-License-Identifier: MPL-2.0
// Rows of the built-in CA. Private keys are encrypted before they are stored.

import type { JoinTokenStub, PkiAuthority, PkiCertificate } from '@serai/api';
import type { Issued } from './acl-rows.ts';

/** The single row that holds the cluster's unique ID. */
export interface ClusterMetadata {
  readonly ClusterID: string;
  /** Unix nanoseconds */
  readonly CreateTime: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

/**
 * The cluster state's record of a root or signing certificate of the built-in CA. State: `pending` (a key that waits
 * for its certificate) → `active` → `trusted` → `retired`. Retired and foreign ones have no key.
 */
export interface CaRow extends PkiAuthority {
  /** The ID of its root, or its own ID for a root. */
  readonly RootID: string;
  /** The encrypted private key, or '' if the cluster doesn't have it. */
  readonly SealedKey: string;
  readonly Created: string;
  /** The external signer that renews this CA, if any. */
  readonly SignedBy?: string;
}

/** The stored record of an issued leaf certificate. */
export interface PkiCertificateRow extends PkiCertificate {}

/**
 * An identity that holds certificates of the built-in CA. The row outlives them, so that a machine that was offline can
 * rejoin.
 */
export interface CertSubjectRow extends Issued {
  /** `<role>/<holder>` */
  readonly ID: string;
  readonly Role: string;
  readonly Holder: string;
  readonly Region: string;
  /** The most recently certified key, or '' if that key is no longer trusted. */
  readonly KeyID: string;
  /** of the certificate issued last */
  readonly Serial: string;
  readonly RootID: string;
  readonly NotAfter: string;
  readonly NodeName: string;
  readonly NodePool: string;
  /** Its subject alternative names, in addition to the role name. */
  readonly DNSNames: readonly string[];
  readonly IPAddresses: readonly string[];
  readonly Joined: string;
  /** zero time: not revoked */
  readonly Revoked: string;
  readonly RevokedReason: string;
  /** Set once the machine is reported as stolen. */
  readonly Theft?: Theft;
  /** Whether this server has announced the reset of its machine. */
  readonly IsResetting?: boolean;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

/** What a stolen machine held when it was reported, and the steps that remain to replace that. */
export interface Theft {
  readonly Name: string;
  /** Its node, or '' for a server without a client. */
  readonly NodeID: string;
  readonly Steps: readonly string[];
  readonly Done?: readonly string[];
  /** Why every step is taken. */
  readonly MissingHistory?: string;
  /** The jobs that used Vault on it, as `<namespace>/<job>`, or `*`. */
  readonly VaultJobs: readonly string[];
  /** What the operator has to replace or do. */
  readonly Remaining: readonly string[];
}

/**
 * The cluster state's record of a join token, which a new machine exchanges for its first TLS certificate. Only a hash
 * of the secret is stored.
 */
export interface JoinTokenRow extends JoinTokenStub {
  /** The hash of its secret. The secret itself is never stored. */
  readonly Hash: string;
}
