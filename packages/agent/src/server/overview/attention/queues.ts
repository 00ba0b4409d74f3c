// SPDX-License-Identifier: MPL-2.0
// Reports the dispatched jobs that wait for their first allocation as one issue of their parent, since there may be thousands.

import { counted } from '#base';
import { jobKey, type StateReader } from '#state';
import type { JobView } from '../status/service.ts';
import type { Issue } from './issue.ts';
import { jobCommand } from './job-words.ts';
import { ofKind } from './kinds.ts';

/** A dispatched job of which nothing is placed. */
export interface QueuedJob {
  readonly issue: Issue;
  /** Whether it only lacks free resources or quota, unlike a job that no node is suitable for. */
  readonly awaitsCapacity: boolean;
  /** The index of the state in which it last failed to be placed. */
  readonly triedIndex: number;
}

/** Returns a dispatched job's place in a queue, if one of its `issues` says that it can't be placed. */
export function queuedJob({ state, job, live }: JobView, issues: readonly Issue[]): QueuedJob | undefined {
  const issue = issues.find(({ kind }) => kind === 'job-unplaced');
  if (!issue || !job.Dispatched || live.length > 0) return undefined;
  const blocked = state.evalsByJob(job.Namespace, job.ID).filter(({ Status }) => Status === 'blocked');
  const awaitsCapacity = blocked
    .flatMap(({ FailedTGAllocs }) => Object.values(FailedTGAllocs ?? {}))
    .every(({ NodesExhausted, QuotaExhausted }) => NodesExhausted > 0 || QuotaExhausted?.length);
  return {
    issue,
    awaitsCapacity,
    triedIndex: Math.max(0, ...blocked.map(({ SnapshotIndex }) => SnapshotIndex)),
  };
}

/** Returns one issue for each parent job. It is only a note while other dispatches run, whose end makes room. */
export function queueIssues(state: StateReader, queued: readonly QueuedJob[]): Issue[] {
  const byParent = Map.groupBy(queued, ({ issue }) => jobKey(issue.namespace ?? '', issue.id));
  return [...byParent.values()].map((jobs) => {
    // Only the front of a queue is tried again, so the reasons of the others are out of date.
    const latest = jobs.reduce((a, b) => (b.triedIndex > a.triedIndex ? b : a));
    const sinceMs = jobs.reduce((oldest, { issue }) => Math.min(oldest, issue.sinceMs), Infinity);
    const { object, namespace = '', id, name } = latest.issue;
    const count = jobs.length;
    const subject = `${counted(count, 'dispatched job')} of ${id}`;
    const running = state.jobSummary(namespace, id)?.Children?.Running ?? 0;
    if (!latest.awaitsCapacity || running === 0)
      return { ...latest.issue, sinceMs, what: `${subject} can't be placed`, count };
    return {
      object,
      namespace,
      id,
      name,
      sinceMs,
      count,
      ...ofKind('jobs-queued'),
      what: `${subject} ${count === 1 ? 'is' : 'are'} queued`,
      why: `${running} ${running === 1 ? 'is' : 'are'} running, and there is no capacity for more`,
      next: 'wait, or add capacity to run more at once',
      command: jobCommand('job status', { Namespace: namespace, ID: id }),
    };
  });
}
