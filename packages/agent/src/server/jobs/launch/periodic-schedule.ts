// SPDX-License-Identifier: MPL-2.0
// Computes when a periodic job launches, from its schedule, its last launch and the current time.

import type { Job } from '@serai/api';
import { cronSpecs, isPeriodicActive, nextCronTime } from '#model';
import type { StateReader } from '#state';

type Scheduled = Pick<Job, 'Periodic' | 'Stop' | 'ParameterizedJob' | 'Dispatched'>;

/** Returns a periodic job's first launch time after `afterMs`, in Unix milliseconds, or undefined if there is none. */
export function nextLaunchMs(job: Scheduled, afterMs: number): number | undefined {
  if (!job.Periodic || !isPeriodicActive(job)) return undefined;
  const timeZone = job.Periodic.TimeZone === '' ? 'UTC' : job.Periodic.TimeZone;
  return nextCronTime(cronSpecs(job.Periodic), { timeZone, afterMs });
}

/** Returns a periodic job's last launched or skipped time, or else its submit time, in Unix milliseconds. */
export function handledUntilMs(state: StateReader, job: Job): number {
  const launch = state.periodicLaunch(job.Namespace, job.ID);
  return launch ? Date.parse(launch.Launch) : job.SubmitTime / 1e6;
}

/** What to do with a periodic job now: nothing, wait, launch it or skip the launch. */
export type LaunchDecision =
  | { readonly kind: 'never' }
  | { readonly kind: 'wait'; readonly untilMs: number }
  /** `atMs` is the launch time that is recorded and that names the child. */
  | { readonly kind: 'launch' | 'skip'; readonly atMs: number };

/**
 * Decides whether a periodic job launches now. A late launch keeps its scheduled time. If several were missed, one is caught
 * up with the current time. With `prohibit_overlap` and a live child, the launch is skipped rather than postponed.
 */
export function decideLaunch(
  job: Scheduled,
  at: { readonly handledUntilMs: number; readonly nowMs: number; readonly hasLiveChild: () => boolean },
): LaunchDecision {
  const dueMs = nextLaunchMs(job, at.handledUntilMs);
  if (dueMs === undefined) return { kind: 'never' };
  if (dueMs > at.nowMs) return { kind: 'wait', untilMs: dueMs };
  const followingMs = nextLaunchMs(job, dueMs);
  const missedMore = followingMs !== undefined && followingMs <= at.nowMs;
  const atMs = missedMore ? wholeSecond(at.nowMs) : dueMs;
  const overlaps = job.Periodic?.ProhibitOverlap === true && at.hasLiveChild();
  return { kind: overlaps ? 'skip' : 'launch', atMs };
}

/** Rounds a time in milliseconds down to a whole second. */
export function wholeSecond(timeMs: number): number {
  return Math.floor(timeMs / 1000) * 1000;
}
