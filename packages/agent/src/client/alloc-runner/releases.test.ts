// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Allocation, ClientAllocations_PullImage, make, second, VolumeRequest } from '@serai/api';
import { hasFinished } from '#model';
import { ClientHarness, fakeAlloc, fakeTask, mockUpdate, restartPolicy } from '#testing';

test('a task of a group with run is restarted after a failure, but not after a success', async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = fakeAlloc([fakeTask('seed', { RestartPolicy: restartPolicy() })], {
    group: {
      Run: 'until_success',
      Update: mockUpdate({ MinHealthyTime: 500 * second, HealthyDeadline: 590 * second }),
    },
    alloc: { DeploymentID: 'd1' },
  });
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  bench.tasks.exit('seed', 1);
  await bench.until(() => bench.tasks.started.length === 2);
  bench.tasks.exit('seed', 0);
  await bench.untilStatus(alloc.ID, 'complete');
  await bench.pass(5_000);
  const { ClientStatus = '', TaskStates = null, DeploymentStatus } = bench.server.last(alloc.ID) ?? {};
  assert.equal(hasFinished({ ...alloc, ClientStatus, TaskStates }), true);
  assert.deepEqual([bench.tasks.started.length, DeploymentStatus?.Healthy ?? null], [2, null]);
});

test('a group that runs once is not healthy by running, and is unhealthy at its deadline', async (t) => {
  const bench = await ClientHarness.create(t);
  const Update = mockUpdate({ MinHealthyTime: second, HealthyDeadline: 20 * second });
  const alloc = fakeAlloc([fakeTask('migrate')], {
    group: { Run: 'once', Update },
    alloc: { DeploymentID: 'd1' },
  });
  const health = (): boolean | null => bench.server.last(alloc.ID)?.DeploymentStatus?.Healthy ?? null;
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  await bench.pass(20_000);
  await bench.until(() => health() !== null);
  assert.equal(health(), false);
  assert.match(
    JSON.stringify(bench.state(alloc.ID, 'migrate').Events),
    /did not complete by healthy_deadline/,
  );
});

test("an allocation waits until another job's writer of its volume has exited", async (t) => {
  const bench = await ClientHarness.create(t);
  const data = make(VolumeRequest, { Type: 'host', Source: 'data', AccessMode: 'single-node-single-writer' });
  const writer = (name: string, CreateIndex: number): Allocation =>
    fakeAlloc([fakeTask(name, { KillTimeout: 600 * second })], {
      group: { Volumes: { data } },
      alloc: { CreateIndex },
    });
  const old = writer('old', 1);
  const next = writer('next', 2);
  bench.driver.stopsAtOnce = false;
  bench.server.put(old);
  await bench.untilStatus(old.ID, 'running');
  bench.server.stop(old.ID);
  bench.server.put(next);
  await bench.until(() => bench.tasks.of('old').stopped !== undefined);
  await bench.pass(2_000);
  assert.equal(bench.tasks.has('next'), false);
  bench.driver.stopsAtOnce = true;
  bench.tasks.exit('old', 0);
  await bench.untilStatus(next.ID, 'running');
});

test('the driver gets the pin of its task, and a failed pull is a reply and not an error', async (t) => {
  const bench = await ClientHarness.create(t);
  const Release = { StartVersion: 0, Groups: { web: { Images: { app: { Reference: 'app@sha256:1' } } } } };
  const alloc = fakeAlloc([fakeTask('app')], { job: { Release } });
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  assert.equal(bench.tasks.of('app').request.pinnedImage, 'app@sha256:1');
  const reply = await bench.call(ClientAllocations_PullImage, {
    NodeID: bench.client.nodeId,
    Driver: 'fake',
  });
  assert.equal(reply.Error, 'driver "fake" has no images');
});
