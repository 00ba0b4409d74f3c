// SPDX-License-Identifier: MPL-2.0
// Instances with `replace = false` whose nodes are away, and what happens to the others meanwhile.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Allocation, Constraint, make, type TaskGroup, TaskState, UpdateStrategy } from '@serai/api';
import { isAwaitingReconnect } from '#model';
import { mockJob, mockNode, mockTask, mockTaskGroup, SchedulerHarness } from '#testing';

const Disconnect = {
  LostAfter: 3_600e9,
  StopOnClientAfter: null,
  Replace: false,
  Reconcile: 'keep_original',
};

const Constraints = [make(Constraint, { Operand: 'distinct_hosts' })];

/** Runs a job with each allocation on a node of its own. */
function running(initial: Partial<TaskGroup>) {
  const harness = new SchedulerHarness();
  harness.putNodes(...['a', 'b', 'c', 'd', 'e'].map((ID) => mockNode({ ID })));
  const submit = (changes: Partial<TaskGroup> = {}) => {
    const group = mockTaskGroup({ Disconnect, Constraints, ...initial, ...changes });
    const job = harness.putJob(mockJob({ ID: 'web', TaskGroups: [group] }));
    harness.evaluate(job);
    for (const { ID, ClientStatus } of harness.allocs)
      if (ClientStatus === 'pending') harness.updateAlloc(ID, { ClientStatus: 'running' });
    return job;
  };
  const job = submit();
  const find = (is: (alloc: Allocation) => boolean) => harness.allocs.find(is) ?? assert.fail('not found');
  const serving = () =>
    harness.allocs
      .filter(({ DesiredStatus, ClientStatus }) => DesiredStatus === 'run' && ClientStatus === 'running')
      .map(({ Name, Job }) => `${Name.slice(-3)} v${Job?.Version}`)
      .sort();
  return { harness, job, submit, find, serving };
}

const changed = { Tasks: [mockTask({ Env: { VERSION: '2' } })] };

test('a disconnected canary takes no place from the serving instance', () => {
  const Update = make(UpdateStrategy, { MaxParallel: 1, Canary: 1 });
  const { harness, submit, find, serving } = running({ Count: 1, Update });
  const job = submit(changed);
  harness.updateNode(find(({ Job }) => Job?.Version === 1).NodeID, { Status: 'disconnected' });
  for (let i = 0; i < 2; i++) harness.evaluate(job);
  assert.deepEqual(serving(), ['[0] v0']);
});

test('a disconnected instance and its surge replacement take one place', () => {
  const Update = make(UpdateStrategy, { MaxParallel: 1, Surge: 1 });
  const { harness, submit, find, serving } = running({ Count: 3, Update });
  const job = submit(changed);
  const { Name } = find(({ Job }) => Job?.Version === 1);
  const old = find((alloc) => alloc.Name === Name && alloc.Job?.Version === 0);
  harness.updateNode(old.NodeID, { Status: 'disconnected' });
  for (let i = 0; i < 2; i++) harness.evaluate(job);
  assert.equal(serving().length, 3);
});

for (const [title, strategy, version] of [
  ['a canary that returns does not stop the instance that serves', { Canary: 1 }, 1],
  ['a surge replacement that returns does not stop the instance that serves', { Surge: 1 }, 1],
  ['an instance that returns is not stopped for an unpromoted canary', { Canary: 1 }, 0],
] as const)
  test(title, () => {
    const Update = make(UpdateStrategy, { MaxParallel: 1, ...strategy });
    const { harness, submit, find, serving } = running({ Count: 1, Update });
    const job = submit(changed);
    const { ID, NodeID } = find(({ Job }) => Job?.Version === version);
    harness.updateNode(NodeID, { Status: 'disconnected' });
    harness.evaluate(job);
    harness.updateNode(NodeID, { Status: 'ready' });
    harness.updateAlloc(ID, { ClientStatus: 'running' });
    harness.evaluate(job);
    assert.deepEqual(serving(), ['[0] v0', '[0] v1']);
  });

test('scaling down keeps an instance, and replaces it, while a removed one is away', () => {
  const { harness, job, submit, find, serving } = running({ Count: 3, Update: null });
  harness.updateNode(find(({ Name }) => Name.endsWith('[2]')).NodeID, { Status: 'disconnected' });
  harness.evaluate(job);
  const scaled = submit({ Count: 1 });
  assert.deepEqual(serving(), ['[0] v1']);
  harness.updateNode(find(({ Name }) => Name.endsWith('[0]')).NodeID, { Status: 'down' });
  harness.updateAlloc(find(({ Name }) => Name.endsWith('[0]')).ID, { ClientStatus: 'pending' });
  harness.evaluate(scaled);
  assert.equal(find(({ PreviousAllocation }) => PreviousAllocation !== '').Name.slice(-3), '[0]');
});

test('an instance that returns while its task restarts has reconnected', () => {
  const { harness, job, find } = running({ Count: 1, Update: null });
  const { ID, NodeID } = find(() => true);
  harness.updateNode(NodeID, { Status: 'disconnected' });
  harness.evaluate(job);
  harness.updateNode(NodeID, { Status: 'ready' });
  harness.updateAlloc(ID, { ClientStatus: 'pending' });
  harness.evaluate(job);
  assert.deepEqual(harness.allocs.map(isAwaitingReconnect), [false]);
});

test('a running replacement is preferred to an original that returns without running', () => {
  const { harness, job, find } = running({ Count: 1, Disconnect: { ...Disconnect, Replace: true } });
  const { ID, NodeID } = find(() => true);
  harness.updateNode(NodeID, { Status: 'disconnected' });
  harness.evaluate(job);
  harness.updateAlloc(find((alloc) => alloc.ID !== ID).ID, { ClientStatus: 'running' });
  harness.updateNode(NodeID, { Status: 'ready' });
  harness.updateAlloc(ID, { ClientStatus: 'pending' });
  harness.evaluate(job);
  assert.deepEqual(
    harness.allocs.filter(({ DesiredStatus }) => DesiredStatus === 'stop').map((alloc) => alloc.ID),
    [ID],
  );
});

test('an instance that returns without running, and is drained, is migrated', () => {
  const { harness, job, find } = running({ Count: 1, Update: null });
  const { ID, NodeID, DesiredTransition } = find(() => true);
  harness.updateNode(NodeID, { Status: 'disconnected' });
  harness.evaluate(job);
  harness.updateNode(NodeID, { Status: 'ready', SchedulingEligibility: 'ineligible' });
  harness.updateAlloc(ID, {
    ClientStatus: 'pending',
    DesiredTransition: { ...DesiredTransition, Migrate: true },
  });
  harness.evaluate(job);
  assert.equal(find((alloc) => alloc.ID !== ID).PreviousAllocation, ID);
});

test('a drained instance that returns without running stops if it has been replaced', () => {
  const { harness, job, find } = running({ Count: 2, Disconnect: { ...Disconnect, Replace: true } });
  const first = find(({ Name }) => Name.endsWith('[0]'));
  const second = find(({ Name }) => Name.endsWith('[1]'));
  harness.updateNode(first.NodeID, { Status: 'disconnected' });
  harness.evaluate(job);
  const DesiredTransition = { ...first.DesiredTransition, Migrate: true };
  harness.updateNode(first.NodeID, { Status: 'ready' });
  harness.updateAlloc(first.ID, { ClientStatus: 'pending', DesiredTransition });
  harness.updateAlloc(second.ID, { DesiredTransition });
  harness.evaluate(job);
  const wanted = harness.allocs.filter(({ DesiredStatus }) => DesiredStatus === 'run');
  assert.deepEqual(wanted.map(({ Name }) => Name.slice(-3)).sort(), ['[0]', '[1]']);
});

test('an absent instance beyond the count, such as a promoted extra canary, stops no other', () => {
  const { harness, job, find, serving } = running({ Count: 1, Update: null });
  const alloc = find(() => true);
  const NodeID = alloc.NodeID === 'a' ? 'b' : 'a';
  harness.putAllocs({ ...alloc, ID: 'extra', Name: alloc.Name.replace('[0]', '[1]'), NodeID });
  harness.updateNode(NodeID, { Status: 'disconnected' });
  for (let i = 0; i < 2; i++) harness.evaluate(job);
  assert.deepEqual(serving(), ['[0] v0']);
});

test('scaling down keeps the lowest index while the highest is lost', () => {
  const { harness, submit, find, serving } = running({ Count: 3, Update: null, Disconnect: null });
  harness.updateNode(find(({ Name }) => Name.endsWith('[2]')).NodeID, { Status: 'down' });
  submit({ Count: 1 });
  assert.deepEqual(serving(), ['[0] v1']);
});

test('with longest_running, a serving instance does not stop for an older one that is not running', () => {
  const rules = { ...Disconnect, Replace: true, Reconcile: 'longest_running' };
  const { harness, job, find, serving } = running({ Count: 1, Update: null, Disconnect: rules });
  const original = find(() => true);
  harness.updateNode(original.NodeID, { Status: 'disconnected' });
  harness.evaluate(job);
  const replacement = find(({ ID }) => ID !== original.ID);
  harness.updateAlloc(replacement.ID, { ClientStatus: 'running' });
  for (const ID of ['a', 'b', 'c', 'd', 'e']) harness.updateNode(ID, { SchedulingEligibility: 'ineligible' });
  harness.updateNode(replacement.NodeID, { Status: 'disconnected' });
  harness.evaluate(job);

  for (const { NodeID } of [original, replacement]) harness.updateNode(NodeID, { Status: 'ready' });
  const since = (StartedAt: string) => ({ web: make(TaskState, { StartedAt }) });
  harness.updateAlloc(original.ID, {
    ClientStatus: 'pending',
    DesiredTransition: { ...original.DesiredTransition, Migrate: true },
    TaskStates: since('2020-01-01T00:00:00Z'),
  });
  harness.updateAlloc(replacement.ID, { ClientStatus: 'running', TaskStates: since('2021-01-01T00:00:00Z') });
  harness.evaluate(job);
  assert.deepEqual(serving(), ['[0] v0']);
});
