// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Job_BatchDeregister, Job_Revert, Project_Down, Project_Release, Project_Rollback } from '@serai/api';
import { mockProjectJob, TestCluster, TestProject } from '#testing';

const JobID = 'shop';

async function start(t: TestContext) {
  const cluster = await TestCluster.start(t);
  return { cluster, project: await new TestProject(cluster).addNode() };
}

test('a job cannot hide or destroy an item by reading another key, or by no longer reading it', async (t) => {
  const { cluster, project } = await start(t);
  await project.patch({ PW: 'only copy' });
  for (const keys of [['PW__v9'], ['PW', 'PW__v9'], ['PW', 'other']]) {
    for (const key of keys) await cluster.register(mockProjectJob('one', { key }));
    await cluster.stopJob(JobID, { purge: true });
    assert.deepEqual(await project.items(), { PW: 'only copy' }, keys.join());
  }
});

test('a purge of several jobs leaves the live values', async (t) => {
  const { cluster, project } = await start(t);
  for (const value of 'ab') await project.release('one', value);
  await cluster.call(Job_BatchDeregister, { Jobs: [{ Namespace: 'default', ID: JobID, Purge: true }] });
  assert.deepEqual(await project.items(), { web__KEY: 'b' });
});

const starts: Record<string, (project: TestProject) => Promise<unknown>> = {
  'its stored job': ({ cluster }) => cluster.register({ ...cluster.job(JobID), Stop: false }),
  'a revert': ({ cluster }) => cluster.call(Job_Revert, { JobID, JobVersion: 1 }),
  'a release after one that failed': (project) =>
    project.release('bad', 'other').then(() => project.release('one', 'leaked')),
};
for (const [name, startAgain] of Object.entries(starts))
  test(`an edit of a stopped project applies when it is started by ${name}`, async (t) => {
    const { cluster, project } = await start(t);
    for (const value of ['a', 'leaked']) await project.release('one', value);
    await project.ends(cluster.call(Project_Down, { JobID }));
    await project.patch({ web__KEY: 'rotated' });
    await project.idle();
    await startAgain(project);
    await project.idle();
    assert.equal(await project.running(), 'one:rotated');
    await project.release('two', 'leaked');
    assert.equal(await project.running(), 'two:rotated');
  });

test('a rollback and a revert keep a rotated external secret', async (t) => {
  const { cluster, project } = await start(t);
  await project.patch({ web__KEY: 'leaked' });
  for (const Commit of ['one', 'two'])
    await project.ends(cluster.call(Project_Release, { Job: mockProjectJob(Commit), Options: { Commit } }));
  await project.patch({ web__KEY: 'rotated' });
  await project.ends(cluster.call(Project_Rollback, { JobID }));
  const { Kind, Commit } = (await project.get()).Releases?.[0] ?? {};
  assert.deepEqual([await project.running(), Kind, Commit], ['one:rotated', 'rollback', 'one']);
  await cluster.call(Job_Revert, { JobID, JobVersion: 1 });
  await project.idle();
  assert.equal(await project.running(), 'two:rotated');
});

test("another job's task reads the edited value", async (t) => {
  const { cluster, project } = await start(t);
  await project.release('one');
  await cluster.run({ ...mockProjectJob('one'), ID: 'backup', Meta: null });
  await project.patch({ web__KEY: 'b' });
  await project.idle();
  assert.deepEqual(await project.items('task', 'backup'), { web__KEY: 'b' });
});

test('a handwritten template sees an edit, which the next release keeps', async (t) => {
  const { project } = await start(t);
  const [task, side] = mockProjectJob('one').TaskGroups?.[0]?.Tasks ?? [];
  const Templates = [
    { DestPath: 'local/a', EmbeddedTmpl: '{{- with nomadVar "nomad/jobs/shop" }}{{.web__KEY}}{{ end }}' },
  ];
  await project.ends(
    project.submit(mockProjectJob('one', { web: { Tasks: [task, { ...side, Templates }] } })),
  );
  await project.patch({ web__KEY: 'b' });
  assert.equal((await project.items('task'))['web__KEY'], 'b');
  assert.match(
    await project.release('two'),
    /web__KEY keeps the value.* var patch .* nomad\/jobs\/shop web__KEY=/,
  );
  assert.equal(await project.running(), 'two:b');
});

test('a release says that it replaces an item that was added in the cluster', async (t) => {
  const { cluster, project } = await start(t);
  await project.release('one');
  await project.patch({ web__EXTRA: 'real' });
  const request = { Job: mockProjectJob('one', { key: 'web__EXTRA' }), Items: { web__EXTRA: 'placeholder' } };
  assert.match(await project.ends(cluster.call(Project_Release, request)), /web__EXTRA was changed both/);
});

test('an edit outlasts rollbacks and reverts, also once the files have the same value', async (t) => {
  const { cluster, project } = await start(t);
  const rollback = () => project.ends(cluster.call(Project_Rollback, { JobID }));
  await project.release('one', 'older');
  await project.release('two', 'leaked');
  await project.patch({ web__KEY: 'rotated' });
  assert.match(await rollback(), /to release 1\nweb__KEY keeps the value/);
  assert.equal(await project.running(), 'one:rotated');
  assert.match(await rollback(), /to release 2/);
  assert.match((await cluster.call(Job_Revert, { JobID, JobVersion: 0 })).Warnings, /web__KEY keeps/);
  await project.release('three', 'leaked');
  assert.equal(await project.running(), 'three:rotated');
  await project.release('three', 'rotated');
  await project.ends(cluster.call(Project_Rollback, { JobID, Release: 2 }));
  assert.equal(await project.running(), 'two:rotated');
  assert.ok([...cluster.state.list('operations')].every(({ StartedBy }) => StartedBy !== ''));
});

for (const when of ['before', 'while'])
  for (const by of ['release', 'rollback'])
    test(`an edit made ${when} its item is left out is live when a ${by} reads it again`, async (t) => {
      const { cluster, project } = await start(t);
      await project.release('one', 'leaked');
      if (when === 'before') await project.patch({ web__KEY: 'rotated' });
      await project.ends(
        cluster.call(Project_Release, { Job: mockProjectJob('two', { key: 'x' }), Items: { x: 'x' } }),
      );
      if (when === 'while') await project.patch({ web__KEY: 'rotated' });
      await project.release('bad', 'leaked');
      if (by === 'release') await project.release('one', 'leaked');
      else await project.ends(cluster.call(Project_Rollback, { JobID, Release: 1 }));
      assert.deepEqual(
        [await project.running(), await project.items()],
        ['one:rotated', { web__KEY: 'rotated' }],
      );
    });

test("a user's item stays visible after a job has read it", async (t) => {
  const { cluster, project } = await start(t);
  await project.patch({ PW: 'only copy' });
  await cluster.register(mockProjectJob('one', { key: 'PW' }));
  for (const code of 'abcdefghijkl') await cluster.register(mockProjectJob(code));
  await project.patch({ other: 'x' });
  assert.deepEqual(await project.items(), { PW: 'only copy', other: 'x' });
});

test('a release says that its files bring back a replaced value', async (t) => {
  const { project } = await start(t);
  for (const value of 'ab') assert.doesNotMatch(await project.release('one', value), /returns/);
  assert.match(await project.release('two', 'a'), /web__KEY returns to a value that release 2 /);
});

test('an edit of a project of 0.3.0 reaches its tasks without a rollout', async (t) => {
  const { cluster, project } = await start(t);
  await project.patch({ web__KEY: 'a' });
  await cluster.register(mockProjectJob('one', { isOldLayout: true }));
  for (const value of 'bc') {
    await project.idle();
    await project.patch({ web__KEY: value });
    await project.idle();
    assert.deepEqual([cluster.job(JobID).Version, await project.running()], [0, `one:${value}`]);
  }
  await project.release('two', 'a');
  assert.equal(await project.running(), 'two:c', 'the conversion keeps it like any edit');
});
