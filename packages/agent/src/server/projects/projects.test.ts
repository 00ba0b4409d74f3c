// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { test } from 'node:test';
import { Job_Revert, Project_Down, Project_Rollback, Project_Scale, System_GarbageCollect } from '@serai/api';
import { jobKey } from '#state';
import { aclCluster, mockJob, mockProjectJob, TestCluster, TestProject } from '#testing';

const JobID = 'shop';

async function start(t: TestContext) {
  const cluster = await TestCluster.start(t);
  const project = await new TestProject(cluster).addNode();
  return {
    cluster,
    project,
    collect: () => cluster.call(System_GarbageCollect, {}).then(() => cluster.settle()),
    scale: (web: number, status?: string) =>
      project.ends(cluster.call(Project_Scale, { JobID, Counts: { web } }), status),
    rollback: (Release = 0, status?: string) =>
      project.ends(cluster.call(Project_Rollback, { JobID, Release }), status),
    down: (Purge = false) => project.ends(cluster.call(Project_Down, { JobID, Purge })),
    history: async () =>
      (await project.get()).Releases?.map((each) => `${each.Kind} ${each.Status}`).reverse(),
  };
}

// maxProjectReleases
test('ten good releases outlast failures, scalings and garbage collection, with their values', async (t) => {
  const { project, scale, collect, rollback } = await start(t);
  for (let n = 1; n <= 12; n++) await project.release(`v${n}`, `s${n}`, { Commit: `c${n}` });
  for (const count of [3, 1, 2]) {
    assert.match(
      await project.release('bad'),
      /restarting, with the old instance stopped first.*The previous release is serving/s,
    );
    await scale(count);
  }
  await collect();
  await project.release('v12', 's12');
  const { Releases } = await project.get();
  assert.deepEqual(
    Releases?.filter((each) => each.CanRollBack).map((each) => each.Number),
    [11, 10, 9, 8, 7, 6, 5, 4, 3],
  );
  assert.deepEqual(Releases?.[3]?.Changes, ['web: CODE changed, KEY changed', 'side: CODE changed']);
  assert.ok(!Object.values(await project.items('task')).includes('s1'));
  assert.match(await rollback(13, 'failed'), /no earlier release 13 that succeeded/);
  await rollback(3);
  assert.deepEqual([await project.running(), await project.items()], ['v3:s3,v3:s3', { web__KEY: 's3' }]);
  assert.equal((await project.get()).Releases?.[0]?.Commit, 'c3');
  await project.release('v12', 's12', { FixedCounts: ['web'] });
  assert.equal(await project.running(), 'v12:s12');
});

test('a stopped project keeps its scale, variables and edits until it is purged with its ended runs', async (t) => {
  const { cluster, project, scale, collect, down } = await start(t);
  await project.release('one', 'a', { Variables: ['PW'] });
  await scale(2);
  await down();
  await collect();
  assert.match(
    await project.ends(project.submit(mockProjectJob('one'), '', { UnsetVariables: ['PW'] }), 'failed'),
    /PW is unset/,
  );
  await project.patch({ web__KEY: 'b' });
  await project.release('one');
  assert.equal(await project.running(), 'one:b,one:b');
  await cluster.server.context.writes.write('add runs', (tx) => {
    for (const Status of ['dead', 'running'])
      tx.put('jobs', mockJob({ ID: `shop/${Status}`, ParentID: JobID, OneOff: true, Status }));
  });
  await down(true);
  assert.deepEqual(
    [...cluster.state.jobs()].map(({ ID }) => ID),
    ['shop/running'],
  );
});

test('a migration outlasts a second release, direct changes of the job, and the failure of another service', async (t) => {
  const { cluster, project, history } = await start(t);
  const job = (code: string) => mockProjectJob(code, { migrates: true });
  await project.ends(project.submit(job('one')));
  project.holdsMigrations = true;
  const first = project.submit(job('bad'));
  await cluster.advance(5_000, 500);
  const second = project.submit(job('three'));
  assert.match((await second).Operation.WaitingFor, /the release of project shop/);
  await assert.rejects(cluster.register(job('four')), /running the migration "migrate"/);
  await assert.rejects(cluster.call(Job_Revert, { JobID, JobVersion: 0 }), /running the migration/);
  await cluster.advance(10_000, 500);
  assert.equal(cluster.live(JobID).find(({ TaskGroup }) => TaskGroup === 'migrate')?.Job?.Version, 1);
  project.holdsMigrations = false;
  await project.ends(first, 'failed');
  await project.ends(second);
  assert.deepEqual(await history(), ['release successful', 'release failed', 'release successful']);
  project.holdsMigrations = true;
  await project.patch({ web__KEY: 'b' });
  await project.idle();
  assert.equal(await project.running(), 'three:b', 'an edit needs no migration');
});

test('an edit is rolled out, and stays until the value in the files changes', async (t) => {
  const { cluster, project, history } = await start(t);
  await project.release('one', 'leaked');
  await project.patch({ web__KEY: 'rotated', web__EXTRA: 'x' });
  assert.equal((await project.items('task'))['web__KEY'], 'leaked', 'the old instance must not restart');
  await project.idle();
  assert.deepEqual(
    [await project.running(), (await history())?.at(-1)],
    ['one:rotated', 'environment successful'],
  );
  await project.release('bad', 'other');
  assert.match(
    await project.release('two', 'leaked'),
    /web__KEY keeps the value.*No service reads web__EXTRA/s,
  );
  assert.equal(await project.running(), 'two:rotated');
  assert.deepEqual(
    (await project.get()).Environment?.map(({ State, IsEdited }) => [State, IsEdited]),
    [
      ['unused', false],
      ['live', true],
    ],
  );
  assert.match(await project.release('two', 'newer'), /web__KEY was changed both/);
  assert.equal(await project.running(), 'two:newer');
  assert.doesNotMatch(
    JSON.stringify([...cluster.state.list('operations'), ...cluster.state.list('projects')]),
    /leaked|rotated|newer/,
  );
  await cluster.stopJob(JobID, { purge: true });
  assert.deepEqual(await project.items(), { web__KEY: 'newer', web__EXTRA: 'x' });
});

test('an edit with which the service fails is rolled back, also in the variable', async (t) => {
  const { cluster, project, history } = await start(t);
  await project.release('one');
  cluster.nodeOf(cluster.live(JobID)[0] ?? assert.fail()).outcome = ({ Job }) => ({
    status: 'running',
    healthy: Job?.Version !== 1,
  });
  await project.patch({ web__KEY: 'typo' });
  await project.idle();
  assert.deepEqual([await project.running(), await project.items()], ['one:a', { web__KEY: 'a' }]);
  assert.deepEqual(await history(), ['release successful', 'environment failed']);
});

// maxProjectValueBytes
test('values beyond the limit cost the oldest rollbacks, not the release', async (t) => {
  const { project } = await start(t);
  // JSON needs six bytes for each of these characters.
  for (const code of 'abc') await project.release(code, code.padEnd(60_000, '\x01'));
  assert.deepEqual(
    (await project.get()).Releases?.map(({ CanRollBack }) => CanRollBack),
    [false, true, false],
  );
  await assert.rejects(project.patch({ web__KEY: 'x'.repeat(70_000) }), /limited to 64 KiB/);
});

test('a release that must stop the project first rolls back by itself', async (t) => {
  const { project } = await start(t);
  await project.ends(project.submit(mockProjectJob('one', { isOldLayout: true })));
  assert.match(await project.release('bad'), /stops first.*previous release is serving.*must stop before/s);
  assert.equal(await project.running(), 'one:a');
});

test('a release does not undo a setting that was made after its conversion', async (t) => {
  const { project } = await start(t);
  await project.release('one');
  const { Basis } = await project.get();
  const two = mockProjectJob('two');
  const Meta = { ...two.Meta, compose_ingress: 'false' };
  await project.ends(project.submit({ ...two, Meta }, 'a', { Basis }));
  assert.match(
    await project.ends(project.submit(mockProjectJob('three'), 'a', { Basis }), 'failed'),
    /has set the setting "ingress"/,
  );
});

test('a scaling that no node has capacity for says so, and does not block the project', async (t) => {
  const { project, scale, down } = await start(t);
  await project.ends(
    project.submit(mockProjectJob('one', { web: { Constraints: [{ Operand: 'distinct_hosts' }] } })),
  );
  assert.match(await scale(2, 'failed'), /no node can run web now/);
  await scale(1);
  await down();
});

test("another job's template still reads a stored key of 0.4.0, and a user gets only the plain name", async (t) => {
  const { cluster, project, history } = await start(t);
  await project.patch({ web__KEY: 'a', web__KEY__v2: 'b' });
  for (const key of ['web__KEY', 'web__KEY__v2'])
    await cluster.run(mockProjectJob('one', { key })).then(() => project.idle());
  await cluster.run({ ...mockProjectJob('one'), ID: 'report', Meta: null });
  assert.deepEqual(await project.items('task', 'report'), { web__KEY: 'b' });

  await cluster.server.context.writes.write('as 0.4.0 left it', (tx) =>
    tx.delete('projects', jobKey('default', JobID)),
  );
  assert.deepEqual(await history(), ['release successful', 'release successful']);
  await project.release('one', 'b');
  assert.equal(cluster.job(JobID).Version, 1);

  await assert.rejects(project.patch({ web__KEY__v2: 'c' }), /leave it out, and set web__KEY$/);
  await project.patch({ web__KEY: 'c', web__KEY__v2: 'b' });
  await project.idle();
  assert.deepEqual([await project.running(), await project.items()], ['one:c', { web__KEY: 'c' }]);
  assert.deepEqual(await project.items('task', 'report'), { web__KEY: 'c', web__KEY__v2: 'c' });
});

test('a service with a published port returns to its node after a crash and after a stop', async (t) => {
  const { cluster, project, down, collect } = await start(t);
  const web = {
    Networks: [{ ReservedPorts: [{ Label: 'http', Value: 8080 }] }],
    ReschedulePolicy: { Attempts: 0, Unlimited: false },
  };
  const up = () =>
    project
      .ends(project.submit(mockProjectJob('one', { web })))
      .then(() => cluster.live(JobID)[0] ?? assert.fail());
  const first = await up();
  for (let n = 0; n < 8; n++) await project.addNode();
  cluster.nodeOf(first).force(first.ID, { status: 'failed' });
  await cluster.settle();
  assert.equal((await up()).NodeID, first.NodeID);
  await down();
  await collect();
  assert.equal((await up()).NodeID, first.NodeID);
});

test('volumes, a purge and supplied items each need their own permission', async (t) => {
  const { root, value, ask, token, cluster } = await aclCluster(t);
  const tokenWith = async (Name: string): Promise<string> => {
    await value(root, `PUT /v1/acl/policy/${Name}`, {
      Name,
      Rules: `namespace "default" { capabilities = ["read-job", "${Name}"] }`,
    });
    return (await token(Name)).SecretID;
  };
  const submitter = await tokenWith('submit-job');
  const stopper = await tokenWith('deregister-job');
  const status = async (as: string, path: string, body: object): Promise<number> =>
    (await ask(as, `PUT /v1/${path}`, body)).status;
  const Job = mockProjectJob('one');
  await cluster.register(Job, { AuthToken: root });
  assert.equal(await status(stopper, 'project/shop/down', { Purge: true }), 403);
  await value(root, 'PUT /v1/var/nomad/jobs/shop', { Items: { web__KEY: 'hunter2', hidden: 'x' } });
  assert.equal(
    await status(submitter, 'projects', { Job: mockProjectJob('one', { web: { KeepImageVolumes: true } }) }),
    403,
  );
  assert.equal(await status(submitter, 'project/shop/down', { Purge: true }), 403);
  assert.equal(await status(submitter, 'projects', { Job }), 200);
  assert.equal(await status(submitter, 'projects', { Job, Options: { Commit: 'x'.repeat(20_000) } }), 400);
  assert.doesNotMatch(JSON.stringify(await value(submitter, 'GET /v1/project/shop')), /hunter2|hidden/);
  assert.match((await ask(root, 'GET /v1/project/shop')).text, /hidden/);
});

test("a failed release names instances and releases, and its deployment keeps Nomad's record of the rollback", async (t) => {
  const { cluster, project } = await start(t);
  assert.match(await project.release('bad'), /unhealthy instances.* - no earlier release to go back to$/);
  await project.release('one');
  assert.match(await project.release('bad'), /unhealthy instances.*caused a rollback to release 2$/);
  const statuses = [...cluster.state.list('deployments')].map(({ StatusDescription }) => StatusDescription);
  assert.ok(statuses.some((text) => text.endsWith(' - rolling back to job version 1')));
});
