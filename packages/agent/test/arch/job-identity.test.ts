// SPDX-License-Identifier: MPL-2.0
// Keeps the difference between a job and a purged one with the same ID in the state's reader and in one model file.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sources } from './sources.ts';

const filesWith = (pattern: RegExp): string[] =>
  sources()
    .filter(({ isTest, code }) => !isTest && pattern.test(code))
    .map(({ path }) => path);

/** The reads that return a purged job's finished rows too. `activeAllocsIncludingPurged` returns only running tasks. */
const unfilteredRead =
  /\b(allocs|allocOutlines|deployments)IncludingPurged\b|InIndex\('job'|\.inIndex\('job'|[bB]yIndex\('(allocs|deployments)', 'job'/;

/** Besides the scheduler, which must stop or update what a purged job has left, these files may use them. */
const readers = {
  'it is the reader': ['state/reader.ts'],
  'the API lists them': ['server/jobs/job-reads.ts', 'server/logs/endpoints.ts'],
  'it checks the plans of the scheduler': ['server/leader/plan/plan-applier.ts'],
  'it deletes what nothing refers to': ['server/leader/garbage.ts', 'state/operations/job/job-version.ts'],
  'it only counts rows': ['server/overview/per-job-cache.ts'],
  'their tasks may still run': [
    'server/core/versions-in-use.ts',
    'server/network/egress-view.ts',
    'server/nodes/lost-allocs.ts',
    'server/overview/attention/serving.ts',
    'server/posture/cluster-facts.ts',
    'server/posture/misplaced-allocs.ts',
    'state/operations/job/job-status.ts',
  ],
  'it stops tasks, or follows them until they have exited': [
    'server/deployments/restart-steps.ts',
    'server/jobs/job-writes.ts',
    'server/projects/job-steps.ts',
    'server/projects/migrations.ts',
  ],
  'a volume outlives the job that wrote it': ['server/volumes/missing-data.ts', 'server/volumes/sources.ts'],
};

test("only the scheduler and the listed files read a purged job's allocations and deployments", () => {
  const found = filesWith(unfilteredRead).filter((path) => !path.startsWith('scheduler/'));
  assert.deepEqual(found, Object.values(readers).flat().sort());
});

const jobIndex = String.raw`(\b(\w*[jJ]ob|ran|version)\??\.|\bJob)CreateIndex\b`;
const comparison = new RegExp(
  String.raw`${jobIndex}\s+(===|!==|[<>]=?)\s|\s(===|!==|[<>]=?)\s+[\w.?]*?${jobIndex}`,
);

const comparers = {
  'it defines the comparison': ['model/job-identity.ts'],
  'it compares a record of its own, not an allocation or a deployment': [
    'client/stats/usage-log.ts',
    'client/volumes/seed-history.ts',
    'client/volumes/seed.ts',
    'state/operations/project/history.ts',
  ],
};

test("no other file compares a job's CreateIndex", () => {
  assert.deepEqual(filesWith(comparison), Object.values(comparers).flat().sort());
});
