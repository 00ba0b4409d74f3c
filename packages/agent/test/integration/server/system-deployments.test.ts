// SPDX-License-Identifier: MPL-2.0
// Deployments of system jobs. The numbers of canaries and replacements are those of Nomad 1.11.3.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  Deployment_Pause,
  Deployment_Promote,
  type Job,
  make,
  Resources,
  type UpdateStrategy,
} from '@serai/api';
import {
  type FakeOutcome,
  mockNode,
  mockSystemJob,
  mockTask,
  mockTaskGroup,
  mockUpdate,
  TestCluster,
} from '#testing';

const minute = 60_000;

function proxy(version: string, update: Partial<UpdateStrategy> = {}, MemoryMB = 64): Job {
  const Tasks = [mockTask({ Env: { VERSION: version }, Resources: make(Resources, { CPU: 10, MemoryMB }) })];
  const group = mockTaskGroup({ Count: 1, Update: mockUpdate(update), Tasks });
  return mockSystemJob({ ID: 'proxy', TaskGroups: [{ ...group, ReschedulePolicy: null, Migrate: null }] });
}

/** A cluster whose nodes report each allocation by its version's name: `bad` fails, `sick` is unhealthy, `slow` is undecided until released. */
async function start(t: TestContext, nodes: number) {
  const cluster = await TestCluster.start(t);
  const outcomes: Record<string, FakeOutcome> = {
    bad: { status: 'failed', healthy: false },
    sick: { status: 'running', healthy: false },
    slow: { status: 'running', healthy: null },
  };
  const add = async (version = '1.11.3'): Promise<void> => {
    const node = await cluster.addNode({
      Attributes: { ...mockNode().Attributes, 'nomad.version': version },
    });
    node.outcome = ({ Job: job }) =>
      outcomes[job?.TaskGroups?.[0]?.Tasks?.[0]?.Env?.['VERSION'] ?? ''] ?? {
        status: 'running',
        healthy: true,
      };
    await cluster.settle();
  };
  for (let i = 0; i < nodes; i++) await add();
  const latest = () => cluster.deployments('proxy')[0] ?? assert.fail('no deployment');
  return {
    cluster,
    add,
    latest,
    state: () => latest().TaskGroups?.['web'] ?? assert.fail('no group'),
    versions: () =>
      cluster
        .live('proxy')
        .map(({ Job: job }) => job?.Version)
        .sort()
        .join(' '),
    release: async () => {
      delete outcomes['slow'];
      await cluster.advance(1_000);
    },
  };
}

test('the first version starts on all nodes at once, and a later node needs no deployment', async (t) => {
  const { cluster, add, latest, state, versions, release } = await start(t, 3);
  await cluster.run(proxy('slow', { Canary: 50 }));
  assert.deepEqual(
    [versions(), latest().Status, state().DesiredTotal, state().DesiredCanaries],
    ['0 0 0', 'running', 3, 0],
  );
  await release();
  assert.deepEqual([latest().Status, cluster.job('proxy').Stable], ['successful', true]);
  await add();
  assert.deepEqual([versions(), cluster.deployments('proxy').length], ['0 0 0 0', 1]);
});

test('an update waits for health, can be paused, and includes nodes that join', async (t) => {
  const { cluster, add, latest, state, versions, release } = await start(t, 5);
  await cluster.run(proxy('a'));
  await cluster.run(proxy('slow', { MaxParallel: 2 }));
  await cluster.advance(2 * minute, minute);
  assert.equal(versions(), '0 0 0 1 1');
  await add();
  assert.deepEqual([versions(), state().DesiredTotal], ['0 0 0 1 1 1', 6]);
  await cluster.call(Deployment_Pause, { DeploymentID: latest().ID, Pause: true });
  await release();
  assert.equal(versions(), '0 0 0 1 1 1');
  await cluster.call(Deployment_Pause, { DeploymentID: latest().ID, Pause: false });
  await cluster.settle();
  assert.deepEqual([versions(), latest().Status, state().HealthyAllocs], ['1 1 1 1 1 1', 'successful', 6]);
});

test('canaries are a percentage of the nodes, limited by max_parallel, and new nodes wait for promotion', async (t) => {
  const { cluster, add, latest, state, versions } = await start(t, 3);
  await cluster.run(proxy('a'));
  await cluster.run(proxy('b', { Canary: 50 }));
  assert.deepEqual([versions(), state().DesiredCanaries], ['0 0 1', 1]);
  await cluster.run(proxy('c', { Canary: 50, MaxParallel: 3 }));
  assert.deepEqual([state().DesiredCanaries, state().PlacedCanaries?.length], [2, 2]);
  await add();
  await cluster.advance(30 * minute, minute);
  assert.deepEqual([cluster.live('proxy').length, latest().Status], [3, 'running']);
  await cluster.call(Deployment_Promote, { DeploymentID: latest().ID, All: true });
  await cluster.settle();
  assert.deepEqual([versions(), latest().Status], ['2 2 2 2', 'successful']);
  await cluster.run(proxy('d', { Canary: 1, AutoPromote: true }));
  assert.deepEqual([versions(), latest().Status], ['3 3 3 3', 'successful']);
});

test('a bad version reaches one node, and auto_revert restores the stable version at once', async (t) => {
  const { cluster, versions } = await start(t, 3);
  await cluster.run(proxy('a'));
  await cluster.run(proxy('bad', { AutoRevert: true }));
  assert.equal(cluster.allocs('proxy').filter(({ ClientStatus }) => ClientStatus === 'failed').length, 1);
  assert.equal(
    cluster.deployments('proxy')[1]?.StatusDescription,
    'Failed due to unhealthy allocations - rolling back to job version 0',
  );
  assert.deepEqual([versions(), cluster.job('proxy').Stable], ['2 2 2', true]);
});

test('the rollback of an unhealthy canary needs no promotion', async (t) => {
  const { cluster, latest, versions } = await start(t, 3);
  await cluster.run(proxy('a', { Canary: 30 }));
  await cluster.run(proxy('sick', { Canary: 30, AutoRevert: true }));
  assert.deepEqual([versions(), latest().Status], ['2 2 2', 'successful']);
});

test('after a failed deployment the other nodes keep the old version', async (t) => {
  const { cluster, latest, versions } = await start(t, 3);
  await cluster.run(proxy('a'));
  await cluster.run(proxy('bad'));
  await cluster.evaluate('proxy');
  await cluster.advance(30 * minute, minute);
  assert.deepEqual([versions(), latest().Status], ['0 0', 'failed']);
});

test('a version that fits on no node stops only one allocation', async (t) => {
  const { cluster, versions } = await start(t, 3);
  await cluster.run(proxy('a'));
  await cluster.run(proxy('b', {}, 1_000_000));
  await cluster.evaluate('proxy');
  await cluster.evaluate('proxy');
  assert.equal(versions(), '0 0');
});

test('with a client that reports no health, the update is staggered without a deployment', async (t) => {
  const { cluster, add, versions } = await start(t, 1);
  await add('1.6.5');
  await cluster.run(proxy('a'));
  await cluster.run(proxy('b'));
  assert.equal(versions(), '0 1');
  await cluster.advance(minute);
  assert.deepEqual([versions(), cluster.deployments('proxy')], ['1 1', []]);
});
