// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClientHarness, fakeAlloc, fakeTask } from '#testing';

const limited = (Type: string) =>
  fakeAlloc([fakeTask('work'), fakeTask('clean', { Lifecycle: { Hook: 'poststop', Sidecar: false } })], {
    job: { Type },
    group: { MaxRunDuration: 20e9 },
  });

test('max_run_duration completes a batch allocation without poststop tasks, counting across an agent restart', async (t) => {
  const bench = await ClientHarness.create(t);
  const batch = limited('batch');
  const service = limited('service');
  bench.server.put(batch);
  bench.server.put(service);
  await bench.untilStatus(batch.ID, 'running');
  await bench.pass(12_000);
  await bench.restart();
  assert.equal(bench.server.last(batch.ID)?.ClientStatus, 'running');
  await bench.pass(12_000);
  assert.ok(bench.events(batch.ID, 'work').includes('Max Run Duration Exceeded'));
  const ended = await bench.untilStatus(batch.ID, 'complete');
  assert.equal(ended.ClientDescription, 'allocation exceeded max_run_duration');
  assert.ok(!bench.tasks.has('clean'));
  assert.equal(bench.server.last(service.ID)?.ClientStatus, 'running');
});
