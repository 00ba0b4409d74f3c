// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Conditions, nullLogger, nullMetrics } from '#base';
import { VirtualClock } from '#testing';
import { systemHost } from '../host/system-host.ts';
import { Evictor } from './evictor.ts';

/** Returns how often allocations are measured within ten seconds. */
async function measurements(t: TestContext, available: number, options = {}): Promise<number> {
  const clock = new VirtualClock();
  const runners = t.mock.fn(() => []);
  const usage = async () => ({ size: 1000, free: available, available, inodes: 0, inodesFree: 0 });
  const evictor = new Evictor(
    { allocDir: '/alloc', options },
    {
      clock,
      log: nullLogger,
      metrics: nullMetrics,
      conditions: new Conditions(clock),
      host: { ...systemHost, usage },
      allocs: { runners, usesContainersOf: () => false },
      events: { add: () => {} },
    },
  );
  await evictor.start();
  await clock.advance(10_000);
  await evictor.stop();
  return runners.mock.callCount();
}

test('allocations are measured only under pressure, and with pauses', async (t) => {
  assert.equal(await measurements(t, 500), 0);
  assert.equal(await measurements(t, 0), 2);
});

test('the client option turns eviction off', async (t) => {
  assert.equal(await measurements(t, 0, { 'disk_pressure.evict': 'false' }), 0);
});

test('the pause between checks follows the free space', async (t) => {
  const checksPerMinute = async (freeGib: number): Promise<number> => {
    const clock = new VirtualClock();
    const free = freeGib * 1024 ** 3;
    const usage = t.mock.fn(async () => ({ size: 2 ** 40, free, available: free, inodes: 0, inodesFree: 0 }));
    const evictor = new Evictor(
      { allocDir: '/alloc', options: {} },
      {
        clock,
        log: nullLogger,
        metrics: nullMetrics,
        conditions: new Conditions(clock),
        host: { ...systemHost, usage },
        allocs: { runners: () => [], usesContainersOf: () => false },
        events: { add: () => {} },
      },
    );
    await evictor.start();
    await clock.advance(60_500);
    await evictor.stop();
    return usage.mock.callCount();
  };
  assert.equal(await checksPerMinute(3), 60);
  assert.equal(await checksPerMinute(22), 6);
  assert.equal(await checksPerMinute(500), 2);
});
