// SPDX-License-Identifier: MPL-2.0
// What the concerns of one job have in common.

import type { Allocation, Job } from '@serai/api';
import { shellQuote } from '#base';
import type { StateReader } from '#state';
import type { Concern } from './concern.ts';

export interface JobView {
  readonly state: StateReader;
  readonly job: Job;
  /** of this job, not of an earlier one with its name */
  readonly allocs: readonly Allocation[];
  readonly live: readonly Allocation[];
}

/** `serai job status -namespace=prod web` */
export function jobCommand(words: string, { Namespace, ID }: Pick<Job, 'Namespace' | 'ID'>): string {
  const namespace = Namespace === 'default' ? '' : ` -namespace=${shellQuote(Namespace)}`;
  return `serai ${words}${namespace} ${shellQuote(ID)}`;
}

export function ofJob(job: Job): Pick<Concern, 'object' | 'namespace' | 'id' | 'name'> {
  // Launches are told under what launches them: there may be thousands.
  const id = job.ParentID === '' ? job.ID : job.ParentID;
  return { object: 'job', namespace: job.Namespace, id, name: id };
}
