// SPDX-License-Identifier: MPL-2.0
// Who calls, and what they may do. There is always an Acl: who has no rights has one that refuses everything.

import type { Acl } from '#acl';

export type CallerKind =
  /** no token was given, or the region has no ACLs */
  | 'anonymous'
  | 'token'
  /** a client agent that shows the secret of its node */
  | 'node'
  /** a task that shows its signed identity */
  | 'workload';

export interface Caller {
  readonly kind: CallerKind;
  /** accessor of the token, id of the node or of the allocation; `anonymous` for nobody in particular */
  readonly id: string;
  /** for people */
  readonly name: string;
  readonly acl: Acl;
  /** of a task */
  readonly namespace?: string;
  /** names of its policies, those of its roles included */
  readonly policies?: readonly string[];
  /** names */
  readonly roles?: readonly string[];
  /** counts in all regions */
  readonly global?: boolean;
  /** Unix milliseconds from which on it is nobody any more; undefined: never */
  readonly expiresMs?: number | undefined;
}

export const anonymousId = 'anonymous';

export const nobody = (acl: Acl): Caller => ({
  kind: 'anonymous',
  id: anonymousId,
  name: 'Anonymous Token',
  acl,
});
