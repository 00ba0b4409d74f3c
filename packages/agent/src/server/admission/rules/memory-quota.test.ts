// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  decode,
  type Job,
  Job_Revert,
  make,
  Namespace,
  Namespace_UpsertNamespaces,
  Quota_UpsertQuotaSpecs,
  QuotaSpec,
  SchedulerConfiguration,
} from '@serai/api';
import { mapTasks } from '#model';
import { setSchedulerConfig } from '#state';
import { mockJob, mockTask, mockTaskGroup, TestCluster } from '#testing';
import { checkJob } from '../admission.ts';

function jobWith(MemoryMaxMB: number, fields: Partial<Job> = {}): Job {
  const task = mockTask();
  const Resources = task.Resources && { ...task.Resources, MemoryMB: 128, MemoryMaxMB };
  const TaskGroups = [mockTaskGroup({ Tasks: [{ ...task, Resources }] })];
  return mockJob({ ID: 'web', TaskGroups, ...fields });
}

async function start(t: TestContext) {
  const cluster = await TestCluster.start(t);
  const oversubscribe = (MemoryOversubscriptionEnabled: boolean) =>
    cluster.server.context.writes.write('test', (tx) =>
      setSchedulerConfig(tx, make(SchedulerConfiguration, { MemoryOversubscriptionEnabled })),
    );
  const limit = async (RegionLimit: object): Promise<void> => {
    const Quotas = [decode(QuotaSpec, { Name: 'small', Limits: [{ Region: 'global', RegionLimit }] })];
    await cluster.call(Quota_UpsertQuotaSpecs, { Quotas });
    const Namespaces = [
      make(Namespace, { Name: 'default', Quota: 'small' }),
      make(Namespace, { Name: 'lab' }),
    ];
    await cluster.call(Namespace_UpsertNamespaces, { Namespaces });
  };
  const errorsOf = async (job: Job) => (await checkJob(cluster.server.context, job)).errors.join();
  await oversubscribe(true);
  return { cluster, oversubscribe, limit, errorsOf };
}

test('a quota that limits only memory rejects a task that may use more than it reserves', async (t) => {
  const { oversubscribe, limit, errorsOf } = await start(t);
  await limit({ MemoryMB: 256 });
  for (const most of [-1, 129])
    assert.match(await errorsOf(jobWith(most)), /quota "small" .* more memory than they reserve/);
  for (const most of [0, 128]) assert.equal(await errorsOf(jobWith(most)), '');
  assert.equal(await errorsOf(jobWith(-1, { Namespace: 'lab' })), '');

  for (const other of [{ CPU: 500 }, { MemoryMB: 256, MemoryMaxMB: 1_024 }]) {
    await limit(other);
    assert.equal(await errorsOf(jobWith(512)), '');
  }
  await limit({ MemoryMB: 256 });
  await oversubscribe(false);
  assert.equal(await errorsOf(jobWith(512)), '');
});

test('a task from before the quota keeps its limit until it changes, and in its runs and reverts', async (t) => {
  const { cluster, limit, errorsOf } = await start(t);
  await cluster.register(jobWith(512));
  await limit({ MemoryMB: 256 });
  const kept = await checkJob(cluster.server.context, jobWith(512, { Priority: 60 }));
  assert.deepEqual(kept.errors, []);
  assert.match(kept.warnings.join(), /counts only the reserved memory of/);
  const changed = mapTasks(jobWith(512), (task) => ({ ...task, Config: { run_for: '1s' } }));
  for (const job of [jobWith(513), changed]) assert.match(await errorsOf(job), /than they reserve/);
  assert.equal(await errorsOf({ ...changed, ID: 'web/run-1', ParentID: 'web' }), '');

  await cluster.register(jobWith(0));
  await cluster.call(Job_Revert, { JobID: 'web', JobVersion: 0 });
  assert.equal(await errorsOf(jobWith(512)), '');
});
