// SPDX-License-Identifier: MPL-2.0
// Canary deployments whose instances fail or lose their nodes.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deployment_Promote, make, ReschedulePolicy } from '@serai/api';
import { must } from '#base';
import { mockJob, mockTask, mockTaskGroup, mockUpdate, TestCluster } from '#testing';

const web = (VERSION: string) =>
  mockJob({
    ID: 'web',
    TaskGroups: [
      mockTaskGroup({
        Count: 1,
        Update: mockUpdate({ Canary: 1 }),
        ReschedulePolicy: make(ReschedulePolicy, {}),
        Tasks: [mockTask({ Env: { VERSION } })],
      }),
    ],
  });
const latest = (cluster: TestCluster) => must(cluster.state.latestDeployment('default', 'web'), 'deployment');

test('a healthy canary that fails for good fails its deployment, and the old version stays', async (t) => {
  const cluster = await TestCluster.start(t);
  const node = await cluster.addNode();
  for (const version of ['a', 'b']) await cluster.run(web(version));
  const [canary = ''] = latest(cluster).TaskGroups?.['web']?.PlacedCanaries ?? [];
  node.force(canary, { status: 'failed', healthy: true });
  await cluster.advance(5_000);
  assert.deepEqual(
    [latest(cluster).Status, cluster.live('web').map(({ Job }) => Job?.Version)],
    ['failed', [0]],
  );
});

test('a lost canary waits for a node without a deadline, and is promoted only once it is replaced', async (t) => {
  const cluster = await TestCluster.start(t);
  const node = await cluster.addNode();
  for (const version of ['a', 'b']) await cluster.run(web(version));
  node.goSilent();
  await cluster.advance(1_800_000, 60_000);
  const promote = () => cluster.call(Deployment_Promote, { DeploymentID: latest(cluster).ID, All: true });
  await assert.rejects(promote(), /has 0\/1 healthy allocations/);
  await cluster.addNode();
  await cluster.advance(5_000);
  await promote();
  await cluster.advance(5_000);
  assert.deepEqual(
    [latest(cluster).Status, cluster.live('web').map(({ Job }) => Job?.Version)],
    ['successful', [1]],
  );
});
