// SPDX-License-Identifier: MPL-2.0
// Decides when consecutive probe results change the status of a check. Pure.

import type { CheckConventions } from './conventions.ts';
import type { CheckStatus } from './probe.ts';

/** The numbers of consecutive results needed to change a health check's status; 0 acts like 1. */
export interface Thresholds {
  readonly SuccessBeforePassing: number;
  readonly FailuresBeforeCritical: number;
  /** Failures after which the check is a warning until it becomes critical. 0 or absent: no such stage. */
  readonly FailuresBeforeWarning?: number;
}

/** A health check's current numbers of consecutive successes and failures. */
export interface Streak {
  readonly successes: number;
  readonly failures: number;
}

/**
 * Returns a health check's success and failure counters before its first run. If the first result sets the status, both
 * start at their thresholds.
 */
export function initialStreak(thresholds: Thresholds, { firstResultCounts }: CheckConventions): Streak {
  return firstResultCounts
    ? { successes: thresholds.SuccessBeforePassing, failures: thresholds.FailuresBeforeCritical }
    : { successes: 0, failures: 0 };
}

/**
 * Counts one health check result against the check's thresholds. Returns the new success and failure counters and the
 * status, which is undefined while no threshold is reached.
 */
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
