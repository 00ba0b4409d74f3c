// SPDX-License-Identifier: MPL-2.0
// Attention issues for the runs of scheduled Compose services: those that fail, don't start or don't end.

import type { Job } from '@serai/api';
import { composeCommand, isScheduledRun, nextRunMs, scheduleOfGroup } from '#model';
import { isRunLive, type NextRun, nextRuns, type StateReader } from '#state';
import { failedRun } from '../status/absence.ts';
import type { Issue } from './issue.ts';
import { jobCommand, jobIssueSubject } from './job-words.ts';
import { ofKind } from './kinds.ts';

/** How long a scheduled run may wait, or run, in any case before it is reported, in milliseconds. */
const graceMs = 10 * 60_000;
/** How long a scheduled run may take before it is reported, even if the next is not due yet, in milliseconds. */
const longestRunMs = 24 * 3_600_000;

const subjectOf = (job: Job, part: string) => ({
  ...jobIssueSubject(job),
  part,
  service: part,
});

/** Reports the services whose last run has failed, or whose next one is late. */
export const scheduleIssues = (state: StateReader): Issue[] =>
  state
    .periodicJobs()
    .flatMap((job) =>
      nextRuns(state, job).flatMap((next) => [...failed(state, job, next), ...late(job, next)]),
    );

function* failed(state: StateReader, job: Job, { Service }: NextRun): Generator<Issue> {
  const failure = failedRun(state, job, Service);
  if (!failure) return;

  yield {
    ...subjectOf(job, Service),
    ...ofKind('scheduled-run-failed'),
    what: `The scheduled run of ${Service} in ${job.ID} failed`,
    why: failure.cause,
    next: 'check its logs and fix the error; the next successful scheduled run resolves this',
    command: jobCommand('job logs', failure.run),
    sinceMs: failure.sinceMs,
  };
}

function* late(job: Job, { Service, DueMs, Waiting }: NextRun): Generator<Issue> {
  if (DueMs === null) return;
  yield {
    ...subjectOf(job, Service),
    ...ofKind('scheduled-run-late'),
    what: `The scheduled run of ${Service} in ${job.ID} has not started`,
    why: Waiting || 'the leader has not started it',
    next: 'fix the cause; the run then starts by itself',
    command: composeCommand(job, 'ps'),
    sinceMs: DueMs,
    fromMs: DueMs + graceMs,
  };
}

/** Reports a job that is a scheduled run, and has not ended when the next one is due. */
export function* hangingRunIssues(state: StateReader, run: Job): Generator<Issue> {
  const group = run.TaskGroups?.[0];
  if (!group || !isScheduledRun(run) || !isRunLive(state, run)) return;

  const sinceMs = run.SubmitTime / 1e6;
  const nextMs = nextRunMs(scheduleOfGroup(group), sinceMs) ?? Infinity;
  yield {
    ...subjectOf(run, group.Name),
    ...ofKind('scheduled-run-hanging'),
    what: `The scheduled run of ${group.Name} in ${run.ParentID} has not ended`,
    why: 'further runs are skipped until it does',
    next: 'check its logs, and stop it if it hangs',
    command: jobCommand('job stop', run),
    sinceMs,
    fromMs: Math.max(sinceMs + graceMs, Math.min(nextMs, sinceMs + longestRunMs)),
  };
}
