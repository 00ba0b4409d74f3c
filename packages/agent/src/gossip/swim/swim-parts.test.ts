// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BroadcastQueue } from './broadcast-queue.ts';
import { Suspicion } from './suspicion.ts';
import { TimerQueue } from './timer-queue.ts';
import {
  localAreaTiming,
  pushPullDelayMs,
  retransmitLimit,
  suspicionMinMs,
  wideAreaTiming,
} from './timing.ts';

const budget = { bytes: 100, overhead: 2, limit: 2, messages: 10 };
const texts = (messages: readonly Buffer[]): string[] => messages.map((message) => message.toString());

test('due timers run in order, canceled ones do not run, and time is monotonic', () => {
  const timers = new TimerQueue();
  const ran: string[] = [];
  for (const [name, delayMs] of [
    ['c', 30],
    ['a', 10],
    ['b', 20],
    ['a2', 10],
  ] as const) {
    timers.after(delayMs, () => ran.push(`${name}@${timers.nowMs}`));
  }
  timers.after(15, () => ran.push('never')).cancel();
  timers.after(10, () => timers.after(5, () => ran.push('from inside')));
  assert.equal(timers.nextMs(), 10);
  timers.advance(25);
  assert.deepEqual(ran, ['a@10', 'a2@10', 'from inside', 'b@20']);
  timers.advance(5);
  assert.equal(timers.nowMs, 25);
  assert.equal(timers.nextMs(), 30);
});

test('the least-transmitted broadcast is sent first and is dropped at the retransmit limit', () => {
  const queue = new BroadcastQueue(10);
  const told: string[] = [];
  queue.add(Buffer.from('old'), { onSent: () => told.push('old') });
  assert.deepEqual(texts(queue.take(budget)), ['old']);
  queue.add(Buffer.from('new'));
  assert.deepEqual(texts(queue.take({ ...budget, messages: 1 })), ['new']);
  assert.deepEqual(texts(queue.take(budget)), ['new', 'old']);
  assert.deepEqual(told, ['old']);
  assert.equal(queue.length, 0);
  assert.deepEqual(queue.take(budget), []);
});

test('a broadcast replaces an older one about the same member, and one that does not fit stays queued', () => {
  const queue = new BroadcastQueue(10);
  queue.add(Buffer.from('a is alive'), { about: 'a' });
  queue.add(Buffer.from('a is dead'), { about: 'a' });
  queue.add(Buffer.alloc(200));
  assert.equal(queue.length, 2);
  assert.deepEqual(texts(queue.take(budget)), ['a is dead']);
});

test('limit: a full queue drops the most-transmitted broadcast', () => {
  const queue = new BroadcastQueue(2);
  queue.add(Buffer.from('1'));
  queue.take(budget);
  queue.add(Buffer.from('2'));
  queue.add(Buffer.from('3'));
  assert.equal(queue.length, 2);
  assert.deepEqual(texts(queue.take(budget)), ['3', '2']);
});

test('a confirmation from a new member shortens the suspicion timeout, and a repeated one does not', () => {
  const timers = new TimerQueue();
  let expiredMs = 0;
  const options = { minMs: 1000, maxMs: 10_000, confirmations: 3, accuser: 'a' };
  const suspicion = new Suspicion(options, timers, () => {
    expiredMs = timers.nowMs;
  });
  assert.equal(suspicion.confirm('a'), false);
  assert.equal(suspicion.confirm('b'), true);
  assert.equal(suspicion.confirm('b'), false);
  timers.advance(5000);
  assert.equal(expiredMs, 0);
  assert.equal(suspicion.confirm('c'), true);
  assert.equal(suspicion.confirm('d'), true);
  assert.equal(suspicion.confirm('e'), false);
  timers.advance(5001);
  assert.equal(expiredMs, 5000);
});

test('intervals scale with the pool size as in memberlist', () => {
  assert.equal(suspicionMinMs(wideAreaTiming, 3), 30_000);
  assert.equal(suspicionMinMs(localAreaTiming, 100), 8000);
  assert.equal(retransmitLimit(4, 9), 4);
  assert.equal(retransmitLimit(4, 10), 8);
  assert.equal(pushPullDelayMs(localAreaTiming, 32), 30_000);
  assert.equal(pushPullDelayMs(localAreaTiming, 65), 90_000);
});
