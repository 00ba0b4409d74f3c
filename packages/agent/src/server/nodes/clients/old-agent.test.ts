// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  make,
  type Node,
  Node_GetClientAllocs,
  Node_Register,
  Node_UpdateStatus,
  Overview_Attention,
} from '@serai/api';
import { minuteMs } from '#base';
import { hasReason } from '#rpc';
import { mockJob, mockNode, TestCluster } from '#testing';

const withVersion = (node: Node, version: string): Node => ({
  ...node,
  Attributes: { ...node.Attributes, 'serai.version': version },
});

function agentOf(cluster: TestCluster, node: Node) {
  const own = { Region: 'global', NodeID: node.ID, AuthToken: node.SecretID };
  const caller = cluster.server.localCaller();
  return {
    register: (version: string) =>
      caller.call(Node_Register, make(Node_Register.request, { ...own, Node: withVersion(node, version) })),
    heartbeat: () =>
      caller.call(Node_UpdateStatus, make(Node_UpdateStatus.request, { ...own, Status: 'ready' })),
    allocs: () =>
      caller.call(
        Node_GetClientAllocs,
        make(Node_GetClientAllocs.request, { ...own, SecretID: node.SecretID }),
      ),
  };
}

/** Starts a server on the state that an old release has left: a node of that release, with one allocation. */
async function upgradedServer(t: TestContext) {
  const cluster = await TestCluster.start(t);
  await cluster.addNode(withVersion(mockNode(), '0.6.0'));
  const job = mockJob();
  await cluster.run({ ...job, TaskGroups: job.TaskGroups?.map((group) => ({ ...group, Count: 1 })) ?? [] });
  const [alloc = assert.fail('nothing was placed')] = cluster.live(job.ID);
  const node = cluster.state.node(alloc.NodeID) ?? assert.fail();
  cluster.nodeOf(alloc).silent = true;
  await cluster.server.context.writes.write('register node', (tx) =>
    tx.put('nodes', withVersion(node, '0.3.0')),
  );
  await cluster.restart();
  return { cluster, alloc, node, agent: agentOf(cluster, node) };
}

const causes = async (cluster: TestCluster): Promise<string[]> =>
  ((await cluster.call(Overview_Attention, {})).Attention?.Items ?? [])
    .filter((item) => item.Object === 'node')
    .map(({ Kind, Why }) => `${Kind}: ${Why}`);

test('only agents of 0.6.0 and later can register', async (t) => {
  const cluster = await TestCluster.start(t);
  for (const version of ['0.1.0', '0.5.0', '0.5.9', '0.5.0-rc1']) {
    const node = mockNode({ Name: 'm1' });
    await assert.rejects(agentOf(cluster, node).register(version), {
      message: `node m1 runs Serai ${version}, but the cluster needs 0.6.0 or later: upgrade it to 0.6.0 first, or stop all agents and upgrade them at once`,
    });
    assert.equal(cluster.state.node(node.ID), undefined);
  }
  for (const version of ['0.6.0', '0.6.1', '0.7.0-rc1', '0.10.0', '1.0.0'])
    await agentOf(cluster, mockNode()).register(version);
});

test('an old agent that is registered already gets no allocations, and attention says why', async (t) => {
  const { cluster, node, agent } = await upgradedServer(t);
  for (const call of [agent.heartbeat, agent.allocs]) {
    const error = await call().then(
      () => assert.fail('accepted'),
      (failure: Error) => failure,
    );
    assert.match(error.message, /runs Serai 0\.3\.0.*upgrade it to 0\.6\.0/);
    assert.ok(hasReason(error, 'node-not-found'), 'the agent must register again');
  }
  await assert.rejects(agent.register('0.3.0'), /upgrade it to 0\.6\.0/);

  const later = await cluster.run(mockJob());
  await cluster.advance(70_000);
  assert.deepEqual(cluster.allocs(later.ID), []);
  const why = 'it runs Serai 0.3.0, but the cluster needs 0.6.0 or later';
  assert.deepEqual(await causes(cluster), [`node-silent: ${why}`]);
  await cluster.advance(5 * minuteMs);
  assert.equal(cluster.state.node(node.ID)?.Status, 'down');
  assert.deepEqual(await causes(cluster), [`node-down: ${why}`]);
});

test('an agent that was upgraded from an old release registers again and keeps its allocations', async (t) => {
  const { cluster, alloc, agent } = await upgradedServer(t);
  await agent.register('0.7.0');
  await agent.heartbeat();
  await cluster.advance(5_000);
  assert.deepEqual((await agent.allocs()).Allocs, { [alloc.ID]: alloc.AllocModifyIndex });
  assert.deepEqual(await causes(cluster), []);
});

test('a node whose agent was downgraded is refused, but no other agent can mark it as old', async (t) => {
  const cluster = await TestCluster.start(t);
  const node = mockNode();
  const agent = agentOf(cluster, node);
  await agent.register('0.7.0');
  await assert.rejects(agentOf(cluster, { ...node, SecretID: mockNode().SecretID }).register('0.5.0'));
  await agent.heartbeat();

  await assert.rejects(agent.register('0.5.0'), /runs Serai 0\.5\.0/);
  await assert.rejects(agent.heartbeat(), /runs Serai 0\.5\.0/);
});
