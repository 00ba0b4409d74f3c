// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AllocRestart, make, second } from '@serai/api';
import { ClientHarness, fakeAlloc, fakeTask, mockUpdate } from '#testing';

test('pre_stop runs in the task before its signal, and is killed at its timeout', async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = fakeAlloc([
    fakeTask('web', { PreStop: { Command: 'drain', Args: ['now'], Timeout: 20 * second } }),
  ]);
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  const task = bench.tasks.of('web');
  bench.server.stop(alloc.ID);
  await bench.until(() => task.execs.length === 1);
  assert.deepEqual(task.execs[0]?.request.command, ['drain', 'now']);
  await bench.pass(5_000);
  assert.equal(task.stopped, undefined);
  await bench.untilStatus(alloc.ID, 'complete');
  assert.match(JSON.stringify(bench.state(alloc.ID, 'web').Events), /timed out after 20s/);
});

test('an updated allocation keeps running until its replacement on the same node has its image', async (t) => {
  const bench = await ClientHarness.create(t);
  const pull = Promise.withResolvers<void>();
  const pulled: string[] = [];
  const prefetch = ({ allocId }: { allocId: string }): Promise<void> => {
    pulled.push(allocId);
    return pull.promise;
  };
  Object.assign(bench.driver, { prefetch });
  const old = fakeAlloc([fakeTask('web')]);
  bench.server.put(old);
  await bench.untilStatus(old.ID, 'running');
  const task = bench.tasks.of('web');
  const next = fakeAlloc([fakeTask('web')], { job: { Version: 1 }, alloc: { PreviousAllocation: old.ID } });
  bench.server.stop(old.ID);
  bench.server.put(next);
  await bench.pass(30_000);
  assert.deepEqual([pulled, task.stopped], [[next.ID], undefined]);
  pull.resolve();
  await bench.untilStatus(old.ID, 'complete');
  await bench.untilStatus(next.ID, 'running');
});

test('a rolling restart happens once, even across an agent restart, and completes after min_healthy_time', async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = fakeAlloc([fakeTask('web')], {
    group: { Update: mockUpdate({ MinHealthyTime: 30 * second }) },
  });
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  const Restart = make(AllocRestart, { ID: 'r', Status: 'restarting' });
  const reported = (): string | undefined => bench.server.last(alloc.ID)?.DesiredTransition.Restart?.Status;
  bench.server.put({ ...alloc, DesiredTransition: { ...alloc.DesiredTransition, Restart } });
  await bench.until(
    () => bench.tasks.started.length === 2 && bench.state(alloc.ID, 'web').State === 'running',
  );
  await bench.pass(2_000);
  await bench.restart();
  assert.equal(reported(), 'restarting');
  await bench.pass(25_000);
  await bench.until(() => reported() === 'complete');
  assert.equal(bench.tasks.started.length, 2);
});

test('a stop that has begun is finished even if a snapshot restore takes it back', async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = fakeAlloc([fakeTask('web')], { group: { ShutdownDelay: 10 * second } });
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  bench.server.stop(alloc.ID);
  await bench.pass(2_000);
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'complete');
});

test('pre_stop does not run again when the agent restarts while it runs', async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = fakeAlloc([
    fakeTask('web', { PreStop: { Command: 'drain', Args: [], Timeout: 20 * second } }),
  ]);
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  const task = bench.tasks.of('web');
  bench.server.stop(alloc.ID);
  await bench.until(() => task.execs.length === 1);
  await bench.restart();
  await bench.untilStatus(alloc.ID, 'complete');
  assert.equal(task.execs.length, 1);
});
