// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Evaluation } from '@serai/api';
import { nullMetrics } from '#base';
import { upsertEvals } from '#state';
import { BreakableEngine, mockEvalOf, mockJob, mockTaskGroup, mockUpdate, TestCluster } from '#testing';
import { defaultEvalBrokerOptions } from '../evals/eval-broker.ts';
import { failedFollowUpMs } from './worker.ts';

const second = 1_000;

const web = (count: number, ID = 'web'): Parameters<TestCluster['run']>[0] =>
  mockJob({
    ID,
    Name: ID,
    TaskGroups: [mockTaskGroup({ Count: count, Update: mockUpdate({ MaxParallel: 0 }) })],
  });

test('an evaluation that reaches the delivery limit fails, and is retried by a follow-up', async (t) => {
  const engine = new BreakableEngine();
  const cluster = await TestCluster.start(t, { dependencies: { engine } });
  await cluster.addNode();
  engine.broken = /^allocs\//;
  await cluster.register(web(1));
  const { initialNackDelayMs, subsequentNackDelayMs } = defaultEvalBrokerOptions;
  await cluster.clock.advance(initialNackDelayMs + subsequentNackDelayMs + 2 * second);
  const [failed, followUp] = cluster.evals('web');
  assert.equal(engine.failures, defaultEvalBrokerOptions.deliveryLimit);
  assert.deepEqual([failed?.Status, failed?.NextEval], ['failed', followUp?.ID]);
  assert.match(failed?.StatusDescription ?? '', /delivery limit/);
  assert.deepEqual(
    [followUp?.TriggeredBy, followUp?.Status, followUp?.PreviousEval],
    ['failed-follow-up', 'pending', failed?.ID],
  );
  assert.equal(cluster.live('web').length, 0);
  engine.broken = undefined;
  await cluster.advance(failedFollowUpMs + second, 5 * second);
  assert.equal(cluster.live('web').length, 1);
  assert.equal(cluster.state.evaluation(followUp?.ID ?? '')?.Status, 'complete');
});

test('an evaluation whose status write fails runs again without duplicating its placements', async (t) => {
  const engine = new BreakableEngine();
  const cluster = await TestCluster.start(t, { dependencies: { engine } });
  await cluster.addNode();
  let broke = false;
  cluster.server.context.store.onCommit(({ changes }) => {
    // After the plan is committed, the next evaluation write fails once.
    if (broke || !changes.some(({ table }) => table === 'allocs')) return;
    broke = true;
    engine.broken = /^evals\//;
  });
  await cluster.register(web(2));
  for (let i = 0; i < 20 && engine.failures === 0; i++) await new Promise((resolve) => setImmediate(resolve));
  engine.broken = undefined;
  assert.equal(engine.failures, 1);
  await cluster.clock.advance(5 * second);
  await cluster.settle();
  assert.equal(cluster.allocs('web').length, 2, 'placed once');
  assert.equal(cluster.evals('web')[0]?.Status, 'complete');
});

test('an evaluation that is canceled or deleted while queued is not processed', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNode();
  const { broker, writes } = cluster.server.context;
  broker.setPaused(true);
  await cluster.register(web(1));
  await cluster.register(web(1, 'other'));
  const [evaluation] = cluster.evals('web');
  assert.ok(evaluation);
  await writes.write('test', (tx) => upsertEvals(tx, [{ ...evaluation, Status: 'canceled' }]));
  await writes.write('test', (tx) => {
    for (const { ID } of cluster.evals('other')) tx.delete('evals', ID);
  });
  broker.setPaused(false);
  await cluster.settle();
  assert.deepEqual([cluster.allocs('web').length, cluster.allocs('other').length], [0, 0]);
  assert.equal(cluster.evals('web')[0]?.Status, 'canceled');
  assert.deepEqual(cluster.evals('other'), []);
});

test('an evaluation of a type without a scheduler fails', async (t) => {
  const cluster = await TestCluster.start(t);
  const strange: Evaluation = mockEvalOf(web(1), { Type: '_core' });
  await cluster.server.context.writes.write('test', (tx) => upsertEvals(tx, [strange]));
  await cluster.settle();
  const stored = cluster.state.evaluation(strange.ID);
  assert.deepEqual(
    [stored?.Status, stored?.StatusDescription],
    ['failed', 'no scheduler for evaluations of type "_core"'],
  );
});

test('capacity added while a blocked evaluation is being processed unblocks it again', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.run(web(1));
  const [blocked] = cluster.blockedEvals();
  assert.ok(blocked);
  const { context } = cluster.server;
  // Only the worker holds the evaluation: it is no longer in the blocked set or anywhere else.
  context.blocked.unblockAll(context.store.index);
  assert.equal(context.blocked.has(blocked.ID), false);
  await cluster.addNode();
  await cluster.settle();
  assert.equal(cluster.live('web').length, 1);
  assert.deepEqual(cluster.blockedEvals(), []);
});

test('concurrent workers do not duplicate the placements of one job', async (t) => {
  const cluster = await TestCluster.start(t, {
    options: { numSchedulers: 8, evalBroker: { ...defaultEvalBrokerOptions, nackTimeoutMs: 1 } },
  });
  await cluster.addNodes(3);
  await cluster.register(web(5));
  // Timeouts repeatedly take the evaluation away from its worker while the plans are in flight.
  for (let i = 0; i < 30; i++) await cluster.clock.advance(1);
  await cluster.advance(60 * second, second);
  assert.equal(cluster.allocs('web').length, 5);
  assert.equal(cluster.live('web').length, 5);
});

test('after plan conflicts, workers plan large jobs serially', async (t) => {
  let refusals = 0;
  const incr = (name: string): void => {
    if (name === 'nomad.nomad.plan.node_rejected') refusals += 1;
  };
  const cluster = await TestCluster.start(t, {
    options: { numSchedulers: 4 },
    dependencies: { metrics: { ...nullMetrics, incr } },
  });
  await cluster.addNodes(120);
  const refusalsOf = async (round: string): Promise<number> => {
    const before = refusals;
    const ids = Array.from({ length: 12 }, (_, at) => `${round}-${at}`);
    await Promise.all(ids.map((id) => cluster.register(web(25, id))));
    await cluster.settle();
    for (const id of ids) assert.equal(cluster.live(id).length, 25, id);
    return refusals - before;
  };
  assert.ok((await refusalsOf('first')) > 0);
  assert.equal(await refusalsOf('second'), 0);
});
