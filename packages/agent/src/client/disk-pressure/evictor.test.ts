// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { type TestContext, test } from 'node:test';
import { Conditions, nullLogger, nullMetrics } from '#base';
import type { KeptTasks } from '#drivers';
import { until, VirtualClock } from '#testing';
import type { AllocRunner } from '../alloc-runner/alloc-runner.ts';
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

test('stopped containers above their size are evicted, even after their allocation is collected', async () => {
  const clock = new VirtualClock();
  const megabytes = new Map(Object.entries({ crashed: 600, collected: 500, small: 200 }));
  const kept: KeptTasks = {
    list: async () => [...megabytes.keys()],
    stop: async () => 0,
    footprints: async (id) => [
      { pids: [], directories: [], devices: [], bytes: (megabytes.get(id) ?? 0) << 20 },
    ],
    remove: async (id, isIdle) => void (isIdle() && megabytes.delete(id)),
  };
  const empty = { bytes: 0, inodes: 0 };
  const nothing = async (): Promise<void> => {};
  const Job = { TaskGroups: [{ Name: 'web', EphemeralDisk: { SizeMB: 300 } }] };
  const runner = (id: string, CreateIndex: number) =>
    ({
      id,
      alloc: { FirstAllocation: 'crashed', CreateIndex, TaskGroup: 'web', Job },
      dir: {
        path: tmpdir(),
        usage: async () => ({ ...empty, recent: empty, complete: true }),
        dropSecrets: nothing,
        removeAllButLogs: nothing,
      },
      tasks: new Map(),
      stop: () => {},
      untilFinished: nothing,
    }) as unknown as AllocRunner;
  const evicted: unknown[] = [];
  const evictor = new Evictor(
    { allocDir: tmpdir(), options: {} },
    {
      clock,
      log: nullLogger,
      metrics: nullMetrics,
      conditions: new Conditions(clock),
      host: {
        ...systemHost,
        usage: async () => ({ size: 7000 * 2 ** 20, free: 0, available: 0, inodes: 0, inodesFree: 0 }),
      },
      allocs: { runners: () => [runner('last', 2), runner('crashed', 1)], usesContainersOf: () => false },
      kept,
      events: { add: ({ details }) => void evicted.push(details?.['alloc_id']) },
    },
  );
  await evictor.start();
  await clock.advance(1_000);
  await until(() => evicted.length === 2);
  await evictor.stop();
  assert.deepEqual([evicted, [...megabytes.keys()]], [['last', 'collected'], ['small']]);
});
