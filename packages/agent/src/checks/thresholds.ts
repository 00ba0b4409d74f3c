// SPDX-License-Identifier: MPL-2.0
// Decides when consecutive probe results change the status of a check. Pure.

import type { CheckConventions } from './conventions.ts';
import type { CheckStatus } from './probe.ts';

/** Consecutive results needed for a change of status; 0 acts like 1. */
export interface Thresholds {
  readonly SuccessBeforePassing: number;
  readonly FailuresBeforeCritical: number;
  /** Failures after which the check is a warning until it becomes critical. 0 or absent: no such stage. */
  readonly FailuresBeforeWarning?: number;
}

/** The numbers of consecutive successes and failures so far. */
export interface Streak {
  readonly successes: number;
  readonly failures: number;
}

/** The streak before the first probe. If the first result sets the status, both counters start at their thresholds. */
export function initialStreak(thresholds: Thresholds, { firstResultCounts }: CheckConventions): Streak {
  return firstResultCounts
    ? { successes: thresholds.SuccessBeforePassing, failures: thresholds.FailuresBeforeCritical }
    : { successes: 0, failures: 0 };
}

/** Counts one result. Returns the new streak and the check's status, which is undefined while no threshold is reached. */
export function applyThresholds(
  streak: Streak,
  result: CheckStatus,
  { thresholds, conventions }: { readonly thresholds: Thresholds; readonly conventions: CheckConventions },
): { readonly streak: Streak; readonly status: CheckStatus | undefined } {
  const { SuccessBeforePassing, FailuresBeforeCritical, FailuresBeforeWarning = 0 } = thresholds;
  if (result === 'passing' || (result === 'warning' && conventions.warningIsSuccess)) {
    const successes = streak.successes + 1;
    const status = successes >= SuccessBeforePassing ? result : undefined;
    return { streak: { successes, failures: 0 }, status };
  }
  const failures = streak.failures + 1;
  const warns = FailuresBeforeWarning !== 0 && failures >= FailuresBeforeWarning;
  const status = failures >= FailuresBeforeCritical ? result : warns ? 'warning' : undefined;
  return { streak: { successes: 0, failures }, status };
}
