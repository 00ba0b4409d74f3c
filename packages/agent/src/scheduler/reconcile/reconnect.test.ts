// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Allocation, type Job, make, TaskState } from '@serai/api';
import { harnessStartNs, mockAlloc, mockJob, mockTaskGroup } from '#testing';
import { withClientStatus } from '../alloc-rows.ts';
import { MetricCounts } from '../rank/metric-counts.ts';
import { reconnect } from './reconnect.ts';

const nowNs = harnessStartNs;

function jobWith(Reconcile: string, Version = 0): Job {
  const Disconnect = { LostAfter: 60e9, StopOnClientAfter: null, Replace: true, Reconcile };
  return mockJob({ ID: 'web', Version, TaskGroups: [mockTaskGroup({ Disconnect })] });
}

const scored = (NodeID: string, NormScore: number): Partial<Allocation> => ({
  NodeID,
  Metrics: new MetricCounts(null, 0).metric({ scores: [{ NodeID, Scores: null, NormScore }] }),
});
const started = (minutesAgo: number): Partial<Allocation> => ({
  TaskStates: {
    web: make(TaskState, { StartedAt: new Date(nowNs / 1e6 - minutesAgo * 60_000).toISOString() }),
  },
});

function outcome(job: Job, original: Partial<Allocation>, replacement?: Partial<Allocation>): string {
  const first = {
    ...withClientStatus(mockAlloc({ Job: job, ID: 'original' }), 'unknown', nowNs),
    ClientStatus: 'running',
    ...original,
  };
  const others = replacement
    ? [mockAlloc({ Job: job, ID: 'replacement', ClientStatus: 'running', ...replacement })]
    : [];
  const result = reconnect({ returning: [first], all: [first, ...others], job, nowNs });
  const stops = result.stop.map((stop) => stop.alloc.ID).join(' ');
  const kept = result.kept.map((alloc) => `${alloc.ID} ${alloc.AllocStates?.at(-1)?.Value}`).join(' ');
  return `keep ${kept || 'none'}, stop ${stops || 'none'}`;
}

test('without a replacement, the original allocation is kept and its reconnection is recorded', () => {
  assert.equal(outcome(jobWith(''), {}), 'keep original running, stop none');
});

test('an allocation that stays no longer waits for the disconnect timeout, which would block its rescheduling', () => {
  const job = jobWith('');
  const all = [mockAlloc({ Job: job, ClientStatus: 'running', FollowupEvalID: 'timeout' })];
  assert.equal(reconnect({ returning: all, all, job, nowNs }).kept[0]?.FollowupEvalID, '');
});

test('by default the allocation with the better node score is kept, and the original wins a tie', () => {
  const job = jobWith('best_score');
  assert.equal(outcome(job, scored('a', 0.5), scored('b', 0.5)), 'keep original running, stop replacement');
  assert.equal(outcome(job, scored('a', 0.5), scored('b', 0.9)), 'keep none, stop original');
  assert.equal(
    outcome(job, scored('a', 0.5), { ...scored('b', 0.9), ClientStatus: 'pending' }),
    'keep original running, stop replacement',
  );
});

test("the group's reconcile strategy overrides the default", () => {
  assert.equal(
    outcome(jobWith('keep_original'), scored('a', 0.1), scored('b', 0.9)),
    'keep original running, stop replacement',
  );
  assert.equal(
    outcome(jobWith('keep_replacement'), scored('a', 0.9), scored('b', 0.1)),
    'keep none, stop original',
  );
  assert.equal(
    outcome(jobWith('keep_replacement'), {}, { ClientStatus: 'pending' }),
    'keep original running, stop replacement',
  );
  assert.equal(
    outcome(jobWith('longest_running'), started(10), started(5)),
    'keep original running, stop replacement',
  );
  assert.equal(outcome(jobWith('longest_running'), started(5), started(10)), 'keep none, stop original');
});

test('the allocation with the newer job version is kept', () => {
  const newer = jobWith('keep_original', 1);
  const result = outcome(newer, { Job: jobWith('keep_original') }, {});
  assert.equal(result, 'keep none, stop original');
});

test('an original allocation that failed or is marked for migration is not kept', () => {
  const job = jobWith('keep_original');
  assert.equal(outcome(job, { ClientStatus: 'failed' }), 'keep none, stop original');
  const DesiredTransition = { Migrate: true, Reschedule: null, ForceReschedule: null, NoShutdownDelay: null };
  assert.equal(outcome(job, { DesiredTransition }), 'keep none, stop original');
  assert.equal(outcome(job, { DesiredStatus: 'stop' }), 'keep none, stop none');
});

test('terminal allocations with the same name are not treated as replacements', () => {
  assert.equal(
    outcome(jobWith('keep_replacement'), {}, { ClientStatus: 'failed' }),
    'keep original running, stop none',
  );
});

test('when several allocations reconnect at once, one is kept', () => {
  const names = (strategy: string): string => {
    const job = jobWith(strategy);
    const back = (ID: string, CreateIndex: number): Allocation => ({
      ...withClientStatus(mockAlloc({ Job: job, ID, CreateIndex }), 'unknown', nowNs),
      ClientStatus: 'running',
    });
    const first = back('first', 10);
    const second = back('second', 20);
    const third = mockAlloc({ Job: job, ID: 'third', CreateIndex: 30, ClientStatus: 'running' });
    const all = [third, second, first];
    const result = reconnect({ returning: [second, first], all, job, nowNs });
    const kept = result.kept.map((alloc) => alloc.ID).join(' ') || 'none';
    return `keep ${kept}, stop ${result.stop.map((stop) => stop.alloc.ID).join(' ')}`;
  };
  assert.equal(names('keep_original'), 'keep first, stop third second');
  assert.equal(names('keep_replacement'), 'keep none, stop first second');
  assert.equal(names('best_score'), 'keep first, stop third second');
});

test('allocations with a different name are unaffected', () => {
  const job = jobWith('keep_original');
  assert.equal(outcome(job, {}, { Name: 'web.web[7]' }), 'keep original running, stop none');
});
