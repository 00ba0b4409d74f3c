// SPDX-License-Identifier: MPL-2.0
// Tests disconnected clients, from the missed heartbeat on: how servers, the scheduler and clients apply each setting
// of a group's disconnect block.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Alloc_Stop, type Allocation, type Job, Overview_Attention, type TaskGroup } from '@serai/api';
import { type FakeNode, mockJob, mockSystemJob, mockTaskGroup, mockUpdate, TestCluster } from '#testing';

const second = 1_000;
const minute = 60 * second;
const ns = 1e6;

interface Rules {
  readonly lostAfterMs?: number;
  readonly stopAfterMs?: number;
  readonly replace?: boolean;
  readonly reconcile?: string;
}

const disconnect = (rules: Rules): Partial<TaskGroup> => ({
  Disconnect: {
    LostAfter: (rules.lostAfterMs ?? 0) * ns,
    StopOnClientAfter: rules.stopAfterMs === undefined ? null : rules.stopAfterMs * ns,
    Replace: rules.replace ?? true,
    Reconcile: rules.reconcile ?? '',
  },
});

const service = (group: Partial<TaskGroup>): Job =>
  mockJob({
    ID: 'web',
    TaskGroups: [mockTaskGroup({ Count: 1, Update: mockUpdate({ MaxParallel: 0 }), ...group })],
  });

interface Away {
  readonly cluster: TestCluster;
  /** The node whose client is unreachable. */
  readonly node: FakeNode;
  readonly original: Allocation;
}

/** Runs a job with one allocation, adds spare nodes, and stops the heartbeats of the allocation's node. */
async function away(t: TestContext, group: Partial<TaskGroup>, nodes = 1): Promise<Away> {
  const cluster = await TestCluster.start(t);
  const node = await cluster.addNode();
  await cluster.run(service(group));
  const [original] = cluster.live('web');
  assert.ok(original);
  for (let i = 0; i < nodes; i++) await cluster.addNode();
  node.goSilent();
  await cluster.until(() => nodeStatus(cluster, node) !== 'ready', minute);
  await cluster.settle();
  return { cluster, node, original };
}

const nodeStatus = (cluster: TestCluster, node: FakeNode): string | undefined =>
  cluster.state.node(node.id)?.Status;
const row = (cluster: TestCluster, alloc: Allocation): Allocation | undefined =>
  cluster.state.alloc(alloc.ID);
const ids = (allocs: readonly Allocation[]): string[] => allocs.map((alloc) => alloc.ID);
const triggers = (cluster: TestCluster): string[] => cluster.evals('web').map((e) => e.TriggeredBy);

test('keep_original: a replacement runs during the disconnect and stops on reconnect', async (t) => {
  const { cluster, node, original } = await away(
    t,
    disconnect({ lostAfterMs: 10 * minute, reconcile: 'keep_original' }),
  );
  assert.equal(nodeStatus(cluster, node), 'disconnected');
  assert.equal(row(cluster, original)?.ClientStatus, 'unknown');
  assert.equal(row(cluster, original)?.DesiredStatus, 'run');
  const [replacement] = cluster.live('web');
  assert.equal(replacement?.PreviousAllocation, original.ID);
  assert.equal(replacement?.Name, original.Name);
  assert.equal(cluster.state.jobSummary('default', 'web')?.Summary?.['web']?.Unknown, 1);
  const timeout = cluster.evals('web').find((e) => e.TriggeredBy === 'max-disconnect-timeout');
  assert.equal(timeout?.ID, row(cluster, original)?.FollowupEvalID);
  await node.wake();
  await cluster.settle();
  assert.ok(triggers(cluster).includes('reconnect'));
  assert.deepEqual(ids(cluster.live('web')), [original.ID]);
  assert.equal(
    row(cluster, replacement ?? original)?.DesiredDescription,
    'alloc not needed due to disconnected client reconnect',
  );
  await cluster.advance(minute);
  assert.equal(nodeStatus(cluster, node), 'ready');
  // The disconnect timeout expires with nothing left to do.
  await cluster.advance(15 * minute, minute);
  assert.deepEqual(ids(cluster.live('web')), [original.ID]);
  assert.equal(cluster.state.evaluation(timeout?.ID ?? '')?.Status, 'complete');
});

test('keep_replacement: the original is stopped when its client reconnects', async (t) => {
  const { cluster, node, original } = await away(
    t,
    disconnect({ lostAfterMs: 10 * minute, reconcile: 'keep_replacement' }),
  );
  const [replacement] = cluster.live('web');
  assert.ok(replacement);
  await node.wake();
  await cluster.settle();
  assert.deepEqual(ids(cluster.live('web')), [replacement.ID]);
  assert.equal(row(cluster, original)?.DesiredStatus, 'stop');
  assert.equal(row(cluster, original)?.ClientStatus, 'complete');
});

test('longest_running: the original is kept because it started first', async (t) => {
  const { cluster, node, original } = await away(
    t,
    disconnect({ lostAfterMs: 10 * minute, reconcile: 'longest_running' }),
  );
  await node.wake();
  await cluster.settle();
  assert.deepEqual(ids(cluster.live('web')), [original.ID]);
});

test('replace = false: nothing is placed until the client reconnects or lost_after elapses', async (t) => {
  const group = disconnect({ lostAfterMs: 5 * minute, replace: false });
  const first = await away(t, group);
  assert.equal(first.cluster.live('web').length, 0);
  await first.cluster.advance(4 * minute, 10 * second);
  assert.equal(first.cluster.live('web').length, 0);
  await first.node.wake();
  await first.cluster.settle();
  assert.deepEqual(ids(first.cluster.live('web')), [first.original.ID]);

  const second_ = await away(t, group);
  await second_.cluster.advance(6 * minute, 10 * second);
  assert.equal(row(second_.cluster, second_.original)?.ClientStatus, 'lost');
  assert.equal(second_.cluster.live('web').length, 1);
  await second_.cluster.advance(2 * minute, 10 * second);
  assert.equal(nodeStatus(second_.cluster, second_.node), 'down', 'nothing waits for it any more');
});

test('an allocation that reconnects after lost_after is stopped', async (t) => {
  const { cluster, node, original } = await away(t, disconnect({ lostAfterMs: 2 * minute }));
  const [replacement] = cluster.live('web');
  await cluster.advance(5 * minute, 10 * second);
  assert.equal(row(cluster, original)?.ClientStatus, 'lost');
  assert.equal(row(cluster, original)?.DesiredStatus, 'stop');
  await node.wake();
  await cluster.settle();
  await cluster.advance(minute);
  assert.deepEqual(ids(cluster.live('web')), [replacement?.ID]);
  assert.equal(nodeStatus(cluster, node), 'ready');
  assert.equal(node.allocs.find((alloc) => alloc.ID === original.ID)?.DesiredStatus, 'stop');
});

test('max_client_disconnect behaves like lost_after', async (t) => {
  const { cluster, node, original } = await away(t, { MaxClientDisconnect: 10 * minute * ns });
  assert.equal(nodeStatus(cluster, node), 'disconnected');
  assert.equal(row(cluster, original)?.ClientStatus, 'unknown');
  assert.equal(cluster.live('web').length, 1);
});

test('stop_on_client_after: the replacement waits until the client must have stopped the original', async (t) => {
  const { cluster, node, original } = await away(t, disconnect({ stopAfterMs: 2 * minute }));
  assert.equal(nodeStatus(cluster, node), 'down');
  assert.equal(row(cluster, original)?.ClientStatus, 'lost');
  assert.equal(cluster.live('web').length, 0, 'it may still run there');
  await cluster.advance(minute);
  assert.equal(cluster.live('web').length, 0);
  await cluster.advance(2 * minute);
  assert.equal(cluster.live('web').length, 1);
});

for (const [name, group] of [
  ['prevent_reschedule_on_lost', { PreventRescheduleOnLost: true }],
  ['replace = false without lost_after', disconnect({ replace: false })],
] as const)
  test(`${name}: the allocation on a down node becomes unknown and is not replaced`, async (t) => {
    const { cluster, node, original } = await away(t, group);
    assert.equal(nodeStatus(cluster, node), 'down');
    assert.equal(row(cluster, original)?.ClientStatus, 'unknown');
    await cluster.advance(60 * minute, 10 * minute);
    assert.equal(cluster.live('web').length, 0);
    await node.wake();
    await cluster.settle();
    await cluster.advance(minute);
    assert.equal(nodeStatus(cluster, node), 'ready');
    assert.deepEqual(ids(cluster.live('web')), [original.ID]);
  });

test('replace = false without lost_after: stopping the unknown allocation starts its replacement', async (t) => {
  const { cluster, node, original } = await away(t, disconnect({ replace: false }));
  await cluster.advance(5 * minute);
  const { Attention } = await cluster.call(Overview_Attention, { Namespace: '*' });
  assert.match(Attention?.Items?.find(({ Kind }) => Kind === 'job-down')?.Next ?? '', /serai alloc stop/);
  await cluster.call(Alloc_Stop, { AllocID: original.ID });
  await cluster.settle();
  assert.deepEqual(
    cluster.live('web').map(({ NodeID }) => NodeID === node.id),
    [false],
  );
  await node.wake();
  await cluster.advance(minute);
  assert.equal(row(cluster, original)?.ClientStatus, 'complete');
  assert.equal(cluster.live('web').length, 1);
});

test('replace = false with stop_on_client_after: the stopped allocation is replaced only when its node returns', async (t) => {
  const { cluster, node, original } = await away(t, disconnect({ replace: false, stopAfterMs: 2 * minute }));
  await cluster.advance(60 * minute, 10 * minute);
  assert.equal(row(cluster, original)?.ClientStatus, 'unknown');
  assert.equal(cluster.live('web').length, 0);
  node.force(original.ID, { status: 'complete' });
  await node.wake();
  await cluster.advance(minute);
  assert.equal(row(cluster, original)?.ClientStatus, 'complete');
  assert.equal(cluster.live('web').length, 1);
});

test('a replacement whose client also disconnects is replaced too, and one allocation remains in the end', async (t) => {
  const { cluster, node, original } = await away(
    t,
    disconnect({ lostAfterMs: 30 * minute, reconcile: 'keep_original' }),
    2,
  );
  const [replacement] = cluster.live('web');
  assert.ok(replacement);
  const middle = cluster.nodeOf(replacement);
  middle.goSilent();
  await cluster.until(() => nodeStatus(cluster, middle) === 'disconnected', minute);
  await cluster.settle();
  assert.equal(cluster.live('web').length, 1);
  await node.wake();
  await middle.wake();
  await cluster.settle();
  await cluster.advance(minute);
  assert.deepEqual(ids(cluster.live('web')), [original.ID]);
});

test('a job stopped while its client is disconnected is stopped there on reconnect', async (t) => {
  const { cluster, node, original } = await away(t, disconnect({ lostAfterMs: 30 * minute }));
  await cluster.stopJob('web');
  assert.equal(row(cluster, original)?.DesiredStatus, 'stop');
  await node.wake();
  await cluster.settle();
  await cluster.advance(minute);
  assert.deepEqual(cluster.live('web'), []);
  assert.equal(row(cluster, original)?.ClientStatus, 'complete');
});

test('a system job on a disconnected node is left alone and continues there', async (t) => {
  const cluster = await TestCluster.start(t);
  const [node] = await cluster.addNodes(2);
  assert.ok(node);
  await cluster.run(mockSystemJob({ ID: 'agent' }));
  // An allocation on the node may reconnect, so the node is not marked down.
  await cluster.run(service({ Count: 2, ...disconnect({ lostAfterMs: 10 * minute }) }));
  const before = ids(cluster.live('agent'));
  assert.equal(before.length, 2);
  node.goSilent();
  await cluster.until(() => nodeStatus(cluster, node) !== 'ready', minute);
  await cluster.settle();
  assert.equal(nodeStatus(cluster, node), 'disconnected');
  assert.deepEqual(ids(cluster.live('agent')), before);
  await node.wake();
  await cluster.settle();
  await cluster.advance(minute);
  assert.equal(nodeStatus(cluster, node), 'ready');
  assert.deepEqual(ids(cluster.live('agent')), before);
});

test('a disconnected node becomes ready again when it reports after a server restart', async (t) => {
  const { cluster, node, original } = await away(t, disconnect({ lostAfterMs: 30 * minute }));
  await cluster.restart();
  await node.wake();
  await cluster.settle();
  await cluster.advance(minute);
  assert.equal(nodeStatus(cluster, node), 'ready');
  assert.equal(cluster.live('web').length, 1);
  assert.equal(row(cluster, original)?.ClientStatus, 'running');
});
