// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  Deployment_Fail,
  Deployment_Pause,
  type Job,
  Operation_Cancel,
  Operation_Get,
  Project_Down,
  Project_Release,
  Project_Rollback,
  Project_Scale,
} from '@serai/api';
import { must } from '#base';
import { openOperations } from '#state';
import { mockProjectJob, TestCluster, TestProject } from '#testing';

const JobID = 'shop';

async function start(t: TestContext) {
  const cluster = await TestCluster.start(t);
  return { cluster, project: await new TestProject(cluster).addNode() };
}

const migrating = (code: string): Job => mockProjectJob(code, { migrates: true });
const oldLayout = mockProjectJob('one', { isOldLayout: true });

test('a stop is rejected during a migration, and names the command that interrupts it', async (t) => {
  const { cluster, project } = await start(t);
  project.holdsMigrations = true;
  const started = project.submit(migrating('one'));
  const { ID } = (await started).Operation;
  await cluster.advance(2_000, 500);
  for (const purge of [false, true])
    await assert.rejects(
      cluster.stopJob(JobID, { purge }),
      new RegExp(`serai operation cancel -namespace default ${ID.slice(0, 8)}`),
    );
  await cluster.call(Operation_Cancel, { OperationID: ID });
  await project.ends(started, 'canceled');
  await cluster.run(migrating('two'));
  await assert.rejects(cluster.stopJob(JobID), /serai deployment fail/);
  await cluster.call(Deployment_Fail, {
    DeploymentID: cluster.state.latestDeployment('default', JobID)?.ID ?? '',
  });
  await cluster.stopJob(JobID);
});

test('a failed migration lets a parallel one end', async (t) => {
  const { cluster, project } = await start(t);
  await project.release('one');
  project.holdsMigrations = true;
  const groups = migrating('two').TaskGroups ?? [];
  const started = project.submit({
    ...migrating('two'),
    TaskGroups: [...groups, { ...must(groups[0], 'group'), Name: 'migrate2' }],
  });
  await cluster.advance(3_000, 500);
  const runs = () => cluster.live(JobID).filter(({ TaskGroup }) => TaskGroup !== 'web');
  const [failing = assert.fail(), other] = runs();
  cluster.nodeOf(failing).force(failing.ID, { status: 'failed', healthy: false });
  await cluster.advance(10_000, 500);
  assert.deepEqual([runs().map(({ ID }) => ID), cluster.job(JobID).Version], [[other?.ID], 1]);
  project.holdsMigrations = false;
  await project.ends(started, 'failed');
  assert.equal(await project.running(), 'one:a');
});

test('a release says that its migration was lost with its node', async (t) => {
  const { cluster, project } = await start(t);
  await project.addNode();
  project.holdsMigrations = true;
  const started = project.submit(migrating('one'));
  await cluster.advance(3_000, 500);
  const run = cluster.live(JobID).find(({ TaskGroup }) => TaskGroup === 'migrate') ?? assert.fail();
  cluster.nodeOf(run).goSilent();
  const text = await project.ends(started, 'failed');
  assert.ok(text.includes(`"migrate" did not complete (its node ${run.NodeName} went down)`), text);
});

test('the servers roll back from a directly registered job that must stop first', async (t) => {
  const { cluster, project } = await start(t);
  await project.ends(project.submit(oldLayout));
  await cluster.run(mockProjectJob('bad'));
  await project.idle();
  assert.equal(await project.running(), 'one:a');
});

test('a release can be canceled while its stop hangs', async (t) => {
  const { cluster, project } = await start(t);
  await project.ends(project.submit(oldLayout));
  cluster.nodeOf(must(cluster.live(JobID)[0], 'allocation')).goSilent();
  const { Operation } = await project.submit(mockProjectJob('two'));
  await cluster.advance(1_000, 500);
  assert.equal(cluster.job(JobID).Stop, true);
  await cluster.call(Operation_Cancel, { OperationID: Operation.ID });
  await cluster.advance(1_000, 500);
  assert.equal(cluster.job(JobID).Stop, false);
});

test('a release that finds no node after it has stopped the project rolls back', async (t) => {
  const { cluster, project } = await start(t);
  await project.ends(project.submit(oldLayout));
  const node = cluster.nodeOf(must(cluster.live(JobID)[0], 'allocation'));
  const job = mockProjectJob('two', {
    web: { Networks: [{ ReservedPorts: [{ Label: 'http', Value: 8080 }] }] },
  });
  node.goSilent();
  const started = project.submit(job);
  await cluster.advance(1_000, 500);
  await cluster.run({ ...job, ID: 'rival', Meta: null });
  await node.wake();
  assert.match(
    await project.ends(started, 'failed'),
    /previous release is serving.*no node can run web now$/s,
  );
  assert.equal(
    (await cluster.call(Operation_Get, { OperationID: (await started).Operation.ID })).Operation?.Cause,
    'unplaced-undone',
  );
});

test('neither a scaling nor an edit rolls a paused deployment out', async (t) => {
  const { cluster, project } = await start(t);
  await project.release('one');
  const node = cluster.nodeOf(must(cluster.live(JobID)[0], 'allocation'));
  const { outcome } = node;
  node.outcome = () => ({ status: 'running' });
  await cluster.run(mockProjectJob('two'));
  const DeploymentID = cluster.state.latestDeployment('default', JobID)?.ID ?? '';
  await cluster.call(Deployment_Pause, { DeploymentID, Pause: true });
  await project.patch({ web__KEY: 'b' });
  assert.match(
    await project.ends(cluster.call(Project_Scale, { JobID, Counts: { web: 2 } }), 'failed'),
    /is paused/,
  );
  assert.equal(cluster.job(JobID).Version, 1);
  await cluster.call(Deployment_Pause, { DeploymentID, Pause: false });
  node.outcome = outcome;
  await project.idle();
  assert.equal(await project.running(), 'two:b');
});

test('the record keeps the count of a service that was left out, and the restarts of 0.3.0', async (t) => {
  const { cluster, project } = await start(t);
  await project.ends(project.submit(oldLayout));
  await project.release('one');
  await project.ends(cluster.call(Project_Scale, { JobID, Counts: { web: 2 } }));
  const Tasks = oldLayout.TaskGroups?.[0]?.Tasks?.slice(1);
  await cluster.run(mockProjectJob('one', { web: { Name: 'side', Tasks } }));
  await project.release('two');
  assert.deepEqual([await project.running(), (await project.get()).RestartsByDefault], ['two:a,two:a', true]);
});

test("a release's options are limited, and too large a source is dropped with a warning", async (t) => {
  const { cluster, project } = await start(t);
  await assert.rejects(
    project.submit(oldLayout, 'a', { Basis: { a: 'x'.repeat(200_000) } }),
    /options exceed/,
  );
  await project.release('one', 'a', {
    Source: 'x'.repeat(cluster.server.context.options.jobMaxSourceBytes + 1),
  });
  const [operation] = cluster.state.list('operations');
  assert.match(operation?.Log?.find(({ IsWarning }) => IsWarning)?.Text ?? '', /will be discarded/);
});

test('a stopped project stays stopped after a failure, and its rollback does not migrate', async (t) => {
  const { cluster, project } = await start(t);
  for (const code of ['one', 'two']) await project.ends(project.submit(migrating(code)));
  await project.ends(cluster.call(Project_Down, { JobID }));
  assert.match(await project.release('bad'), /stopped, as it was before/);
  assert.deepEqual([await project.running(), (await project.get()).Release], ['', 2]);
  project.holdsMigrations = true;
  assert.match(await project.ends(cluster.call(Project_Rollback, { JobID })), /Release 3 was already undone/);
  assert.equal(await project.running(), 'one:a');
  assert.match(await project.release('bad'), /caused a rollback to release 4$/);
});

test('a canceled release ends only when its migration has exited', async (t) => {
  const { cluster, project } = await start(t);
  const job = migrating('one');
  await project.ends(project.submit(job));
  project.holdsMigrations = true;
  const TaskGroups = [must(migrating('two').TaskGroups?.[0], 'group'), must(job.TaskGroups?.[1], 'group')];
  const started = project.submit({ ...job, TaskGroups });
  await cluster.advance(3_000, 500);
  const node = cluster.nodeOf(must(cluster.live(JobID)[0], 'allocation'));
  node.ignoresStops = true;
  await cluster.call(Operation_Cancel, { OperationID: (await started).Operation.ID });
  await cluster.advance(20_000, 500);
  assert.equal(openOperations(cluster.state)[0]?.Status, 'undoing');
  node.ignoresStops = false;
  assert.match(await project.ends(started, 'canceled'), /The migration "migrate" was stopped/);
});

test("the servers' rollback keeps the submitter, and does not start again once it is canceled", async (t) => {
  const { cluster, project } = await start(t);
  await project.ends(project.submit(oldLayout));
  const node = cluster.nodeOf(must(cluster.live(JobID)[0], 'allocation'));
  node.ignoresStops = true;
  await cluster.register(mockProjectJob('bad'));
  await cluster.server.context.writes.write('name a submitter', (tx) =>
    tx.put('jobs', { ...must(tx.job('default', JobID), 'job'), NomadTokenID: 'ann' }),
  );
  await cluster.until(() => cluster.job(JobID).Stop, 60_000, 500);
  assert.equal(cluster.job(JobID).NomadTokenID, 'ann');
  await cluster.call(Operation_Cancel, { OperationID: openOperations(cluster.state)[0]?.ID ?? '' });
  node.ignoresStops = false;
  await project.idle();
  assert.equal(cluster.state.count('operations'), 2);
});

test('a planned release fails if another has come in between', async (t) => {
  const { project } = await start(t);
  await project.release('one', 'a', { JobModifyIndex: 0 });
  assert.match(
    await project.ends(project.submit(mockProjectJob('two'), 'a', { JobModifyIndex: 0 }), 'failed'),
    /changed since the plan/,
  );
});

test('an edit stays if a second one follows during its rollout and is canceled', async (t) => {
  const { cluster, project } = await start(t);
  await project.release('one');
  await project.patch({ web__KEY: 'b' });
  while (cluster.job(JobID).Version === 0) await new Promise(setImmediate);
  await project.patch({ web__KEY: 'c' });
  await cluster.call(Operation_Cancel, { OperationID: openOperations(cluster.state).at(-1)?.ID ?? '' });
  await project.idle();
  await project.release('two');
  assert.equal(await project.running(), 'two:b');
});

test('a rollback keeps a value that has become external', async (t) => {
  const { cluster, project } = await start(t);
  await project.release('one', 'a');
  await project.release('two', 'b');
  await project.ends(cluster.call(Project_Release, { Job: mockProjectJob('three'), Items: {} }));
  await project.ends(cluster.call(Project_Rollback, { JobID, Release: 1 }));
  assert.equal(await project.running(), 'one:b');
});

test('an unchanged project is not stopped again if a service fails at its start', async (t) => {
  const { cluster, project } = await start(t);
  await project.release('one');
  await project.ends(cluster.call(Project_Down, { JobID }));
  for (const node of cluster.nodes) node.outcome = () => ({ status: 'running', healthy: false });
  await project.ends(project.submit(mockProjectJob('one')), 'failed');
  assert.equal(cluster.job(JobID).Stop, false);
});

test("a rollback to an external value does not keep the files' value out", async (t) => {
  const { cluster, project } = await start(t);
  await project.patch({ web__KEY: 'a' });
  await project.ends(cluster.call(Project_Release, { Job: mockProjectJob('one'), Items: {} }));
  await project.release('two', 'b');
  await project.ends(cluster.call(Project_Rollback, { JobID }));
  await project.release('three', 'b');
  assert.equal(await project.running(), 'three:b');
});

for (const Release of [2, 0])
  test(`a rollback ${Release ? 'with' : 'without'} a number stays where a failed release has returned to`, async (t) => {
    const { cluster, project } = await start(t);
    for (const code of ['one', 'two']) await project.release(code);
    project.holdsMigrations = true;
    await project.submit(migrating('bad'));
    await cluster.advance(2_000, 500);
    const queued = cluster.call(Project_Rollback, { JobID, Release });
    await queued;
    project.holdsMigrations = false;
    const log = await project.ends(queued);
    assert.deepEqual([await project.running(), cluster.job(JobID).Version], ['two:a', 3]);
    assert.match(log, /already runs release 2/);
    await project.ends(cluster.call(Project_Rollback, { JobID }));
    assert.equal(await project.running(), 'one:a');
  });

test('a rollback behind a canceled rollback still rolls back', async (t) => {
  const { cluster, project } = await start(t);
  for (const code of ['one', 'two']) await project.release(code);
  for (const node of cluster.nodes) t.mock.method(node, 'outcome', () => ({ status: 'running' }));
  const { Operation } = await cluster.call(Project_Rollback, { JobID });
  const queued = cluster.call(Project_Rollback, { JobID });
  await queued;
  await cluster.until(() => cluster.job(JobID).Version === 2, 10_000);
  t.mock.restoreAll();
  await cluster.call(Operation_Cancel, { OperationID: Operation.ID });
  await project.ends(queued);
  assert.equal(await project.running(), 'one:a');
});

test('an automatic rollback keeps the count that the project got while it was stopped', async (t) => {
  const { cluster, project } = await start(t);
  await project.release('one');
  await project.ends(cluster.call(Project_Down, { JobID }));
  await project.ends(cluster.call(Project_Scale, { JobID, Counts: { web: 2 } }));
  await cluster.run(mockProjectJob('bad', { web: { Count: 3 } }));
  await project.idle();
  assert.equal(await project.running(), 'one:a,one:a');
});

test('a release warns about an ingress node that keeps its old routes', async (t) => {
  const { cluster, project } = await start(t);
  const edge = await cluster.addNode({ Name: 'edge', Attributes: { 'serai.ingress': 'true' } });
  const web = {
    Networks: [{ DynamicPorts: [{ Label: 'web' }] }],
    Services: [{ Name: 'web', Provider: 'nomad', PortLabel: 'web', Tags: ['ingress.host=shop.example.com'] }],
  };
  const release = (code: string) => project.ends(project.submit(mockProjectJob(code, { web })));
  await release('one');
  assert.doesNotMatch(await release('two'), /Ingress node/);
  edge.goSilent();
  await cluster.until(() => cluster.state.node(edge.id)?.Status === 'down', 120_000);
  assert.match(await release('three'), /Ingress node edge is down/);
  assert.doesNotMatch(await release('three'), /Ingress node/);
});
