// SPDX-License-Identifier: MPL-2.0
// Rows of the catalog's ACL system. Secrets are stored as hashes.

import type {
  CatalogAuthMethod,
  CatalogBindingRule,
  CatalogPolicy,
  CatalogRole,
  CatalogToken,
} from '@serai/api';
import type { Issued } from './acl-rows.ts';

/**
 * The cluster state's record of an ACL token for Serai's built-in Consul-compatible API, as opposed to a Nomad ACL
 * token. It holds a hash of the secret, and an encrypted copy only if `acl.token_secrets_readable` was on when it was
 * created.
 */
export interface CatalogTokenRow extends Omit<CatalogToken, 'SecretID'>, Issued {
  /** hex SHA-256 of the secret ID */
  readonly SecretHash: string;
  /** the secret ID, sealed by a root key: only where `acl.token_secrets_readable` was on when the token was made */
  readonly SealedSecret?: string;
}

/** The types of the Consul ACL objects other than tokens (such as policies, roles and auth methods), keyed by kind. */
export interface CatalogGrants {
  readonly policy: CatalogPolicy;
  readonly role: CatalogRole;
  readonly 'auth-method': CatalogAuthMethod;
  readonly 'binding-rule': CatalogBindingRule;
  /** The index of the ACL bootstrap. Anyone who knows it and can write the data directory can bootstrap again. */
  readonly bootstrap: {
    readonly ResetIndex: number;
    /** True if the region's management token or the configuration requested it. Absent if anyone could have. */
    readonly Authorized?: boolean;
  };
}
/** The kind of a stored Consul ACL object, such as `policy` or `role`. */
export type CatalogGrantKind = keyof CatalogGrants;

/**
 * The stored row of a Consul ACL policy, role, auth method or binding rule, or of the record that Consul ACLs were
 * bootstrapped.
 */
export interface CatalogGrantRow<K extends CatalogGrantKind = CatalogGrantKind> {
  readonly Kind: K;
  /** that of the object; of an auth method its name */
  readonly ID: string;
  /** '' : it has none beside its ID */
  readonly Name: string;
  readonly Value: CatalogGrants[K];
}
