// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  Deployment_Fail,
  Operation_Cancel,
  Operation_Get,
  Operation_Resolve,
  Overview_Attention,
  Project_Down,
  Project_Rollback,
  Project_Scale,
} from '@serai/api';
import { must } from '#base';
import { updateOperation } from '#state';
import { mockProjectJob, TestCluster, TestProject } from '#testing';
import { operationIssues } from '../overview/attention/operations.ts';

const JobID = 'shop';

async function start(t: TestContext) {
  const cluster = await TestCluster.start(t);
  const issues = async () =>
    ((await cluster.call(Overview_Attention, { Namespace: 'default' })).Attention?.Items ?? [])
      .filter((item) => item.Object === 'operation')
      .map(({ Kind }) => Kind);
  return { cluster, issues, project: await new TestProject(cluster).addNode() };
}

/** Starts a first release whose migration hangs. */
async function hang(t: TestContext) {
  const scene = await start(t);
  const { cluster, project } = scene;
  project.holdsMigrations = true;
  const started = project.submit(mockProjectJob('one', { migrates: true }));
  const OperationID = (await started).Operation.ID;
  await cluster.advance(3_000, 500);
  const migration = must(
    cluster.live(JobID).find(({ TaskGroup }) => TaskGroup === 'migrate'),
    'migration',
  );
  return { ...scene, started, OperationID, migration };
}

test('a command behind a hung migration says how to interrupt it, which works while the release is being undone', async (t) => {
  const { cluster, project, issues, started, OperationID, migration } = await hang(t);
  await cluster.call(Deployment_Fail, { DeploymentID: migration.DeploymentID });
  const fix = project.submit(mockProjectJob('two'));
  const queued = { OperationID: (await fix).Operation.ID };
  assert.deepEqual(await issues(), []);
  await cluster.advance(310_000, 5_000);

  assert.deepEqual(await issues(), ['operation-waiting']);
  assert.equal(
    (await cluster.call(Operation_Get, queued)).Operation?.Advice,
    `That waits for the migration "migrate". To end it, run "serai operation cancel -namespace=default ${OperationID.slice(0, 8)}"`,
  );
  assert.equal(cluster.state.alloc(migration.ID)?.DesiredStatus, 'run');

  await cluster.call(Operation_Cancel, { OperationID });
  assert.match(await project.ends(started, 'failed'), /Interrupting the migration/);
  await project.ends(fix);
  assert.deepEqual(await issues(), []);
});

test('a migration that has missed its deadline runs on only until the next command', async (t) => {
  const { cluster, project, started, migration } = await hang(t);
  cluster.nodeOf(migration).force(migration.ID, { status: 'running', healthy: false });
  await project.ends(started, 'failed');
  assert.equal(cluster.state.alloc(migration.ID)?.DesiredStatus, 'run');
  assert.match(await project.ends(cluster.call(Project_Down, { JobID })), /Interrupting the migration/);
});

test('a shutdown does not wait for a release whose service is crashing', async (t) => {
  const { cluster, project } = await start(t);
  await project.release('one');
  must(cluster.nodes[0], 'node').outcome = () => ({ status: 'running', event: 'Terminated', exitCode: 1 });
  const started = project.submit(mockProjectJob('two'));
  await cluster.advance(5_000, 500);
  await project.ends(cluster.call(Project_Down, { JobID }));
  assert.match(await project.ends(started, 'canceled'), /gave way to/);
  assert.equal(cluster.job(JobID).Stop, true);
});

test('a fix need not wait for a rollback that hangs', async (t) => {
  const { cluster, project } = await start(t);
  await project.release('one');
  const node = must(cluster.nodes[0], 'node');
  const { outcome } = node;
  node.outcome = (alloc) => (alloc.Job?.Release?.IsRollback ? { status: 'pending' } : outcome(alloc));
  const started = project.submit(mockProjectJob('bad'));
  const OperationID = (await started).Operation.ID;
  await cluster.advance(10_000, 500);

  await cluster.call(Operation_Cancel, { OperationID });
  assert.match(await project.ends(started, 'failed'), /restored, but was not awaited/);
  await project.release('two');
});

test('a failure is an issue unless its starter has read it, until it is dismissed or repeated with success', async (t) => {
  const { cluster, project, issues } = await start(t);
  await project.release('one');
  const fail = async (started: Parameters<TestProject['ends']>[0]) => {
    await project.ends(started, 'failed');
    return { OperationID: (await started).Operation.ID };
  };
  await cluster.call(Operation_Get, await fail(cluster.call(Project_Rollback, { JobID })));
  const unseen = await fail(cluster.call(Project_Rollback, { JobID }));
  await fail(cluster.call(Project_Scale, { JobID, Counts: { missing: 1 } }));
  await cluster.advance(20_000);
  await cluster.call(Operation_Get, unseen);
  assert.deepEqual(await issues(), ['operation-failed', 'operation-failed']);

  await cluster.call(Operation_Resolve, unseen);
  await project.ends(cluster.call(Project_Scale, { JobID, Counts: { web: 2 } }));
  assert.deepEqual(await issues(), []);
});

test('the issue about any other operation hides its error, which needs more permissions', async (t) => {
  const { cluster, project } = await start(t);
  await project.release('one');
  const started = cluster.call(Project_Rollback, { JobID });
  await project.ends(started, 'failed');
  assert.match(JSON.stringify(operationIssues(cluster.state)), /no earlier release/);

  const { ID } = (await started).Operation;
  await cluster.server.context.writes.write('change kind', (tx) =>
    updateOperation(tx, ID, { Kind: 'volume-drain' }),
  );
  assert.deepEqual(
    operationIssues(cluster.state).map(({ why }) => why),
    ['its last step is "Stop what must stop first"'],
  );
});
