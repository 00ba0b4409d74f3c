// SPDX-License-Identifier: MPL-2.0
// Decides what is done with a project after its rollout has failed or was canceled. Pure.

import type { Job } from '@serai/api';
import { isSameRelease, mustStopBetween } from '#model';
import { hasStoppedFirst, type RolloutData } from './rollout-data.ts';

/**
 * untouched      the rollout has stored nothing
 * keep-change    the change has succeeded, or takes effect once its containers exit or a node has capacity
 * superseded     `auto_revert` or another command has stored a newer version
 * keep-failure   the release is recorded as failed, and stays
 * restore        the version from before is stored again
 * stop-first     the project is stopped, and then the version from before is stored again, if there is one
 */
export type UndoDecision =
  | 'untouched'
  | 'keep-change'
  | 'superseded'
  | 'keep-failure'
  | 'restore'
  | 'stop-first';

interface UndoFacts {
  readonly data: Partial<RolloutData>;
  readonly isCanceled: boolean;
  /** The project's job now, and before the rollout. */
  readonly job: Job | undefined;
  readonly before: Job | undefined;
}

function changeSurvivesFailure(data: Partial<RolloutData>): boolean {
  // A project that was stopped for the change must not stay down while it waits.
  if (data.Outcome === 'blocked') return !hasStoppedFirst(data);
  return data.Outcome === 'done' || data.Outcome === 'still-running';
}

/** Returns what the undo of a rollout does. */
export function decideUndo({ data, isCanceled, job, before }: UndoFacts): UndoDecision {
  if (data.Written === undefined) return 'untouched';
  if (!isCanceled && changeSurvivesFailure(data)) return 'keep-change';
  if (job?.Version !== data.Written) return 'superseded';

  const mustStop = job.Stop || !before || before.Stop || mustStopBetween(job, before);
  if (isCanceled) return mustStop ? 'stop-first' : 'restore';

  // A first release has nothing to return to. A project that was only started again keeps its healthy services running.
  if (!before || (before.Stop && isSameRelease(before, job))) return 'keep-failure';
  // The deployment does the rollbacks that need no stop. If the failed version is still current, `auto_revert` chose none.
  return mustStop ? 'stop-first' : 'keep-failure';
}
