// SPDX-License-Identifier: MPL-2.0
// The cases of the operations on backups and volumes.

import assert from 'node:assert/strict';
import * as api from '@serai/api';
import { must } from '#base';
import { type BackupSourceRow, openOperations, type Tx, updateBackupSource } from '#state';
import { startBackup } from '../../../src/server/backup/back-up.ts';
import { startRehearsal } from '../../../src/server/backup/rehearsal.ts';
import { startRepositoryCheck } from '../../../src/server/backup/repositories.ts';
import { type Stamp, stampNow } from '../../../src/server/core/stamp.ts';
import { startClusterRestore } from '../../../src/server/moves/cluster-restore.ts';
import { startCopyCleanup } from '../../../src/server/moves/kept-copies.ts';
import { sourceOf } from '../../../src/server/volumes/sources.ts';
import { replicatedScene } from '../backup/replicated-scene.ts';
import { database, Scene } from '../backup/scene.ts';
import type { OperationCase } from './case.ts';

/** A job runs on `later rows` on the first machine, and the volume's backup has `rows`. */
interface Given {
  readonly scene: Scene;
  readonly VolumeID: string;
  readonly row: () => BackupSourceRow;
  /** Starts an operation as the servers do. */
  readonly write: (start: (tx: Tx, stamp: Stamp) => api.Operation) => Promise<{ Operation: api.Operation }>;
  /** Returns the data that the job runs on, and whether that is on the first machine. */
  readonly served: () => string;
}

const backupCase = (
  kind: string,
  start: (given: Given) => Promise<{ readonly Operation: { readonly ID: string } }>,
  check: (given: Given, isDone: boolean) => void,
): OperationCase => ({
  name: kind,
  kind,
  prepare: async (t, dependencies) => {
    const scene = await Scene.start(t, dependencies);
    const { cluster, machines } = scene;
    const VolumeID = await scene.addVolume();
    await cluster.run(database());
    await scene.setUp();
    await scene.backUp();
    machines[0].disk.set(VolumeID, 'later rows');
    const { context } = cluster.server;
    const given: Given = {
      scene,
      VolumeID,
      row: () => must(cluster.state.get('backupSources', VolumeID), 'row'),
      write: async (begin) => ({
        Operation: (await context.writes.write('test', (tx) => begin(tx, stampNow(context)))).result,
      }),
      served: () =>
        scene.hosts
          .map((host) => `${host.disk.get(VolumeID)} ${host === machines[0] ? 'here' : 'there'}`)
          .join(),
    };
    return {
      cluster,
      start: async () => (await start(given)).Operation.ID,
      restart: () => scene.restart(t),
      check: async (expected) => {
        await scene.pass(15_000);
        const staged = machines
          .flatMap(({ stages }) => [...stages.values()])
          .filter(({ state }) => state !== 'committed');
        assert.deepEqual([staged, openOperations(cluster.state), given.row().HeldBy], [[], [], '']);
        check(given, expected === 'after');
      },
    };
  },
});

/** A backup that had finished stays after a cancellation. */
function isBackedUp({ scene, row }: Given, isDone: boolean): void {
  const { Repository, Backups, Error: error } = row();
  const newest = scene.restic.repositories.get(Repository)?.snapshots.find(({ id }) => id === Backups[0]?.ID);
  assert.match(`${newest?.contents}${error}`, isDone ? /^later rows$/ : /^(later )?rows$/);
}

function isVerified({ row }: Given, isDone: boolean): void {
  assert.deepEqual([row().Backups.length, row().RepositoryError], [1, '']);
  if (isDone) assert.ok(row().VerifiedMs > 0);
}

export const backupCases: readonly OperationCase[] = [
  {
    name: 'volume-restore of a replicated volume',
    kind: 'volume-restore',
    prepare: async (t, dependencies) => {
      const db = await replicatedScene(t, { dependencies });
      await db.scene.backUp();
      await db.write('later rows');
      return {
        cluster: db.cluster,
        start: async () => (await db.startRestore(2)).Operation.ID,
        restart: () => db.scene.restart(t),
        check: async (expected) => {
          await db.pass(60);
          assert.deepEqual(db.served(), Array(3).fill(expected === 'after' ? 'rows' : 'later rows'));
        },
      };
    },
  },
  backupCase(
    'backup',
    ({ write, row }) =>
      write((tx, stamp) => startBackup(tx, { sources: [sourceOf(tx, row())], cause: 'schedule' }, stamp)),
    isBackedUp,
  ),
  backupCase('backup-run', ({ scene }) => scene.startBackup(), isBackedUp),
  backupCase(
    'backup-check',
    ({ write, row }) =>
      write((tx, stamp) =>
        startRepositoryCheck(tx, { row: row(), steps: ['connect', 'prune', 'sample', 'verify'] }, stamp),
      ),
    isVerified,
  ),
  backupCase('backup-verify', ({ scene }) => scene.cluster.call(api.Backup_Verify, {}), isVerified),
  backupCase('backup-verify', ({ scene }) => scene.cluster.call(api.Backup_Rehearse, {}), isVerified),
  backupCase(
    'backup-rehearsal',
    ({ write, row }) => write((tx, stamp) => startRehearsal(tx, sourceOf(tx, row()), stamp)),
    ({ row, served }, isDone) => {
      assert.equal(served(), 'later rows here');
      assert.ok(!row().RehearsalError && !row().RehearsalObstacle);
      if (isDone) assert.equal(row().LastRestore?.Backup, row().Backups[0]?.ID);
    },
  ),
  backupCase(
    'volume-restore',
    ({ scene, VolumeID }) =>
      scene.cluster.call(api.Backup_RestoreVolume, { Restore: { VolumeID, Backup: '', Node: '' } }),
    ({ served }, isDone) => assert.equal(served(), isDone ? 'rows here' : 'later rows here'),
  ),
  backupCase(
    'volume-move',
    ({ scene, VolumeID }) => scene.cluster.call(api.Backup_MoveVolume, { Move: { VolumeID, Node: '' } }),
    ({ served }, isDone) => assert.equal(served(), isDone ? 'later rows there' : 'later rows here'),
  ),
  backupCase(
    'volume-cleanup',
    ({
      scene: {
        machines: [machine],
      },
      write,
      row,
    }) =>
      write((tx, stamp) => {
        machine.disk.set('old', 'old rows');
        updateBackupSource(tx, row(), () => ({
          Copies: [api.make(api.KeptCopy, { ID: 'old', NodeID: machine.node.id })],
        }));
        return startCopyCleanup(tx, row(), stamp);
      }),
    ({ scene, row }) =>
      assert.deepEqual([[...scene.machines[0].disk.values()], row().Copies], [['later rows'], []]),
  ),
  backupCase(
    'volume-drain',
    ({ scene }) =>
      scene.cluster.call(api.Backup_Drain, {
        Drain: api.make(api.VolumeDrain, { NodeID: scene.machines[0].node.id }),
      }),
    ({ scene, served }, isDone) => {
      assert.match(served(), isDone ? /^later rows there$/ : /^later rows t?here$/);
      assert.equal(
        scene.cluster.state.node(scene.machines[0].node.id)?.SchedulingEligibility,
        isDone ? 'ineligible' : 'eligible',
      );
    },
  ),
  backupCase(
    'cluster-restore',
    async ({ scene, write }) => {
      scene.machines[0].node.goSilent();
      await scene.cluster.call(api.Node_Remove, { Machine: scene.machines[0].node.id });
      return await write((tx, stamp) => startClusterRestore(tx, api.make(api.ClusterRestore, {}), stamp));
    },
    ({ served }, isDone) => assert.match(served(), isDone ? /^rows there$/ : /^(rows there)?$/),
  ),
];
