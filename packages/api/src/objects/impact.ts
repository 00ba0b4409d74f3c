// SPDX-License-Identifier: MPL-2.0
// A preview of what a drain, stop or restart would affect. Not in Nomad.

import { int, list, type Static, str, struct } from '../schema.ts';

/** An allocation that a drain, stop or restart would affect, and what would happen to it. */
export const ImpactAllocation = struct('ImpactAllocation', {
  ID: str,
  Namespace: str,
  JobID: str,
  Group: str,
  NodeID: str,
  NodeName: str,
  /** `moves` (to another node), `waits` (no other node fits), `ends` or `restarts`. */
  Fate: str,
  /** The node where it would fit now, or '' if the caller may not read nodes. */
  To: str,
  Why: str,
});
/** An allocation that a drain, stop or restart would affect, and what would happen to it. */
export interface ImpactAllocation extends Static<typeof ImpactAllocation> {}

/** A service that a drain, stop or restart would affect, with its remaining instances. */
export const ImpactService = struct('ImpactService', {
  Namespace: str,
  Name: str,
  /** The numbers of registered instances and of unaffected instances. */
  Instances: int,
  Left: int,
});

/** The allocations and services that a drain, stop or restart would affect. */
export const Impact = struct('Impact', {
  Allocations: list(ImpactAllocation),
  Services: list(ImpactService),
  /** The number of allocations of jobs that the caller may not read. */
  Hidden: int,
});
/** The allocations and services that a drain, stop or restart would affect. */
export interface Impact extends Static<typeof Impact> {}
