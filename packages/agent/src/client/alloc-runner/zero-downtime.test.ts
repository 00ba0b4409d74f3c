// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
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

async function duringPreStop(t: TestContext, Timeout: number) {
  const bench = await ClientHarness.create(t);
  const alloc = fakeAlloc([fakeTask('web', { PreStop: { Command: 'drain', Args: [], Timeout } })]);
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  const task = bench.tasks.of('web');
  bench.server.stop(alloc.ID);
  await bench.until(() => task.execs.length === 1);
  const finalEvents = async (): Promise<string> => {
    await bench.untilStatus(alloc.ID, 'complete');
    return JSON.stringify(bench.state(alloc.ID, 'web').Events);
  };
  return { bench, task, finalEvents };
}

test("a pre_stop timeout names the client's limit if that shortened it", async (t) => {
  const { bench, finalEvents } = await duringPreStop(t, 600 * second);
  await bench.pass(25_000);
  assert.match(await finalEvents(), /timed out after 30s, the client's max_kill_timeout/);
});

test('a killed pre_stop command is a failure only if its task keeps running', async (t) => {
  for (const endsTask of [true, false]) {
    const { bench, task, finalEvents } = await duringPreStop(t, 20 * second);
    task.execs[0]?.exit(137);
    if (endsTask) bench.tasks.exit('web', 0);
    assert.equal(/exited with code 137/.test(await finalEvents()), !endsTask);
  }
});

test('pre_stop interpolates the variables of its task and node', async (t) => {
  const bench = await ClientHarness.create(t);
  const PreStop = { Command: '${TOOL}', Args: ['${NOMAD_ALLOC_ID}', '${node.region}'], Timeout: second };
  const alloc = fakeAlloc([fakeTask('web', { Env: { TOOL: 'drain' }, PreStop })]);
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  const task = bench.tasks.of('web');
  await bench.restart();
  bench.server.stop(alloc.ID);
  await bench.until(() => task.execs.length === 1);
  assert.deepEqual(task.execs[0]?.request.command, ['drain', alloc.ID, 'global']);
});

/** Runs an allocation, and updates it to a version whose image pull lasts until it is finished or canceled. */
async function duringPull(t: TestContext) {
  const bench = await ClientHarness.create(t);
  const pull = Promise.withResolvers<void>();
  const pulled: string[] = [];
  const prefetch = ({ allocId }: { allocId: string }, { signal }: { signal: AbortSignal }): Promise<void> => {
    pulled.push(allocId);
    return new Promise((resolve) => {
      signal.addEventListener('abort', () => resolve());
      void pull.promise.then(resolve);
    });
  };
  // An agent restart creates a new driver, which must prefetch too.
  let driver = Object.assign(bench.driver, { prefetch });
  Object.defineProperty(bench, 'driver', {
    get: () => driver,
    set: (next: typeof bench.driver) => {
      driver = Object.assign(next, { prefetch });
    },
  });
  const replace = (PreviousAllocation: string, Version: number): string => {
    const alloc = fakeAlloc([fakeTask('web')], { job: { Version }, alloc: { PreviousAllocation } });
    bench.server.stop(PreviousAllocation);
    bench.server.put(alloc);
    return alloc.ID;
  };
  const old = fakeAlloc([fakeTask('web')]);
  bench.server.put(old);
  await bench.untilStatus(old.ID, 'running');
  const task = bench.tasks.of('web');
  const next = replace(old.ID, 1);
  await bench.pass(30_000);
  return { bench, pulled, finishPull: pull.resolve, replace, old: old.ID, task, next };
}

test('an updated allocation keeps running until its replacement on the same node has its image', async (t) => {
  const { bench, pulled, finishPull, old, task, next } = await duringPull(t);
  assert.deepEqual([pulled, task.stopped], [[next], undefined]);
  finishPull();
  await bench.untilStatus(old, 'complete');
  await bench.untilStatus(next, 'running');
});

test('an updated allocation keeps running through a second update during the pull', async (t) => {
  const { bench, pulled, finishPull, replace, old, task, next } = await duringPull(t);
  const last = replace(next, 2);
  await bench.pass(30_000);
  assert.deepEqual([pulled, task.stopped, bench.tasks.started.length], [[next, last], undefined, 1]);
  finishPull();
  await bench.untilStatus(old, 'complete');
  await bench.untilStatus(last, 'running');
});

test('an updated allocation keeps running through an agent restart during the pull', async (t) => {
  const { bench, pulled, finishPull, old, task, next } = await duringPull(t);
  await bench.restart();
  await bench.pass(30_000);
  assert.deepEqual([pulled, task.stopped], [[next, next], undefined]);
  finishPull();
  await bench.untilStatus(old, 'complete');
  await bench.untilStatus(next, 'running');
});

test('an updated allocation stops if its replacement is stopped during the pull', async (t) => {
  const { bench, old, next } = await duringPull(t);
  bench.server.stop(next);
  await bench.pass(2_000);
  assert.equal(bench.state(old, 'web').State, 'dead');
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
