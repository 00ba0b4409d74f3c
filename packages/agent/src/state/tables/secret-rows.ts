// SPDX-License-Identifier: MPL-2.0
// Rows of the root keyring and of variables. Their secrets are encrypted or wrapped before they are stored.

import type { RootKeyMeta, VariableMetadata } from '@serai/api';

/** The public part of a signing key. */
export interface PublicKeyRow {
  /** `kid` of its tokens */
  readonly id: string;
  readonly algorithm: 'EdDSA' | 'RS256';
  readonly jwk: object;
}

export interface RootKeyRow extends RootKeyMeta {
  /** sealing key → the root key, wrapped by it */
  readonly Wrapped: Readonly<Record<string, string>>;
  readonly PublicKeys: readonly PublicKeyRow[];
  /** Unix nanoseconds since when another key is the active one; 0: it is active */
  readonly RetiredTime: number;
}

export interface VariableRow extends Omit<VariableMetadata, 'Lock'> {
  /** the items as JSON, sealed by a root key */
  readonly Sealed: string;
  /** null: not locked */
  readonly Lock: VariableLockRow | null;
  /** Unix milliseconds until which nobody may lock it again: the lock of before was lost, not released */
  readonly LockDelayUntil: number;
}

export interface VariableLockRow {
  readonly ID: string;
  /** nanoseconds */
  readonly TTL: number;
  /** nanoseconds */
  readonly LockDelay: number;
}

/**
 * A Vault token that the servers created for a task. Only its accessor is stored, which can revoke the token but not
 * authenticate with it.
 */
export interface VaultAccessorRow {
  readonly Accessor: string;
  /** which vault: the name of its block in the configuration */
  readonly Cluster: string;
  /** of the vault; '' : none */
  readonly Namespace: string;
  readonly AllocID: string;
  readonly NodeID: string;
  readonly Task: string;
  /** milliseconds after which the token runs out by itself when nobody renews it */
  readonly TtlMs: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}
