// SPDX-License-Identifier: MPL-2.0
// The authenticated caller of a request. A caller without permissions has an ACL that denies everything.

import type { Acl } from '#acl';

/** How the caller of a request authenticated. */
export type CallerKind =
  /** no token was given, or the region has no ACLs */
  | 'anonymous'
  | 'token'
  /** A client agent that presented its node secret. */
  | 'node'
  /** A task that presented its workload identity. */
  | 'workload';

/** The authenticated caller of a request, with its permissions. */
export interface Caller {
  readonly kind: CallerKind;
  /** The token's accessor ID, the node ID, the allocation ID, or `anonymous`. */
  readonly id: string;
  /** Display name. */
  readonly name: string;
  readonly acl: Acl;
  /** Set for workloads only. */
  readonly namespace?: string;
  /** Set for workloads only. For a dispatched or periodic job, the parent's ID. */
  readonly jobId?: string;
  /** Policy names, including those granted through roles. */
  readonly policies?: readonly string[];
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
export const anonymousCaller = (acl: Acl): Caller => ({
  kind: 'anonymous',
  id: anonymousId,
  name: 'Anonymous Token',
  acl,
});
