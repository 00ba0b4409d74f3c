// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Evaluation } from '@serai/api';
import { AppError } from '#base';
import { upsertEvals } from '#state';
import { mockEval, TestCluster } from '#testing';
import type { ServerContext } from '../context.ts';
import { Housekeeping } from './housekeeping.ts';

/** Returns a server context whose broker and blocked evaluation tracker return the given evaluations. */
function contextWith(
  cluster: TestCluster,
  of: { canceled?: Evaluation[]; duplicates?: Evaluation[]; overrides?: Partial<ServerContext> },
): ServerContext {
  const { context } = cluster.server;
  return {
    ...context,
    broker: Object.assign(Object.create(context.broker) as typeof context.broker, {
      takeCanceled: () => of.canceled?.splice(0) ?? [],
      stats: () => context.broker.stats(),
    }),
    blocked: Object.assign(Object.create(context.blocked) as typeof context.blocked, {
      takeDuplicates: () => of.duplicates?.splice(0) ?? [],
      unblockDependents: () => {},
    }),
    ...of.overrides,
  };
}

const far = '2100-01-01T00:00:00Z';
const open = (ID: string): Evaluation => mockEval({ ID, JobID: ID, WaitUntil: far });

async function store(cluster: TestCluster, ...evals: Evaluation[]): Promise<void> {
  await cluster.server.context.writes.write('test', (tx) => upsertEvals(tx, evals));
}

test('superseded and duplicate evaluations are canceled in the state, each with its reason', async (t) => {
  const cluster = await TestCluster.start(t);
  await store(cluster, open('older'), open('twice'));
  await new Housekeeping(
    contextWith(cluster, { canceled: [open('older')], duplicates: [open('twice')] }),
  ).run();
  const texts = ['older', 'twice'].map((id) => {
    const evaluation = cluster.state.evaluation(id);
    return `${evaluation?.Status}: ${evaluation?.StatusDescription}`;
  });
  assert.deepEqual(texts, [
    'canceled: canceled after more recent eval was processed',
    'canceled: existing blocked evaluation exists for this job',
  ]);
});

test('evaluations that have completed or been deleted in the meantime are left unchanged', async (t) => {
  const cluster = await TestCluster.start(t);
  await store(cluster, { ...open('done'), Status: 'complete' });
  const { index } = cluster.state;
  await new Housekeeping(contextWith(cluster, { canceled: [open('done'), open('deleted')] })).run();
  assert.equal(cluster.state.evaluation('done')?.Status, 'complete');
  assert.equal(cluster.state.evaluation('deleted'), undefined);
  assert.equal(cluster.state.index, index);
});

test('cancellations are retried in the next round if the write queue is full', async (t) => {
  const cluster = await TestCluster.start(t);
  await store(cluster, open('older'));
  const { writes } = cluster.server.context;
  let full = true;
  const limited = Object.assign(Object.create(writes) as typeof writes, {
    write: (...args: Parameters<typeof writes.write>) =>
      full ? Promise.reject(new AppError('limit', 'too many writes')) : writes.write(...args),
  });
  const housekeeping = new Housekeeping(
    contextWith(cluster, { canceled: [open('older')], overrides: { writes: limited } }),
  );
  assert.equal(await housekeeping.run(), true);
  assert.equal(cluster.state.evaluation('older')?.Status, 'pending');
  full = false;
  assert.equal(await housekeeping.run(), false);
  assert.equal(cluster.state.evaluation('older')?.Status, 'canceled');
});
