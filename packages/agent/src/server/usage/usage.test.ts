// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  ClientUsage_Read,
  make,
  Node_UpdateStatus,
  TaskSizing,
  Usage_Job,
  Usage_TopWorkloads,
  UsagePoint,
  UsageRow,
} from '@serai/api';
import { FakeRpc, mockJob, mockNode, mockTaskGroup, TestCluster } from '#testing';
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
  const Attributes = { ...mockNode().Attributes, 'serai.version': '0.3.0' };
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
  const Time = Math.floor(cluster.clock.nowMs() / 20_000) * 20;
  for (const { id: NodeID } of nodes.slice(1)) {
    const client = new FakeRpc();
    client.on(ClientUsage_Read, ({ AuthToken }) => {
      assert.equal(AuthToken, '');
      return make(ClientUsage_Read.reply, {
        Points: [Time, Time + 1, Time + 7200].map((at) => make(UsagePoint, { Time: at, CPU: 10 })),
        Rows: allocs.map(({ ID }) => make(UsageRow, { ID, CPU: 10 })),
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

  const forServer = await cluster.call(Usage_Job, {
    ID: 'web',
    Range: 'hour',
    ViaNodeID: nodes[1]?.id ?? '',
  });
  assert.equal(forServer.Points?.length, 3);
  await assert.rejects(cluster.call(Usage_Job, { ID: 'web', Range: 'week' }), /use hour or day/);
  await assert.rejects(cluster.call(Usage_TopWorkloads, { Sort: 'cpu', Limit: 1001 }), /between 1 and 1000/);
});
