// SPDX-License-Identifier: MPL-2.0
// Upcoming launches of periodic jobs.

import type { Job, JobLaunchTimes } from '@serai/api';
import { AppError, dayMs } from '#base';
import { cronSpecs, nextCronTime } from '#model';

/** Maximum number of launch times returned per job. */
const maxLaunchTimes = 100;
/** Maximum period of a launch times query, in days. */
const maxLaunchDays = 62;

/** The period of a launch times query, in Unix milliseconds. */
interface LaunchPeriod {
  readonly fromMs: number;
  readonly untilMs: number;
}

/**
 * Parses the time range, in Unix seconds, for which to list the upcoming launches of periodic jobs. The default is one
 * week from now.
 * @throws AppError `invalid`
 */
export function parseLaunchPeriod(
  given: { readonly From: number; readonly Until: number },
  nowMs: number,
): LaunchPeriod {
  const fromMs = given.From > 0 ? given.From * 1000 : nowMs;
  const untilMs = given.Until > 0 ? given.Until * 1000 : fromMs + 7 * dayMs;
  if (untilMs < fromMs || untilMs - fromMs > maxLaunchDays * dayMs)
    throw new AppError('invalid', `until must be after from, by ${maxLaunchDays} days at most`);
  return { fromMs, untilMs };
}

/** Lists a job's scheduled launches within a period. Returns undefined if it is not periodic. */
export function launchTimes(job: Job, { fromMs, untilMs }: LaunchPeriod): JobLaunchTimes | undefined {
  const { Periodic: periodic } = job;
  if (!periodic) return undefined;
  const specs = cronSpecs(periodic);
  const Times: number[] = [];
  const after = (afterMs: number): number | undefined =>
    nextCronTime(specs, { timeZone: periodic.TimeZone || 'UTC', afterMs });
  let at = after(fromMs);
  while (at !== undefined && at <= untilMs && Times.length < maxLaunchTimes) {
    Times.push(Math.round(at / 1000));
    at = after(at);
  }
  return {
    ID: job.ID,
    Namespace: job.Namespace,
    Name: job.Name,
    TimeZone: periodic.TimeZone,
    Specs: specs,
    Times,
    More: at !== undefined && at <= untilMs,
  };
}
