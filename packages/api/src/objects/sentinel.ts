// SPDX-License-Identifier: MPL-2.0
// Policies in the Sentinel language: what must be true of a job before it is stored.

import { opt, type Static, str, struct, uint } from '../schema.ts';

/** A Sentinel policy, which a job must satisfy before it is stored. */
export const SentinelPolicy = struct('SentinelPolicy', {
  Name: str,
  Description: str,
  /** The operation that the policy applies to: `submit-job`. */
  Scope: str,
  /** `advisory`, `soft-mandatory` or `hard-mandatory` */
  EnforcementLevel: str,
  /** Serai extension: the namespace whose jobs the policy applies to, or empty for all. */
  Namespace: opt(str),
  /** The policy's source. Omitted from lists. */
  Policy: opt(str),
  Hash: str,
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface SentinelPolicy extends Static<typeof SentinelPolicy> {}
