// SPDX-License-Identifier: MPL-2.0
// Rows of the root keyring and of variables. Their secrets are encrypted or wrapped before they are stored.

import type { RootKeyMeta, VariableMetadata } from '@serai/api';

/** The public part of a signing key. */
interface PublicKeyRow {
  /** `kid` of its tokens */
  readonly id: string;
  readonly algorithm: 'EdDSA' | 'RS256';
  readonly jwk: object;
}

/** A stored root key: its metadata, its wrapped secret and its public keys. */
export interface RootKeyRow extends RootKeyMeta {
  /** sealing key → the root key, wrapped by it */
  readonly Wrapped: Readonly<Record<string, string>>;
  /** When the sealing key was last replaced, if ever, in Unix milliseconds. */
  readonly SealingKeyMs?: number;
  readonly PublicKeys: readonly PublicKeyRow[];
  /** Set if identities that it signed were stolen. Its public keys are then no longer published. */
  readonly Withdrawn?: true;
  /** Set if the key itself was stolen. It verifies nothing, and stays only so that the servers can log in to Vault. */
  readonly Rejected?: true;
  /** The index at which it replaced withdrawn keys, which makes running tasks get new identities. */
  readonly ReissueIndex?: number;
  /** The index at which an operator last revoked Vault tokens of running tasks, which makes tasks check theirs. */
  readonly RecheckIndex?: number;
  /** When another key became active, in Unix nanoseconds, or 0. */
  readonly RetiredTime: number;
}

/** A stored variable, with encrypted items. */
export interface VariableRow extends Omit<VariableMetadata, 'Lock'> {
  /** the items as JSON, sealed by a root key */
  readonly Sealed: string;
  /** null: not locked */
  readonly Lock: VariableLockRow | null;
  /** End of the lock delay after a lock expired, in Unix milliseconds. */
  readonly LockDelayUntil: number;
}

/** The lock on a stored variable. */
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
  /** The name of the `vault` configuration block. */
  readonly Cluster: string;
  /** The Vault namespace, or ''. */
  readonly Namespace: string;
  readonly AllocID: string;
  readonly NodeID: string;
  readonly Task: string;
  /** The token's TTL in milliseconds. */
  readonly TtlMs: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}
