// SPDX-License-Identifier: MPL-2.0
// Jobs as lists show them. While one of ten thousand changes, the lines of the others stay the same objects, so that their text need
// not be made again.

import type { Job, JobListStub, JobSummary } from '@serai/api';
import { jobListStub } from '#model';

const known = new WeakMap<Job, { readonly summary: JobSummary | null; readonly stub: JobListStub }>();

/** Frozen, which tells those who encode it that it lasts. */
export function lastingJobStub(job: Job, summary: JobSummary | null): JobListStub {
  const kept = known.get(job);
  if (kept?.summary === summary) return kept.stub;
  const stub = Object.freeze(jobListStub(job, summary));
  known.set(job, { summary, stub });
  return stub;
}
