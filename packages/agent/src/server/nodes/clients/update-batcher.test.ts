// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '#base';
import { mockAlloc, mockEval, mockJob, mockTaskGroup, TestState, VirtualClock } from '#testing';
import {
  AllocUpdateBatcher,
  batchDelayMsPerEval,
  maxBatchDelayMs,
  minBatchBacklog,
} from './update-batcher.ts';

function setUp(backlog = minBatchBacklog) {
  const state = new TestState();
  const clock = new VirtualClock();
  const writes = { isBehind: false };
  const gathering = new AllocUpdateBatcher({ store: state.store, clock, writes, random: seededRandom(1) });
  state.write((tx) => {
    for (let i = 0; i < backlog; i++) tx.put('evals', mockEval({ ID: `eval-${i}`, Status: 'pending' }));
  });
  const put = (ID: string, Count: number, more = {}) => {
    const Job = mockJob({ TaskGroups: [mockTaskGroup({ Count })] });
    state.write((tx) =>
      tx.put('allocs', { ...mockAlloc({ ID, Job, NodeID: 'node' }), AllocModifyIndex: tx.index, ...more }),
    );
  };
  put('first', 1_000);
  const ask = (index = state.index) => {
    const pause = gathering.delay('node', index);
    const client = { isTold: pause === undefined };
    void pause?.then(() => Object.assign(client, { isTold: true }));
    return client;
  };
  return { state, clock, writes, put, ask };
}

test('updates are batched behind a backlog of large jobs, up to a maximum delay', async () => {
  const { clock, put, ask } = setUp(1_000);
  const client = ask();
  put('second', 1_000);
  put('elsewhere', 1, { NodeID: 'other' });
  await clock.advance(maxBatchDelayMs / 4);
  assert.equal(client.isTold, false);
  await clock.advance((maxBatchDelayMs * 3) / 4);
  assert.equal(client.isTold, true);
});

test('a short backlog causes only a short delay', async () => {
  const { clock, ask } = setUp();
  const client = ask();
  assert.equal(client.isTold, false);
  await clock.advance(minBatchBacklog * batchDelayMsPerEval);
  assert.equal(client.isTold, true);
});

test('batched updates wait while writes are backlogged, but a small job does not', async () => {
  const { clock, writes, put, ask } = setUp();
  writes.isBehind = true;
  const client = ask();
  await clock.advance(minBatchBacklog * batchDelayMsPerEval + 100);
  assert.equal(client.isTold, false);
  put('small', 1);
  await clock.advance(100);
  assert.deepEqual([client.isTold, clock.pendingTimers], [true, 0]);
});

for (const [news, id, count, more] of [
  ['a small job', 'small', 1, {}],
  ['a stop', 'first', 1_000, { DesiredStatus: 'stop' }],
  ['a replacement', 'next', 1_000, { PreviousAllocation: 'lost' }],
] as const)
  test(`${news} is delivered immediately, to both waiting and later queries`, async () => {
    const { state, clock, put, ask } = setUp();
    const known = state.index;
    const client = ask();
    put(id, count, more);
    await clock.advance(1);
    assert.equal(client.isTold, true);
    assert.equal(clock.pendingTimers, 0);
    assert.equal(ask(known).isTold, true);
  });

test('updates are not batched without a backlog, for a first query, or when nothing is being placed', async () => {
  assert.equal(setUp(minBatchBacklog - 1).ask().isTold, true);
  const { clock, ask } = setUp();
  assert.equal(ask(0).isTold, true);
  await clock.advance(maxBatchDelayMs + 1);
  assert.equal(ask().isTold, true);
});
