// SPDX-License-Identifier: MPL-2.0
// What is said about backups and restores is true, and its advice is safe to follow.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import * as api from '@serai/api';
import { backupError } from '#backup';
import { must } from '#base';
import { cancelOperation, openOperations, updateBackupSettings, volumeLock } from '#state';
import { stampNow } from '../../../src/server/core/stamp.ts';
import { startClusterRestore } from '../../../src/server/moves/cluster-restore.ts';
import { addCopy } from '../../../src/server/moves/transfer.ts';
import { alertKey } from '../../../src/server/notify/alert-sources.ts';
import { backupIssues } from '../../../src/server/overview/attention/backups.ts';
import { database, Scene, target } from './scene.ts';

async function dumped(t: TestContext) {
  const scene = await Scene.start(t);
  const { cluster } = scene;
  const VolumeID = await scene.addVolume();
  await cluster.run(database({ Mode: 'dump', DumpCommand: ['dump'], RestoreCommand: ['load'] }));
  await scene.setUp();
  await scene.backUp();
  const advice = async () => JSON.stringify(await cluster.call(api.Overview_Attention, { Namespace: '*' }));
  const read = async (ID: string) =>
    must((await cluster.call(api.Backup_GetOperation, { ID })).Operation, ID);
  return { scene, cluster, VolumeID, advice, read, machine: scene.machines[0] };
}

test('the load of a dump counts as a pause, and is reported only if it is slow', async (t) => {
  const { scene, cluster, VolumeID, advice, read, machine } = await dumped(t);
  machine.after = async ({ Action }) => {
    if (Action === 'load') await cluster.clock.sleep(60_000);
  };
  const started = cluster.call(api.Backup_RestoreVolume, { Restore: { VolumeID, Backup: '', Node: '' } });
  const { ID } = (await started).Operation;
  await scene.pass(40_000);
  assert.deepEqual([(await scene.source(VolumeID)).AwaitsDump, await scene.attention()], [true, []]);
  cluster.clock.set(16 * 60_000);
  await scene.pass(5_000);
  assert.match(await advice(), /still loading the dump/);
  assert.doesNotMatch(await advice(), /volume restore/);
  assert.equal(await scene.errorsOf(started), '');
  assert.ok((await read(ID)).Pause >= 60 * api.second);
});

test('the report of a hung dump names its operation, which is preempted by a move', async (t) => {
  const { scene, cluster, VolumeID, advice, machine } = await dumped(t);
  machine.hangs = ({ Action }) => (Action === 'backup' ? {} : undefined);
  await scene.setUp({ Interval: 60 * api.second });
  await scene.pass(200_000);
  const { ID } = must(openOperations(cluster.state, volumeLock(VolumeID))[0], 'backup');
  assert.match(
    await advice(),
    new RegExp(`dump_command.*operation cancel -namespace=\\w+ ${ID.slice(0, 8)}`),
  );
  const move = cluster.call(api.Backup_MoveVolume, { Move: { VolumeID, Node: '' } });
  await move;
  assert.ok(cluster.state.get('operations', ID)?.IsCanceled);
  assert.equal(await scene.errorsOf(move), '');
});

test('a canceled backup says so, and is no failure of its volume', async (t) => {
  const { scene, cluster, VolumeID, read, machine } = await dumped(t);
  machine.hangs = () => ({});
  const { ID } = (await scene.startBackup(VolumeID)).Operation;
  await scene.pass(5_000);
  await cluster.server.context.writes.write('test', (tx) => cancelOperation(tx, ID, 'ann canceled it'));
  await scene.pass(5_000);
  const { Canceled, Errors } = await read(ID);
  assert.deepEqual([Canceled, Errors, await scene.attention()], [true, ['ann canceled it'], []]);
});

test('a dismissal takes one item, and leaves the time of a copy', async (t) => {
  const { scene, cluster, VolumeID, advice, machine } = await dumped(t);
  for (const bytes of [3e6, 17]) {
    machine.disk.set(VolumeID, 'x'.repeat(bytes));
    await scene.backUp();
  }
  const copy = {
    ID: 'c',
    NodeID: machine.node.id,
    Time: '2001-01-01T00:00:00Z',
    Pending: false,
    Diverged: true,
  };
  await cluster.server.context.writes.write('test', (tx) => addCopy(tx, VolumeID, copy));
  const dismiss = (Item = '') => cluster.call(api.Backup_Dismiss, { VolumeID, Item });
  for (const item of ['', 'other']) await assert.rejects(dismiss(item), /nothing was dismissed/);
  await dismiss(/intended.*?-item=(\w+)/.exec(await advice())?.[1]);
  assert.deepEqual(await scene.attention(), ['high volume-diverged data']);
  await dismiss();
  await scene.pass(90_000);
  assert.deepEqual(
    [(await scene.source(VolumeID)).Copies?.[0]?.Time, await scene.attention()],
    [copy.Time, []],
  );
});

test('a node target that serves a copy of the target is rejected', async (t) => {
  const { scene } = await dumped(t);
  const copied = new Set(scene.restic.repositories.keys());
  const list = scene.restic.snapshots.bind(scene.restic);
  scene.restic.snapshots = (of, signal) =>
    list(of.target.RESTUsername && !copied.has(of.path) ? { ...of, path: 'missing' } : of, signal);
  const NodeTarget = {
    ...target,
    URL: 'rest:https://rest.example.com',
    RESTUsername: 'u',
    RESTPassword: 'p',
  };
  await assert.rejects(scene.setUp({ NodeTarget }), /does not serve the backups/);
});

test('the leader removes the snapshots that a node discards, but no recorded backup', async (t) => {
  const { scene, VolumeID, machine } = await dumped(t);
  const { Repository, Password } = must(scene.orders('backup')[0]?.Volumes?.[0], 'volume');
  scene.restic.add(Repository, Password, { tags: [], contents: 'partial' });
  const stored = scene.restic.open(Repository, Password);
  const frames = stored.snapshots.map(({ id }) => ({
    Signal: 'discarded',
    Results: [api.make(api.BackupOrderResult, { VolumeID, Backup: id })],
  }));
  machine.hangs = () => frames.shift();
  const started = scene.startBackup(VolumeID);
  await started;
  await scene.pass(50_000);
  assert.equal(await scene.errorsOf(started), '');
  assert.deepEqual(
    stored.snapshots.map(({ contents }) => contents),
    ['rows', 'rows'],
  );
});

test('canceling the only child of a requested backup cancels the request', async (t) => {
  const { scene, cluster, VolumeID, read, machine } = await dumped(t);
  machine.hangs = () => ({});
  const { ID } = (await scene.startBackup(VolumeID)).Operation;
  await scene.pass(5_000);
  const part = must(openOperations(cluster.state, volumeLock(VolumeID))[0], 'part');
  await cluster.server.context.writes.write('test', (tx) => cancelOperation(tx, part.ID, 'ann canceled it'));
  await scene.pass(5_000);
  assert.partialDeepStrictEqual(await read(ID), { Canceled: true, Errors: ['ann canceled it'] });
});

test('a failing backup stays the same alert when its pause gets too long', async (t) => {
  const { scene, cluster, machine } = await dumped(t);
  const keys: string[] = [];
  for (const error of [new Error('unreadable'), backupError('pause-too-long', 'set a recipe')]) {
    machine.before = () => Promise.reject(error);
    await scene.errorsOf(scene.startBackup());
    keys.push(
      ...backupIssues(cluster.state)
        .filter(({ name }) => name === 'data')
        .map(alertKey),
    );
  }
  assert.deepEqual([new Set(keys).size, await scene.attention()], [1, ['high backup-pause-too-long data']]);
});

test('a restored cluster is not overdue while it waits, and then takes over at once, unless it is a trial', async (t) => {
  const { scene, cluster } = await dumped(t);
  const { context } = cluster.server;
  const QuietUntilMs = cluster.clock.nowMs() + 600_000;
  await context.writes.write('test', (tx) =>
    updateBackupSettings(tx, { Interval: 60 * api.second, QuietUntilMs }),
  );
  await scene.pass(200_000);
  assert.deepEqual(await scene.attention(), []);
  for (const [Epoch, count] of [
    [0, 1],
    [2, 2],
  ] as const) {
    await context.writes.write('test', (tx) => {
      updateBackupSettings(tx, { Epoch });
      startClusterRestore(tx, api.make(api.ClusterRestore, {}), stampNow(context));
    });
    await scene.pass(5_000);
    assert.equal(scene.restic.repositories.get('state')?.snapshots.length, count);
  }
  assert.equal(scene.orders('backup').length, 1);
  await scene.pass(70_000);
  assert.equal(scene.orders('backup').length, 2);
});
