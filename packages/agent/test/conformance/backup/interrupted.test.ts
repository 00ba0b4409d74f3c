// SPDX-License-Identifier: MPL-2.0
// Restores and moves that lose their leader or their node between an order's effect and its response.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import * as api from '@serai/api';
import { AppError, must } from '#base';
import { openOperations } from '#state';
import { stampNow } from '../../../src/server/core/stamp.ts';
import { startClusterRestore } from '../../../src/server/moves/cluster-restore.ts';
import { holdVolumes } from '../../../src/server/volumes/holds.ts';
import { database, Scene } from './scene.ts';

/** A database whose backup is a dump of `rows`, and that has `later rows` now. */
async function prepare(t: TestContext) {
  const scene = await Scene.start(t);
  const { cluster, machines } = scene;
  const VolumeID = await scene.addVolume();
  await cluster.run(database({ Mode: 'dump', DumpCommand: ['dump'], RestoreCommand: ['load'] }));
  await scene.setUp();
  await scene.setUp({ Interval: 0 });
  await scene.backUp();
  machines[0].disk.set(VolumeID, 'later rows');
  return {
    scene,
    cluster,
    VolumeID,
    move: () => cluster.call(api.Backup_MoveVolume, { Move: { VolumeID, Node: 'node-1' } }),
    restore: () => cluster.call(api.Backup_RestoreVolume, { Restore: { VolumeID, Node: '', Backup: '' } }),
    /** Resolves once an order with this action or pass has had its effect. Its response never arrives. */
    haltAt: async (point: string) => {
      let isReached = false;
      for (const machine of machines)
        machine.after = async ({ Action, Pass }) => {
          if (isReached || ![Action, Pass].includes(point)) return;
          isReached = true;
          await new Promise(() => {});
        };
      await cluster.until(() => isReached, 60_000, 100);
    },
    served: async () => {
      await scene.pass(10_000);
      return scene.hosts.map(({ node, disk }) => `${disk.get(VolumeID)} on ${node.node.Name}`).join();
    },
  };
}

for (const [kind, points, outcome] of [
  ['move', ['ahead', 'stage', 'changes', 'commit'], 'later rows on node-1'],
  ['restore', ['stage', 'commit', 'load'], 'loaded rows on node-0'],
] as const)
  for (const point of points)
    test(`a ${kind} finishes if the leader changes in "${point}", and keeps the old data`, async (t) => {
      const { scene, haltAt, served, VolumeID, [kind]: start } = await prepare(t);
      const halted = haltAt(point);
      const started = start();
      await halted;
      await scene.restart(t);
      assert.deepEqual([await scene.errorsOf(started), await served()], ['', outcome]);
      const { Copies, Generation } = await scene.source(VolumeID);
      assert.deepEqual([scene.machines[0].disk.get(Copies?.[0]?.ID ?? ''), Generation], ['later rows', 1]);
    });

// maxUnattendedMs
for (const [kind, point, error, outcome] of [
  ['restore', 'stage', /held up for over an hour/, 'later rows on node-0'],
  ['move', 'changes', /held up for over an hour/, 'later rows on node-0'],
  ['restore', 'commit', /^$/, 'loaded rows on node-0'],
] as const)
  test(`hours after "${point}", a ${kind} ends with ${outcome}`, async (t) => {
    const { scene, cluster, haltAt, served, [kind]: start } = await prepare(t);
    const halted = haltAt(point);
    const started = start();
    await halted;
    cluster.clock.set(5 * 3_600_000);
    await scene.restart(t);
    assert.match(await scene.errorsOf(started), error);
    assert.equal(await served(), outcome);
  });

test('the previous release can continue a move, and a canceled one leaves nothing behind', async (t) => {
  const { scene, cluster, haltAt, served, move, VolumeID } = await prepare(t);
  const halted = haltAt('changes');
  const started = move();
  await halted;
  const { ID } = (await started).Operation;
  assert.partialDeepStrictEqual(cluster.state.get('backupSources', VolumeID), { HeldBy: ID, Pinned: true });
  assert.partialDeepStrictEqual(cluster.state.get('operations', ID)?.Data, { HasStages: true });
  await cluster.call(api.Operation_Cancel, { OperationID: ID });
  assert.match(await scene.errorsOf(started), /canceled it/);
  assert.deepEqual([await served(), scene.machines[1].stages.size], ['later rows on node-0', 0]);
});

for (const [when, error, attention] of [
  ['before', /^node node-0: failed$/, []],
  ['after', /the contents of volume data were replaced/, ['high backup-not-loaded data']],
] as const)
  test(`a restore that fails ${when} the volume is emptied says so`, async (t) => {
    const { scene, restore } = await prepare(t);
    scene.machines[0][when] = async ({ Action }) => assert.ok(Action !== 'commit', 'failed');
    assert.match(await scene.errorsOf(restore()), error);
    assert.deepEqual(await scene.attention(), attention);
  });

// maxReconnections
test('a move reconnects a few times, and then removes the volume that it has created', async (t) => {
  const { scene, move, served, VolumeID } = await prepare(t);
  const [, to] = scene.machines;
  to.after = async ({ Action }) => {
    if (Action === 'commit') throw new AppError('unavailable', 'connection reset');
  };
  assert.match(await scene.errorsOf(move()), /connection reset/);
  assert.deepEqual(
    [scene.orders('commit').length, to.disk.has(VolumeID), await served()],
    [4, false, 'later rows on node-0'],
  );
});

test("a backup and a rehearsal outlast a restart of their node's agent", async (t) => {
  const { scene, cluster } = await prepare(t);
  const [machine] = scene.machines;
  const toBreak = new Set(['backup', 'rehearse']);
  machine.before = async ({ Action }) => {
    if (!toBreak.delete(Action)) return;
    machine.missedOrders = 10;
    throw new AppError('unavailable', 'connection reset');
  };
  for (const method of [api.Backup_Run, api.Backup_Rehearse]) {
    const started = cluster.call(method, {});
    await started;
    await cluster.until(() => openOperations(cluster.state).length === 0, 120_000, 100);
    assert.equal(await scene.errorsOf(started), '');
  }
  assert.equal(toBreak.size, 0);
});

test('the unfinished backups and restores in a state of 0.4.0 fail without a false promise', async (t) => {
  const { scene, cluster, VolumeID } = await prepare(t);
  const row = must(cluster.state.get('backupSources', VolumeID), 'row');
  const NodeID = scene.machines[0].node.id;
  const backup = api.make(api.BackupOperation, { ID: 'b', Kind: 'backup', Status: 'running' });
  const restore = {
    ...backup,
    ID: 'r',
    Kind: 'restore',
    VolumeIDs: [VolumeID],
    NodeID,
    Backup: row.Backups[0]?.ID ?? '',
  };
  await cluster.server.context.writes.write('test', (tx) => {
    tx.delete('schema', 'version');
    for (const each of [backup, restore]) tx.put('backupOperations', each);
    tx.put('backupSources', {
      ...row,
      HeldBy: 'r',
      Pinned: true,
      Copies: [api.make(api.KeptCopy, { ID: 'c', NodeID })],
    });
  });
  await scene.restart(t);
  assert.match(
    await scene.errorsOf(Promise.resolve({ Operation: restore })),
    /may already have replaced the data/,
  );
  assert.match(await scene.errorsOf(Promise.resolve({ Operation: backup })), /interrupted by the upgrade/);
  assert.match(await scene.errorsOf(scene.startBackup()), /^volume data: its dump was not loaded/);
  assert.partialDeepStrictEqual(cluster.state.get('backupSources', VolumeID), { HeldBy: '', Generation: 1 });
});

for (const [kind, point, error, outcome] of [
  ['move', 'changes', /upgrade of the leader: start it again/, 'later rows on node-0'],
  ['move', 'commit', /may already have replaced the data or created the volume/, 'later rows on node-0'],
  ['restore', 'load', /^$/, 'loaded rows on node-0'],
] as const)
  test(`a stored ${kind} with a node of 0.4.0 in "${point}" ends with ${outcome}`, async (t) => {
    const { scene, cluster, haltAt, served, VolumeID, [kind]: start } = await prepare(t);
    const halted = haltAt(point);
    const started = start();
    await halted;
    const { ID } = (await started).Operation;
    await cluster.server.context.writes.write('test', (tx) => {
      tx.delete('schema', 'version');
      const row = must(tx.get('operations', ID), 'operation');
      tx.put('operations', { ...row, Data: Object.assign({}, row.Data, { HasStages: false }) });
    });
    for (const { stages } of scene.machines) stages.clear();
    await scene.restart(t);
    assert.match(await scene.errorsOf(started), error);
    assert.deepEqual([await served(), cluster.state.get('backupSources', VolumeID)?.HeldBy], [outcome, '']);
  });

test('a repeated restore of the cluster must have the arguments of the first', async (t) => {
  const { cluster } = await Scene.start(t);
  const { context } = cluster.server;
  const first = { URL: '/mnt/a', Backup: '1a2b3c4d', Trial: false, Surviving: [] };
  const repeat = (change: Partial<api.ClusterRestore>) =>
    cluster.call(api.Backup_Resume, { Restore: { ...first, ...change } });
  await assert.rejects(repeat({}), /no unfinished restore/);
  const { result } = await context.writes.write('test', (tx) =>
    startClusterRestore(tx, first, stampNow(context)),
  );
  assert.equal((await repeat({ Backup: '', URL: '/mnt/a/' })).Operation.ID, result.ID);
  await assert.rejects(repeat({ Trial: true }), /restored without -trial.*takes over the target/);
  await assert.rejects(repeat({ Backup: 'ff' }), /from backup 1a2b3c4d/);
  await assert.rejects(repeat({ URL: '/mnt/b' }), /from \/mnt\/a/);
});

test('a half-replaced volume is not backed up, moved or used until a restore succeeds', async (t) => {
  const { scene, cluster, restore, move, served, VolumeID } = await prepare(t);
  const [machine] = scene.machines;
  for (const state of ['committing', 'staged']) {
    machine.before = async ({ Action, StageID }) => {
      if (Action !== 'commit') return;
      machine.stages.set(StageID, { state, contents: '' });
      throw new Error('I/O error');
    };
    assert.match(await scene.errorsOf(restore()), /I.O error/);
    await scene.restart(t);
    assert.equal(await served(), '');
  }
  await assert.rejects(move(), /half replaced/);
  assert.match(await scene.errorsOf(scene.startBackup(VolumeID)), /half replaced/);
  assert.ok((await scene.attention()).includes('high volume-incomplete data'));
  machine.before = async () => {};
  assert.deepEqual([await scene.errorsOf(restore()), await served()], ['', 'loaded rows on node-0']);
  assert.equal(cluster.state.get('backupSources', VolumeID)?.IsIncomplete, false);
});

test('a hold ends if its operation is gone, as in a restored snapshot', async (t) => {
  const { scene, cluster, served, VolumeID } = await prepare(t);
  const { context } = cluster.server;
  await context.writes.write('test', (tx) =>
    holdVolumes(tx, [must(tx.get('backupSources', VolumeID), 'row')], 'gone', stampNow(context)),
  );
  assert.equal(await served(), '');
  await scene.restart(t);
  assert.equal(await served(), 'later rows on node-0');
});

test('a drain takes along a volume that is created meanwhile, and no move goes to its node', async (t) => {
  const { scene, cluster } = await prepare(t);
  const [drained, other] = scene.machines;
  const VolumeID = await scene.addVolume('other', other);
  drained.hangs = () => ({});
  await cluster.call(api.Backup_Drain, { Drain: api.make(api.VolumeDrain, { NodeID: drained.node.id }) });
  await assert.rejects(
    cluster.call(api.Backup_MoveVolume, { Move: { VolumeID, Node: 'node-0' } }),
    /about to be drained/,
  );
  const late = await scene.addVolume('late');
  drained.hangs = () => undefined;
  await cluster.until(
    () => cluster.state.node(drained.node.id)?.SchedulingEligibility === 'ineligible',
    120_000,
  );
  assert.notEqual((await scene.source(late)).NodeID, drained.node.id);
});

test('a volume is not moved or restored during its deletion, and stays when it is restored afterwards', async (t) => {
  const scene = await Scene.start(t);
  const { cluster, machines } = scene;
  const VolumeID = await scene.addVolume();
  await scene.setUp();
  await scene.backUp();
  const reply = Promise.withResolvers<void>();
  machines[0].beforeDelete = reply.promise;
  const deletion = cluster.call(api.HostVolume_Delete, { VolumeID });
  await cluster.settle();
  const Restore = { VolumeID, Node: 'node-1', Backup: '' };
  const Move = { VolumeID, Node: 'node-1' };
  await assert.rejects(cluster.call(api.Backup_RestoreVolume, { Restore }), /being deleted on node node-0/);
  await assert.rejects(cluster.call(api.Backup_MoveVolume, { Move }), /being deleted on node node-0/);
  assert.match(await scene.errorsOf(scene.startBackup(VolumeID)), /being deleted on node node-0/);
  const whole = scene.startBackup();
  assert.equal(await scene.errorsOf(whole), '');
  const { Log } = cluster.state.get('operations', (await whole).Operation.ID) ?? {};
  assert.match(JSON.stringify(Log), /Skipped volume \S+: it is being deleted/);
  reply.resolve();
  await deletion;
  assert.equal(await scene.errorsOf(cluster.call(api.Backup_RestoreVolume, { Restore })), '');
  await cluster.advance(5_000);
  assert.equal(cluster.state.hostVolume(VolumeID)?.NodeID, machines[1].node.id);
});
