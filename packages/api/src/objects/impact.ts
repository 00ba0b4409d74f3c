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
  /** moves: to another node; waits: no other node takes it; ends; restarts */
  Fate: str,
  /** where it would fit now; '' for who may not read nodes */
  To: str,
  Why: str,
});
export interface ImpactAllocation extends Static<typeof ImpactAllocation> {}

/** A service that a drain, stop or restart would affect, with its remaining instances. */
export const ImpactService = struct('ImpactService', {
  Namespace: str,
  Name: str,
  /** instances that are registered, and those that none of this hits */
  Instances: int,
  Left: int,
});

/** The allocations and services that a drain, stop or restart would affect. */
export const Impact = struct('Impact', {
  Allocations: list(ImpactAllocation),
  Services: list(ImpactService),
  /** allocations of jobs that the caller may not read */
  Hidden: int,
});
export interface Impact extends Static<typeof Impact> {}
