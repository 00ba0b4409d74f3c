// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ApiReply } from '@serai/api';
import type { LiveEvent } from './event.ts';
import { eventFilterFor } from './event-filter.ts';
import { batchMs, LiveQuery, minIntervalMs } from './live-query.ts';

const meta = { Index: 10, LastContact: 0, KnownLeader: true, NextToken: '' };
const eventOf = (key: string, index: number): LiveEvent => ({
  topic: 'Job',
  type: 'JobRegistered',
  key,
  namespace: 'default',
  keys: [],
  index,
});

function stage(
  answers: readonly (number | Error)[],
  everyMs?: number,
): {
  reader: LiveQuery<number>;
  reads: () => number;
  pass: (ms: number) => Promise<void>;
} {
  let now = 0;
  let reads = 0;
  let timers: { at: number; run: () => void }[] = [];
  const reader = new LiveQuery<number>({
    read: (): Promise<ApiReply<number>> => {
      const answer = answers[Math.min(reads, answers.length - 1)] ?? 0;
      reads += 1;
      return answer instanceof Error ? Promise.reject(answer) : Promise.resolve({ value: answer, meta });
    },
    filter: eventFilterFor('jobs.get', { id: 'web' }),
    everyMs,
    now: () => now,
    after: (ms, run) => {
      const timer = { at: now + ms, run };
      timers.push(timer);
      return () => {
        timers = timers.filter((each) => each !== timer);
      };
    },
    changed: () => {},
    isRetryable: (error) => error instanceof Error && error.message === 'offline',
  });
  const pass = async (ms: number): Promise<void> => {
    now += ms;
    const due = timers.filter(({ at }) => at <= now);
    timers = timers.filter(({ at }) => at > now);
    for (const { run } of due) run();
    await new Promise((resolve) => setImmediate(resolve));
  };
  return { reader, reads: () => reads, pass };
}

test('a query refetches only for its own events, and batches them', async () => {
  const { reader, reads, pass } = stage([1, 2]);
  await reader.retry();
  reader.handleEvents([eventOf('other', 11)]);
  reader.handleEvents([eventOf('web', 10)]);
  await pass(minIntervalMs);
  assert.equal(reads(), 1, 'events of others and those that the answer had');
  for (let i = 0; i < 50; i++) reader.handleEvents([eventOf('web', 11 + i)]);
  await pass(batchMs);
  assert.equal(reads(), 2);
  assert.equal(reader.state.value, 2);
});

test('a burst of changes causes one refetch per second', async () => {
  const { reader, reads, pass } = stage([1]);
  await reader.retry();
  for (let i = 0; i < 40; i++) {
    reader.handleEvents([eventOf('web', 11 + i)]);
    await pass(100);
  }
  assert.equal(reads(), 5);
});

test('a transient failure is retried and keeps the previous response', async () => {
  const { reader, reads, pass } = stage([1, new Error('offline'), 3]);
  await reader.retry();
  await reader.retry();
  assert.equal(reader.state.value, 1);
  assert.match(String(reader.state.error), /offline/);
  await pass(minIntervalMs);
  assert.deepEqual([reads(), reader.state.value, reader.state.error], [3, 3, undefined]);
});

test('a denied request is not retried', async () => {
  const { reader, reads, pass } = stage([new Error('refused')]);
  await reader.retry();
  await pass(60_000);
  assert.equal(reads(), 1);
});

test('nothing is fetched while the page is hidden, and fetching resumes immediately when it is visible', async () => {
  const { reader, reads, pass } = stage([1]);
  await reader.retry();
  reader.pause();
  reader.handleEvents([eventOf('web', 12)]);
  await pass(60_000);
  assert.equal(reads(), 1);
  void reader.resume();
  assert.equal(reads(), 2);
});

test('resuming during a fetch waits for a newer response, which calls at the same time share', async () => {
  const { reader, reads } = stage([1, 2, 3]);
  void reader.retry();
  reader.pause();
  void reader.retry();
  await reader.resume();
  assert.deepEqual([reads(), reader.state.value], [2, 2]);
});

test('an idle tab polls ever less often, and an event or input does not wait for the next poll', async () => {
  const { reader, reads, pass } = stage([1], 10_000);
  const readsIn = async (seconds: number): Promise<number> => {
    const before = reads();
    for (let second = 0; second < seconds; second++) await pass(1000);
    return reads() - before;
  };
  await reader.retry();
  assert.equal(await readsIn(25), 2);
  await readsIn(575);
  assert.equal(await readsIn(600), 20);
  reader.wake();
  assert.equal(await readsIn(11), 2);
  reader.handleEvents([eventOf('web', 12)]);
  assert.equal(await readsIn(2), 1);
});
