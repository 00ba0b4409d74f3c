// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  ClientUsage_Read,
  Job_Register,
  MemoryPoint,
  make,
  Node_UpdateStatus,
  TaskSizing,
  TrafficPoint,
  Usage_Job,
  Usage_TopWorkloads,
  type UsageHistory,
  UsagePoint,
  UsageRow,
} from '@serai/api';
import { aclCluster, FakeRpc, mockJob, mockNode, mockService, mockTaskGroup, TestCluster } from '#testing';
import { suggestTaskSizes } from './merge.ts';

test('a size is suggested from the largest instance, once one has run for ten minutes', () => {
  const job = mockJob();
  const names = { Group: job.TaskGroups?.[0]?.Name ?? '', Task: job.TaskGroups?.[0]?.Tasks?.[0]?.Name ?? '' };
  const instance = (ObservedSeconds: number, CPU: number, memoryMB: number): TaskSizing =>
    make(TaskSizing, { ...names, ObservedSeconds, CPU, PeakMemoryBytes: memoryMB * 2 ** 20 });
  const suggested = (...instances: TaskSizing[]): unknown[] => {
    const [task] = suggestTaskSizes(job, instances);
    return [task?.SuggestedCPU, task?.SuggestedMemoryMB];
  };
  assert.deepEqual(suggested(instance(20, 3000, 100)), [0, 0]);
  assert.deepEqual(suggested(instance(20, 3000, 100), instance(600, 200, 50)), [250, 144]);
});

// maxUsageRows
test('usage is summed over nodes, an unresponsive node is reported, and a node reports only its own usage', async (t) => {
  const cluster = await TestCluster.start(t);
  const Attributes = { ...mockNode().Attributes, 'serai.version': '0.6.0' };
  const nodes = [];
  for (let count = 0; count < 3; count++) nodes.push(await cluster.addNode({ Attributes }));
  await cluster.run(
    mockJob({
      ID: 'web',
      Constraints: [{ LTarget: '', RTarget: '', Operand: 'distinct_hosts' }],
      TaskGroups: [mockTaskGroup({ Count: 3 })],
    }),
  );
  const allocs = cluster.live('web');
  const CreateIndex = cluster.state.job('default', 'web')?.CreateIndex ?? 0;
  const Time = Math.floor(cluster.clock.nowMs() / 20_000) * 20;
  for (const { id: NodeID } of nodes.slice(1)) {
    const client = new FakeRpc();
    client.on(ClientUsage_Read, ({ AuthToken }) => {
      assert.equal(AuthToken, '');
      return make(ClientUsage_Read.reply, {
        Points: [Time, Time + 1, Time + 7200].map((at) => make(UsagePoint, { Time: at, CPU: 10 })),
        Rows: allocs.map(({ ID }) => make(UsageRow, { ID, CPU: 10, Restarts: 1 })),
        // The second is from a purged job of the same name.
        Ended: [CreateIndex, CreateIndex - 1].map((CreateIndex) => ({
          Namespace: 'default',
          JobID: 'web',
          CreateIndex,
          Restarts: 15,
        })),
      });
    });
    const caller = cluster.server.localCaller({ reverse: client });
    t.after(() => caller.stop());
    await caller.call(
      Node_UpdateStatus,
      make(Node_UpdateStatus.request, { Region: 'global', NodeID, Status: 'ready' }),
    );
  }
  const { History } = await cluster.call(Usage_Job, { ID: 'web', Range: 'hour', AuthToken: 'secret' });
  assert.deepEqual([History.Points?.map(({ CPU }) => CPU), History.MissingNodes], [[20], 1]);
  const { Ranking } = await cluster.call(Usage_TopWorkloads, { By: 'job', Sort: 'cpu', Limit: 5 });
  assert.deepEqual([Ranking.Rows?.map(({ ID, CPU }) => [ID, CPU]), Ranking.MissingNodes], [[['web', 20]], 1]);
  assert.equal(Ranking.Rows?.[0]?.Restarts, 32);

  const forServer = await cluster.call(Usage_Job, {
    ID: 'web',
    Range: 'hour',
    ViaNodeID: nodes[1]?.id ?? '',
  });
  assert.equal(forServer.Points?.length, 3);
  await assert.rejects(cluster.call(Usage_Job, { ID: 'web', Range: 'week' }), /use hour or day/);
  await assert.rejects(cluster.call(Usage_TopWorkloads, { Sort: 'cpu', Limit: 1001 }), /between 1 and 1000/);
});

test("requests are summed over the ingress nodes, and a token sees only its namespace's", async (t) => {
  const { cluster, root, ask, value, token } = await aclCluster(t);
  const Time = Math.floor(cluster.clock.nowMs() / 20_000) * 20;
  const group = mockTaskGroup({
    Name: 'web',
    Count: 1,
    Services: [mockService({ Name: 'shop-http', PortLabel: '' })],
  });
  // The third ingress node does not respond, and the last node has no ingress.
  for (const kind of ['ingress', 'ingress', 'silent', 'other']) {
    const Attributes = {
      ...mockNode().Attributes,
      'serai.version': '0.6.0',
      'serai.ingress': String(kind !== 'other'),
    };
    const { id: NodeID, node } = await cluster.addNode({ Attributes });
    const client = new FakeRpc();
    client.on(ClientUsage_Read, ({ Namespace, Groups }) => {
      assert.notEqual(kind, 'silent');
      const Requests = Namespace === 'dev' ? 10 : 700;
      const point = make(TrafficPoint, { Service: 'shop-http', Requests, Errors: 1, Latencies: [Requests] });
      const groups = {
        // The earlier requests were for a purged job.
        Traffic: [Time - 60, Time].map((at) => ({ ...point, Time: at })),
        Memory: [make(MemoryPoint, { Group: 'web', Time, MemoryBytes: kind.length, Restarts: 1 })],
      };
      return make(ClientUsage_Read.reply, Groups ? groups : {});
    });
    const caller = cluster.server.localCaller({ reverse: client });
    t.after(() => caller.stop());
    const status = { Region: 'global', NodeID, Status: 'ready', AuthToken: node.SecretID };
    await caller.call(Node_UpdateStatus, make(Node_UpdateStatus.request, status));
  }
  for (const Namespace of ['dev', 'prod']) {
    await value(root, `PUT /v1/namespace/${Namespace}`, { Name: Namespace });
    const Job = mockJob({ ID: 'shop', Namespace, TaskGroups: [group] });
    await cluster.call(Job_Register, { Job, Namespace, AuthToken: root });
  }
  await cluster.settle();
  await value(root, 'PUT /v1/acl/policy/dev', { Name: 'dev', Rules: 'namespace "dev" { policy = "read" }' });
  const { SecretID: dev } = await token('dev');
  const line = 'GET /v1/usage/job/shop?groups=true&namespace=';

  const { Traffic, Memory, MissingNodes } = await value<UsageHistory>(dev, `${line}dev`);
  assert.deepEqual(
    Traffic?.map(({ Group, Requests, Errors, Latencies }) => [Group, Requests, Errors, Latencies?.[0]]),
    [['web', 20, 2, 20]],
  );
  assert.deepEqual(
    Memory?.map(({ MemoryBytes, Restarts }) => [MemoryBytes, Restarts]),
    [['ingress'.length, 3]],
  );
  assert.equal(MissingNodes, 1);
  assert.equal((await value<UsageHistory>(root, `${line}prod`)).Traffic?.[0]?.Requests, 1_400);
  for (const [as, namespace] of [
    [dev, 'prod'],
    [dev, '*'],
    ['', 'dev'],
  ] as const)
    assert.ok([403, 404].includes((await ask(as, line + namespace)).status), namespace);
});
