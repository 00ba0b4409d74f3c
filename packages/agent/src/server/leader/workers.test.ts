// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mockJob, mockTaskGroup, mockUpdate, TestCluster } from '#testing';
import { maxWorkerCount } from './workers.ts';

const job = (Type: string, ID: string): Parameters<TestCluster['run']>[0] =>
  mockJob({
    ID,
    Type,
    TaskGroups: [
      mockTaskGroup({
        Count: 1,
        Migrate: null,
        Update: Type === 'service' ? mockUpdate({ MaxParallel: 0 }) : null,
      }),
    ],
  });

test('the configured number of workers starts, each with a unique ID', async (t) => {
  const cluster = await TestCluster.start(t, { options: { numSchedulers: 3 } });
  const { workers } = cluster.server;
  const { server_id, schedulers } = workers.list();
  assert.equal(server_id, cluster.server.context.options.serverId);
  assert.equal(new Set(schedulers?.map(({ id }) => id)).size, 3);
  for (const worker of schedulers ?? [])
    assert.deepEqual([worker.status, worker.workload_status], ['Started', 'WaitingToDequeue']);
  cluster.server.context.broker.setPaused(true);
  assert.equal(workers.list().schedulers?.[0]?.workload_status, 'Paused');
});

test('the number of workers and their scheduler types can be changed at run time', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNode();
  const { workers } = cluster.server;
  const before = new Set(workers.list().schedulers?.map(({ id }) => id));
  const config = workers.configure({ server_id: '', num_schedulers: 2, enabled_schedulers: ['batch'] });
  assert.deepEqual([config.num_schedulers, config.enabled_schedulers], [2, ['batch', '_core']]);
  const now = workers.list().schedulers ?? [];
  assert.deepEqual([now.length, now.some(({ id }) => before.has(id))], [2, false]);
  await cluster.register(job('service', 'web'));
  await cluster.register(job('batch', 'sum'));
  await cluster.clock.advance(1_000);
  assert.deepEqual([cluster.live('web').length, cluster.live('sum').length], [0, 1]);
  workers.configure({ server_id: '', num_schedulers: 1, enabled_schedulers: ['service', 'batch'] });
  await cluster.settle();
  assert.equal(cluster.live('web').length, 1);
});

test('without workers nothing is scheduled', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNode();
  cluster.server.workers.configure({ server_id: '', num_schedulers: 0, enabled_schedulers: ['service'] });
  await cluster.register(job('service', 'web'));
  await cluster.clock.advance(5_000);
  assert.equal(cluster.live('web').length, 0);
  assert.deepEqual(cluster.server.workers.list().schedulers, []);
});

test('an invalid configuration is rejected and changes nothing', async (t) => {
  const cluster = await TestCluster.start(t);
  const { workers } = cluster.server;
  const before = workers.config;
  for (const [num_schedulers, enabled_schedulers, message] of [
    [-1, ['service'], /^Invalid request$/],
    [maxWorkerCount + 1, ['service'], /num_schedulers must be from 0 to/],
    [1, ['service', 'cron'], /^Invalid request$/],
    [1, [], /must name at least one/],
    [1, null, /must name at least one/],
  ] as const)
    assert.throws(
      () =>
        workers.configure({
          server_id: '',
          num_schedulers,
          enabled_schedulers: enabled_schedulers === null ? null : [...enabled_schedulers],
        }),
      { code: 'invalid', message },
    );
  assert.deepEqual(workers.config, before);
});
