// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import {
  type Job,
  Job_Dispatch,
  Job_Revert,
  Job_Scale,
  make,
  Namespace,
  Namespace_UpsertNamespaces,
  NamespaceCapabilities,
  NodePool,
  ParameterizedJobConfig,
  SchedulerConfiguration,
} from '@serai/api';
import { setSchedulerConfig, upsertNamespaces, upsertNodePools } from '#state';
import { mockBatchJob, mockJob, mockTask, mockTaskGroup, mockUpdate, TestCluster } from '#testing';
import { admitSpecification, checkJob } from './admission.ts';
import { checkEvalPriority, withServerFields } from './requests.ts';

/** Returns a minimal job, as a user would write it. */
const bare = (fields: Partial<Job> = {}): Job => ({
  ...mockBatchJob({ ID: 'bare' }),
  Region: '',
  Namespace: '',
  NodePool: '',
  Priority: 0,
  ...fields,
});

describe('defaults', () => {
  test('fill in fields that the user omits', async (t) => {
    const { server } = await TestCluster.start(t);
    const { job } = await admitSpecification(server.context, bare(), { namespace: 'default' });
    assert.deepEqual(
      [job.Region, job.Namespace, job.NodePool, job.Priority],
      ['global', 'default', 'default', 50],
    );
    const { job: again } = await admitSpecification(server.context, job, { namespace: 'default' });
    assert.deepEqual(again, job, 'a second time changes nothing');
  });

  test("the node pool defaults to the namespace's default pool", async (t) => {
    const { server } = await TestCluster.start(t);
    const NodePoolConfiguration = { Default: 'gpu', Allowed: null, Denied: null };
    await server.context.writes.write('test', (tx) => {
      upsertNodePools(tx, [make(NodePool, { Name: 'gpu' })]);
      upsertNamespaces(tx, [make(Namespace, { Name: 'ml', NodePoolConfiguration })]);
    });
    const { job } = await admitSpecification(server.context, bare({ Namespace: 'ml' }), { namespace: 'ml' });
    assert.equal(job.NodePool, 'gpu');
    const { job: named } = await admitSpecification(
      server.context,
      bare({ Namespace: 'ml', NodePool: 'default' }),
      { namespace: 'ml' },
    );
    assert.equal(named.NodePool, 'default');
  });

  test('a namespace without a default pool checks "default" against its lists', async (t) => {
    const { server } = await TestCluster.start(t);
    const poolWith = async (lists: { Allowed?: string[]; Denied?: string[] }): Promise<string> => {
      const NodePoolConfiguration = { Default: '', Allowed: null, Denied: null, ...lists };
      await server.context.writes.write('test', (tx) =>
        upsertNamespaces(tx, [make(Namespace, { Name: 'ml', NodePoolConfiguration })]),
      );
      const { job } = await admitSpecification(server.context, bare({ Namespace: 'ml' }), {
        namespace: 'ml',
      });
      return job.NodePool;
    };
    for (const lists of [{ Allowed: ['gpu'] }, { Denied: ['default'] }])
      await assert.rejects(poolWith(lists), /node pool "default" is not allowed in namespace "ml"/);
    for (const lists of [{}, { Allowed: [] }, { Denied: ['gpu'] }])
      assert.equal(await poolWith(lists), 'default');
  });

  test('secrets are not stored', async (t) => {
    const { server } = await TestCluster.start(t);
    const { job } = await admitSpecification(server.context, bare({ ConsulToken: 'a', VaultToken: 'b' }), {
      namespace: 'default',
    });
    assert.deepEqual([job.ConsulToken, job.VaultToken], ['', '']);
  });
});

describe('cluster rules', () => {
  const errorsOf = async (
    t: Parameters<typeof TestCluster.start>[0],
    fields: Partial<Job>,
  ): Promise<string> => {
    const { server } = await TestCluster.start(t);
    return (await checkJob(server.context, mockJob({ ID: 'web', ...fields }))).errors.join('; ');
  };

  test('the namespace, node pool and region must exist', async (t) => {
    assert.equal(await errorsOf(t, {}), '');
    assert.match(await errorsOf(t, { Namespace: 'nope' }), /nonexistent namespace "nope"/);
    assert.match(await errorsOf(t, { NodePool: 'nope' }), /nonexistent node pool "nope"/);
    assert.equal(await errorsOf(t, { NodePool: 'all' }), '');
    assert.match(await errorsOf(t, { Region: 'mars' }), /job region "mars" is not this region \("global"\)/);
  });

  test('a priority above the configured maximum is rejected', async (t) => {
    const { server } = await TestCluster.start(t, { options: { jobMaxPriority: 60 } });
    assert.deepEqual((await checkJob(server.context, mockJob({ Priority: 60 }))).errors, []);
    assert.equal((await checkJob(server.context, mockJob({ Priority: 61 }))).errors.length, 1);
  });

  test("a job's type cannot be changed", async (t) => {
    const cluster = await TestCluster.start(t);
    await cluster.register(mockJob({ ID: 'web' }));
    const { errors } = await checkJob(cluster.server.context, mockBatchJob({ ID: 'web' }));
    assert.equal(errors.length, 1);
    assert.match(errors[0] ?? '', /type/);
  });

  test('memory above the reservation causes a warning unless oversubscription is enabled', async (t) => {
    const { server } = await TestCluster.start(t);
    const task = mockTask();
    const Resources = task.Resources && { ...task.Resources, MemoryMaxMB: 999 };
    const job = mockJob({ TaskGroups: [mockTaskGroup({ Tasks: [{ ...task, Resources }] })] });
    assert.equal((await checkJob(server.context, job)).warnings.length, 1);
    await server.context.writes.write('test', (tx) =>
      setSchedulerConfig(tx, make(SchedulerConfiguration, { MemoryOversubscriptionEnabled: true })),
    );
    assert.deepEqual((await checkJob(server.context, job)).warnings, []);
    const pool = (MemoryOversubscriptionEnabled: boolean | null) => ({
      ...make(NodePool, { Name: 'tight' }),
      SchedulerConfiguration: { SchedulerAlgorithm: '', MemoryOversubscriptionEnabled },
    });
    const inPool = { ...job, NodePool: 'tight' };
    const set = (allowed: boolean | null) =>
      server.context.writes.write('test', (tx) => upsertNodePools(tx, [pool(allowed)]));
    await set(false);
    assert.equal((await checkJob(server.context, inPool)).warnings.length, 1, 'its pool does not');
    await set(null);
    assert.deepEqual((await checkJob(server.context, inPool)).warnings, [], 'its pool says nothing');
  });
});

test("a job's namespace must match the request's namespace", async (t) => {
  const { server } = await TestCluster.start(t);
  const admit = (asked: string, job: Job): Promise<unknown> =>
    admitSpecification(server.context, job, { namespace: asked });
  await admit('default', bare());
  for (const [asked, named] of [
    ['default', 'prod'],
    ['prod', ''],
    ['prod', 'default'],
  ] as const) {
    await assert.rejects(admit(asked, bare({ Namespace: named })), /mismatched request namespace/);
  }
});

test('an evaluation priority outside 1 to 100 is rejected', () => {
  for (const priority of [0, 1, 50, 100]) checkEvalPriority(priority);
  for (const priority of [-1, 101, 1_000]) {
    assert.throws(() => checkEvalPriority(priority), {
      status: 400,
      message: `eval priority must be between 1 and 100 inclusively; got ${priority}`,
    });
  }
});

test('server-owned fields come from the stored job, never from the user', () => {
  const submitted = mockJob({
    ParentID: 'x',
    Dispatched: true,
    DispatchIdempotencyToken: 'y',
    Stable: true,
    Status: 'dead',
  });
  const stored = mockJob({ ParentID: 'parent', Dispatched: true, DispatchIdempotencyToken: 'token' });
  const fresh = withServerFields(submitted, undefined);
  assert.deepEqual(
    [fresh.ParentID, fresh.Dispatched, fresh.DispatchIdempotencyToken, fresh.Stable, fresh.Status],
    ['', false, '', false, ''],
  );
  const again = withServerFields(submitted, stored);
  assert.deepEqual(
    [again.ParentID, again.Dispatched, again.DispatchIdempotencyToken],
    ['parent', true, 'token'],
  );
});

describe('jobs derived from stored jobs are checked against the current rules', () => {
  const job = mockBatchJob({ ID: 'web', ParameterizedJob: make(ParameterizedJobConfig, {}) });
  const forbid = async (cluster: TestCluster): Promise<void> => {
    const Capabilities = make(NamespaceCapabilities, { EnabledTaskDrivers: ['none'] });
    const Namespaces = [make(Namespace, { Name: 'default', Capabilities })];
    await cluster.call(Namespace_UpsertNamespaces, { Namespaces });
  };
  const refusal = { status: 500, message: /used task driver "\w+" is not allowed in namespace "default"/ };

  test('a dispatch that violates them is rejected', async (t) => {
    const cluster = await TestCluster.start(t);
    await cluster.register(job);
    await cluster.call(Job_Dispatch, { JobID: 'web' });
    await forbid(cluster);
    await assert.rejects(cluster.call(Job_Dispatch, { JobID: 'web' }), refusal);
  });

  test('a scaling request that violates them is rejected', async (t) => {
    const cluster = await TestCluster.start(t, { options: { jobMaxCount: 5 } });
    await cluster.register(mockJob({ ID: 'web', TaskGroups: [mockTaskGroup({ Count: 1 })] }));
    const scale = (Count: number) =>
      cluster.call(Job_Scale, { JobID: 'web', Target: { Group: 'web' }, Count });
    await assert.rejects(scale(6), { status: 400, message: /^total count was greater .*: 6 > 5$/ });
    await forbid(cluster);
    await assert.rejects(scale(2), refusal);
  });

  test('a revert that violates them is rejected', async (t) => {
    const cluster = await TestCluster.start(t);
    await cluster.register(mockJob({ ID: 'web' }));
    await cluster.register(mockJob({ ID: 'web', Priority: 70 }));
    await forbid(cluster);
    await assert.rejects(cluster.call(Job_Revert, { JobID: 'web', JobVersion: 0 }), refusal);
  });
});

test('validation reports group and canary counts above job_max_count', async (t) => {
  const { server } = await TestCluster.start(t, { options: { jobMaxCount: 1 } });
  const { errors } = await checkJob(server.context, mockJob({ TaskGroups: [mockTaskGroup({ Count: 2 })] }));
  assert.deepEqual(errors, ['total count was greater than configured job_max_count: 2 > 1']);
  const group = mockTaskGroup({ Count: 1, Update: mockUpdate({ Canary: 2 ** 31 - 1 }) });
  const canaries = await checkJob(server.context, mockJob({ TaskGroups: [group] }));
  assert.match(canaries.errors.join(), /^total canary count was greater .* 2147483647 > 1$/);
});

test('a submitted job can neither become a one-off run nor stop being one', () => {
  assert.equal(withServerFields(mockJob({ OneOff: true }), undefined).OneOff, undefined);
  assert.equal(withServerFields(mockJob(), mockJob({ OneOff: true })).OneOff, true);
});
