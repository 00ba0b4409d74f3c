// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Namespace, Node_UpdateDrain, zeroTime } from '@serai/api';
import { AppError, MetricsRegistry, must, nullLogger } from '#base';
import { GatedEngine, mockJob, mockTaskGroup, mockUpdate, TestCluster, VirtualClock } from '#testing';
import { Leader } from './leader.ts';

const second = 1_000;
const minute = 60 * second;

const web = (count: number): Parameters<TestCluster['run']>[0] =>
  mockJob({
    ID: 'web',
    TaskGroups: [mockTaskGroup({ Count: count, Update: mockUpdate({ MaxParallel: 0 }) })],
  });

test('a new leader restores pending, waiting and blocked evaluations', async (t) => {
  const cluster = await TestCluster.start(t);
  const node = await cluster.addNode();
  await cluster.run(web(1));
  // Create an evaluation that is delayed.
  const [alloc] = cluster.live('web');
  node.force(alloc?.ID ?? '', { status: 'failed' });
  await cluster.settle();
  assert.equal(cluster.server.context.broker.stats().waiting, 1);
  // Create an evaluation that no worker has dequeued.
  cluster.server.context.broker.setPaused(true);
  await cluster.register({ ...web(1), ID: 'new' });
  await cluster.restart();
  assert.equal(cluster.server.context.broker.stats().waiting, 1);
  await cluster.settle();
  assert.equal(cluster.live('new').length, 1);
  await cluster.advance(10 * second, second);
  assert.equal(cluster.live('web').length, 1);
});

test('capacity added just before a leader change is not missed', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.run(web(1));
  // The node is stored, but the leader dies before any evaluation is unblocked.
  const { context } = cluster.server;
  context.blocked.setEnabled(false);
  context.broker.setEnabled(false);
  await cluster.addNode();
  assert.equal(cluster.live('web').length, 0);
  await cluster.restart();
  await cluster.settle();
  assert.equal(cluster.live('web').length, 1);
  assert.deepEqual(cluster.blockedEvals(), []);
});

test('a new leader waits for the failover TTL before it marks unresponsive nodes as down', async (t) => {
  const cluster = await TestCluster.start(t);
  const node = await cluster.addNode();
  node.goSilent();
  await cluster.restart();
  await cluster.advance(4 * minute, 10 * second);
  assert.equal(cluster.state.node(node.id)?.Status, 'ready');
  await cluster.advance(2 * minute, 10 * second);
  assert.equal(cluster.state.node(node.id)?.Status, 'down');
});

test('repeated leader changes do not prevent an unresponsive node from being marked down', async (t) => {
  const cluster = await TestCluster.start(t);
  const [off, on] = await cluster.addNodes(2);
  off?.goSilent();
  for (let minutes = 0; minutes < 5; minutes += 1) {
    assert.equal(cluster.state.node(off?.id ?? '')?.Status, 'ready');
    await cluster.restart();
    await cluster.advance(minute, 5 * second);
  }
  await cluster.advance(minute, 5 * second);
  assert.equal(cluster.state.node(off?.id ?? '')?.Status, 'down');
  assert.equal(cluster.state.node(on?.id ?? '')?.Status, 'ready');
});

test('drains continue under a new leader', async (t) => {
  const cluster = await TestCluster.start(t);
  const node = await cluster.addNode();
  node.outcome = () => ({ status: 'running', healthy: null });
  await cluster.run(web(1));
  await cluster.call(Node_UpdateDrain, {
    NodeID: node.id,
    DrainStrategy: { Deadline: 600e9, IgnoreSystemJobs: false, ForceDeadline: zeroTime, StartedAt: zeroTime },
  });
  await cluster.settle();
  await cluster.restart();
  await cluster.advance(9 * minute, minute);
  assert.equal(cluster.live('web').length, 1);
  await cluster.advance(2 * minute, minute);
  assert.equal(cluster.live('web').length, 0);
  assert.equal(cluster.state.node(node.id)?.LastDrain?.Status, 'complete');
});

test('leadership can be established and revoked repeatedly', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNode();
  await cluster.settle();
  // Create a second set of leader duties on the same context, and drive it as an election would.
  const { context } = cluster.server;
  const leader = new Leader(context);
  for (let term = 0; term < 3; term++) {
    await leader.establish();
    await leader.establish();
    assert.equal(leader.leading, true);
    await leader.stop();
    await leader.stop();
    assert.equal(leader.leading, false);
    assert.deepEqual([context.broker.enabled, context.heartbeats.active], [false, 0]);
  }
  await leader.establish();
  await cluster.register(web(1));
  await cluster.settle();
  assert.equal(cluster.live('web').length, 1, 'the last term works');
  await leader.stop();
});

test('a server that steps down no longer reports the gauges of a leader', async (t) => {
  const cluster = await TestCluster.start(t);
  const metrics = new MetricsRegistry({ nowMs: () => cluster.clock.nowMs() });
  const leader = new Leader({ ...cluster.server.context, metrics });
  const read = async (): Promise<Map<string, number>> => {
    await metrics.collect({ clock: cluster.clock, log: nullLogger });
    return new Map(metrics.totals().gauges.map(({ name, value }) => [name, value]));
  };
  await cluster.addNodes(2);
  await leader.establish();
  const gauges = await read();
  assert.equal(gauges.get('nomad.nomad.heartbeat.active'), 2);
  assert.equal(gauges.get('nomad.nomad.blocked_evals.total_blocked'), 0);
  await leader.stop();
  assert.equal((await read()).size, 0);
});

test('a server that fails to start closes its storage engine and leaves no timers', async (t) => {
  const clock = new VirtualClock();
  class Broken extends GatedEngine {
    closed = false;
    override commit(): Promise<never> {
      return Promise.reject(new AppError('internal', 'read-only file system'));
    }
    override async close(): Promise<void> {
      this.closed = true;
      await super.close();
    }
  }
  const engine = new Broken();
  const cluster = new TestCluster({ clock, dependencies: { engine } });
  t.after(() => cluster.stop());
  await assert.rejects(cluster.server.start(), /read-only file system/);
  assert.equal(engine.closed, true);
  assert.equal(clock.pendingTimers, 0);
});

test('a stopped server leaves no timers or blocking queries', async (t) => {
  const clock = new VirtualClock();
  const cluster = new TestCluster({ clock });
  t.after(() => cluster.stop());
  await cluster.server.start();
  await cluster.addNodes(2);
  await cluster.run(mockJob({ ID: 'web', TaskGroups: [mockTaskGroup({ Count: 30, Update: mockUpdate() })] }));
  for (const node of cluster.nodes) node.stop();
  await cluster.server.stop();
  assert.equal(clock.pendingTimers, 0);
  assert.equal(cluster.server.context.store.watchers, 0);
});

test('marking an unresponsive node as down is retried if the write fails', async (t) => {
  const engine = new GatedEngine();
  const cluster = await TestCluster.start(t, { dependencies: { engine } });
  const node = await cluster.addNode();
  await cluster.settle();
  node.goSilent();
  engine.hold();
  await cluster.clock.advance(30 * second);
  engine.release(new Error('disk on fire'));
  await cluster.settle();
  assert.equal(cluster.state.node(node.id)?.Status, 'ready');
  await cluster.advance(minute, 5 * second);
  assert.equal(cluster.state.node(node.id)?.Status, 'down');
});

test('a node that sends a heartbeat just after its timer has fired ends up ready', async (t) => {
  const engine = new GatedEngine();
  const cluster = await TestCluster.start(t, { dependencies: { engine } });
  const node = await cluster.addNode();
  await cluster.settle();
  node.goSilent();
  engine.hold();
  // A write blocks the queue. Meanwhile the timer fires, and then the node's heartbeat arrives.
  const held = cluster.server.context.writes.write('held', (tx) => {
    const row: Namespace = must(tx.namespace('default'), 'namespace');
    tx.put('namespaces', { ...row, ModifyIndex: tx.index });
  });
  await cluster.clock.advance(30 * second);
  const beat = node.wake();
  engine.release();
  await Promise.all([held, beat]);
  await cluster.settle();
  assert.ok(['ready', 'down'].includes(cluster.state.node(node.id)?.Status ?? ''));
  await cluster.advance(minute, 5 * second);
  assert.equal(cluster.state.node(node.id)?.Status, 'ready');
});

test('an idle leader rests, and a commit wakes it', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.advance(30 * second);
  const { broker, heartbeats, writes } = cluster.server.context;
  const housekeeping = t.mock.method(broker, 'takeCanceled');
  const ticks = t.mock.method(heartbeats, 'tick');
  await cluster.advance(20 * second);
  assert.deepEqual([housekeeping.mock.callCount(), ticks.mock.callCount()], [0, 4]);
  await writes.write('test', (tx) => {
    tx.put('namespaces', { ...must(tx.namespace('default'), 'namespace'), Description: 'changed' });
  });
  await cluster.advance(5 * second);
  assert.equal(housekeeping.mock.callCount(), 1);
});
