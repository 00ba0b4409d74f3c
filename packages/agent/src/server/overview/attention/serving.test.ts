// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Overview_Attention, type TaskGroup } from '@serai/api';
import { memoryServerOptions, mockJob, mockTaskGroup, TestCluster } from '#testing';

/** Starts a cluster that waits five minutes for a silent node. */
async function start(t: TestContext, ...groups: readonly Partial<TaskGroup>[]) {
  const heartbeat = { ...memoryServerOptions.heartbeat, graceMs: 300_000 };
  const cluster = await TestCluster.start(t, { options: { heartbeat } });
  const TaskGroups = groups.map((group) => mockTaskGroup({ Count: 1, ...group }));
  const items = async () =>
    (await cluster.call(Overview_Attention, { Namespace: '*' })).Attention?.Items ?? [];
  return {
    cluster,
    items,
    node: await cluster.addNode(),
    run: () => cluster.run(mockJob({ ID: 'shop', TaskGroups })),
    issues: async () => (await items()).map(({ Kind, Severity }) => `${Kind} ${Severity}`).sort(),
  };
}

test('a silent node and its jobs are reported before the node is marked down', async (t) => {
  const { cluster, node, run, items, issues } = await start(t, {});
  await run();
  node.goSilent();
  await cluster.advance(15_000);
  assert.deepEqual(await issues(), []);
  await cluster.advance(10_000);
  assert.equal(cluster.state.node(node.id)?.Status, 'ready');
  assert.deepEqual(await issues(), ['job-down high', 'node-silent medium']);
  assert.equal((await items()).at(-1)?.Command, 'serai up');
  await node.wake();
  assert.deepEqual(await issues(), []);
});

test('a group that is still starting is listed after 20 seconds, but is no alert', async (t) => {
  const { cluster, node, run, issues } = await start(t, {});
  node.outcome = () => ({ status: 'pending' });
  await run();
  await cluster.advance(15_000);
  assert.deepEqual(await issues(), []);
  await cluster.advance(10_000);
  assert.deepEqual(await issues(), ['job-down low']);
});

test("a group that can't be placed is an outage, even if another group of its job runs", async (t) => {
  const Constraints = [{ LTarget: '${node.unique.name}', RTarget: 'gone', Operand: '=' }];
  const { cluster, run, items } = await start(t, {}, { Name: 'db', Constraints });
  await run();
  await cluster.advance(30_000);
  assert.deepEqual(
    (await items()).map(({ Severity, What }) => [Severity, What]),
    [['high', "1 allocation of shop can't be placed, so group db is down"]],
  );
});

test("a lost group that can't be replaced is not called down, since only its agent may be", async (t) => {
  const Constraints = [{ LTarget: '${node.unique.name}', RTarget: 'node-0', Operand: '=' }];
  const { cluster, node, run, items } = await start(t, {}, { Name: 'db', Constraints });
  await cluster.addNode();
  await run();
  node.goSilent();
  await cluster.advance(360_000);
  assert.match((await items()).find(({ Kind }) => Kind === 'job-unplaced')?.What ?? '', /db may be down/);
});
