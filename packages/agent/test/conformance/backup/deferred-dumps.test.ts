// SPDX-License-Identifier: MPL-2.0
// A dump that is restored while its job is stopped is loaded when the job next starts.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import * as api from '@serai/api';
import { must } from '#base';
import { openOperations, operationsOf, queueOperation, stateSourceId, upsertJob } from '#state';
import { database, Scene } from './scene.ts';

function job({ Count = 1, canLoad = true, Source = 'data', AccessMode = '' } = {}): api.Job {
  const plain = database(
    canLoad ? { Mode: 'dump', DumpCommand: ['dump'], RestoreCommand: ['load'] } : undefined,
  );
  const data = api.make(api.VolumeRequest, { Name: 'data', Type: 'host', Source, AccessMode, Create: true });
  return {
    ...plain,
    TaskGroups: (plain.TaskGroups ?? []).map((group) => ({ ...group, Count, Volumes: { data } })),
  };
}

async function dumped(t: TestContext) {
  const scene = await Scene.start(t);
  const { cluster } = scene;
  const run = async (wanted = job()) => {
    await cluster.run(wanted);
    await scene.pass(20_000);
  };
  const stop = async (purge = false) => {
    await cluster.stopJob('db', { purge });
    await scene.pass(10_000);
  };
  await run();
  const id = must([...cluster.state.list('hostVolumes')][0], 'volume').ID;
  const disk = () => must(scene.hosts[0], 'host').disk;
  disk().set(id, 'rows');
  await scene.setUp();
  await scene.backUp();
  const gates = () => cluster.live('db').map(({ DesiredTransition }) => DesiredTransition.AwaitsDump);
  return { scene, cluster, id, run, stop, disk, gates };
}

for (const how of ['stopped', 'scaled to zero', 'purged'])
  test(`the dump of a job that is ${how} outlasts a move, a leader and the retention`, async (t) => {
    const { scene, cluster, id, run, stop, disk, gates } = await dumped(t);
    const older = must((await scene.source(id)).Backups?.[0], 'backup').ID;
    disk().set(id, 'later rows');
    await scene.backUp();
    await (how === 'scaled to zero' ? run(job({ Count: 0 })) : stop(how === 'purged'));
    if (how === 'purged') await cluster.call(api.HostVolume_Delete, { VolumeID: id });
    await scene.restore(id);
    await scene.restore(id, older);
    assert.deepEqual(openOperations(cluster.state), []);
    const Move = { VolumeID: id, Node: '' };
    assert.equal(await scene.errorsOf(cluster.call(api.Backup_MoveVolume, { Move })), '');
    await scene.restart(t);
    await scene.setUp({ KeepLast: 1 });
    cluster.clock.set(3 * 86_400_000);
    await scene.pass(70_000);
    await scene.backUp();
    assert.deepEqual(await scene.attention(), ['low backup-not-loaded default/data']);
    await run();
    assert.deepEqual([disk().get(id), gates(), await scene.attention()], ['loaded rows', [undefined], []]);
  });

test('a job that rejects its deferred dump, and has no earlier data, is reported', async (t) => {
  const { scene, id, run, stop, disk, gates } = await dumped(t);
  disk().clear();
  await stop();
  await scene.restore(id);
  for (const machine of scene.machines) machine.rejectsDump = true;
  await run();
  assert.deepEqual(await scene.attention(), ['high backup-not-loaded default/data']);
  for (const machine of scene.machines) machine.rejectsDump = false;
  await run();
  assert.deepEqual([disk().get(id), gates()], ['', [['web']]]);
  await scene.restore(id);
  assert.equal(disk().get(id), 'loaded rows');
});

for (const [advice, contents] of [
  ['restore_command', 'loaded rows'],
  ['-backup=empty', ''],
] as const)
  test(`a job that cannot load its deferred dump starts only after ${advice}`, async (t) => {
    const { scene, cluster, id, run, stop, disk, gates } = await dumped(t);
    await stop();
    await scene.restore(id);
    await run(job({ canLoad: false }));
    assert.deepEqual(gates(), []);
    assert.ok(JSON.stringify(cluster.evals('db')).includes(advice));
    await (contents === '' ? scene.restore(id, 'empty') : run());
    await scene.pass(10_000);
    assert.deepEqual([disk().get(id), gates()], [contents, [undefined]]);
  });

test('another job that writes to the volume starts only once that no longer waits for its dump', async (t) => {
  const { scene, cluster, id, run, stop, disk } = await dumped(t);
  disk().clear();
  await stop();
  await scene.restore(id);
  const AccessMode = 'single-node-multi-writer';
  await run({ ...job({ canLoad: false, AccessMode }), ID: 'other' });
  assert.equal(cluster.live('other').length, 0);
  for (const machine of scene.machines) machine.rejectsDump = true;
  await run(job({ AccessMode }));
  await cluster.call(api.Job_Evaluate, { JobID: 'other' });
  await scene.pass(5_000);
  assert.equal(cluster.live('other').length, 0);
  assert.equal(await scene.errorsOf(scene.startBackup(id)), '');
  await scene.pass(5_000);
  assert.equal(cluster.live('other').length, 1);
});

test('a deferred dump that finds the queue of restores full does not stop scheduled backups', async (t) => {
  const { scene, cluster, id, run, stop } = await dumped(t);
  await stop();
  await scene.restore(id);
  const done = must(
    operationsOf(cluster.state, 'default').find(({ Kind }) => Kind === 'volume-restore'),
    'restore',
  );
  const queued = { ...done, Status: 'queued', Locks: ['other'], TakesVolumes: [] } as const;
  await cluster.server.context.writes.write('test', (tx) => {
    queueOperation(tx, { ...queued, ID: 'first', Kind: 'of-a-later-release' });
    for (let at = 0; at < 64; at++) queueOperation(tx, { ...queued, ID: `restore-${at}` });
  });
  await run();
  const newest = () => cluster.state.get('backupSources', stateSourceId)?.Backups[0]?.ID;
  const before = newest();
  cluster.clock.set(2 * 86_400_000);
  await scene.pass(70_000);
  assert.equal(openOperations(cluster.state, 'other').length, 65);
  assert.notEqual(newest(), before);
});

test('the advice for a volume that its job has created again brings the data back', async (t) => {
  const { scene, cluster, id, run, stop, disk } = await dumped(t);
  await stop(true);
  await cluster.call(api.HostVolume_Delete, { VolumeID: id });
  await run();
  const advice = String(await scene.restore(id).catch(String));
  const VolumeID = must(/stop that job.*volume delete \S+ \S+ (\S+)", repeat/.exec(advice)?.[1], advice);
  await stop();
  await cluster.call(api.HostVolume_Delete, { VolumeID });
  await scene.restore(id);
  await run();
  assert.equal(disk().get(id), 'loaded rows');
});

test('a backup by name does not accept a volume that waits for its job as empty', async (t) => {
  const { scene, id, run, stop, disk } = await dumped(t);
  await stop();
  await scene.restore(id);
  assert.match(await scene.errorsOf(scene.startBackup(id)), /start the job first/);
  await run();
  assert.equal(disk().get(id), 'loaded rows');
});

for (const canLoad of [true, false])
  test(`a one-off run ${canLoad ? 'with' : 'without'} a restore command leaves a dump deferred`, async (t) => {
    const { scene, cluster, id, run, stop, disk } = await dumped(t);
    await stop();
    await scene.restore(id);
    // Admission would reject it.
    const ID = 'db/run-1-a';
    await cluster.server.context.writes.write('test', (tx) =>
      upsertJob(tx, { job: { ...job({ canLoad, Source: 'default/data' }), ID, OneOff: true } }),
    );
    await cluster.call(api.Job_Evaluate, { JobID: ID });
    await scene.pass(20_000);
    assert.equal(cluster.live(ID)[0]?.ClientStatus, canLoad ? 'running' : undefined);
    assert.deepEqual(await scene.attention(), ['low backup-not-loaded default/data']);
    await cluster.stopJob(ID);
    await run();
    assert.equal(disk().get(id), 'loaded rows');
  });

test('a backup of the cluster warns of a volume that it skips', async (t) => {
  const { scene, cluster, id, stop } = await dumped(t);
  await stop();
  await scene.restore(id);
  const backup = scene.startBackup();
  assert.equal(await scene.errorsOf(backup), '');
  const row = cluster.state.get('operations', (await backup).Operation.ID);
  assert.match(JSON.stringify(row?.Log), /Skipped volume data/);
  const incomplete = [...cluster.state.list('operations')].filter(({ IsPartial }) => IsPartial);
  assert.deepEqual(incomplete.map(({ Kind }) => Kind).sort(), ['backup-run', 'volume-restore']);
});
