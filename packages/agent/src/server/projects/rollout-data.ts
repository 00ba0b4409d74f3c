// SPDX-License-Identifier: MPL-2.0
// What a rollout's steps and its undo have saved.

import type { ValueRecords } from '#state';
import type { OperationRun } from '../operations/kind.ts';
import type { ProjectContext } from './context.ts';
import type { RolloutStatus } from './progress.ts';

/** What the steps of a rollout save. */
export interface RolloutData {
  /** The job version before the operation, or -1 if there was no job. */
  readonly From: number;
  /** The newest job version that the operation has written. */
  readonly Written: number;
  readonly Target: {
    /** The version to roll out, and the index at which that began. */
    readonly version: number;
    readonly sinceIndex: number;
    /** For a release: the groups that it does not name, and those that were stopped or had a problem before it. */
    readonly kept?: readonly string[];
    readonly down?: readonly string[];
  };
  /** As they were before its release, which may be canceled after its instances have become healthy. */
  readonly Values: ValueRecords;
  readonly Notes: readonly string[];
  readonly Outcome: RolloutStatus['kind'] | 'still-running';
  readonly Cause: 'unplaced' | 'unplaced-undone' | 'others-unhealthy';
  /** How far the undo is: it has stopped the project, or has stored the earlier version. */
  readonly Back: 'begun' | 'stored';
}

/** A rollout as its steps see it. */
export type Rollout<Args> = OperationRun<ProjectContext, Args, RolloutData>;

/** Whether a rollout has stopped the whole project before it stored its change. */
export const hasStoppedFirst = ({ From = -1, Target }: Partial<RolloutData>): boolean =>
  Target !== undefined && Target.version > From + 1;
