// SPDX-License-Identifier: MPL-2.0
// Starting what was stopped, and having the scheduler look again. Neither ends anything, so neither asks.

import { ApiError, type JobSubmission, routes } from '@serai/api';
import { client } from '../../app/index.ts';
import { actionTexts as texts } from '../../strings/objects.ts';
import { type JobTarget, ofJob } from './target.ts';

/** With its newest version that was not stopped, and the source text of it. */
export async function startJob(job: JobTarget): Promise<void> {
  const api = client();
  const { Versions } = await api.value(routes.jobs.versions, ofJob(job));
  const before = (Versions ?? []).find(({ Stop }) => !Stop);
  if (!before) throw new Error(texts.startFailed);
  const source = await api
    .value(routes.jobs.submission, { ...ofJob(job), query: { version: before.Version } })
    .catch((error: unknown): JobSubmission | undefined => {
      if (error instanceof ApiError && error.status === 404) return undefined;
      throw error;
    });
  await api.value(routes.jobs.register, {
    body: { Job: { ...before, Stop: false }, ...(source ? { Submission: source } : {}) },
    options: { namespace: job.Namespace },
  });
}

/** Also what failed too often to be tried again by itself. */
export async function placeAgain(job: JobTarget): Promise<void> {
  await client().value(routes.jobs.evaluate, {
    ...ofJob(job),
    body: { JobID: job.ID, EvalOptions: { ForceReschedule: true } },
  });
}
