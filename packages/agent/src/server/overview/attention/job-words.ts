// SPDX-License-Identifier: MPL-2.0
// How issues name a job and its parts. Whoever deployed a Compose project knows services, releases and `compose` commands.

import type { Job } from '@serai/api';
import { shellQuote } from '#base';
import { composeCommand, isProjectJob } from '#model';
import type { Issue } from './issue.ts';

/** Formats a number of a job's allocations, which are instances in a Compose project. */
export const instancesText = (job: Job, count: number): string =>
  `${count} ${isProjectJob(job) ? 'instance' : 'allocation'}${count === 1 ? '' : 's'}`;

/** Names services of a project or groups of a job at the start of a sentence, such as `Service web of shop`. */
export function servicesTitle(job: Job, names: readonly string[]): string {
  const [one, several] = isProjectJob(job) ? ['Service', 'services'] : ['Group', 'groups'];
  return `${names.length === 1 ? `${one} ${names[0]}` : `${names.length} ${several}`} of ${job.ID}`;
}

/** Returns the command that shows what a job or project runs. */
export const statusCommand = (job: Job): string =>
  isProjectJob(job) ? composeCommand(job, 'ps') : jobCommand('job status', job);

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
