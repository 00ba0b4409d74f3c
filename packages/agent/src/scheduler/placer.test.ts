// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Job, make, type Node, Resources, type TaskGroup } from '@serai/api';
import {
  mockAlloc,
  mockJob,
  mockNode,
  mockNodeResources,
  mockTask,
  mockTaskGroup,
  SchedulerHarness,
} from '#testing';

const allowed = {
  PreemptionConfig: {
    SystemSchedulerEnabled: false,
    SysBatchSchedulerEnabled: false,
    BatchSchedulerEnabled: false,
    ServiceSchedulerEnabled: true,
  },
};

const tiny = (ID: string, fields: Partial<Node> = {}): Node =>
  mockNode({ ID, Name: ID, NodeResources: mockNodeResources({ Memory: { MemoryMB: 300 } }), ...fields });

const jobOf = (ID: string, group: Partial<TaskGroup> = {}, fields: Partial<Job> = {}): Job =>
  mockJob({
    ID,
    TaskGroups: [
      mockTaskGroup({
        Count: 1,
        Networks: null,
        Tasks: [mockTask({ Resources: make(Resources, { CPU: 10, MemoryMB: 200 }) })],
        ...group,
      }),
    ],
    ...fields,
  });

function fullCluster(): { harness: SchedulerHarness; job: Job } {
  const harness = new SchedulerHarness();
  harness.putNodes(tiny('n1'));
  harness.evaluate(harness.putJob(jobOf('low')));
  return { harness, job: harness.putJob(jobOf('high', {}, { Priority: 90 })) };
}

test('nothing is evicted when preemption is disabled', () => {
  const { harness, job } = fullCluster();
  assert.deepEqual(harness.evaluate(job).evaluation.QueuedAllocations, { web: 1 });
  assert.equal(harness.allocs.find((alloc) => alloc.JobID === 'low')?.DesiredStatus, 'run');
});

test('a lower-priority allocation is evicted when preemption is enabled', () => {
  const { harness, job } = fullCluster();
  harness.configure(allowed);
  const outcome = harness.evaluate(job);
  const placed = harness.allocs.find((alloc) => alloc.JobID === 'high');
  const evicted = harness.allocs.find((alloc) => alloc.JobID === 'low');
  assert.equal(placed?.NodeID, 'n1');
  assert.deepEqual(placed?.PreemptedAllocations, [evicted?.ID]);
  assert.deepEqual(
    [evicted?.DesiredStatus, evicted?.DesiredDescription, evicted?.PreemptedByAllocation],
    ['evict', `Preempted by alloc ID ${placed?.ID}`, placed?.ID],
  );
  assert.deepEqual([...(outcome.plans[0]?.nodePreemptions.keys() ?? [])], ['n1']);
  const [meta] = placed?.Metrics?.ScoreMetaData ?? [];
  assert.equal(meta?.NodeID, 'n1');
  assert.ok((meta?.Scores?.['preemption'] ?? 0) > 0.99);
});

test('a per-allocation volume is selected by the index in the allocation name', () => {
  const volume = (name: string): Node['HostVolumes'] => ({
    [name]: { Name: name, Path: '/x', ReadOnly: false },
  });
  const harness = new SchedulerHarness();
  harness.putNodes(
    tiny('a', { HostVolumes: volume('data[1]') }),
    tiny('b', { HostVolumes: volume('data[0]') }),
    tiny('c'),
  );
  const request = {
    Name: 'data',
    Type: 'host',
    Source: 'data',
    ReadOnly: false,
    AccessMode: '',
    AttachmentMode: '',
    MountOptions: null,
    PerAlloc: true,
  };
  harness.evaluate(harness.putJob(jobOf('db', { Count: 3, Volumes: { data: request } })));
  assert.deepEqual(harness.allocs.map((alloc) => [alloc.Name, alloc.NodeID]).sort(), [
    ['db.web[0]', 'b'],
    ['db.web[1]', 'a'],
  ]);
});

test('placement metrics record how the node was selected', () => {
  const harness = new SchedulerHarness();
  harness.putNodes(tiny('n1'), tiny('n2', { Attributes: { 'kernel.name': 'darwin' } }));
  const clock = { now: harness.nowNs };
  harness.evaluate(harness.putJob(jobOf('web')), {}, { nowNs: () => (clock.now += 1024) });
  const metrics = harness.allocs[0]?.Metrics;
  assert.equal(metrics?.NodesEvaluated, 2);
  assert.equal(metrics?.NodesFiltered, 1);
  assert.deepEqual(metrics?.ConstraintFiltered, { '${attr.kernel.name} = linux': 1 });
  assert.equal(metrics?.AllocationTime, 1024);
  assert.equal(metrics?.ScoreMetaData?.[0]?.NodeID, 'n1');
});

test('allocations of a group without ports share their resources', () => {
  const harness = new SchedulerHarness();
  harness.putNodes(mockNode());
  harness.evaluate(harness.putJob(jobOf('web', { Count: 2 })));
  const [a, b] = harness.allocs;
  assert.equal(a?.AllocatedResources, b?.AllocatedResources);
});

test("groups of one job account for each other's placements in the same plan", () => {
  const harness = new SchedulerHarness();
  harness.putNodes(tiny('n1'), tiny('n2'));
  const task = mockTask({ Resources: make(Resources, { CPU: 10, MemoryMB: 200 }) });
  const group = (Name: string): TaskGroup => mockTaskGroup({ Name, Count: 1, Networks: null, Tasks: [task] });
  harness.evaluate(harness.putJob(mockJob({ ID: 'two', TaskGroups: [group('a'), group('b')] })));
  assert.deepEqual(harness.allocs.map((alloc) => alloc.NodeID).sort(), ['n1', 'n2']);
  harness.putAllocs(mockAlloc({ NodeID: 'n1' }));
});
