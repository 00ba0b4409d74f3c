// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HostVolume, make, TaskState, VolumeMount, VolumeRequest } from '@serai/api';
import { mockAlloc, mockJob, mockNode, mockTask, mockTaskGroup } from '#testing';
import { volumeLocationRule } from './volume-location.ts';

/** Returns why an instance may not run on the node where it has written, and on another with a volume of that name. */
function refusals(request: Partial<VolumeRequest>, { Count = 1, isDeleted = false } = {}): unknown[] {
  const nodes = ['a', 'b'].map((ID) =>
    mockNode({ ID, HostVolumes: { data: { Name: 'data', Path: '/srv', ReadOnly: false, ID } } }),
  );
  const group = mockTaskGroup({
    Count,
    Volumes: { data: make(VolumeRequest, { Name: 'data', Type: 'host', Source: 'data', ...request }) },
    Tasks: [mockTask({ Name: 'db', VolumeMounts: [make(VolumeMount, { Volume: 'data' })] })],
  });
  const job = mockJob({ TaskGroups: [group] });
  const TaskStates = { db: make(TaskState, { StartedAt: '2026-01-01T00:00:00Z' }) };
  const writer = mockAlloc({ Job: job, TaskGroup: group.Name, NodeID: 'a', TaskStates });
  const state = {
    node: (id: string) => nodes.find(({ ID }) => ID === id),
    allocsIncludingPurged: () => [writer],
    hostVolume: (ID: string) => (isDeleted ? undefined : make(HostVolume, { ID, NodeID: ID })),
  };
  const rule = volumeLocationRule(state, { job, group, name: writer.Name });
  return nodes.map((node) => rule?.(node));
}

test('a single writer does not start on the namesake of its dynamic host volume', () => {
  assert.deepEqual(refusals({}), [undefined, 'volume data is on another node']);
  const anywhere = [undefined, undefined];
  assert.deepEqual(refusals({ ReadOnly: true }), anywhere);
  assert.deepEqual(refusals({ AccessMode: 'single-node-multi-writer' }), anywhere);
  assert.deepEqual(refusals({}, { Count: 2 }), anywhere);
  assert.deepEqual(refusals({}, { isDeleted: true }), anywhere);
});
