// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  type Job,
  Job_Register,
  make,
  Overview_Attention,
  Project_Down,
  Project_Rollback,
  Project_Run,
  Project_Scale,
  ServiceRun,
} from '@serai/api';
import { mapTasks, tasksOf, whyVolumeOutlastsDown, withRevertedRelease } from '#model';
import { mockProjectJob, seraiAttributes, TestCluster, TestProject } from '#testing';

async function start(t: TestContext) {
  const cluster = await TestCluster.start(t);
  const project = await new TestProject(cluster).addNode(seraiAttributes);
  return {
    cluster,
    project,
    release: (job: Job, status?: string) => project.ends(project.submit(job), status),
  };
}

function mounting(Volume: string, Source: string, Seed?: string): Job {
  const AccessMode = `single-node-${Seed ? 'single' : 'multi'}-writer`;
  const Volumes = { [Volume]: { Name: Volume, Type: 'host', Source, Create: true, AccessMode } };
  const Tasks = [
    { ...tasksOf(mockProjectJob('one'))[0], VolumeMounts: [{ Volume, Destination: '/data', Seed }] },
  ];
  return mockProjectJob('one', { web: { Volumes, Tasks } });
}

test("a second writer joins another project's volume only as an external one", async (t) => {
  const { cluster, release } = await start(t);
  const job = mounting('name.pg', 'shared.pg');
  const live = mapTasks(job, (task) => ({ ...task, Name: `other-${task.Name}` }));
  await cluster.call(Job_Register, { Job: { ...live, ID: 'live', Name: 'live' } });
  assert.match(await release(job, 'failed'), /other-web of the project live writes to/);
  await release(mounting('external.pg', 'shared.pg'));
});

test('two projects that write to one volume get a warning and an issue, unless one has asked for that', async (t) => {
  const { cluster, project, release } = await start(t);
  const severities = async () => {
    const { Attention } = await cluster.call(Overview_Attention, { Namespace: 'default' });
    return Attention?.Items?.flatMap(({ Kind, Severity }) => (Kind === 'volume-shared' ? Severity : []));
  };
  const job = mounting('name.pg', 'shared.pg');
  assert.doesNotMatch(await release(job), /also writes/);

  await cluster.run({ ...job, ID: 'blog', Name: 'blog' });
  await project.idle();
  assert.match(await release(job), /Another project also writes to the volume default\/shared.pg/);
  assert.deepEqual(await severities(), ['low']);

  assert.doesNotMatch(await release(mounting('external.pg', 'shared.pg')), /also writes/);
  assert.deepEqual(await severities(), []);
});

test('a purge deletes neither an external volume nor one that a stopped job uses', async (t) => {
  const { cluster, project, release } = await start(t);
  const purged = async () => (await project.get()).OwnVolumes;
  await release(mounting('external.pg', 'shared.pg'));
  assert.deepEqual(await purged(), []);
  const job = mounting('name.pg', 'shared.pg');
  await release(job);
  assert.deepEqual(await purged(), ['default/shared.pg']);
  await cluster.call(Job_Register, { Job: { ...job, ID: 'plain', Name: 'plain', Meta: null, Stop: true } });
  assert.deepEqual(await purged(), []);
});

test('a service on a seeded volume can be scaled, a direct registration cannot take it off, and a rollback warns', async (t) => {
  const { cluster, project, release } = await start(t);
  await project.release('zero');
  await release(mounting('files.data', 'shop--files.data', 'seeds/data'));
  assert.match(
    await project.ends(cluster.call(Project_Scale, { JobID: 'shop', Counts: { web: 3 } })),
    /share its writable files/,
  );
  await assert.rejects(
    cluster.call(Job_Register, { Job: mockProjectJob('two') }),
    /release the project with "compose up"/,
  );
  assert.match(
    await project.ends(cluster.call(Project_Rollback, { JobID: 'shop', Release: 1 })),
    /web has its data for \/data/,
  );
});

test('a volume with a name is read-only in a run, and "down -v" deletes it only while it is mounted', async (t) => {
  const { cluster, release } = await start(t);
  await release(mounting('name.pg', 'shared.pg'));
  const { Warnings } = await cluster.call(Project_Run, {
    JobID: 'shop',
    Run: make(ServiceRun, { Service: 'web' }),
  });
  assert.match(Warnings, /read-only in this run/);
  assert.equal(whyVolumeOutlastsDown('default/shared.pg', cluster.job('shop')), undefined);
  assert.match(whyVolumeOutlastsDown('default/shop--old', cluster.job('shop')) ?? '', /does not mount/);
});

test('a rollback replaces an instance whose files its successor has changed', () => {
  const jobOf = (GetterSource: string): Job => {
    const task = {
      ...tasksOf(mounting('a', 'a', 'seeds/a/seed'))[0],
      Artifacts: [{ GetterSource, RelativeDest: 'seeds/a' }],
    };
    return mockProjectJob('one', { web: { Update: { Surge: 1 }, Tasks: [task] } });
  };
  const recreated = (seed: string) =>
    withRevertedRelease({ ...jobOf('old'), Release: { StartVersion: 0, Groups: {} } }, jobOf(seed)).Release
      ?.Groups?.['web']?.RecreateVersion;
  assert.deepEqual(['old', 'new'].map(recreated), [undefined, 1]);
});

test('a purge leaves the volumes that its request keeps', async (t) => {
  const { cluster, project, release } = await start(t);
  await release(mounting('data', 'shop--data'));
  const names = () => cluster.state.hostVolumesOf('default').map(({ Name }) => Name);
  const KeptVolumes = ['default/shop--data'];
  assert.deepEqual(names(), KeptVolumes);
  await project.ends(cluster.call(Project_Down, { JobID: 'shop', Purge: true, KeptVolumes }));
  assert.deepEqual([names(), cluster.state.job('default', 'shop')], [KeptVolumes, undefined]);
});
