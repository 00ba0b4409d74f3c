// SPDX-License-Identifier: MPL-2.0
// The age and rotation of a region's credentials. Not in Nomad.

import { int, ptr, type Static, str, struct, time } from '../schema.ts';

/** The credentials of one kind. */
export const CredentialSummary = struct('CredentialSummary', {
  /** Such as `Root CA` or `Gossip key`. */
  Kind: str,
  Count: int,
  /** When the oldest was created or last rotated. Null if that was not recorded. */
  Oldest: ptr(time),
  /** When the next automatic rotation is due. Null if they rotate only on request. */
  NextRotation: ptr(time),
  /** The command that rotates them, or the oldest. */
  Command: str,
});
/** The age of the credentials of one kind, and how they are rotated. */
export interface CredentialSummary extends Static<typeof CredentialSummary> {}
