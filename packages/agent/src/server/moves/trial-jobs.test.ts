// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as api from '@serai/api';
import { isStoppedGroup } from '#model';
import { upsertJob } from '#state';
import { mockJob, mockTask, mockTaskGroup, TestCluster } from '#testing';
import { stampNow } from '../core/stamp.ts';
import { stopForTrial } from './trial-jobs.ts';

const worker = mockTaskGroup({ Name: 'worker', Count: 2 });
const mailer = mockTask({ Name: 'mailer' });
const database = mockTaskGroup({
  Name: 'db',
  Count: 1,
  Volumes: { data: api.make(api.VolumeRequest, { Name: 'data', Type: 'host', Source: 'data' }) },
  Tasks: [
    mockTask({
      VolumeMounts: [api.make(api.VolumeMount, { Volume: 'data', Destination: '/data' })],
      Backup: api.make(api.TaskBackup, { Mode: 'dump', DumpCommand: ['dump'], RestoreCommand: ['load'] }),
    }),
  ],
});

test('a trial runs only what loads a dump, syncs no Git source, and keeps the stopped jobs', async (t) => {
  const cluster = await TestCluster.start(t);
  const { context } = cluster.server;
  const Periodic = api.make(api.PeriodicConfig, { Enabled: true, SpecType: 'cron', Spec: '* * * * *' });
  await context.writes.write('test', (tx) => {
    for (const job of [
      mockJob({ ID: 'mailer', TaskGroups: [worker] }),
      mockJob({ ID: 'invoices', Type: 'batch', Periodic, TaskGroups: [database] }),
      mockJob({ ID: 'db', TaskGroups: [database] }),
      mockJob({ ID: 'mixed', TaskGroups: [database, worker] }),
      mockJob({ ID: 'beside', TaskGroups: [{ ...database, Tasks: [...(database.Tasks ?? []), mailer] }] }),
      mockJob({ ID: 'shop', Meta: { compose_project: 'shop' }, TaskGroups: [database, worker] }),
    ])
      upsertJob(tx, { job });
  });
  await context.writes.write('test', (tx) => {
    tx.put('gitSources', { Namespace: 'default', Name: 'apps', Paused: false } as never);
    stopForTrial(tx, stampNow(context));
  });
  await cluster.advance(120_000);
  await cluster.call(api.System_GarbageCollect, {});
  await cluster.settle();

  assert.deepEqual(Object.fromEntries([...cluster.state.jobs()].map(({ ID, Stop }) => [ID, Stop])), {
    mailer: true,
    invoices: true,
    db: false,
    mixed: true,
    beside: true,
    shop: false,
  });
  assert.deepEqual(cluster.job('shop').TaskGroups?.map(isStoppedGroup), [false, true]);
  assert.equal(cluster.state.get('gitSources', 'apps')?.Paused, true);
});
