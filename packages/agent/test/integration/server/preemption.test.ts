// SPDX-License-Identifier: MPL-2.0
// Tests preemption, from the registration of a high-priority job until the evicted allocations have stopped.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  type Job,
  Job_Plan,
  make,
  Operator_SchedulerSetConfiguration,
  Resources,
  type SchedulerConfiguration,
  type TaskGroup,
} from '@serai/api';
import {
  mockBatchJob,
  mockJob,
  mockSystemJob,
  mockTask,
  mockTaskGroup,
  mockUpdate,
  TestCluster,
} from '#testing';

type PreemptionConfig = SchedulerConfiguration['PreemptionConfig'];

const off: PreemptionConfig = {
  SystemSchedulerEnabled: false,
  SysBatchSchedulerEnabled: false,
  BatchSchedulerEnabled: false,
  ServiceSchedulerEnabled: false,
};

async function configure(cluster: TestCluster, fields: Partial<PreemptionConfig>): Promise<void> {
  const Config = {
    ...cluster.state.schedulerConfig(),
    PreemptionConfig: { ...off, ...fields },
  };
  await cluster.call(Operator_SchedulerSetConfiguration, { Config });
  await cluster.settle();
}

const group = (cpu: number, count = 1) =>
  mockTaskGroup({
    Count: count,
    Networks: null,
    Update: mockUpdate({ MaxParallel: 0 }),
    Tasks: [mockTask({ Resources: make(Resources, { CPU: cpu, MemoryMB: 64 }) })],
  });
/** Returns a group without the blocks that only service jobs may have. */
const plain = (cpu: number, count = 1): TaskGroup => ({ ...group(cpu, count), Update: null, Migrate: null });
const service = (ID: string, Priority: number, cpu: number, count = 1): Job =>
  mockJob({ ID, Name: ID, Priority, TaskGroups: [group(cpu, count)] });

/** Starts a cluster with one node that has 3900 MHz available. */
async function fullCluster(t: TestContext): Promise<TestCluster> {
  const cluster = await TestCluster.start(t);
  await cluster.addNode();
  await cluster.run(service('low', 20, 1800, 2));
  assert.equal(cluster.live('low').length, 2);
  return cluster;
}

test('a higher-priority job preempts another, which is stopped, waits and is placed again', async (t) => {
  const cluster = await fullCluster(t);
  await configure(cluster, { ServiceSchedulerEnabled: true });
  await cluster.run(service('high', 70, 1500));
  const [high] = cluster.live('high');
  const evicted = cluster.allocs('low').filter((alloc) => alloc.DesiredStatus === 'evict');
  assert.equal(evicted.length, 1);
  assert.deepEqual(high?.PreemptedAllocations, [evicted[0]?.ID]);
  assert.equal(evicted[0]?.PreemptedByAllocation, high?.ID);
  assert.equal(evicted[0]?.DesiredDescription, `Preempted by alloc ID ${high?.ID}`);
  assert.equal(evicted[0]?.ClientStatus, 'complete', 'its client ended it');
  assert.equal(cluster.live('low').length, 1);
  const followUps = cluster.evals('low').filter((e) => e.TriggeredBy === 'preemption');
  assert.deepEqual(
    followUps.map((e) => [e.Status, e.Priority, e.PreviousEval]),
    [['complete', 20, high?.EvalID]],
  );
  assert.deepEqual(
    cluster.blockedEvals().map((e) => e.JobID),
    ['low'],
  );
  await cluster.stopJob('high');
  assert.equal(cluster.live('low').length, 2, 'there is room again');
  assert.deepEqual(cluster.blockedEvals(), []);
});

test('a plan lists the allocations that would be preempted without stopping them', async (t) => {
  const cluster = await fullCluster(t);
  const job = service('high', 70, 1500);
  const before = await cluster.call(Job_Plan, { Job: job, Diff: true, Namespace: 'default' });
  assert.equal(before.Annotations?.PreemptedAllocs, null);
  assert.ok(before.FailedTGAllocs?.['web']);
  await configure(cluster, { ServiceSchedulerEnabled: true });
  const { index } = cluster.state;
  const reply = await cluster.call(Job_Plan, { Job: job, Diff: true, Namespace: 'default' });
  const low = cluster.allocs('low').map((alloc) => alloc.ID);
  assert.equal(reply.Annotations?.PreemptedAllocs?.length, 1);
  const [stub] = reply.Annotations?.PreemptedAllocs ?? [];
  assert.ok(low.includes(stub?.ID ?? ''));
  assert.deepEqual([stub?.JobID, stub?.JobType, stub?.TaskGroup], ['low', 'service', 'web']);
  assert.equal(reply.Annotations?.DesiredTGUpdates?.['web']?.Preemptions, 1);
  assert.equal(reply.FailedTGAllocs, null);
  assert.equal(cluster.state.index, index);
  assert.equal(cluster.live('low').length, 2);
});

test('preemption is enabled per job type', async (t) => {
  const cluster = await fullCluster(t);
  await configure(cluster, { BatchSchedulerEnabled: true });
  await cluster.run(service('high', 70, 1500));
  assert.equal(cluster.live('high').length, 0);
  await cluster.run(mockBatchJob({ ID: 'night', Priority: 70, TaskGroups: [plain(1500)] }));
  assert.equal(cluster.live('night').length, 1);
  assert.equal(cluster.live('low').length, 1);
});

test('a blocked job can preempt as soon as preemption is enabled', async (t) => {
  const cluster = await fullCluster(t);
  await configure(cluster, {});
  await cluster.run(service('high', 70, 1500));
  assert.equal(cluster.live('high').length, 0);
  await configure(cluster, { ServiceSchedulerEnabled: true });
  assert.equal(cluster.live('high').length, 1);
});

test('system jobs preempt on every node by default', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNodes(3);
  await cluster.run(service('low', 20, 1800, 6));
  assert.equal(cluster.live('low').length, 6);
  await cluster.run(
    mockSystemJob({ ID: 'agent', Priority: 90, TaskGroups: [{ ...plain(900), ReschedulePolicy: null }] }),
  );
  assert.equal(cluster.live('agent').length, 3);
  assert.equal(cluster.live('low').length, 3);
  assert.equal(cluster.evals('low').filter((e) => e.TriggeredBy === 'preemption').length, 1);
});

test('an evicted batch job reruns once there is capacity, and a completed one does not', async (t) => {
  const cluster = await TestCluster.start(t);
  const node = await cluster.addNode();
  await cluster.run(mockBatchJob({ ID: 'night', Priority: 20, TaskGroups: [plain(1200, 3)] }));
  const [done] = cluster.live('night');
  assert.ok(done);
  node.force(done.ID, { status: 'complete' });
  await cluster.settle();
  await configure(cluster, { ServiceSchedulerEnabled: true });
  await cluster.run(service('high', 70, 2000));
  assert.equal(cluster.live('high').length, 1);
  assert.equal(cluster.live('night').length, 1);
  assert.equal(cluster.state.alloc(done.ID)?.DesiredStatus, 'run', 'what has ended can not be evicted');
  await cluster.stopJob('high');
  assert.equal(cluster.live('night').length, 2);
  assert.equal(cluster.allocs('night').length, 4);
});
