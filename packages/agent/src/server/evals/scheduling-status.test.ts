// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Overview_Attention, Project_Down } from '@serai/api';
import {
  BreakableEngine,
  mockBatchJob,
  mockJob,
  mockProjectJob,
  mockTaskGroup,
  TestCluster,
  TestProject,
} from '#testing';
import { whyUndeployed } from '../apply/undeployed.ts';
import { failedFollowUpMs } from '../leader/worker.ts';

/** Starts a cluster that can't store allocations. */
async function start(t: TestContext) {
  const engine = new BreakableEngine();
  const cluster = await TestCluster.start(t, { dependencies: { engine } });
  const project = await new TestProject(cluster).addNode();
  engine.broken = /^allocs\//;
  const failures = (id: string) => cluster.evals(id).filter(({ Status }) => Status === 'failed').length;
  const failed = (id: string, count: number) =>
    cluster.until(() => failures(id) === count, 2 * failedFollowUpMs);
  const issues = async () =>
    ((await cluster.call(Overview_Attention, { Namespace: '*' })).Attention?.Items ?? []).filter(
      ({ Kind }) => Kind === 'evaluation-failed',
    );
  return { engine, cluster, project, failed, issues };
}

test('a job is not deployed while its evaluation waits for a retry, and is reported if that fails too', async (t) => {
  const { engine, cluster, failed, issues } = await start(t);
  const why = () => whyUndeployed(cluster.state, cluster.job('web'));
  await cluster.register(mockJob({ ID: 'web', TaskGroups: [mockTaskGroup({ Count: 1 })] }));
  await failed('web', 1);
  assert.deepEqual([why(), await issues()], [{ Failed: false, Reason: 'waiting for the scheduler' }, []]);

  await failed('web', 2);
  assert.equal(why()?.Failed, true);
  assert.match(why()?.Reason ?? '', /delivery limit/);
  assert.match((await issues())[0]?.Why ?? '', /delivery limit/);

  engine.broken = undefined;
  await cluster.advance(2 * failedFollowUpMs);
  assert.deepEqual([why(), await issues()], [undefined, []]);
});

test('a release ends with the cause if its evaluation keeps failing, and takes effect later', async (t) => {
  const { engine, cluster, project, failed } = await start(t);
  const started = project.submit(mockProjectJob('one'));
  await started;
  await failed('shop', 2);
  assert.match(await project.ends(started, 'failed'), /delivery limit.*takes effect when a retry succeeds/);

  engine.broken = undefined;
  await cluster.advance(2 * failedFollowUpMs);
  assert.equal(await project.running(), 'one:a');
});

test('a release does not fail because of the open retry of an earlier one', async (t) => {
  const { engine, cluster, project, failed, issues } = await start(t);
  await cluster.register(mockProjectJob('one'));
  await failed('shop', 2);
  engine.broken = undefined;
  await project.release('two');
  assert.deepEqual(await issues(), []);
});

test('the failure is reported until an evaluation succeeds, and no longer', async (t) => {
  const { engine, cluster, failed, issues } = await start(t);
  const why = () => whyUndeployed(cluster.state, cluster.job('web'));
  await cluster.register(mockBatchJob({ ID: 'web' }));
  await failed('web', 2);
  await cluster.evaluate('web');
  assert.deepEqual([why()?.Failed, (await issues()).length], [true, 1]);

  engine.broken = undefined;
  await cluster.advance(5_000, 500);
  assert.deepEqual([why(), await issues()], [undefined, []]);
});

test('a stop that keeps failing is reported, and its operation ends once a retry succeeds', async (t) => {
  const { engine, cluster, project, failed, issues } = await start(t);
  engine.broken = undefined;
  await project.release('one');
  engine.broken = /^allocs\//;
  const started = cluster.call(Project_Down, { JobID: 'shop' });
  await started;
  await failed('shop', 2);
  assert.equal((await issues()).length, 1);

  engine.broken = undefined;
  await project.ends(started);
  assert.deepEqual(await issues(), []);
});
