// SPDX-License-Identifier: MPL-2.0
// Builds the allocations in a plan: new ones, and changed copies of existing ones.

import {
  type AllocatedResources,
  type Allocation,
  type AllocDeploymentStatus,
  type AllocMetric,
  type AllocState,
  allocStateField,
  type Job,
  type RescheduleTracker,
  zeroTime,
} from '@serai/api';
import { clientStatus, desiredStatus, noTransition } from '#model';

/** The `DeploymentStatus` that the scheduler gives a new canary allocation, whose health is not known yet. */
export const newCanary: AllocDeploymentStatus = {
  Healthy: null,
  Timestamp: zeroTime,
  Canary: true,
  ModifyIndex: 0,
};

/** The values from which the scheduler creates an allocation. */
export interface NewAllocation {
  readonly id: string;
  readonly evalId: string;
  readonly job: Job;
  readonly name: string;
  readonly group: string;
  readonly node: { readonly ID: string; readonly Name: string };
  readonly resources: AllocatedResources;
  readonly metrics: AllocMetric;
  readonly nowNs: number;
  readonly previousId?: string | undefined;
  readonly deploymentId?: string | undefined;
  readonly deploymentStatus?: AllocDeploymentStatus | null | undefined;
  readonly rescheduleTracker?: RescheduleTracker | null | undefined;
}

/** Creates a pending allocation with the desired status `run`. */
export function newAllocation(from: NewAllocation): Allocation {
  return {
    ID: from.id,
    Namespace: from.job.Namespace,
    EvalID: from.evalId,
    Name: from.name,
    NodeID: from.node.ID,
    NodeName: from.node.Name,
    JobID: from.job.ID,
    Job: from.job,
    TaskGroup: from.group,
    Resources: null,
    SharedResources: null,
    TaskResources: null,
    AllocatedResources: from.resources,
    Metrics: from.metrics,
    DesiredStatus: desiredStatus.run,
    DesiredDescription: '',
    DesiredTransition: noTransition,
    ClientStatus: clientStatus.pending,
    ClientDescription: '',
    TaskStates: null,
    AllocStates: null,
    PreviousAllocation: from.previousId ?? '',
    NextAllocation: '',
    DeploymentID: from.deploymentId ?? '',
    DeploymentStatus: from.deploymentStatus ?? null,
    RescheduleTracker: from.rescheduleTracker ?? null,
    NetworkStatus: null,
    FollowupEvalID: '',
    PreemptedAllocations: null,
    PreemptedByAllocation: '',
    SigningKeyID: '',
    CreateIndex: 0,
    ModifyIndex: 0,
    AllocModifyIndex: 0,
    CreateTime: from.nowNs,
    ModifyTime: from.nowNs,
  };
}

/**
 * The description, client status, follow-up evaluation and time to record on an allocation that a scheduler plan stops.
 */
export interface StopOptions {
  readonly description: string;
  /** A client status that the server sets: `lost` or `unknown`. */
  readonly clientStatus?: string | undefined;
  readonly followupEvalId?: string | undefined;
  readonly nowNs: number;
}

/** Returns a copy of an allocation with the desired status `stop`. */
export function stoppedAllocation(alloc: Allocation, options: StopOptions): Allocation {
  const stopped: Allocation = {
    ...alloc,
    DesiredStatus: desiredStatus.stop,
    DesiredDescription: options.description,
    FollowupEvalID: options.followupEvalId ?? alloc.FollowupEvalID,
    ModifyTime: options.nowNs,
  };
  return options.clientStatus === undefined
    ? stopped
    : withClientStatus(stopped, options.clientStatus, options.nowNs);
}

/** Returns a copy of an allocation marked as evicted in favor of a higher-priority one. */
export function preemptedAllocation(
  alloc: Allocation,
  options: { readonly byId: string; readonly nowNs: number },
): Allocation {
  return {
    ...alloc,
    DesiredStatus: desiredStatus.evict,
    DesiredDescription: `Preempted by alloc ID ${options.byId}`,
    PreemptedByAllocation: options.byId,
    ModifyTime: options.nowNs,
  };
}

/** Returns a copy of an allocation with a new client status, and records the time of the change. */
export function withClientStatus(alloc: Allocation, status: string, nowNs: number): Allocation {
  const state: AllocState = { Field: allocStateField.clientStatus, Value: status, Time: isoOfNs(nowNs) };
  return { ...alloc, ClientStatus: status, AllocStates: [...(alloc.AllocStates ?? []), state] };
}

/** Formats Unix nanoseconds as RFC 3339, rounded to milliseconds. */
export function isoOfNs(unixNs: number): string {
  return new Date(Math.round(unixNs / 1e6)).toISOString();
}

/** Unix nanoseconds of an RFC 3339 time; undefined for a time that was never set. */
export function nsOfIso(time: string): number | undefined {
  const ms = Date.parse(time);
  return ms > 0 ? ms * 1e6 : undefined;
}
