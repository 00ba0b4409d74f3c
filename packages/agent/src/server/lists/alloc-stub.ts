// SPDX-License-Identifier: MPL-2.0
// Allocation list stubs.

import type { Allocation, AllocListStub } from '@serai/api';

/** Which optional fields an allocation list stub includes. */
export interface AllocStubFields {
  readonly resources: boolean;
  readonly taskStates: boolean;
}

/** The optional fields that allocation lists include by default. */
const usualFields: AllocStubFields = { resources: false, taskStates: true };

/** Converts an allocation to the summary that list endpoints return. */
export function allocListStub(alloc: Allocation, fields: AllocStubFields = usualFields): AllocListStub {
  return {
    ID: alloc.ID,
    EvalID: alloc.EvalID,
    Name: alloc.Name,
    Namespace: alloc.Namespace,
    NodeID: alloc.NodeID,
    NodeName: alloc.NodeName,
    JobID: alloc.JobID,
    JobType: alloc.Job?.Type ?? '',
    JobVersion: alloc.Job?.Version ?? 0,
    TaskGroup: alloc.TaskGroup,
    ...(fields.resources ? { AllocatedResources: alloc.AllocatedResources } : {}),
    DesiredStatus: alloc.DesiredStatus,
    DesiredDescription: alloc.DesiredDescription,
    ClientStatus: alloc.ClientStatus,
    ClientDescription: alloc.ClientDescription,
    DesiredTransition: alloc.DesiredTransition,
    TaskStates: fields.taskStates ? alloc.TaskStates : null,
    DeploymentStatus: alloc.DeploymentStatus,
    FollowupEvalID: alloc.FollowupEvalID,
    NextAllocation: alloc.NextAllocation,
    RescheduleTracker: alloc.RescheduleTracker,
    PreemptedAllocations: alloc.PreemptedAllocations,
    PreemptedByAllocation: alloc.PreemptedByAllocation,
    CreateIndex: alloc.CreateIndex,
    ModifyIndex: alloc.ModifyIndex,
    CreateTime: alloc.CreateTime,
    ModifyTime: alloc.ModifyTime,
    ...(alloc.FirstAllocation && { FirstAllocation: alloc.FirstAllocation }),
  };
}
