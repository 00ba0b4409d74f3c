// SPDX-License-Identifier: MPL-2.0
// Rolling restarts share one budget of unavailable instances with deployments, drains and replacements.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  Alloc_Stop,
  type Allocation,
  DrainStrategy,
  type Job,
  Job_Restart,
  make,
  Node_UpdateAlloc,
  Node_UpdateDrain,
} from '@serai/api';
import { must } from '#base';
import {
  mockJob,
  mockNode,
  mockSystemJob,
  mockTask,
  mockTaskGroup,
  mockUpdate,
  seraiAttributes,
  TestCluster,
} from '#testing';

type JobType = 'service' | 'system';

function web(type: JobType, VERSION: string, Count: number): Job {
  const group = { Tasks: [mockTask({ Env: { VERSION } })], Update: mockUpdate({ MaxParallel: 1 }) };
  const Migrate = { MaxParallel: 1, HealthCheck: 'checks', MinHealthyTime: 1e9, HealthyDeadline: 300e9 };
  if (type === 'service')
    return mockJob({ ID: 'web', TaskGroups: [mockTaskGroup({ ...group, Count, Migrate })] });
  const system = { ...mockTaskGroup({ ...group, Count: 1 }), ReschedulePolicy: null, Migrate: null };
  return mockSystemJob({ ID: 'web', TaskGroups: [system] });
}

/** Runs two healthy instances. Later allocations stay undecided until `becomeHealthy`. */
async function start(t: TestContext, type: JobType = 'service') {
  const cluster = await TestCluster.start(t);
  const Attributes = {
    ...mockNode().Attributes,
    'nomad.version': '1.11.3',
    ...seraiAttributes,
  };
  await cluster.addNodes(2, { Attributes });
  await cluster.run(web(type, 'one', 2));
  await cluster.advance(1_000);
  for (const node of cluster.nodes)
    node.outcome = ({ ID }) => ({ status: 'running', healthy: healthy.has(ID) || null });
  const healthy = new Set(cluster.live('web').map(({ ID }) => ID));
  const now = ({ ID }: Allocation): Allocation => must(cluster.state.alloc(ID), ID);
  const [first, second] = cluster.live('web');
  return {
    cluster,
    first: must(first, 'first'),
    second: must(second, 'second'),
    status: (alloc: Allocation) =>
      `${now(alloc).DesiredStatus} ${now(alloc).DesiredTransition.Restart?.Status ?? '-'}`,
    update: () => cluster.run(web(type, 'two', 2)),
    newest: () => must(cluster.live('web').at(-1), 'a live allocation'),
    becomeHealthy: async ({ ID }: Allocation) => {
      healthy.add(ID);
      await cluster.advance(1_000);
    },
    restart: async ({ ID }: Allocation, Mode = 'in-place') => {
      await cluster.call(Job_Restart, { JobID: 'web', AllocIDs: [ID], Mode });
      await cluster.advance(1_000);
    },
    report: async (alloc: Allocation, Status: string) => {
      const { DesiredTransition } = now(alloc);
      const Restart = { ...must(DesiredTransition.Restart, 'a restart'), Status };
      await cluster.call(Node_UpdateAlloc, {
        Alloc: [{ ...now(alloc), DesiredTransition: { ...DesiredTransition, Restart } }],
      });
      await cluster.advance(1_000);
    },
  };
}

test('a restart waits for the replacement of a stopped instance', async (t) => {
  const { cluster, first, second, status, restart, newest, becomeHealthy } = await start(t);
  await cluster.call(Alloc_Stop, { AllocID: first.ID });
  await restart(second);
  assert.equal(status(second), 'run queued');
  await becomeHealthy(newest());
  assert.equal(status(second), 'run restarting');
});

for (const type of ['service', 'system'] as const) {
  test(`a restart waits for the new instance of a ${type} deployment`, async (t) => {
    const { cluster, status, restart, update } = await start(t, type);
    await update();
    const old = must(cluster.live('web')[0], 'the old instance');
    await restart(old);
    assert.equal(status(old), 'run queued');
  });

  test(`a ${type} deployment replaces a restarting instance first, and waits for a new one that restarts`, async (t) => {
    const { first, second, status, restart, update, newest, becomeHealthy, report } = await start(t, type);
    await restart(second);
    await update();
    assert.deepEqual([first, second].map(status), ['run -', 'stop canceled']);
    const updated = newest();
    await restart(updated);
    await becomeHealthy(updated);
    assert.deepEqual([first, updated].map(status), ['run -', 'run restarting']);
    await report(updated, 'complete');
    assert.equal(status(first), 'stop -');
  });
}

test('a deployment keeps the healthy instance while a restart replaces the other', async (t) => {
  const { first, second, status, restart, update, newest, becomeHealthy } = await start(t);
  await restart(second, 'replace');
  await update();
  assert.equal(status(first), 'run -');
  await becomeHealthy(newest());
  assert.deepEqual([first, second].map(status), ['stop -', 'stop complete']);
});

test('a drain waits for a restarting instance, also after its restart has failed', async (t) => {
  const { cluster, first, second, status, restart, report } = await start(t);
  assert.notEqual(first.NodeID, second.NodeID);
  await restart(second);
  await cluster.call(Node_UpdateDrain, {
    NodeID: first.NodeID,
    DrainStrategy: make(DrainStrategy, { Deadline: 3600e9 }),
  });
  await cluster.advance(1_000);
  assert.equal(status(first), 'run -');
  await report(second, 'failed');
  assert.equal(status(first), 'run -');
  await report(second, 'complete');
  assert.equal(status(first), 'stop -');
});
