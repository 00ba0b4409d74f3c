// SPDX-License-Identifier: MPL-2.0
// Tests that a queue of dispatched jobs is worked off in order, at a cost that does not depend on its length.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  ClientHostVolumeConfig,
  Constraint,
  type Job,
  Job_Dispatch,
  make,
  Overview_Attention,
  ParameterizedJobConfig,
  Resources,
  VolumeRequest,
} from '@serai/api';
import { must } from '#base';
import { mockBatchJob, mockTask, mockTaskGroup, TestCluster } from '#testing';

/** Returns a batch job that requests `CPU` of a node's 4000 MHz. */
function batchJob(ID: string, CPU: number, fields: Partial<Job> = {}): Job {
  const task = mockTask({ Resources: make(Resources, { CPU, MemoryMB: 32 }) });
  const group = mockTaskGroup({ Count: 1, Tasks: [task], Networks: null, Migrate: null });
  return mockBatchJob({ ID, Name: ID, TaskGroups: [group], ...fields });
}

/** Registers a parameterized job, and returns the IDs of its dispatches in order. */
async function dispatch(cluster: TestCluster, job: Job, count: number): Promise<string[]> {
  await cluster.run({ ...job, ParameterizedJob: make(ParameterizedJobConfig, { MetaOptional: ['n'] }) });
  const ids: string[] = [];
  for (let n = 0; n < count; n++)
    ids.push((await cluster.call(Job_Dispatch, { JobID: job.ID, Meta: { n: `${n}` } })).DispatchedJobID);
  await cluster.settle();
  return ids;
}

const running = (cluster: TestCluster, ids: readonly string[]): string[] =>
  ids.filter((id) => cluster.live(id).length > 0);

async function finish(cluster: TestCluster, id: string | undefined): Promise<void> {
  const alloc = must(cluster.live(id ?? '')[0], 'allocation');
  cluster.nodeOf(alloc).force(alloc.ID, { status: 'complete' });
  await cluster.settle();
}

async function oneNode(t: TestContext): Promise<TestCluster> {
  const cluster = await TestCluster.start(t);
  await cluster.addNode();
  return cluster;
}

/** Counts the commits of some work, and the evaluations that it writes. */
async function costOf(cluster: TestCluster, work: () => Promise<unknown>) {
  const cost = { commits: 0, evaluations: 0 };
  const unsubscribe = cluster.server.context.store.onCommit(({ changes }) => {
    cost.commits += 1;
    cost.evaluations += changes.filter(({ table }) => table === 'evals').length;
  });
  await work();
  await cluster.settle();
  unsubscribe();
  return cost;
}

test('the end of a dispatched job starts the next, for the same few writes however many wait', async (t) => {
  const costs = [];
  for (const count of [5, 100]) {
    const cluster = await oneNode(t);
    const ids = await dispatch(cluster, batchJob('convert', 3000), count);
    costs.push(await costOf(cluster, () => finish(cluster, ids[0])));
    assert.deepEqual(running(cluster, ids), [ids[1]]);
    // Neither a new leader nor the loss of the first in line changes the order.
    await cluster.restart();
    await cluster.stopJob(ids[2] ?? '', { purge: true });
    await finish(cluster, ids[1]);
    assert.deepEqual(running(cluster, ids), [ids[3]]);
  }
  assert.deepEqual(costs[1], costs[0]);
  assert.ok((costs[0]?.evaluations ?? 0) < 6, JSON.stringify(costs));
});

test('new capacity is filled from the queue with the highest priority, and few more jobs are tried than fit', async (t) => {
  const cluster = await TestCluster.start(t);
  const low = await dispatch(cluster, batchJob('low', 400, { Priority: 45 }), 40);
  const high = await dispatch(cluster, batchJob('high', 400), 14);
  await cluster.addNode();
  await cluster.settle();
  assert.deepEqual([running(cluster, high).length, running(cluster, low)], [10, []]);
  const { evaluations } = await costOf(cluster, () => cluster.addNode());
  assert.deepEqual([running(cluster, high).length, running(cluster, low).length], [14, 6]);
  assert.ok(evaluations <= 30, `${evaluations} writes of evaluations`);
});

test('a queue of large jobs holds up neither a small job, nor the dispatches of its own smaller version', async (t) => {
  const cluster = await oneNode(t);
  await cluster.run(batchJob('other', 1500));
  await cluster.run(batchJob('blocker', 2500));
  const large = await dispatch(cluster, batchJob('convert', 3000), 5);
  const smaller = await dispatch(cluster, batchJob('convert', 1000), 5);
  await cluster.run(batchJob('small', 500, { Priority: 45 }));
  await finish(cluster, 'blocker');
  assert.deepEqual(running(cluster, [...large, ...smaller, 'small']), [...smaller.slice(0, 2), 'small']);
});

test('a job with a higher priority passes the queue', async (t) => {
  const cluster = await oneNode(t);
  const ids = await dispatch(cluster, batchJob('convert', 3000), 5);
  await cluster.run(batchJob('urgent', 3000, { Priority: 55 }));
  await finish(cluster, ids[0]);
  assert.deepEqual(running(cluster, [...ids, 'urgent']), ['urgent']);
});

async function jobIssues(cluster: TestCluster) {
  const { Attention } = await cluster.call(Overview_Attention, { Namespace: '*' });
  return Attention?.Items?.filter(({ Object: of }) => of === 'job') ?? [];
}

test('a queue is one note on its parent job, and one issue if nothing of it can run', async (t) => {
  const cluster = await oneNode(t);
  await dispatch(cluster, batchJob('convert', 3000), 20);
  await dispatch(cluster, batchJob('giant', 99_000), 3);
  const items = await jobIssues(cluster);
  assert.deepEqual(
    items.map(({ Severity, ID, What, Count }) => [Severity, ID, What, Count]),
    [
      ['high', 'giant', "3 dispatched jobs of giant can't be placed", 3],
      ['low', 'convert', '19 dispatched jobs of convert are queued', 19],
    ],
  );
  assert.match(items[0]?.Why ?? '', /cpu/i);
});

test('dispatches that can never run stay an issue beside those of the same job that are queued', async (t) => {
  const cluster = await oneNode(t);
  const ids = await dispatch(cluster, batchJob('convert', 3000), 5);
  const Constraints = [make(Constraint, { LTarget: '${meta.rack}', Operand: '=', RTarget: 'none' })];
  await dispatch(cluster, batchJob('convert', 3000, { Constraints }), 1);
  await finish(cluster, ids[0]);
  assert.deepEqual(
    (await jobIssues(cluster)).map(({ Severity, What }) => [Severity, What]),
    [
      ['high', "1 dispatched job of convert can't be placed"],
      ['low', '3 dispatched jobs of convert are queued'],
    ],
  );
});

test('dispatches that take turns at a volume are queued', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNode({
    HostVolumes: { data: make(ClientHostVolumeConfig, { Name: 'data', Path: '/data' }) },
  });
  const AccessMode = 'single-node-single-writer';
  const Volumes = { data: make(VolumeRequest, { Name: 'data', Type: 'host', Source: 'data', AccessMode }) };
  const job = batchJob('convert', 100);
  const TaskGroups = (job.TaskGroups ?? []).map((group) => ({ ...group, Volumes }));
  await dispatch(cluster, { ...job, TaskGroups }, 3);
  assert.deepEqual(
    (await jobIssues(cluster)).map(({ Severity, What }) => [Severity, What]),
    [['low', '2 dispatched jobs of convert are queued']],
  );
});
