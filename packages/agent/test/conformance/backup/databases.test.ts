// SPDX-License-Identifier: MPL-2.0
// The leader's side of proving a database's backups by default, and of seeding another job with them.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import * as api from '@serai/api';
import { backupError } from '#backup';
import { dayMs, hourMs, must } from '#base';
import { database, Scene } from './scene.ts';

const Database = { Recipe: 'postgres', Task: database().TaskGroups?.[0]?.Tasks?.[0]?.Name ?? '' };

/** Starts a database with an official image, and backups with the default settings. */
async function production(t: TestContext, policy?: Partial<api.TaskBackup>) {
  const scene = await Scene.start(t);
  const [machine] = scene.machines;
  const id = await scene.addVolume();
  await scene.cluster.run(database(policy));
  machine.findings = { Database, Basis: 'first image' };
  await scene.setUp();
  const after = async (ms: number): Promise<void> => {
    scene.cluster.clock.set(ms);
    await scene.pass(90_000);
  };
  const modes = async () => (await scene.source(id)).Backups?.map(({ Mode }) => Mode);
  return { scene, machine, id, after, modes };
}

test('by default, the first backup is rehearsed, then the first with another image, and then one a week', async (t) => {
  const { scene, machine, after } = await production(t, { Mode: 'dump', Recipe: 'postgres' });
  const counts: number[] = [];
  for (const [Basis, waitMs] of [
    ['a', 0],
    ['a', 0],
    ['b', 0],
    ['b', 6 * dayMs],
    ['b', dayMs],
  ] as const) {
    machine.findings = { Basis };
    await scene.backUp();
    await after(waitMs + 300_000);
    counts.push(scene.orders('rehearse').length);
  }
  assert.deepEqual(counts, [1, 1, 2, 2, 3]);

  await scene.setUp({ RehearsalInterval: 0 });
  await scene.setUp({ KeepLast: 5 });
  await after(8 * dayMs);
  assert.equal(scene.orders('rehearse').length, 3);
});

test("an image's recipe is used only while it works, and all backups restore", async (t) => {
  const { scene, machine, id, after, modes } = await production(t);
  const failing = (action: string, fault: 'dump-failed' | 'not-restorable'): void => {
    machine.before = async ({ Action, Mode }) => {
      if (Action === action && Mode === 'dump') throw backupError(fault, 'it lacks a table');
    };
  };
  failing('try-recipe', 'not-restorable');
  await scene.backUp();
  await after(300_000);
  await scene.backUp();
  assert.match((await scene.source(id)).RecipeObstacle ?? '', /lacks a table/);

  failing('backup', 'dump-failed');
  await scene.errorsOf(scene.cluster.call(api.Backup_Rehearse, {}));
  assert.equal((await scene.source(id)).Mode, 'dump');
  await scene.backUp();
  assert.deepEqual(await modes(), ['freeze', 'freeze', 'freeze']);

  failing('rehearse', 'not-restorable');
  await scene.errorsOf(scene.cluster.call(api.Backup_Rehearse, {}));
  await scene.backUp();
  await scene.errorsOf(scene.cluster.call(api.Backup_Rehearse, {}));
  const { Mode, Backups } = await scene.source(id);
  assert.deepEqual([Mode, await scene.attention()], ['freeze', ['high backup-unrestorable data']]);

  await scene.restore(id, Backups?.[0]?.ID);
  assert.equal(machine.disk.get(id), 'loaded rows');
  await scene.restore(id, Backups?.[1]?.ID);
  assert.equal(machine.disk.get(id), 'rows');
});

test("a trial that can't run is reported, and repeated after the next backup", async (t) => {
  const { scene, machine, id, after } = await production(t);
  machine.before = async ({ Action }) => {
    if (Action === 'try-recipe') throw backupError('not-rehearsed', 'too little free space');
  };
  await scene.backUp();
  assert.match(await scene.errorsOf(scene.cluster.call(api.Backup_Rehearse, {})), /too little free space/);
  assert.ok((await scene.source(id)).LastRestore);
  assert.deepEqual(await scene.attention(), ['low backup-unrehearsed data']);

  machine.before = async () => {};
  await after(hourMs);
  assert.deepEqual([(await scene.source(id)).Mode, await scene.attention()], ['dump', []]);
});

test('a database that is too busy for a backup of its files gets its recipe', async (t) => {
  const { machine, after, modes } = await production(t);
  machine.before = async ({ Action, Mode }) => {
    if (Action === 'backup' && Mode === 'freeze') throw backupError('pause-too-long', 'set a recipe');
  };
  for (const ms of [hourMs, 300_000, hourMs]) await after(ms);
  assert.deepEqual(await modes(), ['dump']);
});

test('a busy database that loses its proof still gets dumps, until its files can be backed up', async (t) => {
  const { scene, machine, after, modes } = await production(t);
  await scene.backUp();
  await after(300_000);
  let freezes = 0;
  machine.findings = { Database, Basis: 'another work_mem' };
  machine.before = async ({ Action, Mode }) => {
    if (Action === 'try-recipe') throw backupError('not-restorable', 'it lacks a setting');
    if (Action === 'backup' && Mode === 'freeze' && ++freezes < 3)
      throw backupError('pause-too-long', 'busy');
  };
  for (const ms of [hourMs, hourMs, hourMs]) await after(ms);
  assert.deepEqual([await modes(), freezes], [['dump', 'dump', 'dump', 'freeze'], 1]);
  assert.deepEqual(await scene.attention(), ['medium backup-wrong-recipe data']);

  for (const ms of [6 * hourMs, 7 * hourMs]) await after(ms);
  assert.deepEqual([(await modes())?.length, freezes], [6, 2]);
  await after(6 * hourMs);
  assert.deepEqual([(await modes())?.[0], await scene.attention()], ['freeze', []]);
});

test('a backup block keeps the recipe of the image away', async (t) => {
  const { scene, after } = await production(t, { Mode: 'freeze' });
  await scene.backUp();
  await after(300_000);
  assert.deepEqual([scene.orders('rehearse').length, scene.orders('try-recipe')], [1, []]);
});

test('a seed loads the dump of the same mount, and a failed one leaves the data from before', async (t) => {
  const { scene, machine, id } = await production(t, { Mode: 'dump', Recipe: 'postgres' });
  const staging = await scene.addVolume('staging');
  machine.disk.set(staging, 'test rows');
  const job = database({ Mode: 'off' });
  const group = must(job.TaskGroups?.[0], 'group');
  const Volumes = { data: api.make(api.VolumeRequest, { Name: 'data', Type: 'host', Source: 'staging' }) };
  await scene.cluster.run({ ...job, ID: 'staging', TaskGroups: [{ ...group, Volumes }] });
  const seed = async (JobID = 'staging'): Promise<string> => {
    const { Operations } = await scene.cluster.call(api.Backup_Seed, {
      Seed: { JobID, FromJobID: 'db', FromNamespace: '', AsIs: [] },
    });
    return await scene.errorsOf(Promise.resolve({ Operation: must(Operations?.[0], 'restore') }));
  };
  await assert.rejects(seed(), /has no backup/);
  await scene.backUp();
  await assert.rejects(seed('db'), /has no volume of its own/);

  machine.rejectsDump = true;
  assert.match(await seed(), /restore_command failed/);
  assert.equal(machine.disk.get(staging), 'test rows');

  machine.rejectsDump = false;
  await scene.pass(10_000);
  assert.equal(await seed(), '');
  assert.deepEqual([machine.disk.get(staging), machine.disk.get(id)], ['loaded rows', 'rows']);
  assert.deepEqual(scene.orders('load'), []);
  await scene.restore(staging, (await scene.source(staging)).Copies?.[0]?.ID);
  assert.equal(machine.disk.get(staging), 'test rows');
});

test('a proof ends when what it has covered changes, also without rehearsals', async (t) => {
  const { scene, machine, after, modes } = await production(t);
  await scene.backUp();
  await after(300_000);
  await scene.setUp({ RehearsalInterval: 0 });
  await scene.backUp();
  assert.equal((await modes())?.[0], 'dump');

  machine.findings = { Database, Basis: 'another pg_hba.conf' };
  await scene.backUp();
  await scene.backUp();
  assert.deepEqual((await modes())?.slice(0, 2), ['freeze', 'freeze']);
});

test('once the settings have changed, earlier dumps are restored only after the recipe has passed again', async (t) => {
  const { scene, machine, id, after } = await production(t);
  await scene.backUp();
  await after(300_000);
  await scene.backUp();
  machine.findings = { Database, Basis: 'an empty database now needs no password' };
  await scene.backUp();
  const [files, ...dumps] = ((await scene.source(id)).Backups ?? []).slice(0, 3);
  assert.deepEqual([files?.Mode, ...dumps.map(({ Mode }) => Mode)], ['freeze', 'dump', 'dump']);
  for (const { ID } of dumps) await assert.rejects(scene.restore(id, ID), /other logins or settings/);
  assert.deepEqual(scene.orders('load'), []);

  await after(300_000);
  await scene.restore(id, dumps[1]?.ID);
  assert.equal(scene.orders('load').length, 1);
});

test("a node of the previous release gets neither backups nor restores with an image's recipe", async (t) => {
  const { scene, machine, id, after, modes } = await production(t);
  await scene.backUp();
  await after(300_000);
  await scene.backUp();
  const [dump] = (await scene.source(id)).Backups ?? [];

  for (const key of Object.keys(api.featureAttribute('imageRecipes')))
    Object.assign(machine.node.node.Attributes ?? {}, { [key]: 'false' });
  await machine.register();
  await scene.backUp();
  assert.deepEqual((await modes())?.slice(0, 2), ['freeze', 'dump']);
  await assert.rejects(scene.restore(id, dump?.ID), /upgrade it/);
  assert.equal(machine.disk.get(id), 'rows');
});

test("a backup block without a mode keeps the image's recipe", async (t) => {
  const { scene, id, after } = await production(t, { MayShrink: true });
  await scene.backUp();
  await after(300_000);
  assert.equal((await scene.source(id)).Mode, 'dump');
});

/** Runs a job whose task mounts each volume at a path. */
async function runWith(scene: Scene, ID: string, mounts: Record<string, string>, policy?: object) {
  const job = database(policy);
  const group = must(job.TaskGroups?.[0], 'group');
  const Volumes: Record<string, api.VolumeRequest> = {};
  for (const Name of Object.keys(mounts)) {
    await scene.addVolume(Name);
    Volumes[Name] = api.make(api.VolumeRequest, { Name, Type: 'host', Source: Name });
  }
  const VolumeMounts = Object.entries(mounts).map(([Volume, Destination]) =>
    api.make(api.VolumeMount, { Volume, Destination, PropagationMode: 'private' }),
  );
  const Tasks = [{ ...must(group.Tasks?.[0], 'task'), VolumeMounts }];
  await scene.cluster.run({ ...job, ID, TaskGroups: [{ ...group, Volumes, Tasks }] });
}

const seedShop = (scene: Scene, JobID: string, AsIs: string[] = []) =>
  scene.cluster.call(api.Backup_Seed, { Seed: { JobID, FromJobID: 'shop', FromNamespace: '', AsIs } });

for (const [what, policy] of [
  ['files', undefined],
  ['its own dump', { Mode: 'dump', DumpCommand: ['dump'], RestoreCommand: ['load'] }],
] as const)
  test(`a seed copies ${what}, with any passwords, only if it names the volume`, async (t) => {
    const scene = await Scene.start(t);
    await runWith(scene, 'shop', { rows: '/data' }, policy);
    await runWith(scene, 'staging', { tests: '/data' }, policy);
    await scene.setUp();
    await scene.backUp();
    await assert.rejects(seedShop(scene, 'staging'), /-as-is=rows/);
    assert.equal((await seedShop(scene, 'staging', ['rows'])).Operations?.length, 1);
  });

test('a refused seed names everything that it lacks at once', async (t) => {
  const scene = await Scene.start(t);
  await runWith(scene, 'shop', { uploads: '/uploads', rows: '/data' });
  await runWith(scene, 'staging', { files: '/uploads', tests: '/data' });
  await scene.setUp();
  await assert.rejects(
    seedShop(scene, 'staging'),
    /uploads.* has no backup.*\n.*rows.* has no backup.*\n.*-as-is=uploads -as-is=rows/,
  );
});

test('a seed is refused if each job has a volume that the other lacks', async (t) => {
  const scene = await Scene.start(t);
  const live = { Mode: 'live' };
  await runWith(scene, 'shop', { uploads: '/uploads', rows: '/db/data' }, live);
  await runWith(scene, 'staging', { files: '/uploads', tests: '/db' }, live);
  await runWith(scene, 'preview', { pictures: '/uploads' });
  await scene.setUp();
  await scene.backUp();
  await assert.rejects(seedShop(scene, 'staging', ['uploads']), /volume tests .*volume rows/);
  assert.equal((await seedShop(scene, 'preview', ['uploads'])).Operations?.length, 1);
});

test('a move has its destination check the measured size before anything is copied', async (t) => {
  const { scene, id } = await production(t);
  const [, destination] = scene.machines;
  destination.before = async ({ MustFit, Bytes }) => {
    if (MustFit && Bytes === 'rows'.length) throw backupError('disk-full', 'the data does not fit');
  };
  const move = scene.cluster.call(api.Backup_MoveVolume, {
    Move: { VolumeID: id, Node: destination.node.id },
  });
  assert.match(await scene.errorsOf(move), /does not fit/);
  assert.deepEqual(scene.orders('copy'), []);
});

const ownCommands = { Mode: 'dump', DumpCommand: ['dump'], RestoreCommand: ['load'] };

test("an image's recipe never loads the dump of the job's own command", async (t) => {
  const { scene, machine, id } = await production(t, ownCommands);
  machine.findings = {};
  await scene.backUp();
  const [dump] = (await scene.source(id)).Backups ?? [];

  await scene.cluster.run(database());
  await scene.pass(20_000);
  machine.findings = { Database };
  await scene.backUp();
  await assert.rejects(scene.restore(id, dump?.ID), /restore_command again/);

  await scene.cluster.stopJob('db');
  await scene.pass(10_000);
  await scene.restore(id, dump?.ID);
  await scene.cluster.run(database());
  await scene.pass(20_000);
  assert.deepEqual([machine.disk.get(id), scene.hosts], ['', []]);

  await scene.cluster.run(database(ownCommands));
  await scene.pass(20_000);
  assert.equal(machine.disk.get(id), 'loaded rows');
});

test("a seed does not give the dump of a job's own command to an image's recipe", async (t) => {
  const scene = await Scene.start(t);
  await runWith(scene, 'shop', { rows: '/data' }, ownCommands);
  await scene.setUp();
  await scene.backUp();
  await runWith(scene, 'staging', { tests: '/data' });
  scene.machines[0].before = async ({ Mode }) => {
    scene.machines[0].findings = Mode === 'dump' ? {} : { Database };
  };
  const volume = [...scene.cluster.state.list('hostVolumes')].find(({ Name }) => Name === 'tests');
  assert.equal(await scene.errorsOf(scene.startBackup(must(volume, 'volume').ID)), '');
  await assert.rejects(seedShop(scene, 'staging', ['rows']), /with the same backup settings/);
});

for (const how of ['refused', 'not loaded'])
  test(`a seed whose dump is ${how} leaves the other volumes as they are`, async (t) => {
    const scene = await Scene.start(t);
    const [machine] = scene.machines;
    await runWith(scene, 'shop', { uploads: '/uploads', rows: '/db' }, { ...ownCommands, Volume: 'rows' });
    await runWith(scene, 'staging', { files: '/uploads', tests: '/db' }, { ...ownCommands, Volume: 'tests' });
    await scene.setUp();
    await scene.backUp();
    const targets = [...scene.cluster.state.list('hostVolumes')].filter(({ Name }) =>
      /files|tests/.test(Name),
    );
    for (const { ID } of targets) machine.disk.set(ID, 'test data');

    machine.rejectsDump = true;
    machine.before = async ({ Action }) => assert.ok(Action !== 'seed' || how !== 'refused');
    const { Operations } = await seedShop(scene, 'staging', ['uploads', 'rows']);
    for (const Operation of Operations ?? []) await scene.errorsOf(Promise.resolve({ Operation }));
    assert.deepEqual(
      targets.map(({ ID }) => machine.disk.get(ID)),
      ['test data', 'test data'],
    );
  });
