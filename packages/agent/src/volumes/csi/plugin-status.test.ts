// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, TaskCSIPluginConfig } from '@serai/api';
import { mockAlloc, mockJob, mockTask, mockTaskGroup, TestState } from '#testing';
import { csiPlugins } from './plugin-status.ts';

test('a node plugin is expected once per node, however many of its allocations have failed', () => {
  const CSIPluginConfig = make(TaskCSIPluginConfig, { ID: 'nfs', Type: 'node' });
  const group = mockTaskGroup({ Tasks: [mockTask({ CSIPluginConfig })] });
  const job = mockJob({ Type: 'system', TaskGroups: [group] });
  const state = new TestState();
  state.write((tx) => {
    tx.put('jobs', job);
    for (const [ID, NodeID, ClientStatus] of [
      ['1', 'a', 'failed'],
      ['2', 'a', 'running'],
      ['3', 'b', 'failed'],
    ] as const)
      tx.put(
        'allocs',
        mockAlloc({ ID, NodeID, ClientStatus, Job: job, JobID: job.ID, TaskGroup: group.Name }),
      );
  });
  assert.equal(csiPlugins(state.snapshot).get('nfs')?.NodesExpected, 2);
});
