// SPDX-License-Identifier: MPL-2.0
// The results of reconciliation: the difference between a job's desired and actual state. No node is chosen yet.

import type {
  Allocation,
  Deployment,
  DeploymentStatusUpdate,
  DesiredUpdates,
  Evaluation,
  Job,
  TaskGroup,
} from '@serai/api';
import { clientStatus } from '#model';

/** An allocation that the scheduler has decided to create, before a node is chosen for it. */
export interface Placement {
  readonly name: string;
  readonly group: TaskGroup;
  /** the one it replaces */
  readonly previous?: Allocation;
  /** Whether it replaces a failed allocation. That one's node is penalized and its reschedule history is carried over. */
  readonly reschedule?: boolean;
  readonly canary?: boolean;
  /** The allocation that it replaces, if that keeps running until this one is healthy. */
  readonly surge?: Allocation;
  /** Whether `surge` leaves a draining node, and stops first if there is no capacity for both. */
  readonly mayStopFirst?: boolean;
  /** stop the previous one when (and only when) a node was found, with this description */
  readonly stopPrevious?: string;
  /** place the job version that ran before: canaries of the new one are not promoted yet, or it waits for a dependency */
  readonly job?: Job;
}

/** An allocation that the scheduler has decided to stop, regardless of whether any placement succeeds. */
export interface Stop {
  readonly alloc: Allocation;
  readonly description: string;
  /** Set to `lost` when the server decides that the allocation is no longer running. */
  readonly clientStatus?: string;
  readonly followupEvalId?: string;
  /** Whether its ports and resources stay taken until it has exited, because no placement waits for that. */
  readonly lingers?: boolean;
}

/**
 * The placements, stops, updates and deployment changes that the scheduler needs to bring a service or batch job to its
 * desired state.
 */
export interface ReconcileResult {
  readonly place: readonly Placement[];
  readonly stop: readonly Stop[];
  /** rows of the new job version on the same node */
  readonly inplace: readonly Allocation[];
  /** Allocations with only a metadata update: a follow-up evaluation, a disconnect or a reconnect. */
  readonly notes: readonly Allocation[];
  /** new deployment, or the current one with a changed group */
  readonly deployment: Deployment | undefined;
  /** new allocations of this version join it */
  readonly activeDeploymentId: string | undefined;
  readonly deploymentUpdates: readonly DeploymentStatusUpdate[];
  readonly followups: readonly Evaluation[];
  readonly desired: Readonly<Record<string, DesiredUpdates>>;
}

/** The reasons for stopping an allocation, as `alloc status` shows them. */
export const stopReason = {
  notNeeded: 'alloc not needed due to job update',
  notReplaced: 'alloc was stopped, and its reschedule policy allows no replacement',
  migrating: 'alloc is being migrated',
  rescheduled: 'alloc was rescheduled because it failed',
  lost: 'alloc is lost since its node is down',
  updating: 'alloc is being updated due to job update',
  surgeFailed: 'alloc not needed because its deployment failed and the old alloc still runs',
  repaired:
    'alloc of a failed update is being replaced with the working version, so that a drain can continue',
  nodeTainted: 'system alloc not needed as node is tainted',
  reconnected: 'alloc not needed due to disconnected client reconnect',
  unknown: 'alloc is unknown since its node is disconnected',
} as const;

/** Creates the scheduler's decision to stop an allocation that was lost with its node. */
export function lostStop(alloc: Allocation): Stop {
  return { alloc, description: stopReason.lost, clientStatus: clientStatus.lost };
}

/** Counts a group's planned changes by kind, for the annotations of `job plan`. */
export class DesiredCounts {
  ignore = 0;
  place = 0;
  migrate = 0;
  stop = 0;
  inplace = 0;
  destructive = 0;
  canary = 0;
  preemptions = 0;
  surge = 0;

  toApi(): DesiredUpdates {
    return {
      Ignore: this.ignore,
      Place: this.place,
      Migrate: this.migrate,
      Stop: this.stop,
      InPlaceUpdate: this.inplace,
      DestructiveUpdate: this.destructive,
      Canary: this.canary,
      Preemptions: this.preemptions,
      ...(this.surge > 0 && { Surge: this.surge }),
    };
  }
}
