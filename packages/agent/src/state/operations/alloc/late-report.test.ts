// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Allocation, make, TaskState } from '@serai/api';
import { mockAlloc, mockJob, TestState } from '#testing';
import { upsertJob } from '../job/job.ts';
import { upsertPlanResults } from '../plan.ts';
import { updateAllocsFromClient } from './alloc.ts';

function withAlloc(alloc: Allocation, state = new TestState()): TestState {
  state.write((tx) =>
    upsertPlanResults(tx, {
      job: null,
      evalId: '',
      nowNs: 1,
      result: {
        nodeAllocation: new Map([[alloc.NodeID, [alloc]]]),
        nodeUpdate: new Map(),
        nodePreemptions: new Map(),
        deployment: null,
        deploymentUpdates: [],
      },
    }),
  );
  return state;
}

/** Returns the allocation's status after the client has reported these statuses in order. */
function statusAfter(...reports: readonly string[]): string | undefined {
  const alloc = mockAlloc();
  const state = withAlloc(alloc);
  for (const ClientStatus of reports) {
    state.write((tx) => updateAllocsFromClient(tx, { allocs: [{ ...alloc, ClientStatus }], nowNs: 2 }));
  }
  return state.snapshot.alloc(alloc.ID)?.ClientStatus;
}

test('an out-of-order report does not revive a terminal allocation', () => {
  assert.equal(statusAfter('running', 'complete', 'running'), 'complete');
  assert.equal(statusAfter('running', 'failed', 'pending'), 'failed');
  assert.equal(statusAfter('running', 'complete', 'failed'), 'failed', 'how it ended may still be corrected');
});

test('a lost allocation becomes running again when its client reports it as running', () => {
  assert.equal(statusAfter('running', 'lost', 'running'), 'running');
});

test('a report without changes has no effect', () => {
  const alloc = mockAlloc();
  const state = withAlloc(alloc);
  const report = (nowNs: number, Restarts: number): Allocation | undefined => {
    const TaskStates = { web: make(TaskState, { State: 'running', Restarts }) };
    const allocs = [{ ...alloc, ClientStatus: 'running', TaskStates }];
    state.write((tx) => updateAllocsFromClient(tx, { allocs, nowNs }));
    return state.snapshot.alloc(alloc.ID);
  };
  const first = report(2, 0);
  assert.equal(report(3, 0), first);
  assert.equal(report(4, 1)?.ModifyTime, 4);
});

test('a job is dead when its last allocation ends, and runs again if that allocation was only lost', () => {
  const state = new TestState();
  const job = state.write((tx) => upsertJob(tx, { job: mockJob() }));
  const alloc = mockAlloc({ Job: job });
  withAlloc(alloc, state);
  const statuses = ['running', 'lost', 'running', 'complete', 'failed'].map((ClientStatus) => {
    state.write((tx) => updateAllocsFromClient(tx, { allocs: [{ ...alloc, ClientStatus }], nowNs: 2 }));
    return state.snapshot.job(job.Namespace, job.ID)?.Status;
  });
  assert.deepEqual(statuses, ['running', 'dead', 'running', 'dead', 'dead']);
});
