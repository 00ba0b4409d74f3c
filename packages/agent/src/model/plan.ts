// SPDX-License-Identifier: MPL-2.0
// Plans that a scheduler proposes, and the plan applier's results.

import type {
  Allocation,
  Deployment,
  DeploymentStatusUpdate,
  Evaluation,
  Job,
  PlanAnnotations,
} from '@serai/api';

/**
 * The changes that one evaluation proposes, in maps keyed by node ID. Every allocation is complete: a changed one is
 * the snapshot's latest row with the changed fields. The plan applier sets CreateIndex, ModifyIndex and
 * AllocModifyIndex, and keeps what the client has since written to an existing allocation.
 */
export interface Plan {
  readonly evalId: string;
  readonly priority: number;
  /** Whether the plan must be applied completely or not at all. */
  readonly allAtOnce: boolean;
  /** job version the placements belong to; null when the job is gone */
  readonly job: Job | null;
  /** index of the snapshot the scheduler looked at */
  readonly snapshotIndex: number;
  /** allocations to stop or evict, and those marked lost */
  readonly nodeUpdate: ReadonlyMap<string, readonly Allocation[]>;
  /** new allocations and those updated in place */
  readonly nodeAllocation: ReadonlyMap<string, readonly Allocation[]>;
  /** evicted in favour of a placement of this plan */
  readonly nodePreemptions: ReadonlyMap<string, readonly Allocation[]>;
  /** created, or replaced by this newer version */
  readonly deployment: Deployment | null;
  readonly deploymentUpdates: readonly DeploymentStatusUpdate[];
  /**
   * Evaluations to create in the same commit: the allocations in nodeAllocation name them in FollowupEvalID
   * (delayed reschedules, timeouts of disconnected clients).
   */
  readonly followups: readonly Evaluation[];
  /** The intended changes per task group. Only set if the evaluation requests it (`job plan`). */
  readonly annotations: PlanAnnotations | null;
}

/** The part of a scheduler's plan of allocation changes that the leader accepted and committed. */
export interface PlanResult {
  readonly nodeUpdate: ReadonlyMap<string, readonly Allocation[]>;
  readonly nodeAllocation: ReadonlyMap<string, readonly Allocation[]>;
  readonly nodePreemptions: ReadonlyMap<string, readonly Allocation[]>;
  readonly deployment: Deployment | null;
  readonly deploymentUpdates: readonly DeploymentStatusUpdate[];
  /** If not 0, some nodes were rejected, and the scheduler must retry on a snapshot with at least this index. */
  readonly refreshIndex: number;
  readonly rejectedNodes: readonly string[];
  /** index at which the accepted part was committed */
  readonly allocIndex: number;
}

/** Whether committing a scheduler's plan would change nothing. */
export function isNoOpPlan(plan: Plan): boolean {
  return (
    plan.nodeUpdate.size === 0 &&
    plan.nodeAllocation.size === 0 &&
    plan.nodePreemptions.size === 0 &&
    plan.deployment === null &&
    plan.deploymentUpdates.length === 0 &&
    plan.followups.length === 0
  );
}
