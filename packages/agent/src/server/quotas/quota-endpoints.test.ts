// SPDX-License-Identifier: MPL-2.0
// Tests quotas from the API to placement: what fits runs, and the rest is blocked with a reason until quota is
// available.

import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import {
  type Job,
  Job_Evaluate,
  make,
  Namespace,
  Namespace_UpsertNamespaces,
  Overview_Attention,
  Overview_Impact,
  Quota_DeleteQuotaSpecs,
  Quota_GetQuotaSpec,
  Quota_GetQuotaUsage,
  Quota_UpsertQuotaSpecs,
  QuotaLimit,
  QuotaSpec,
  Resources,
} from '@serai/api';
import { mockJob, mockTask, mockTaskGroup, TestCluster } from '#testing';

type Limits = Partial<Resources> & { readonly count?: number };

const small = ({ count = 0, ...resources }: Limits): QuotaSpec =>
  make(QuotaSpec, {
    Name: 'small',
    Limits: [
      make(QuotaLimit, {
        Region: 'global',
        RegionLimit: make(Resources, resources),
        CountLimit: count,
      }),
    ],
  });

/** Returns a job whose allocations each use 100 MHz and 100 MiB. */
function job(id: string, count: number, more: Partial<Job> = {}): Job {
  const tasks = [mockTask({ Resources: make(Resources, { CPU: 100, MemoryMB: 100 }) })];
  const forSystem = more.Type === 'system' ? { ReschedulePolicy: null } : {};
  const group = { Count: count, Networks: null, Migrate: null, Tasks: tasks, ...forSystem };
  return mockJob({ ID: id, TaskGroups: [mockTaskGroup(group)], ...more });
}

async function under(t: TestContext, limits: Limits): Promise<TestCluster> {
  const cluster = await TestCluster.start(t);
  await cluster.addNodes(2);
  await cluster.call(Quota_UpsertQuotaSpecs, { Quotas: [small(limits)] });
  await cluster.call(Namespace_UpsertNamespaces, {
    Namespaces: [make(Namespace, { Name: 'default', Quota: 'small' })],
  });
  await cluster.settle();
  return cluster;
}

async function used(cluster: TestCluster): Promise<readonly (number | undefined)[]> {
  const { Usage } = await cluster.call(Quota_GetQuotaUsage, { Name: 'small' });
  const [limit] = Object.values(Usage?.Used ?? {});
  return [limit?.RegionLimit?.CPU, limit?.RegionLimit?.MemoryMB, limit?.CountLimit];
}

const waiting = (cluster: TestCluster, id: string) =>
  cluster.blockedEvals().find((evaluation) => evaluation.JobID === id);

describe('a quota', () => {
  test('for an unknown region is rejected, since it would limit nothing', async (t) => {
    const cluster = await TestCluster.start(t);
    const limit = make(QuotaLimit, { Region: 'Global', RegionLimit: make(Resources, { MemoryMB: 10 }) });
    await assert.rejects(
      cluster.call(Quota_UpsertQuotaSpecs, { Quotas: [make(QuotaSpec, { Name: 'q', Limits: [limit] })] }),
      /there is no region "Global", so this would limit nothing; known: "global"/,
    );
  });

  test('counts reserved cores as CPU, and reports CPU as exhausted', async (t) => {
    const cluster = await under(t, { CPU: 100 });
    const Tasks = [mockTask({ Resources: make(Resources, { Cores: 1, MemoryMB: 100 }) })];
    await cluster.run(job('web', 1, { TaskGroups: [mockTaskGroup({ Count: 1, Networks: null, Tasks })] }));
    const [metric] = Object.values(waiting(cluster, 'web')?.FailedTGAllocs ?? {});
    assert.match(metric?.QuotaExhausted?.join() ?? '', /^cpu exhausted/);
  });

  test('admits what fits, and blocks the rest with a reason until capacity is freed', async (t) => {
    const cluster = await under(t, { MemoryMB: 350 });
    await cluster.run(job('web', 2));
    await cluster.run(job('api', 3));
    assert.deepEqual([cluster.live('web').length, cluster.live('api').length], [2, 1]);
    assert.deepEqual(await used(cluster), [300, 300, 3]);
    const blocked = waiting(cluster, 'api');
    assert.equal(blocked?.QuotaLimitReached, 'small');
    const [metric] = Object.values(blocked?.FailedTGAllocs ?? {});
    assert.deepEqual(metric?.QuotaExhausted, ['memory exhausted (400 needed > 350 limit)']);
    await cluster.stopJob('web');
    assert.equal(cluster.live('api').length, 3);
    assert.deepEqual(await used(cluster), [300, 300, 3]);
    assert.equal(waiting(cluster, 'api'), undefined);
  });

  test('also limits allocations, cpu and memory_max, and a negative limit allows nothing', async (t) => {
    const cluster = await under(t, { count: 2 });
    await cluster.run(job('web', 3));
    assert.equal(cluster.live('web').length, 2);
    const counts: number[] = [];
    for (const limits of [{ CPU: 250 }, { MemoryMaxMB: 300 }, { CPU: -1 }]) {
      await cluster.call(Quota_UpsertQuotaSpecs, { Quotas: [small(limits)] });
      await cluster.stopJob('web', { purge: true });
      await cluster.run(job('web', 4));
      counts.push(cluster.live('web').length);
    }
    assert.deepEqual(counts, [2, 3, 0]);
  });

  test("applies the limit of the server's region, whichever region the job names", async (t) => {
    const cluster = await under(t, { count: 1 });
    const stored = await cluster.run(job('web', 3));
    await cluster.server.context.writes.write('rename region', (tx) =>
      tx.put('jobs', { ...stored, Region: 'former' }),
    );
    await cluster.call(Job_Evaluate, { JobID: 'web' });
    await cluster.settle();
    assert.equal(cluster.live('web').length, 1);
    assert.equal(waiting(cluster, 'web')?.QuotaLimitReached, 'small');
  });

  test('that is raised unblocks waiting evaluations', async (t) => {
    const cluster = await under(t, { count: 1 });
    await cluster.run(job('web', 3));
    assert.equal(cluster.live('web').length, 1);
    await cluster.call(Quota_UpsertQuotaSpecs, { Quotas: [small({ count: 3 })] });
    await cluster.settle();
    assert.equal(cluster.live('web').length, 3);
  });

  test('that is exhausted still allows an update, because the old allocation frees its share', async (t) => {
    const cluster = await under(t, { count: 2 });
    await cluster.run(job('web', 2));
    const before = new Set(cluster.live('web').map(({ ID }) => ID));
    const changed = job('web', 2);
    const [group] = changed.TaskGroups ?? [];
    const tasks = (group?.Tasks ?? []).map((task) => ({ ...task, Env: { changed: 'yes' } }));
    await cluster.run({ ...changed, TaskGroups: group ? [{ ...group, Tasks: tasks }] : [] });
    const after = cluster.live('web');
    assert.equal(after.length, 2);
    assert.ok(after.every(({ ID }) => !before.has(ID)));
  });

  test('also applies to system jobs and to jobs that are placed concurrently', async (t) => {
    const cluster = await under(t, { count: 3 });
    await cluster.run(job('agent', 1, { Type: 'system' }));
    await Promise.all([cluster.register(job('a', 2)), cluster.register(job('b', 2))]);
    await cluster.settle();
    assert.equal(cluster.live('agent').length, 2);
    assert.equal(cluster.live('a').length + cluster.live('b').length, 1);
  });

  test('counts allocations that ran before it was attached, and does not limit other namespaces', async (t) => {
    const cluster = await TestCluster.start(t);
    await cluster.addNode();
    await cluster.run(job('web', 2));
    await cluster.call(Quota_UpsertQuotaSpecs, { Quotas: [small({ count: 2 })] });
    assert.deepEqual(await used(cluster), [0, 0, 0]);
    const Namespaces = [make(Namespace, { Name: 'default', Quota: 'small' })];
    await cluster.call(Namespace_UpsertNamespaces, { Namespaces });
    assert.deepEqual(await used(cluster), [200, 200, 2]);
    await cluster.call(Namespace_UpsertNamespaces, { Namespaces: [make(Namespace, { Name: 'free' })] });
    await cluster.run(job('web', 3));
    assert.equal(cluster.live('web').length, 2);
    await cluster.register(job('other', 2, { Namespace: 'free' }));
    await cluster.settle();
    assert.equal(cluster.state.allocsByJob('free', 'other').length, 2);
  });
});

test('invalid quota operations are rejected with the reason', async (t) => {
  const cluster = await TestCluster.start(t);
  const put = (quota: Partial<QuotaSpec>) =>
    cluster.call(Quota_UpsertQuotaSpecs, { Quotas: [{ ...small({ count: 1 }), ...quota }] });
  await assert.rejects(put({ Name: 'a b' }), /invalid name "a b"/);
  await assert.rejects(put({ Limits: [] }), /needs at least one limit/);
  const [limit] = small({}).Limits ?? [];
  await assert.rejects(
    put({ Limits: limit ? [limit, limit] : [] }),
    /more than one limit for region "global"/,
  );
  await assert.rejects(
    cluster.call(Namespace_UpsertNamespaces, {
      Namespaces: [make(Namespace, { Name: 'dev', Quota: 'none' })],
    }),
    /quota "none" does not exist/,
  );
  await put({});
  await cluster.call(Namespace_UpsertNamespaces, {
    Namespaces: [make(Namespace, { Name: 'dev', Quota: 'small' })],
  });
  const remove = () => cluster.call(Quota_DeleteQuotaSpecs, { Names: ['small'] });
  await assert.rejects(remove(), /quota "small" is used by namespaces: dev/);
  await cluster.call(Namespace_UpsertNamespaces, { Namespaces: [make(Namespace, { Name: 'dev' })] });
  await remove();
  assert.equal((await cluster.call(Quota_GetQuotaSpec, { Name: 'small' })).Quota, null);
});

test('a drain preview counts each moved job once toward their quota', async (t) => {
  const cluster = await under(t, { MemoryMB: 200 });
  for (const id of ['one', 'two']) await cluster.run(job(id, 1));
  const NodeID = cluster.live('one')[0]?.NodeID ?? '';
  const { Impact } = await cluster.call(Overview_Impact, { Action: 'drain', NodeID });
  assert.deepEqual(
    Impact?.Allocations?.map(({ Fate }) => Fate),
    ['moves', 'moves'],
  );
});

test('the advice for a job that exceeds its quota is about the quota, and names a missing memory limit', async (t) => {
  const cluster = await under(t, { MemoryMaxMB: 256 });
  await cluster.server.context.writes.write('test', (tx) =>
    tx.put('schedulerConfig', { ...tx.schedulerConfig(), MemoryOversubscriptionEnabled: true }),
  );
  const Tasks = [mockTask({ Resources: make(Resources, { CPU: 100, MemoryMB: 100, MemoryMaxMB: -1 }) })];
  await cluster.run(job('web', 1, { TaskGroups: [mockTaskGroup({ Count: 1, Networks: null, Tasks })] }));
  const { Attention } = await cluster.call(Overview_Attention, { Namespace: '*' });
  const issue = Attention?.Items?.find(({ ID }) => ID === 'web');
  assert.match(
    issue?.Why ?? '',
    /memory_max exhausted \(a task without a memory limit exceeds the 256 limit\)/,
  );
  assert.match(issue?.Next ?? '', /raise the quota/);
});
