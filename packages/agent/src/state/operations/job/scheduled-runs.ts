// SPDX-License-Identifier: MPL-2.0
// The past and next runs of a Compose project's scheduled services.

import type { Allocation, Job } from '@serai/api';
import { isScheduledRun, isStoppedGroup, nextRunMs, scheduledGroups, scheduleOfGroup } from '#model';
import type { StateReader } from '../../reader.ts';
import type { NextRun } from '../../tables/rows.ts';
import type { Tx } from '../../tx.ts';
import { nsToIso } from '../timestamp.ts';

/** Returns the next run of each scheduled service that is not stopped. A new schedule starts at the job's submit time. */
export function nextRuns(state: StateReader, job: Job): NextRun[] {
  const active = scheduledGroups(job).filter((group) => !job.Stop && !isStoppedGroup(group));
  return active.map((group) => {
    const schedule = scheduleOfGroup(group);
    const known = state
      .periodicLaunch(job.Namespace, job.ID)
      ?.NextRuns?.find(({ Service }) => Service === group.Name);
    if (known?.Cron === schedule.Cron && known.TimeZone === schedule.TimeZone) return known;
    return {
      ...schedule,
      Service: group.Name,
      DueMs: nextRunMs(schedule, job.SubmitTime / 1e6) ?? null,
      Waiting: '',
    };
  });
}

/** Stores the next runs of a project's services. */
export function recordNextRuns(
  tx: Tx,
  { Namespace, ID, SubmitTime }: Job,
  NextRuns: readonly NextRun[],
): void {
  const first = { Namespace, ID, Launch: nsToIso(SubmitTime), CreateIndex: tx.index };
  tx.put('periodicLaunches', {
    ...(tx.periodicLaunch(Namespace, ID) ?? first),
    NextRuns,
    ModifyIndex: tx.index,
  });
}

/** Returns the scheduled and manual runs of a service, the newest first. */
export const runsOfService = (
  state: StateReader,
  { Namespace, ID, CreateIndex }: Job,
  service: string,
): Job[] =>
  state
    .jobsByParent(Namespace, ID)
    .filter((run) => run.CreateIndex >= CreateIndex && run.TaskGroups?.[0]?.Name === service)
    .sort((a, b) => b.CreateIndex - a.CreateIndex);

/** Whether a run has yet to start or to exit. */
export const isRunLive = (state: StateReader, run: Job): boolean =>
  run.Status !== 'dead' || state.activeAllocsIncludingPurged(run.Namespace, run.ID).length > 0;

/** Returns a service's newest scheduled run, and the newest that has ended by itself. Garbage collection keeps both. */
export function lastRuns(
  state: StateReader,
  job: Job,
  service: string,
): Record<'newest' | 'ended', Job | undefined> {
  const runs = runsOfService(state, job, service).filter(isScheduledRun);
  return { newest: runs[0], ended: runs.find((run) => !run.Stop && !isRunLive(state, run)) };
}

interface RunOutcome {
  readonly status: 'pending' | 'running' | 'stopped' | 'succeeded' | 'failed';
  readonly alloc: Allocation | undefined;
}

/** Returns the status of a run, and its newest allocation. */
export function runOutcome(state: StateReader, run: Job): RunOutcome {
  const [alloc] = state.allocsByJob(run.Namespace, run.ID).toSorted((a, b) => b.CreateIndex - a.CreateIndex);
  if (isRunLive(state, run))
    return { alloc, status: alloc?.ClientStatus === 'running' ? 'running' : 'pending' };
  if (run.Stop) return { alloc, status: 'stopped' };

  // A task that the servers have stopped is also complete.
  const hasSucceeded = alloc?.ClientStatus === 'complete' && alloc.DesiredStatus === 'run';
  return { alloc, status: hasSucceeded ? 'succeeded' : 'failed' };
}

/** Returns the allocations of a project's scheduled runs that have not exited. */
export const scheduledAllocs = (
  state: StateReader,
  { Namespace, ID }: Pick<Job, 'Namespace' | 'ID'>,
): Allocation[] =>
  state
    .jobsByParent(Namespace, ID)
    .filter(isScheduledRun)
    .flatMap((run) => state.activeAllocsIncludingPurged(Namespace, run.ID));
