// SPDX-License-Identifier: MPL-2.0
// Each volume and the state are backed up on their own schedule, whatever happens to the others.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  Backup_Dismiss,
  Backup_Verify,
  KeptCopy,
  make,
  Node_Register,
  System_GarbageCollect,
  second,
  type TaskBackup,
} from '@serai/api';
import { backupError } from '#backup';
import { openOperations, updateBackupSource } from '#state';
import { stateSourceRow } from '../../../src/server/volumes/sources.ts';
import { database, Scene } from './scene.ts';

const minute = 60 * second;
const minuteMs = 60_000;
const hourMs = 3_600_000;

async function backedUp(t: TestContext, policy: Partial<TaskBackup> = {}) {
  const scene = await Scene.start(t);
  const id = await scene.addVolume();
  await scene.cluster.run(database({ Mode: 'freeze', ...policy }));
  await scene.setUp();
  await scene.backUp();
  const backups = async (of = id) => ((await scene.source(of)).Backups ?? []).map(({ ID }) => ID);
  return { scene, id, backups, cluster: scene.cluster, machine: scene.machines[0] };
}

test('hung backups are reported, delay no other, and are preempted by a restore', async (t) => {
  const { scene, id, backups, machine } = await backedUp(t);
  await scene.addVolume('queue');
  const other = await scene.addVolume('other');
  machine.hangs = ({ Action, Volumes }) =>
    Action === 'backup' && Volumes?.[0]?.ID !== other ? {} : undefined;
  await scene.setUp({ Interval: minute });
  await scene.pass(5 * minuteMs + 50_000);
  assert.equal((await backups(other)).length, 5);
  assert.ok((await backups('state')).length >= 6);
  assert.deepEqual(await scene.attention(), ['medium backup-late data', 'medium backup-late queue']);
  assert.ok((await scene.source(id)).Overdue);
  await scene.restore(id);
});

// oldBackupTimeoutMs
test("a volume's interval outlives its job, and a backup of the state follows each of its backups", async (t) => {
  const { scene, cluster, backups } = await backedUp(t, { Interval: minute });
  await scene.pass(10_000);
  await cluster.stopJob('db', { purge: true });
  await scene.pass(10_000);
  await cluster.call(System_GarbageCollect, {});
  assert.equal(cluster.state.count('allocs'), 0);
  await scene.pass(3 * minuteMs + 10_000);
  assert.deepEqual(
    [(await backups()).map(Number), (await backups('state')).map(Number)],
    [
      [7, 5, 3, 1],
      [8, 2],
    ],
  );
});

test('a volume whose pause is too long is left alone for longer each time, until its policy changes', async (t) => {
  const { scene, cluster, machine } = await backedUp(t);
  machine.before = async ({ Action, Mode }) => {
    if (Action === 'backup' && Mode === 'freeze') throw backupError('pause-too-long', 'set a recipe');
  };
  const attempts: number[] = [];
  for (const hours of [1, 5, 1, 11, 1]) {
    cluster.clock.set(hours * hourMs);
    await scene.pass(90_000);
    attempts.push(scene.orders('backup').length - 1);
  }
  assert.deepEqual(
    [attempts, await scene.attention()],
    [[1, 1, 2, 2, 3], ['high backup-pause-too-long data']],
  );
  await cluster.run(database({ Mode: 'live' }));
  cluster.clock.set(hourMs);
  await scene.pass(90_000);
  assert.deepEqual(await scene.attention(), []);
});

test('a sharp shrink is reported, and the backup from before it stays until it is dismissed', async (t) => {
  const { scene, cluster, id, backups, machine } = await backedUp(t);
  await scene.setUp({ KeepLast: 1, KeepDaily: 0, KeepWeekly: 0 });
  for (const bytes of [5e6, 3e6, 17, 17]) {
    machine.disk.set(id, 'x'.repeat(bytes));
    await scene.backUp();
  }
  const sizes = (await scene.source(id)).Backups?.map(({ Bytes }) => Bytes);
  assert.deepEqual([sizes, await scene.attention()], [[17, 3e6], ['medium backup-shrank data']]);
  await cluster.call(Backup_Dismiss, { VolumeID: id });
  await scene.backUp();
  assert.deepEqual([(await backups()).length, await scene.attention()], [1, []]);
});

test('each day reads another part of the data back, and damage is reported', async (t) => {
  const { scene, cluster } = await backedUp(t);
  const check = t.mock.method(scene.restic, 'check');
  for (const isDamaged of [false, true]) {
    if (isDamaged) check.mock.mockImplementation(() => Promise.reject(new Error('a pack is damaged')));
    cluster.clock.set(24 * hourMs + minuteMs);
    await scene.pass(90_000);
  }
  const parts = check.mock.calls.map((call) => call.arguments[1].readData);
  assert.match(parts.join(), /^(\d+)\/30,\1\/30,(?!\1\/)(\d+)\/30,\2\/30$/);
  assert.deepEqual(await scene.attention(), [
    'high backup-unverified cluster state',
    'high backup-unverified data',
  ]);
});

test('a daily check clears the failure of an earlier one, but not that of a full verification', async (t) => {
  const { scene, cluster, id } = await backedUp(t);
  const check = t.mock.method(scene.restic, 'check', () => Promise.reject<void>(new Error('damaged')));
  await scene.errorsOf(cluster.call(Backup_Verify, { Selection: { VolumeIDs: [id] } }));
  const nextDay = async (): Promise<readonly string[]> => {
    cluster.clock.set(24 * hourMs + minuteMs);
    await scene.pass(90_000);
    return await scene.attention();
  };

  assert.equal((await nextDay()).length, 2);
  check.mock.restore();
  assert.deepEqual(await nextDay(), ['high backup-unverified data']);
});

test('a daily check clears an outage during a verification, and verifies after a failure on 0.5.0', async (t) => {
  const { scene, cluster, id } = await backedUp(t);
  const check = t.mock.method(scene.restic, 'check');
  check.mock.mockImplementationOnce(() => Promise.reject(backupError('target-unreachable', 'no route')));
  await scene.errorsOf(cluster.call(Backup_Verify, { Selection: { VolumeIDs: [id] } }));
  await cluster.server.context.writes.write('test', (tx) => {
    tx.delete('schema', 'version');
    updateBackupSource(tx, stateSourceRow(tx), () => ({ RepositoryError: 'restic failed' }));
  });
  await scene.restart(t);
  assert.equal((await scene.attention()).length, 2);

  cluster.clock.set(24 * hourMs + minuteMs);
  await scene.pass(90_000);
  assert.deepEqual(await scene.attention(), []);
  assert.equal(check.mock.calls.filter((call) => call.arguments[1].readData === true).length, 2);
});

// maxBackupsAtOnce, maxRunningBackups
test('more volumes than there may be open operations are all backed up, a few at a time', async (t) => {
  const scene = await Scene.start(t);
  const { machines, cluster } = scene;
  for (let at = 0; at < 120; at++) await scene.addVolume(`v${at}`, machines[at % 3]);
  for (const machine of machines) machine.hangs = () => ({});
  await scene.setUp();
  const started = scene.startBackup();
  await scene.pass(5_000);
  assert.equal(scene.orders('backup').length, 4);
  await scene.pass(4 * minuteMs);
  assert.equal(openOperations(cluster.state).length, 1 + 3 * 8);
  for (const machine of machines) machine.hangs = () => undefined;
  await scene.pass(20_000);
  assert.deepEqual([await scene.errorsOf(started), scene.orders('backup').length], ['', 120]);
});

// maxPartErrors, maxCopyCleanups
test('the errors of a backup and the cleanups that run at once have limits', async (t) => {
  const { scene, cluster, machine } = await backedUp(t);
  for (let at = 0; at < 22; at++) await scene.addVolume(`v${at}`);
  machine.before = () => Promise.reject(new Error('unreadable'));
  assert.equal((await scene.errorsOf(scene.startBackup())).split('\n').slice(20).join(), 'and 3 more');
  machine.hangs = () => ({});
  const Copies = [make(KeptCopy, { ID: 'old', NodeID: machine.node.id })];
  await cluster.server.context.writes.write('test', (tx) => {
    for (const row of [...tx.list('backupSources')])
      if (row.Kind === 'host') updateBackupSource(tx, row, () => ({ Copies }));
  });
  await scene.pass(10_000);
  assert.equal(scene.orders('discard').length, 8);
});

test('a volume that may shrink does so unreported', async (t) => {
  const { scene, cluster, id, machine } = await backedUp(t);
  await cluster.run(database({ MayShrink: true }));
  await scene.pass(30_000);
  for (const bytes of [5e6, 17]) {
    machine.disk.set(id, 'x'.repeat(bytes));
    await scene.backUp();
  }
  assert.deepEqual(await scene.attention(), []);
});

// maxKeptShrinks
test('later shrinks keep their backups too, up to a limit', async (t) => {
  const { scene, id, machine } = await backedUp(t);
  await scene.setUp({ KeepLast: 1, KeepDaily: 0, KeepWeekly: 0 });
  for (const bytes of [2e6, 3e6, 4e6, 5e6, 6e6].flatMap((full) => [full, 17])) {
    machine.disk.set(id, 'x'.repeat(bytes));
    await scene.backUp();
  }
  assert.deepEqual(
    (await scene.source(id)).Backups?.map(({ Bytes }) => Bytes),
    [17, 6e6, 4e6, 3e6, 2e6],
  );
});

test('samples skip no part, even if days are skipped and backups outlast their interval', async (t) => {
  const { scene, cluster, machine } = await backedUp(t, { Interval: minute });
  const check = t.mock.method(scene.restic, 'check');
  machine.before = () => cluster.clock.sleep(70_000);
  for (const hours of [48, 48]) {
    cluster.clock.set(hours * hourMs);
    await scene.pass(4 * minuteMs);
  }
  assert.deepEqual(
    check.mock.calls.map((call) => call.arguments[1].readData),
    ['1/30', '1/30', '2/30', '2/30'],
  );
});

test('a volume that its node no longer has is reported as lost', async (t) => {
  const { scene, cluster, machine } = await backedUp(t);
  await cluster.run(database());
  // A restarted agent offers a volume only once its plugin has responded.
  for (let restart = 0; restart < 2; restart++) {
    await machine.register();
    await scene.pass(90_000);
    await cluster.call(Node_Register, { Node: { ...machine.node.node, HostVolumes: {} } });
    await machine.node.wake();
    await scene.pass(30_000);
    assert.deepEqual(await scene.attention(), []);
  }
  await scene.pass(60_000);
  assert.deepEqual(await scene.attention(), ['high volume-lost data']);
});
