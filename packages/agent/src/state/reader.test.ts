// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deployment, make } from '@serai/api';
import { must } from '#base';
import { mockAlloc, mockJob, TestState } from '#testing';
import { upsertDeployment } from './operations/deployment-row.ts';
import { deleteJob, upsertJob } from './operations/job/job.ts';
import { upsertPlanResults } from './operations/plan.ts';

const ids = (rows: readonly { readonly ID: string }[]): string[] => rows.map(({ ID }) => ID);

/** Registers the job `web` with a deployment, a running allocation and a finished one, all named after `name`. */
function deploy(state: TestState, name: string): void {
  const Job = state.write((tx) => upsertJob(tx, { job: mockJob({ ID: 'web' }) }));
  const of = { Namespace: 'default', JobID: 'web' };
  const allocs = (['running', 'complete'] as const).map((ClientStatus) =>
    mockAlloc({ ...of, ID: `${name}-${ClientStatus}`, Job, ClientStatus }),
  );
  const none = { nodeUpdate: new Map(), nodePreemptions: new Map(), deploymentUpdates: [], deployment: null };
  state.write((tx) => {
    upsertDeployment(tx, make(Deployment, { ...of, ID: name, JobCreateIndex: Job.CreateIndex }));
    const result = { ...none, nodeAllocation: new Map([['node', allocs]]) };
    upsertPlanResults(tx, { result, job: Job, evalId: '', nowNs: 1 });
  });
}

test('lookups by job leave out the rows of a purged job with the same ID, unless their name says otherwise', () => {
  const state = new TestState();
  deploy(state, 'old');
  state.write((tx) => deleteJob(tx, { namespace: 'default', jobId: 'web' }));
  assert.deepEqual(state.snapshot.allocsByJob('default', 'web'), []);
  assert.equal(state.snapshot.latestDeployment('default', 'web'), undefined);

  deploy(state, 'new');
  const { snapshot } = state;
  assert.deepEqual(ids(snapshot.allocsByJob('default', 'web')), ['new-complete', 'new-running']);
  assert.deepEqual(ids(snapshot.activeAllocsIncludingPurged('default', 'web')), [
    'new-running',
    'old-running',
  ]);
  assert.equal(snapshot.allocsIncludingPurged('default', 'web').length, 4);
  assert.deepEqual(ids(snapshot.deploymentsByJob('default', 'web')), ['new']);
  assert.deepEqual(ids(snapshot.deploymentsIncludingPurged('default', 'web')), ['new', 'old']);
  const jobOf = (id: string) => snapshot.jobOfAlloc(must(snapshot.alloc(id), 'allocation'));
  assert.equal(jobOf('new-running'), snapshot.job('default', 'web'));
  assert.equal(jobOf('old-running'), undefined);
});
