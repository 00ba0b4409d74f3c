// SPDX-License-Identifier: MPL-2.0
// The leader's side of backups: the target, the schedule, the retention, and what is reported.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Backup_List, Backup_Verify, csiCalls, hour, second } from '@serai/api';
import { lineageOf, lineageTags, newRecoveryKey } from '#backup';
import { must, seededRandom } from '#base';
import { updateBackupSettings } from '#state';
import { until } from '#testing';
import { resticError } from '../../../src/backup/restic-errors.ts';
import { callCsiController } from '../../../src/server/volumes/csi/controllers.ts';
import { database, recoveryKey, Scene, target } from './scene.ts';

const hourMs = hour / 1e6;
const never = (): Promise<void> => new Promise(() => {});

test('a backup covers the volumes and then the state, and a node gets only the key of its volume', async (t) => {
  const scene = await Scene.start(t);
  const { cluster, restic, machines } = scene;
  const id = await scene.addVolume();
  await cluster.run(database({ Mode: 'stop', MaxPause: 5 * second }));
  await assert.rejects(scene.startBackup(), /has no backup target/);
  await scene.setUp();
  await scene.backUp();
  const volume = await scene.source(id);
  const state = await scene.source('state');
  assert.deepEqual([volume.Backups?.[0]?.ID, state.Backups?.[0]?.ID], ['00000001', '00000002']);
  assert.equal(restic.repositories.get(volume.Repository)?.snapshots[0]?.contents, 'rows');
  const [order] = machines[0].orders;
  assert.deepEqual([order?.Mode, order?.MaxPause], ['stop', 5 * second]);
  assert.ok(!JSON.stringify(order).includes(recoveryKey));
  const shown = JSON.stringify([
    await cluster.call(Backup_List, {}),
    [...cluster.state.list('backupSettings')],
  ]);
  assert.doesNotMatch(shown, /hunter2|serai-recovery/);
});

test('backups are made on schedule, and expired ones are removed from the target', async (t) => {
  const scene = await Scene.start(t);
  const { cluster, restic } = scene;
  const id = await scene.addVolume();
  await scene.setUp();
  await scene.setUp({ Interval: 60 * second, KeepLast: 2, KeepDaily: 0, KeepWeekly: 0 });
  await cluster.advance(55_000);
  assert.equal(cluster.state.count('operations'), 0);
  await scene.pass(20_000);
  const { Operations } = (await cluster.call(Backup_List, {})).Overview;
  assert.deepEqual(
    Operations?.map(({ Subject, Scheduled, Status }) => [Subject, Scheduled, Status]),
    [
      ['the cluster state', true, 'succeeded'],
      ['volume data', true, 'succeeded'],
    ],
  );
  await scene.backUp();
  await scene.backUp();
  const { Backups, Repository } = await scene.source(id);
  assert.deepEqual(
    Backups?.map(({ ID }) => ID),
    ['00000005', '00000003'],
  );
  assert.deepEqual(
    restic.repositories.get(Repository)?.snapshots.map((each) => each.id),
    ['00000003', '00000005'],
  );
});

test("a volume's expired backups stay for as long as the last backup of the state needs them", async (t) => {
  const scene = await Scene.start(t);
  const { cluster, restic } = scene;
  const id = await scene.addVolume();
  await scene.setUp();
  await scene.setUp({ KeepLast: 1, KeepDaily: 0, KeepWeekly: 0 });
  await scene.backUp();
  const { Repository } = await scene.source(id);
  const stored = () => restic.repositories.get(Repository)?.snapshots.map((each) => each.id);
  const failing = t.mock.method(restic, 'backup', () => Promise.reject(new Error('no room')));
  await cluster.advance(1_000);
  assert.match(await scene.errorsOf(scene.startBackup()), /the cluster state: no room/);
  assert.deepEqual(stored(), ['00000001', '00000003']);
  failing.mock.restore();
  await scene.backUp();
  assert.deepEqual(stored(), ['00000004']);
});

test('attention reports volumes without a target, a failed backup, and a last success that is too old', async (t) => {
  const scene = await Scene.start(t);
  const { cluster, machines } = scene;
  assert.deepEqual(await scene.attention(), []);
  const id = await scene.addVolume();
  assert.deepEqual(await scene.attention(), ['low backup-missing backups']);
  cluster.clock.set(25 * hourMs);
  assert.deepEqual(await scene.attention(), ['medium backup-missing backups']);
  await scene.setUp();
  await scene.backUp();
  assert.deepEqual(await scene.attention(), []);

  machines[0].before = () => Promise.reject(new Error('some files could not be read'));
  assert.match(
    await scene.errorsOf(scene.startBackup()),
    /^volume data: node node-0: some files could not be read$/,
  );
  const counts = [(await scene.source(id)).Backups?.length, (await scene.source('state')).Backups?.length];
  assert.deepEqual(counts, [1, 2], 'the state was backed up anyway');
  assert.deepEqual(await scene.attention(), ['medium backup-late data']);
  cluster.clock.set(4 * hourMs);
  assert.deepEqual(await scene.attention(), ['high backup-late cluster state', 'high backup-late data']);
  machines[0].before = async () => {};
  await scene.backUp();
  assert.deepEqual(await scene.attention(), []);
});

test('a volume whose job turns backups off is neither backed up nor reported', async (t) => {
  const scene = await Scene.start(t);
  const id = await scene.addVolume();
  await scene.cluster.run(database({ Mode: 'off' }));
  assert.deepEqual(await scene.attention(), []);
  await scene.setUp();
  await scene.backUp();
  assert.deepEqual(scene.machines[0].orders, []);
  await assert.rejects(scene.startBackup(id), /has the backup mode "off"/);
});

test('an unreachable target is not stored, and later fails a backup before any task is paused', async (t) => {
  const scene = await Scene.start(t);
  await scene.addVolume();
  scene.restic.isReachable = false;
  await assert.rejects(scene.setUp(), { status: 400, message: /unreachable/ });
  assert.equal(scene.cluster.state.count('backupSettings'), 0);
  scene.restic.isReachable = true;
  await scene.setUp();
  scene.restic.isReachable = false;
  assert.match(await scene.errorsOf(scene.startBackup()), /unreachable/);
  assert.deepEqual(scene.machines[0].orders, []);
});

test('a cluster stops writing to a target that a restored cluster has taken over, until it takes it back', async (t) => {
  const scene = await Scene.start(t);
  const { restic } = scene;
  await scene.setUp();
  await scene.backUp();
  const { ID } = lineageOf(must(restic.repositories.get('state')?.snapshots[0], 'snapshot'));
  restic.add('state', recoveryKey, { tags: lineageTags({ ID, Epoch: 2, Writer: 'other' }), contents: '' });
  assert.match(await scene.errorsOf(scene.startBackup()), /another cluster has taken over/);
  await assert.rejects(scene.setUp({ Target: target }), /add -take-over/);
  await scene.setUp({ Target: target, TakeOver: true });
  await scene.backUp();

  const RecoveryKey = newRecoveryKey(seededRandom(2)).reveal();
  await assert.rejects(
    scene.setUp({ Target: target, RecoveryKey }),
    /backups of another cluster or recovery key/,
  );
  const tags = lineageTags({ ID: 'another', Epoch: 1, Writer: 'other' });
  restic.add('state', recoveryKey, { tags, contents: '' });
  await assert.rejects(scene.setUp({ Target: target }), /backups of another cluster/);
});

test('a trial restore makes no backups, says so, and takes the target only with the flag', async (t) => {
  const scene = await Scene.start(t);
  await scene.setUp();
  await scene.backUp();
  await scene.cluster.server.context.writes.write('test', (tx) =>
    updateBackupSettings(tx, { Epoch: 0, Writer: 'trial', IsMuted: true }),
  );
  await assert.rejects(scene.setUp({ Target: target }), /is a trial restore/);
  await scene.setUp({ KeepLast: 3 });
  await assert.rejects(scene.startBackup(), /is a trial restore/);
  const call = { pluginId: 'ebs', args: {}, signal: t.signal };
  await assert.rejects(
    callCsiController(scene.cluster.server.context, csiCalls.detach, call),
    /calls no CSI controller/,
  );
  assert.deepEqual(await scene.attention(), ['low backup-trial backups']);
  await scene.setUp({ Target: target, TakeOver: true });
  await scene.backUp();
  const epochs = scene.restic.repositories.get('state')?.snapshots.map((each) => lineageOf(each).Epoch);
  assert.deepEqual([epochs, await scene.attention()], [[1, 2], []]);
});

test('after a change of the target, only what the new one holds is on record', async (t) => {
  const scene = await Scene.start(t);
  const { repositories } = scene.restic;
  const id = await scene.addVolume();
  const counts = async () => [
    (await scene.source(id)).Backups?.length,
    (await scene.source('state')).Backups?.length,
  ];
  const changeTo = async (path: string, contents: typeof repositories): Promise<void> => {
    repositories.clear();
    for (const [name, repository] of contents) repositories.set(name, repository);
    await scene.setUp({ Target: { ...target, URL: `${target.URL}${path}` } });
  };
  await scene.setUp();
  await scene.backUp();
  const first = new Map(repositories);
  await changeTo('/copy', first);
  assert.deepEqual(await counts(), [1, 1]);
  await changeTo('/empty', new Map());
  await scene.backUp();
  await changeTo('', first);
  assert.deepEqual((await counts()).map(Boolean), [false, false]);
  await scene.backUp();
  await scene.restore(id);
  assert.deepEqual(await counts(), [1, 1]);
});

test('once there is a target, a static volume is reported until its job says whether to back it up', async (t) => {
  const scene = await Scene.start(t);
  const { cluster } = scene;
  await cluster.addNode({ HostVolumes: { data: { ID: '', Name: 'data', Path: '/srv', ReadOnly: false } } });
  await cluster.run(database());
  await cluster.advance(10_000);
  assert.deepEqual(await scene.attention(), []);
  await scene.setUp();
  await scene.backUp();
  assert.deepEqual(await scene.attention(), ['medium backup-undecided data']);
  await cluster.run(database({ Mode: 'off' }));
  await cluster.advance(10_000);
  assert.deepEqual(await scene.attention(), []);
});

test('a verification notices a backup that the target has lost', async (t) => {
  const scene = await Scene.start(t);
  const id = await scene.addVolume();
  await scene.setUp();
  await scene.backUp();
  const verify = () => scene.errorsOf(scene.cluster.call(Backup_Verify, { Selection: { VolumeIDs: [] } }));
  assert.equal(await verify(), '');
  must(scene.restic.repositories.get((await scene.source(id)).Repository), 'repository').snapshots = [];
  assert.match(await verify(), /^volume data: the target no longer has backup 00000001$/);
  assert.deepEqual(await scene.attention(), ['high backup-unverified data']);
});

test('a backup fails while its repository is damaged, and succeeds after a repair that loses a backup', async (t) => {
  const scene = await Scene.start(t);
  const id = await scene.addVolume();
  await scene.setUp();
  await scene.backUp();
  const damage = resticError({ exitCode: 1, errors: ['Fatal: repository contains errors'] }, '/own');
  const check = t.mock.method(scene.restic, 'check', () => Promise.reject<void>(damage));
  await scene.errorsOf(scene.cluster.call(Backup_Verify, { Selection: { VolumeIDs: [id] } }));

  assert.match(await scene.errorsOf(scene.startBackup(id)), /may not restore.*Repair a damaged repository/);
  assert.equal((await scene.source(id)).Backups?.length, 2);

  check.mock.restore();
  must(scene.restic.repositories.get((await scene.source(id)).Repository), 'repository').snapshots = [];
  assert.equal(await scene.errorsOf(scene.startBackup(id)), '');
  assert.deepEqual([(await scene.source(id)).Backups?.length, await scene.attention()], [1, []]);
});

test('a verification fails once if a repair has lost backups', async (t) => {
  const scene = await Scene.start(t);
  const id = await scene.addVolume();
  await scene.setUp();
  await scene.backUp();
  await scene.backUp();
  const verify = () => scene.errorsOf(scene.cluster.call(Backup_Verify, { Selection: { VolumeIDs: [id] } }));
  const damage = resticError({ exitCode: 1, errors: ['Fatal: repository contains errors'] }, '/own');
  const check = t.mock.method(scene.restic, 'check', () => Promise.reject<void>(damage));
  await verify();

  check.mock.restore();
  must(scene.restic.repositories.get((await scene.source(id)).Repository), 'repository').snapshots.shift();
  assert.match(await verify(), /backups were missing/);
  assert.equal(await verify(), '');
});

// maxKeptBackups
test('the schedule and the number of kept backups have limits', async (t) => {
  const scene = await Scene.start(t);
  await scene.setUp();
  await scene.setUp({ KeepDaily: 200 });
  await assert.rejects(scene.setUp({ KeepDaily: 201 }), /between 0 and 200/);
  await assert.rejects(scene.setUp({ KeepLast: 0 }), /between 1 and 200/);
  await assert.rejects(scene.setUp({ Interval: second }), /between 1m and 744h/);
});

// nodeSilenceTimeoutMs
test('a backup fails when its node is silent for longer than the limit', async (t) => {
  const scene = await Scene.start(t);
  const id = await scene.addVolume();
  await scene.setUp();
  scene.machines[0].before = never;
  const started = scene.startBackup();
  await until(() => scene.machines[0].orders.length > 0);
  await scene.cluster.advance(135_000);
  assert.match((await scene.source(id)).Error, /it stopped responding/);
  assert.match(await scene.errorsOf(started), /it stopped responding/);
});

test('a new leader repeats an interrupted first backup, which gets attention until it succeeds', async (t) => {
  const scene = await Scene.start(t);
  const { cluster, restic } = scene;
  await scene.setUp();
  restic.isStuck = true;
  const started = scene.startBackup();
  await started;
  await cluster.advance(1_000);
  await cluster.restart();
  await cluster.advance(1_000);
  assert.deepEqual(await scene.attention(), ['medium backup-late cluster state']);
  restic.isStuck = false;
  await cluster.restart();
  assert.equal(await scene.errorsOf(started), '');
  assert.deepEqual(await scene.attention(), []);
});

test('a new leader notices a takeover of its target without waiting for a backup', async (t) => {
  const scene = await Scene.start(t);
  await scene.setUp();
  await scene.backUp();
  const { ID } = lineageOf(must(scene.restic.repositories.get('state')?.snapshots[0], 'snapshot'));
  scene.restic.add('state', recoveryKey, {
    tags: lineageTags({ ID, Epoch: 2, Writer: 'other' }),
    contents: '',
  });
  await scene.restart(t);
  await scene.pass(5_000);
  await scene.setUp({ KeepLast: 3 });
  assert.deepEqual(await scene.attention(), ['high cluster-superseded backups']);
  await scene.setUp({ Target: target, TakeOver: true });
  assert.deepEqual(await scene.attention(), []);
});

test('the errors that tenants can read do not say where the target is', async (t) => {
  const scene = await Scene.start(t);
  const id = await scene.addVolume();
  await scene.setUp();
  const stall = () => Promise.reject(new Error(`${target.URL} stalled: lookup s3.example.com`));
  scene.machines[0].before = stall;
  const ofNode = await scene.errorsOf(scene.startBackup(id));
  t.mock.method(scene.restic, 'snapshots', stall);
  for (const text of [ofNode, await scene.errorsOf(scene.startBackup(id)), (await scene.source(id)).Error])
    assert.match(text, /\(redacted\) stalled: lookup \(redacted\)$/);
});

test("with a node target, no order has the target's credentials, even after they are replaced", async (t) => {
  const scene = await Scene.start(t);
  const id = await scene.addVolume();
  await scene.setUp();
  await scene.setUp({
    NodeTarget: { ...target, URL: 'rest:https://rest.example.com', RESTUsername: 'u', RESTPassword: 'p' },
  });
  await scene.setUp({ Target: target });
  await assert.rejects(scene.setUp({ Target: { ...target, URL: `${target.URL}/new` } }), /-node-target=none/);
  await scene.backUp();
  await scene.restore(id);
  assert.doesNotMatch(JSON.stringify(scene.machines[0].orders), /hunter2|s3:/);
});
