// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mockJob, mockTask, mockTaskGroup, TestCluster } from '#testing';
import { checkJob } from '../admission.ts';

test('post_start is rejected until all servers are upgraded', async (t) => {
  const { context } = (await TestCluster.start(t)).server;
  const Tasks = [mockTask({ PostStart: [{ Command: 'x', Args: null, Timeout: 1e9 }] })];
  const job = mockJob({ TaskGroups: [mockTaskGroup({ Tasks })] });
  assert.deepEqual((await checkJob(context, job)).errors, []);
  await context.writes.write('test', (tx) => tx.delete('schema', 'version'));
  assert.match((await checkJob(context, job)).errors.join(), /upgrade all servers first/);
});
