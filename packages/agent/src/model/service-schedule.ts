// SPDX-License-Identifier: MPL-2.0
// A scheduled Compose service is a group without instances, whose `meta` says when the leader starts a one-off run. Pure.

import type { Job, TaskGroup } from '@serai/api';
import { cronError, isTimeZone, nextCronTime } from './cron/cron.ts';

/** The keys of a group's `meta` that hold its schedule. */
export const scheduleMeta = { cron: 'compose_schedule', timeZone: 'compose_schedule_time_zone' } as const;

/** When a Compose service runs. */
export interface CronSchedule {
  readonly Cron: string;
  readonly TimeZone: string;
}

/** Whether a group is a Compose service with a schedule, stopped or not. */
export const isScheduledGroup = (group: TaskGroup | undefined): boolean =>
  group?.Meta?.[scheduleMeta.cron] !== undefined;

/** Returns the schedule of a scheduled group. */
export const scheduleOfGroup = ({ Meta }: TaskGroup): CronSchedule => ({
  Cron: Meta?.[scheduleMeta.cron] ?? '',
  TimeZone: Meta?.[scheduleMeta.timeZone] ?? 'UTC',
});

/** Returns a job's scheduled groups. A one-off run has none, although it inherits their `meta`. */
export const scheduledGroups = (job: Job | undefined): TaskGroup[] =>
  job?.Type === 'service' ? (job.TaskGroups ?? []).filter(isScheduledGroup) : [];

/** Whether a job is a one-off run that a schedule has started. */
export const isScheduledRun = ({ OneOff, ID, ParentID }: Pick<Job, 'OneOff' | 'ID' | 'ParentID'>): boolean =>
  OneOff === true && ID.startsWith(`${ParentID}/scheduled-`);

/** Returns what is wrong with a schedule and how to fix it, as the predicate of a sentence. */
export function scheduleError({ Cron, TimeZone }: CronSchedule): string | undefined {
  // Other schedulers read the first of six fields as seconds, and periodic jobs read the last as a year.
  const problem = Cron.trim().split(/\s+/).length === 6 ? 'six fields are ambiguous' : cronError(Cron);
  if (problem !== undefined)
    return `is not a cron expression (${problem}): write minute, hour, day, month and weekday, such as "30 3 * * *"`;

  // "Local" would change with the leader.
  if (TimeZone === 'Local' || !isTimeZone(TimeZone))
    return `has the unknown time zone ${JSON.stringify(TimeZone)}: use a name such as Europe/Berlin`;
  return undefined;
}

/** Returns a schedule's first time after `afterMs` in Unix milliseconds, or undefined if there is none. */
export const nextRunMs = (schedule: CronSchedule, afterMs: number): number | undefined =>
  scheduleError(schedule)
    ? undefined
    : nextCronTime([schedule.Cron], { timeZone: schedule.TimeZone, afterMs });
