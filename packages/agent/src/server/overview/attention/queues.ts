// SPDX-License-Identifier: MPL-2.0
// Reports the dispatched jobs that wait for their first allocation as one issue of their parent, since there may be thousands.

import type { AllocMetric } from '@serai/api';
import { counted } from '#base';
import { isVolumeRefusal } from '#model';
import { jobKey, type StateReader } from '#state';
import { placementShape } from '../../evals/queues/wait-queue.ts';
import type { JobView } from '../status/service.ts';
import type { Issue } from './issue.ts';
import { jobCommand } from './job-words.ts';
import { ofKind } from './kinds.ts';

/** A dispatched job of which nothing is placed. */
export interface QueuedJob {
  readonly issue: Issue;
  /** Equal for the jobs of one queue. */
  readonly shape: string | undefined;
  /** Whether it only waits for what other jobs use, unlike a job that no node is suitable for. */
  readonly awaitsCapacity: boolean;
  /** The index of the state in which it last failed to be placed. */
  readonly triedIndex: number;
}

const lacksCapacity = ({ NodesExhausted, QuotaExhausted, ConstraintFiltered }: AllocMetric): boolean =>
  NodesExhausted > 0 ||
  (QuotaExhausted ?? []).length > 0 ||
  Object.keys(ConstraintFiltered ?? {}).some((reason) => isVolumeRefusal(reason, 'has-writer'));

/** Returns a dispatched job's place in a queue, if one of its `issues` says that it can't be placed. */
export function queuedJob({ state, job, live }: JobView, issues: readonly Issue[]): QueuedJob | undefined {
  const issue = issues.find(({ kind }) => kind === 'job-unplaced');
  if (!issue || !job.Dispatched || live.length > 0) return undefined;
  const blocked = state.evalsByJob(job.Namespace, job.ID).filter(({ Status }) => Status === 'blocked');
  const awaitsCapacity = blocked
    .flatMap(({ FailedTGAllocs }) => Object.values(FailedTGAllocs ?? {}))
    .every(lacksCapacity);
  return {
    issue,
    shape: blocked[0] && placementShape(state, blocked[0]),
    awaitsCapacity,
    triedIndex: Math.max(0, ...blocked.map(({ SnapshotIndex }) => SnapshotIndex)),
  };
}

/** Only the front of a queue is tried again, so the reasons of the others are out of date. */
const latestOf = (jobs: readonly QueuedJob[]): QueuedJob =>
  jobs.reduce((a, b) => (b.triedIndex > a.triedIndex ? b : a));

/** Returns up to two issues for each parent job: one for dispatches that wait for running ones, and one for stuck dispatches. */
export function queueIssues(state: StateReader, queued: readonly QueuedJob[]): Issue[] {
  const byParent = Map.groupBy(queued, ({ issue }) => jobKey(issue.namespace ?? '', issue.id));
  return [...byParent.values()].flatMap((jobs) => {
    const { namespace = '', id } = latestOf(jobs).issue;
    const running = state.jobSummary(namespace, id)?.Children?.Running ?? 0;
    const queues = Map.groupBy(jobs, ({ shape }) => shape).values();
    const { moving, stuck } = Object.groupBy(queues, (queue) =>
      running > 0 && latestOf(queue).awaitsCapacity ? 'moving' : 'stuck',
    );
    return [stuck && unplacedIssue(stuck.flat()), moving && queuedNote(moving.flat(), running)].filter(
      (issue) => issue !== undefined,
    );
  });
}

function unplacedIssue(jobs: readonly QueuedJob[]): Issue {
  const { issue } = latestOf(jobs);
  const sinceMs = jobs.reduce((oldest, each) => Math.min(oldest, each.issue.sinceMs), Infinity);
  const count = jobs.length;
  return {
    ...issue,
    sinceMs,
    count,
    what: `${counted(count, 'dispatched job')} of ${issue.id} can't be placed`,
  };
}

function queuedNote(jobs: readonly QueuedJob[], running: number): Issue {
  const { object, namespace = '', id, name, sinceMs } = unplacedIssue(jobs);
  const count = jobs.length;
  return {
    object,
    namespace,
    id,
    name,
    sinceMs,
    count,
    ...ofKind('jobs-queued'),
    what: `${counted(count, 'dispatched job')} of ${id} ${count === 1 ? 'is' : 'are'} queued`,
    why: `${running} ${running === 1 ? 'is' : 'are'} running, and there is no capacity for more`,
    next: 'wait, or add capacity to run more at once',
    command: jobCommand('job status', { Namespace: namespace, ID: id }),
  };
}
