// SPDX-License-Identifier: MPL-2.0
// Builds the stored object of an allocation. It is written out field by field because V8 then lays it out in one block,
// at two thirds of the size of a spread copy, and there may be a million.

import type { Allocation } from '@serai/api';

/** The index and time fields that each write sets on an allocation. */
type AllocStamps = Pick<
  Allocation,
  'CreateIndex' | 'ModifyIndex' | 'AllocModifyIndex' | 'CreateTime' | 'ModifyTime'
>;

/**
 * Builds the object that the cluster state stores for an allocation: a copy with new indexes and times, in a
 * memory-efficient layout.
 */
export function allocRow(from: Allocation, stamps: AllocStamps): Allocation {
  // Only imported ones and those of Compose services have these fields.
  if (from.SignedIdentities !== undefined || from.FirstAllocation !== undefined)
    return { ...from, ...stamps };
  return {
    ID: from.ID,
    Namespace: from.Namespace,
    EvalID: from.EvalID,
    Name: from.Name,
    NodeID: from.NodeID,
    NodeName: from.NodeName,
    JobID: from.JobID,
    Job: from.Job,
    TaskGroup: from.TaskGroup,
    Resources: from.Resources,
    SharedResources: from.SharedResources,
    TaskResources: from.TaskResources,
    AllocatedResources: from.AllocatedResources,
    Metrics: from.Metrics,
    DesiredStatus: from.DesiredStatus,
    DesiredDescription: from.DesiredDescription,
    DesiredTransition: from.DesiredTransition,
    ClientStatus: from.ClientStatus,
    ClientDescription: from.ClientDescription,
    TaskStates: from.TaskStates,
    AllocStates: from.AllocStates,
    PreviousAllocation: from.PreviousAllocation,
    NextAllocation: from.NextAllocation,
    DeploymentID: from.DeploymentID,
    DeploymentStatus: from.DeploymentStatus,
    RescheduleTracker: from.RescheduleTracker,
    NetworkStatus: from.NetworkStatus,
    FollowupEvalID: from.FollowupEvalID,
    PreemptedAllocations: from.PreemptedAllocations,
    PreemptedByAllocation: from.PreemptedByAllocation,
    SigningKeyID: from.SigningKeyID,
    CreateIndex: stamps.CreateIndex,
    ModifyIndex: stamps.ModifyIndex,
    AllocModifyIndex: stamps.AllocModifyIndex,
    CreateTime: stamps.CreateTime,
    ModifyTime: stamps.ModifyTime,
  } satisfies Required<Omit<Allocation, 'SignedIdentities' | 'FirstAllocation'>>;
}
