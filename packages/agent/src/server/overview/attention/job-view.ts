// SPDX-License-Identifier: MPL-2.0
// Helpers shared by the attention checks of a job.

import type { Allocation, Job } from '@serai/api';
import { shellQuote } from '#base';
import { isTerminal } from '#model';
import type { StateReader } from '#state';
import type { Issue } from './issue.ts';

/** A job and its allocations, as input to the checks for problems that need an operator's attention. */
export interface JobView {
  readonly state: StateReader;
  readonly job: Job;
  /** Excludes allocations of an earlier job with the same ID. */
  readonly allocs: readonly Allocation[];
  readonly live: readonly Allocation[];
}

/** Reads a job's allocations for the checks for problems that need an operator's attention. */
export function jobView(state: StateReader, job: Job): JobView {
  const allocs = state
    .allocsByJob(job.Namespace, job.ID)
    .filter((alloc) => !alloc.Job || alloc.Job.CreateIndex === job.CreateIndex);
  return { state, job, allocs, live: allocs.filter((alloc) => !isTerminal(alloc)) };
}

/** Builds a CLI command for a job, such as `serai job status -namespace=prod web`. */
export function jobCommand(words: string, { Namespace, ID }: Pick<Job, 'Namespace' | 'ID'>): string {
  const namespace = ` -namespace=${shellQuote(Namespace)}`;
  return `serai ${words}${namespace} ${shellQuote(ID)}`;
}

/**
 * Returns the fields that name a job as the subject of a problem that needs an operator's attention. Child jobs are
 * reported under their parent.
 */
export function jobIssueSubject(job: Job): Pick<Issue, 'object' | 'namespace' | 'id' | 'name'> {
  // Child jobs are reported under their parent, since there may be thousands.
  const id = job.ParentID === '' ? job.ID : job.ParentID;
  return { object: 'job', namespace: job.Namespace, id, name: id };
}
