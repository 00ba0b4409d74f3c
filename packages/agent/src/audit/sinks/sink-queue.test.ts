// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MetricsRegistry, nullLogger } from '#base';
import { VirtualClock } from '#testing';
import type { Sink } from './sink.ts';
import { maxPendingLength, SinkQueue, sinkRetryMs } from './sink-queue.ts';

class FakeSink implements Sink {
  readonly name = 'fake';
  readonly written: string[][] = [];
  full = false;
  syncs = 0;
  async open(): Promise<void> {}
  async write(lines: readonly string[]): Promise<void> {
    if (this.full) throw new Error('no space left on device');
    this.written.push([...lines]);
  }
  async sync(): Promise<void> {
    this.syncs += 1;
  }
  async reopen(): Promise<void> {}
  async close(): Promise<void> {}
}

function make(enforced = true): {
  sink: FakeSink;
  clock: VirtualClock;
  metrics: MetricsRegistry;
  queue: SinkQueue;
} {
  const sink = new FakeSink();
  const clock = new VirtualClock();
  const metrics = new MetricsRegistry({ nowMs: () => clock.nowMs() });
  const queue = new SinkQueue({ enforced }, { sink, clock, log: nullLogger, metrics });
  return { sink, clock, metrics, queue };
}

test('lines from one event loop turn are written together, with one sync for all waiters', async () => {
  const { sink, queue } = make();
  await Promise.all([queue.record('a', true), queue.record('b', false), queue.record('c', true)]);
  assert.deepEqual(sink.written, [['a', 'b', 'c']]);
  assert.equal(sink.syncs, 1);
});

test('lines from separate callbacks of one event loop turn share a write', async () => {
  const { sink, queue } = make();
  // Like requests on two sockets: microtasks run between the callbacks.
  const recordSoon = (line: string): Promise<void> =>
    new Promise((resolve) => setImmediate(() => resolve(queue.record(line, false))));
  await Promise.all([recordSoon('a'), recordSoon('b')]);
  assert.deepEqual(sink.written, [['a', 'b']]);
});

test('on a full disk, writes fail but the lines are kept and written in order once space is free', async () => {
  const { sink, clock, metrics, queue } = make();
  sink.full = true;
  await assert.rejects(queue.record('a', false), { status: 503, code: 'unavailable' });
  assert.equal(queue.failed, true);
  queue.add('b');
  sink.full = false;
  await clock.advance(sinkRetryMs);
  await queue.flush();
  assert.equal(queue.failed, false);
  assert.deepEqual(sink.written, [['a', 'b']]);
  assert.equal(metrics.totals().counters.find(({ name }) => name === 'nomad.audit.failure')?.sum, 1);
});

test('the queue for an unavailable sink is bounded', async () => {
  const { sink, metrics, queue } = make(false);
  sink.full = true;
  queue.add('x'.repeat(maxPendingLength + 1));
  queue.add('y');
  assert.equal(metrics.totals().counters.find(({ name }) => name === 'nomad.audit.lost')?.sum, 1);
  await queue.close();
});
