// SPDX-License-Identifier: MPL-2.0
// ACL rows whose stored form differs from the API's. Secrets are stored as hashes.

import type { ACLToken } from '@serai/api';

/** Records where a credential came from. */
export interface Issued {
  /** The accessor IDs of the tokens through which it was created, and their users as `user:<name>`, oldest first. */
  readonly Issuers?: readonly string[];
}

/** A stored ACL token, with a hash in place of its secret. */
export interface AclTokenRow extends Omit<ACLToken, 'SecretID'>, Issued {
  /** For a token from a login: its auth method, the binding rules that matched, and the names of the user. */
  readonly Login?: {
    readonly Method: string;
    readonly Rules: readonly string[];
    readonly Users: readonly string[];
  };
  /** hex SHA-256 of the secret ID, which is a random UUID */
  readonly SecretHash: string;
  /** the secret ID, sealed by a root key: only where `acl.token_secrets_readable` was on when the token was made */
  readonly SealedSecret?: string;
  /** the secret ID, encrypted with a key that only the secret of the creating token gives: for clients that read it back */
  readonly CreatorSecret?: string;
  /** `CreatorSecret` as it was before the creating token's last rotation, whose old secret reads it during the overlap. */
  readonly FormerCreatorSecret?: string;
  /** The secrets from before a rotation and those of unfinished rotations, oldest first. */
  readonly OtherSecrets?: readonly OtherTokenSecret[];
  /** Set if the token's invited context rotates it whenever it renews its certificate. */
  readonly RotatesOnRenewal?: true;
  /** For a machine token: the ID of its server. */
  readonly ServerID?: string;
}

/** A secret that works beside a token's current one. */
export interface OtherTokenSecret {
  readonly SecretHash: string;
  /** Unix milliseconds. Undefined for a new secret, which its owner may have stored, until a rotation finishes. */
  readonly ExpiresMs?: number;
  /** The secret that replaced it, encrypted with this one, for a context that did not receive the response. */
  readonly SealedSuccessor?: string;
}

/** A stored one-time token, which can be exchanged once for an ACL token. */
export interface OneTimeTokenRow {
  /** hex SHA-256 of the one-time secret ID */
  readonly SecretHash: string;
  readonly AccessorID: string;
  /** the token's secret ID, encrypted with a key that only the one-time secret gives */
  readonly SealedSecret: string;
  readonly ExpiresAt: string;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

/** A signed-in web UI session. */
export interface SessionRow {
  readonly ID: string;
  /** hex SHA-256 of the secret that its cookie holds */
  readonly SecretHash: string;
  readonly AccessorID: string;
  /** the token's secret ID, encrypted with a key that only the session's secret gives */
  readonly SealedSecret: string;
  /** The hash of that secret, with which the session ends. Absent in older rows. */
  readonly TokenHash?: string;
  readonly Created: string;
  readonly Expires: string;
  readonly Address: string;
  readonly Browser: string;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

/** The stored record that the ACL system was bootstrapped, which prevents a second bootstrap until it is reset. */
export interface AclBootstrap {
  /** The index of the latest bootstrap. Writing it to the reset file allows another. */
  readonly ResetIndex: number;
  /** Set while the first bootstrap is left to a server's machine token. */
  readonly IsReserved?: true;
  /** Set for good in such a cluster. None of its bootstrap tokens was written to a server's disk. */
  readonly WasReserved?: true;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

/** The record that something was deleted, which outlives a restore. */
export interface DeletionRow {
  /** The kind of object, or `secret` for a token of either API. */
  readonly Kind: string;
  /** The object's name, or the hash of the secret. */
  readonly Name: string;
  /** For a namespace or user: whether workload identities were withdrawn as part of the deletion. */
  readonly Withdrawn?: boolean;
  /** For a user: the namespaces whose tasks' credentials the person could copy, until those are replaced. */
  readonly Exposed?: readonly string[];
  /** For a user: the secrets that the person could read, as they were listed. */
  readonly Secrets?: readonly string[];
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}
