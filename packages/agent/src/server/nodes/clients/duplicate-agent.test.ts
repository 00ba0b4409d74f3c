// SPDX-License-Identifier: MPL-2.0
// Tests two agents with the same node ID and secret, as after a data directory is copied.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  instanceAttribute,
  make,
  Node_GetNode,
  Node_Register,
  Node_UpdateStatus,
  NodeMeta_Read,
} from '@serai/api';
import type { Server } from '#server';
import { advanceUntil, FakeRpc, mockNode, ServerGroup, TestCluster } from '#testing';

const node = mockNode();

/** Never responds until the caller aborts, like a machine that has lost power. */
function silence(signal: AbortSignal | undefined): Promise<never> {
  return new Promise((_, reject) => signal?.addEventListener('abort', () => reject(signal.reason)));
}

function agentAt(server: Server, instance: string, answers = true) {
  const reverse = new FakeRpc();
  if (answers) reverse.on(NodeMeta_Read, () => make(NodeMeta_Read.reply, { Instance: instance }));
  else reverse.on(NodeMeta_Read, (_, options) => silence(options?.signal));
  const caller = server.localCaller({ reverse });
  const attributes = { ...node.Attributes, 'serai.version': '1.0.0', [instanceAttribute]: instance };
  return {
    register: () =>
      caller.call(
        Node_Register,
        make(Node_Register.request, {
          Region: 'global',
          Node: { ...node, Name: `machine-${instance}`, Attributes: attributes },
          AuthToken: node.SecretID,
        }),
      ),
    heartbeat: () =>
      caller.call(
        Node_UpdateStatus,
        make(Node_UpdateStatus.request, {
          Region: 'global',
          NodeID: node.ID,
          Status: 'ready',
          Instance: instance,
          AuthToken: node.SecretID,
        }),
      ),
    stop: () => caller.stop(),
  };
}

async function setUp(t: TestContext) {
  const cluster = await TestCluster.start(t);
  const agent = (instance: string, answers = true) => agentAt(cluster.server, instance, answers);
  const events = async (): Promise<string[]> => {
    const { Node } = await cluster.call(Node_GetNode, { NodeID: node.ID });
    return (Node?.Events ?? []).map(({ Message }) => Message);
  };
  return { cluster, agent, events };
}

test('a second agent is rejected while the first responds, and one node event records it', async (t) => {
  const { agent, events } = await setUp(t);
  const first = agent('a');
  const second = agent('b');
  await first.register();
  for (let i = 0; i < 2; i++)
    await assert.rejects(second.register(), {
      message: /another agent runs with the identity of this node: machine-a/,
      reasonCode: 'node-identity-in-use',
    });
  await assert.rejects(second.heartbeat(), {
    message: /another agent runs with the identity of this node/,
    reasonCode: 'node-identity-in-use',
  });
  await first.heartbeat();
  const told = (await events()).filter((message) => message.includes('identity of this node was refused'));
  assert.equal(told.length, 1);
});

test('a second agent is rejected at every server while the first is connected to a follower', async (t) => {
  const group = await ServerGroup.start(t, 3);
  const [follower = assert.fail()] = await group.followers();
  const first = agentAt(follower.server, 'a');
  await first.register();
  for (const { server } of group.servers)
    await assert.rejects(agentAt(server, 'b').register(), /identity of this node: machine-a/);
  await first.heartbeat();
  await first.stop();
  await agentAt(follower.server, 'b').register();
});

test('an agent is not a duplicate of its earlier run that a snapshot restore brings back', async (t) => {
  const { cluster, agent } = await setUp(t);
  const earlier = agent('a');
  const current = agent('b');
  await earlier.register();
  const saved = cluster.server.context.store.snapshot().node(node.ID) ?? assert.fail();
  await earlier.stop();
  await current.register();
  await cluster.server.context.writes.write('restore', (tx) => tx.put('nodes', saved));
  await assert.rejects(current.heartbeat(), /another agent runs with the identity of this node/);
  await current.register();
  await current.heartbeat();
});

test('a second agent takes over the node once the first has stopped', async (t) => {
  const { agent } = await setUp(t);
  const first = agent('a');
  const second = agent('b');
  await first.register();
  await first.stop();
  await second.register();
  await second.heartbeat();
  await assert.rejects(
    agent('a').register(),
    /another agent runs .*: machine-b/,
    'and the first is second now',
  );
});

test('a second agent takes over the node if the first no longer responds', async (t) => {
  const { agent, cluster } = await setUp(t);
  await agent('a', false).register();
  let isIn = false;
  const second = agent('b').register();
  void second.then(() => {
    isIn = true;
  });
  await advanceUntil(cluster.clock, () => isIn, { stepMs: 100 });
  await second;
});

test('agents without an instance ID are accepted', async (t) => {
  const { agent } = await setUp(t);
  await agent('').register();
  await agent('b').register();
  await agent('').register();
  await agent('').heartbeat();
});
