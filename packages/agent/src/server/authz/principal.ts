// SPDX-License-Identifier: MPL-2.0
// The principal of a request on any port: who makes it, and with which permissions. One without permissions has an ACL that denies everything.

import type { Acl, WorkloadClaims } from '#acl';
import type { CallerReference } from '#state';

/** How the caller of a request authenticated. */
export type PrincipalKind =
  /** no token was given, or the region has no ACLs */
  | 'anonymous'
  /** An ACL token of the region. */
  | 'token'
  /** A Consul-style token. In the main API it has the permissions of an anonymous caller. */
  | 'catalog-token'
  /** A client agent that presented its node secret. */
  | 'node'
  /** A task that presented its workload identity. */
  | 'workload';

/**
 * The authenticated caller of a request, such as an ACL token, a node or a task, with its Nomad-style ACL permissions.
 * Its permissions in the Consul-compatible catalog are derived separately, by `CatalogTokenResolver.ofPrincipal`.
 */
export interface Principal {
  readonly kind: PrincipalKind;
  /** The token's accessor ID, the node ID, the allocation ID, or `anonymous`. */
  readonly id: string;
  /** Display name. */
  readonly name: string;
  readonly acl: Acl;
  /** Set for workloads only. */
  readonly namespace?: string;
  /** Set for workloads only. For a dispatched or periodic job, the parent's ID. */
  readonly jobId?: string;
  /** Set for workloads only. */
  readonly claims?: Required<WorkloadClaims>;
  /** Policy names, including those granted through roles or attached to a workload's job. */
  readonly policies?: readonly string[];
  /** Set for Consul-style tokens only: whether one has the policy `global-management`. */
  readonly managesCatalog?: boolean;
  /** Set for tokens only: the names of the person who has it. */
  readonly users?: readonly string[];
  /** Role names. */
  readonly roles?: readonly string[];
  /** Whether the token is valid in all regions. */
  readonly global?: boolean;
  /** Expiration in Unix milliseconds, if any. */
  readonly expiresMs?: number | undefined;
}

/** The ID of API callers without an ACL token, and the name of the ACL policy that applies to them. */
export const anonymousId = 'anonymous';

/** Creates the caller for requests without a token. */
export const anonymousCaller = (acl: Acl): Principal => ({
  kind: 'anonymous',
  id: anonymousId,
  name: 'Anonymous Token',
  acl,
});

/** Returns the form in which a caller is stored. Only tokens and tasks keep their permissions in it. */
export function referenceTo({ kind, id, claims }: Principal): CallerReference {
  if (claims) return { Kind: 'workload', ID: id, Claims: claims };
  return kind === 'token' ? { Kind: 'token', ID: id } : { Kind: 'anonymous' };
}
