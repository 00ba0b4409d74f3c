// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Affinity, Constraint, type Job, make, ReschedulePolicy, Spread, type TaskGroup } from '@serai/api';
import { mockBatchJob, mockJob, mockNode, mockTaskGroup, SchedulerHarness } from '#testing';
import { hasBatchJobFailed } from './dependencies.ts';

const groupOf = (fields: Partial<TaskGroup>): TaskGroup =>
  mockTaskGroup({ Count: 2, Networks: null, Update: null, ...fields });

/** Runs two allocations on node `a`, adds node `b`, and updates the job. Returns the node of each, and whether it is new. */
function afterUpdate(group: Partial<TaskGroup>, job: Partial<Job> = {}): string[] {
  const harness = new SchedulerHarness();
  harness.putNodes(mockNode({ ID: 'a', Meta: { rack: 'a' } }));
  harness.evaluate(harness.putJob(mockJob({ ID: 'web', TaskGroups: [groupOf({})] })));
  const before = new Set(harness.allocs.map(({ ID }) => ID));
  harness.putNodes(mockNode({ ID: 'b', Meta: { rack: 'b' } }));
  harness.evaluate(harness.putJob(mockJob({ ID: 'web', TaskGroups: [groupOf(group)], ...job })));
  return harness.allocs
    .filter(({ DesiredStatus }) => DesiredStatus === 'run')
    .map(({ ID, NodeID, Job }) => `${NodeID} v${Job?.Version} ${before.has(ID) ? 'kept' : 'new'}`)
    .sort();
}

const rack = '${meta.rack}';

test('adding a distinct constraint moves the allocations that violate it, and no others', () => {
  const hosts = [make(Constraint, { Operand: 'distinct_hosts' })];
  const racks = (RTarget: string) => [
    make(Constraint, { Operand: 'distinct_property', LTarget: rack, RTarget }),
  ];
  const moved = ['a v1 kept', 'b v1 new'];
  assert.deepEqual(afterUpdate({ Constraints: hosts }), moved);
  assert.deepEqual(afterUpdate({}, { Constraints: hosts }), moved);
  assert.deepEqual(afterUpdate({ Constraints: racks('1') }), moved);
  assert.deepEqual(afterUpdate({ Constraints: racks('2') }), ['a v1 kept', 'a v1 kept']);
});

test('an affinity or a spread is added in place', () => {
  const Affinities = [make(Affinity, { LTarget: rack, RTarget: 'b', Operand: '=', Weight: 100 })];
  for (const change of [{ Affinities }, { Spreads: [make(Spread, { Attribute: rack, Weight: 100 })] }])
    assert.deepEqual(afterUpdate(change), ['a v1 kept', 'a v1 kept']);
});

/** Stops the only allocation of a batch job as a drain or `alloc stop` does, and evaluates the job twice. */
function stoppedBatch(Attempts: number, ForceReschedule: boolean | null = null) {
  const harness = new SchedulerHarness();
  harness.putNodes(mockNode());
  const policy = make(ReschedulePolicy, { Attempts, Interval: 3_600e9, DelayFunction: 'constant' });
  const spec = mockBatchJob({ TaskGroups: [groupOf({ Count: 1, ReschedulePolicy: policy })] });
  const job = harness.putJob(spec);
  harness.evaluate(job);
  const [first] = harness.allocs;
  assert.ok(first);
  const DesiredTransition = { ...first.DesiredTransition, Migrate: true, ForceReschedule };
  harness.updateAlloc(first.ID, { ClientStatus: 'running', DesiredTransition });
  harness.evaluate(job);
  harness.updateAlloc(first.ID, { ClientStatus: 'complete' });
  harness.evaluate(job);
  return {
    harness,
    spec,
    job,
    statuses: () => harness.allocs.map(({ DesiredStatus }) => DesiredStatus).sort(),
  };
}

test('a stopped batch allocation without reschedule attempts fails its job, and runs again only in a new version', () => {
  const { harness, spec, job, statuses } = stoppedBatch(0);
  assert.deepEqual(statuses(), ['stop']);
  assert.ok(hasBatchJobFailed(harness, { ...job, Status: 'dead' }));
  harness.evaluate(harness.putJob({ ...spec, Meta: { run: '2' } }));
  assert.deepEqual(statuses(), ['run', 'stop']);
});

test('a stopped batch allocation is replaced if its policy or the request allows it', () => {
  assert.deepEqual(stoppedBatch(1).statuses(), ['run', 'stop']);
  assert.deepEqual(stoppedBatch(0, true).statuses(), ['run', 'stop']);
});
