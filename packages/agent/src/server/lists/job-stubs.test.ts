// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JobSummary, make } from '@serai/api';
import { mockJob } from '#testing';
import { cachedJobStub } from '../jobs/job-reads.ts';

test("a job's list stub is cached until the job or its summary changes", () => {
  const job = mockJob();
  const summary = make(JobSummary, { ModifyIndex: 1 });
  assert.equal(cachedJobStub(job, summary), cachedJobStub(job, summary));
  assert.equal(cachedJobStub(job, { ...summary, ModifyIndex: 2 }).JobSummary?.ModifyIndex, 2);
  assert.equal(cachedJobStub(job, null).JobSummary, null);
  assert.equal(cachedJobStub({ ...job, Stop: true }, null).Stop, true);
});
