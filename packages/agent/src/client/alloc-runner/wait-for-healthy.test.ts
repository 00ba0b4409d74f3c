// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { second } from '@serai/api';
import { ClientHarness, fakeAlloc, fakeTask, mockCheck, mockService } from '#testing';

test('a task waits for the check of another one, also across an agent restart', async (t) => {
  const bench = await ClientHarness.create(t);
  const Checks = [mockCheck({ Type: 'script', Command: 'ready', Interval: second, Timeout: 600 * second })];
  const alloc = fakeAlloc([
    fakeTask('db', { Services: [mockService({ Name: 'db', PortLabel: '', Checks })] }),
    fakeTask('app', { WaitForHealthy: ['db'] }),
  ]);
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  const { execs } = bench.tasks.of('db');
  await bench.until(() => execs.length === 1);
  execs[0]?.exit(2);
  await bench.until(() => execs.length === 2);
  await bench.restart();
  await bench.until(() => execs.length === 3);
  await bench.pass(5_000);
  const { State, Events } = bench.state(alloc.ID, 'app');
  assert.deepEqual(
    [State, Events?.at(-1)?.DisplayMessage],
    ['pending', 'Waiting for the health checks of "db" to pass'],
  );

  execs[2]?.exit(0);
  await bench.until(() => bench.events(alloc.ID, 'app').includes('Started'));
});
