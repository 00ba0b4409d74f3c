// SPDX-License-Identifier: MPL-2.0
// Tests how the scheduler configuration affects jobs: where they are placed, which are rejected and which wait.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type Job,
  make,
  NodePool,
  Operator_SchedulerSetConfiguration,
  Resources,
  SchedulerConfiguration,
} from '@serai/api';
import { upsertNodePools } from '#state';
import { mockJob, mockTask, mockTaskGroup, mockUpdate, TestCluster } from '#testing';

const job = (ID: string, fields: Partial<Job> = {}, resources: Partial<Resources> = {}): Job =>
  mockJob({
    ID,
    Name: ID,
    TaskGroups: [
      mockTaskGroup({
        Count: 1,
        Networks: null,
        Update: mockUpdate({ MaxParallel: 0 }),
        Tasks: [mockTask({ Resources: make(Resources, { CPU: 100, MemoryMB: 64, ...resources }) })],
      }),
    ],
    ...fields,
  });

async function configure(cluster: TestCluster, fields: Partial<SchedulerConfiguration>): Promise<void> {
  const Config = { ...cluster.state.schedulerConfig(), ...fields };
  await cluster.call(Operator_SchedulerSetConfiguration, { Config });
  await cluster.settle();
}

test('a new region takes its scheduler configuration from its first server', async (t) => {
  const defaultSchedulerConfig = make(SchedulerConfiguration, {
    SchedulerAlgorithm: 'spread',
    MemoryOversubscriptionEnabled: true,
  });
  const cluster = await TestCluster.start(t, { options: { defaultSchedulerConfig } });
  assert.equal(cluster.state.schedulerConfig().SchedulerAlgorithm, 'spread');
  assert.equal(cluster.state.schedulerConfig().PreemptionConfig.SystemSchedulerEnabled, false);
  await configure(cluster, { SchedulerAlgorithm: 'binpack' });
  await cluster.restart();
  assert.equal(cluster.state.schedulerConfig().SchedulerAlgorithm, 'binpack', 'a later word goes before it');
});

test('the defaults are bin packing and preemption for system jobs', async (t) => {
  const cluster = await TestCluster.start(t);
  const config = cluster.state.schedulerConfig();
  assert.equal(config.SchedulerAlgorithm, 'binpack');
  assert.deepEqual(Object.values(config.PreemptionConfig).filter(Boolean).length, 1);
  assert.equal(config.PreemptionConfig.SystemSchedulerEnabled, true);
});

test('the algorithm decides between the fuller and the emptier node', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNodes(2);
  await cluster.run(job('base', {}, { CPU: 1000, MemoryMB: 1000 }));
  const [base] = cluster.live('base');
  await cluster.run(job('packed'));
  assert.equal(cluster.live('packed')[0]?.NodeID, base?.NodeID);
  await configure(cluster, { SchedulerAlgorithm: 'spread' });
  await cluster.run(job('spread'));
  assert.notEqual(cluster.live('spread')[0]?.NodeID, base?.NodeID);
});

test('a node pool has its own algorithm and memory oversubscription setting', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.server.context.writes.write('test', (tx) =>
    upsertNodePools(tx, [
      {
        ...make(NodePool, { Name: 'own' }),
        SchedulerConfiguration: { SchedulerAlgorithm: 'spread', MemoryOversubscriptionEnabled: true },
      },
    ]),
  );
  await cluster.addNodes(2, { NodePool: 'own' });
  await cluster.addNode();
  const limit = { MemoryMaxMB: 500 };
  await cluster.run(job('base', { NodePool: 'own' }, { CPU: 1000, MemoryMB: 1000 }));
  await cluster.run(job('own', { NodePool: 'own' }, limit));
  await cluster.run(job('plain', {}, limit));
  const [own] = cluster.live('own');
  assert.notEqual(own?.NodeID, cluster.live('base')[0]?.NodeID);
  const most = (id: string): number | undefined =>
    cluster.live(id)[0]?.AllocatedResources?.Tasks?.['web']?.Memory.MemoryMaxMB;
  assert.equal(most('own'), 500);
  assert.equal(most('plain'), 0);
});

test('while registration is disabled, new jobs are rejected and running ones continue', async (t) => {
  const cluster = await TestCluster.start(t);
  const node = await cluster.addNode();
  await cluster.run(job('web'));
  await configure(cluster, { RejectJobRegistration: true });
  await assert.rejects(cluster.register(job('other')), {
    message: 'Job registration, dispatch, and scale are disabled by the scheduler configuration',
  });
  const [alloc] = cluster.live('web');
  assert.ok(alloc);
  node.force(alloc.ID, { status: 'failed' });
  await cluster.settle();
  await cluster.advance(60_000);
  assert.equal(cluster.live('web').length, 1, 'a failed one is still replaced');
  await cluster.stopJob('web');
  assert.equal(cluster.live('web').length, 0, 'stopping is allowed');
  await configure(cluster, { RejectJobRegistration: false });
  await cluster.run(job('other'));
  assert.equal(cluster.live('other').length, 1);
});

test('evaluations are queued while the broker is paused and are processed afterward', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNode();
  await configure(cluster, { PauseEvalBroker: true });
  await cluster.register(job('web'));
  await cluster.clock.advance(30_000);
  assert.deepEqual(cluster.live('web'), []);
  assert.equal(cluster.evals('web')[0]?.Status, 'pending');
  await configure(cluster, { PauseEvalBroker: false });
  assert.equal(cluster.live('web').length, 1);
  assert.equal(cluster.evals('web')[0]?.Status, 'complete');
});
