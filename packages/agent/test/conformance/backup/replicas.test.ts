// SPDX-License-Identifier: MPL-2.0
// Backups, restores, rebuilds, drains and updates of a replicated volume.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as api from '@serai/api';
import { must } from '#base';
import { allocIndex } from '#model';
import { setKey } from '#state';
import { stampNow } from '../../../src/server/core/stamp.ts';
import { planRestarts, restartTransition } from '../../../src/server/deployments/restart-steps.ts';
import { startClusterRestore } from '../../../src/server/moves/cluster-restore.ts';
import { replicatedJob, replicatedScene } from './replicated-scene.ts';
import { addMachine, type Scene } from './scene.ts';

const all = (rows: string) => [rows, rows, rows];
const dump = { Mode: 'dump', DumpCommand: ['dump'], RestoreCommand: ['load'] };
const advice = async ({ cluster }: Scene) =>
  JSON.stringify(await cluster.call(api.Job_Placement, { JobID: 'db' }));

test('one healthy member is backed up, the primary last, and all show the same backups', async (t) => {
  const db = await replicatedScene(t);
  const { scene } = db;
  for (const index of [1, 2, 0]) {
    const before = scene.orders('backup').length;
    assert.equal(
      await scene.errorsOf(index === 1 ? scene.startBackup() : scene.startBackup(db.volume(1).ID)),
      '',
    );
    assert.equal(scene.orders('backup').length, before + 1);
    assert.equal(db.machine(index).orders.at(-1)?.Volumes?.[0]?.ID, db.volume(index).ID);
    db.failing.add(index);
    await db.pass(5);
  }
  assert.deepEqual(await scene.attention(), []);
  assert.equal((await scene.source(db.volume(2).ID)).Backups?.length, 3);
  assert.match(await scene.errorsOf(scene.startBackup()), /none of its members is healthy/);
  assert.deepEqual(await scene.attention(), ['medium backup-late default/data[0]']);
});

for (const [Backup, rows] of [
  [undefined, 'rows'],
  [dump, 'loaded rows'],
] as const)
  test(`a restore takes all members back to ${rows}, and the others wait for the first`, async (t) => {
    const db = await replicatedScene(t, { job: replicatedJob({ Backup }) });
    const { scene, cluster } = db;
    await scene.backUp();
    await db.write('much later rows');
    const keys = [
      'default/db/web/leader',
      'default/db/mode',
      'default/db2/web/leader',
      'lab/db/web/leader',
    ].map((key) => `serai/jobs/${key}`);
    await cluster.server.context.writes.write('test', (tx) =>
      keys.map((Key) => setKey(tx, { Key, Value: '', Flags: 0 })),
    );
    db.failing.add(2);
    await db.pass(10);
    db.failing.add(0);
    assert.equal(await scene.errorsOf(db.startRestore(2)), '');
    await scene.restart(t);
    await db.pass(30);
    assert.deepEqual(db.served(), [rows, undefined, undefined]);
    assert.doesNotMatch(JSON.stringify(await cluster.call(api.Overview_Attention, {})), /job-unplaced/);
    assert.match(await advice(scene), /is to be rebuilt .* volume data\[0\] is not healthy/);
    assert.deepEqual(
      [...cluster.state.list('kvPairs')].map(({ Key }) => Key),
      keys.slice(1),
    );
    db.failing.clear();
    await db.pass(60);
    assert.deepEqual([db.served(), await scene.attention()], [all(rows), []]);
    const copies = (await scene.source(db.volume(0).ID)).Copies ?? [];
    assert.deepEqual(
      copies.map(({ Member }) => Member),
      ['primary', 'healthy', 'unhealthy'],
    );
    assert.equal(await scene.errorsOf(db.startRestore(0, must(copies[1], 'copy').ID)), '');
    await db.pass(60);
    assert.deepEqual(db.served(), all('much later rows'));
  });

test('a restore also works for a job that was purged, and for a member that was deleted', async (t) => {
  const db = await replicatedScene(t);
  const { scene, cluster } = db;
  await scene.backUp();
  await db.write('later rows');
  await cluster.call(api.Job_Deregister, { JobID: 'db', Purge: true });
  await db.pass(5);
  await db.remove(2);
  await cluster.call(api.HostVolume_Delete, { VolumeID: db.volume(2).ID, Force: true });
  db.machines.push(await addMachine(t, scene));
  assert.equal(await scene.errorsOf(db.startRestore(1)), '');
  await cluster.run(replicatedJob());
  assert.deepEqual(db.served(), ['rows', undefined, undefined]);
  await db.pass(60);
  assert.deepEqual(db.served(), all('rows'));
});

test("a removed machine's member is rebuilt once it has a node and the others are healthy", async (t) => {
  const db = await replicatedScene(t);
  const { scene } = db;
  await scene.backUp();
  db.machine(0).node.goSilent();
  await db.pass(120);
  await db.cluster.call(api.Job_Deregister, { JobID: 'db' });
  await db.pass(5);
  await db.cluster.call(api.System_GarbageCollect, {});
  await db.pass(5);
  await db.cluster.run(replicatedJob());
  await db.pass(5);
  assert.match(await advice(scene), /serai node remove/);
  assert.doesNotMatch(await advice(scene), /volume restore/);
  await db.remove(0);
  await scene.backUp();
  await db.pass(30);
  assert.match(await advice(scene), /join a machine/);
  db.failing.add(1);
  await db.pass(5);
  db.machines.push(await addMachine(t, scene));
  await db.pass(30);
  assert.deepEqual([db.served(), scene.orders('stage')], [[undefined, 'rows', 'rows'], []]);
  const others = [db.instance(1)?.ID, db.instance(2)?.ID];
  db.failing.clear();
  await db.pass(30);
  assert.deepEqual([db.served(), db.instance(1)?.ID, db.instance(2)?.ID], [all('rows'), ...others]);
  assert.equal((await scene.source(db.volume(0).ID)).Backups?.length, 2);
});

test("a failed load into a standby rolls all members back to the primary's data", async (t) => {
  const db = await replicatedScene(t, { job: replicatedJob({ Backup: dump }) });
  db.primary = 1;
  await db.scene.backUp();
  await db.write('later rows');
  db.machine(1).disk.set(db.volume(1).ID, 'the very latest rows');
  db.machine(0).rejectsDump = true;

  const restoring = db.startRestore(0);
  await db.scene.pass(20_000);
  await db.pass(90);
  assert.match(await db.scene.errorsOf(restoring), /restore_command failed$/);
  assert.deepEqual([db.served(), await db.scene.attention()], [all('the very latest rows'), []]);
});

test('after the loss of all machines, nothing starts empty, and one member is restored', async (t) => {
  const db = await replicatedScene(t, { job: replicatedJob({ Backup: dump }) });
  const { scene, cluster } = db;
  await scene.backUp();
  for (const index of [0, 1, 2]) await db.remove(index);
  db.machines.push(await addMachine(t, scene));
  await db.pass(30);
  assert.deepEqual(cluster.live('db'), []);
  const { context } = cluster.server;
  const { result } = await context.writes.write('test', (tx) =>
    startClusterRestore(tx, api.make(api.ClusterRestore, {}), stampNow(context)),
  );
  await db.pass(30);
  assert.equal(cluster.state.get('operations', result.ID)?.Status, 'succeeded');
  assert.deepEqual(db.served(), ['loaded rows', undefined, undefined]);
  db.machines.push(await addMachine(t, scene), await addMachine(t, scene));
  await db.pass(60);
  assert.deepEqual(db.served(), all('loaded rows'));
});

test('an emptied member neither starts first nor is backed up', async (t) => {
  const db = await replicatedScene(t);
  const { scene, cluster } = db;
  await cluster.call(api.Job_Deregister, { JobID: 'db' });
  await db.pass(5);
  assert.equal(await scene.errorsOf(db.startRestore(0, 'empty')), '');
  await scene.backUp();
  assert.deepEqual(
    scene.orders('backup').map(({ Volumes }) => Volumes?.[0]?.ID),
    [db.volume(1).ID],
  );
  await cluster.run(replicatedJob());
  assert.deepEqual(db.served(), [undefined, 'rows', 'rows']);
  await db.pass(15);
  assert.deepEqual(db.served(), all('rows'));
});

test('members that scaling has left behind do not stand in for a lost one', async (t) => {
  const db = await replicatedScene(t);
  const job = replicatedJob();
  await db.cluster.run({
    ...job,
    TaskGroups: (job.TaskGroups ?? []).map((group) => ({ ...group, Count: 1 })),
  });
  await db.write('later rows');
  await db.scene.backUp();
  await db.remove(0);
  await db.cluster.run(job);
  await db.pass(30);
  assert.deepEqual(db.cluster.live('db'), []);
  assert.match(await advice(db.scene), /serai volume restore/);
});

test('members that are deleted during a restore are created again, and keep the backups', async (t) => {
  const db = await replicatedScene(t);
  const { scene, cluster } = db;
  await scene.backUp();
  await cluster.call(api.Job_Deregister, { JobID: 'db' });
  assert.equal(await scene.errorsOf(db.startRestore(0)), '');
  for (const index of [0, 1, 2]) {
    await db.remove(index);
    await cluster.call(api.HostVolume_Delete, { VolumeID: db.volume(index).ID, Force: true });
    db.machines.push(await addMachine(t, scene));
  }
  await cluster.run(replicatedJob());
  await db.pass(10);
  assert.deepEqual(db.served(), all(''));
  assert.equal(await scene.errorsOf(db.startRestore(1)), '');
  await db.pass(60);
  assert.deepEqual(db.served(), all('rows'));
});

test('only a forced drain stops one of the last healthy members', async (t) => {
  const db = await replicatedScene(t);
  const { cluster } = db;
  const drain = (index: number, Deadline: number) =>
    cluster.call(api.Node_UpdateDrain, {
      NodeID: db.machine(index).node.id,
      DrainStrategy: api.make(api.DrainStrategy, { Deadline }),
    });
  db.failing.add(2);
  await db.pass(5);
  await assert.rejects(db.startRestore(1, 'empty'), /one of the last healthy members/);
  await drain(1, 5 * api.second);
  await drain(0, 5 * api.second);
  await db.pass(30);
  assert.deepEqual(db.served(), all('rows'));
  db.failing.clear();
  await db.pass(30);
  assert.deepEqual(db.served(), ['rows', undefined, 'rows']);
  await drain(0, -1);
  await db.pass(5);
  assert.deepEqual(db.served(), [undefined, undefined, 'rows']);
});

test('an update keeps a healthy majority whatever its max_parallel, and takes the primary last', async (t) => {
  const db = await replicatedScene(t);
  const replaced = () =>
    db.cluster
      .allocs('db')
      .slice(3)
      .map(({ Name }) => Name.at(-2))
      .join();
  db.failing.add(2);
  await db.pass(5);
  await db.cluster.run(replicatedJob({ version: '2' }));
  await db.pass(130);
  assert.equal(replaced(), '2');
  assert.deepEqual(await db.scene.attention(), ['medium replica-behind default/data[2]']);
  db.failing.clear();
  await db.pass(5);
  assert.equal(replaced(), '2,1');
  await db.pass(30);
  assert.equal(replaced(), '2,1,0');
});

test('a replicated volume is rejected where the setting could have no effect', async (t) => {
  const { cluster } = await replicatedScene(t);
  const job = replicatedJob();
  const group = must(job.TaskGroups?.[0], 'group');
  const data = must(group.Volumes?.['data'], 'volume');
  const run = (change: Partial<api.TaskGroup>) =>
    cluster.run({ ...job, TaskGroups: [{ ...group, ...change }] });
  await assert.rejects(run({ Services: null }), /needs a service whose check passes/);
  await assert.rejects(
    run({ Volumes: { data: { ...data, PerAlloc: false } } }),
    /needs create = true and per_alloc/,
  );
  await assert.rejects(
    run({ Volumes: { data, log: { ...data, Source: 'log' } } }),
    /no other created volume/,
  );
  await assert.rejects(
    run({ Update: { ...must(group.Update, 'update'), HealthCheck: 'task_states' } }),
    /needs rolling updates/,
  );
});

test('an update repairs a member while another is missing, and a restore works after it has failed', async (t) => {
  const db = await replicatedScene(t);
  const { scene, cluster } = db;
  await scene.backUp();
  await db.remove(2);
  db.failing.add(1);
  await db.write('later rows');
  await cluster.run(replicatedJob({ version: '2' }));
  await db.pass(10);
  assert.deepEqual(
    [0, 1].map((index) => db.instance(index)?.Job?.Version),
    [0, 1],
  );
  await cluster.call(api.Deployment_Fail, {
    DeploymentID: cluster.state.latestDeployment('default', 'db')?.ID ?? '',
  });
  await assert.rejects(db.startRestore(0), /which no healthy member runs.*job revert/);
  db.failing.clear();
  await db.pass(5);
  assert.equal(await scene.errorsOf(db.startRestore(0)), '');
  await db.pass(60);
  assert.deepEqual(db.served(), ['rows', 'rows', undefined]);
});

test('the backup of a stopped job skips a member that had fallen behind', async (t) => {
  const db = await replicatedScene(t);
  await db.scene.backUp();
  db.failing.add(0).add(1);
  await db.pass(10);
  await db.cluster.call(api.Job_Deregister, { JobID: 'db' });
  await db.pass(10);
  await db.scene.backUp();
  assert.equal(db.machine(2).orders.at(-1)?.Action, 'backup');
});

test('a rolling restart begins with a failing member, and an automatic one spares the last healthy ones', async (t) => {
  const db = await replicatedScene(t);
  db.failing.add(2);
  await db.pass(5);
  const first = (indexes: readonly number[], Automatic: boolean) => {
    const Restart = api.make(api.AllocRestart, { ID: 'r', Status: 'queued', BatchSize: 1, Automatic });
    const allocs = db.cluster
      .live('db')
      .map((alloc) =>
        indexes.includes(allocIndex(alloc.Name))
          ? { ...alloc, DesiredTransition: restartTransition(Restart) }
          : alloc,
      );
    const { state } = db.cluster;
    const view = {
      job: state.job.bind(state),
      reportedChecks: state.reportedChecks.bind(state),
      allocsIncludingPurged: () => allocs,
      evalsByJob: () => [],
      latestDeployment: () => undefined,
    };
    const { transitions } = planRestarts(view, { Namespace: 'default', ID: 'db' }, { nowMs: 0, index: 1 });
    return allocs.filter(({ ID }) => transitions.has(ID)).map(({ Name }) => allocIndex(Name));
  };
  assert.deepEqual([first([0, 1, 2], true), first([0, 1], true), first([0, 1], false)], [[2], [], [1]]);
});
