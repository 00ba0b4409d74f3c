// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as api from '@serai/api';
import { backupError } from '#backup';
import { AppError } from '#base';
import { replicatedScene } from './replicated-scene.ts';
import { database, Scene } from './scene.ts';

test('rehearsals follow their schedule, let backups pass, and count only if they were carried out', async (t) => {
  const scene = await Scene.start(t);
  const [machine] = scene.machines;
  const id = await scene.addVolume();
  await scene.cluster.run(database({ Mode: 'dump', DumpCommand: ['dump'], RestoreCommand: ['load'] }));
  await scene.setUp();
  await scene.backUp();
  await scene.pass(10_000);
  assert.equal(scene.orders('rehearse').length, 0);

  const failWith = (error?: AppError): void => {
    machine.before = async ({ Action }) => {
      if (Action === 'rehearse' && error) throw error;
    };
  };
  const rehearse = () => scene.errorsOf(scene.cluster.call(api.Backup_Rehearse, {}));
  const ofOldNode = new AppError('unsupported', 'this node does not know the backup action');
  failWith(ofOldNode);
  await assert.rejects(scene.setUp({ RehearsalInterval: api.second }), /between 1h/);
  await scene.setUp({ RehearsalInterval: 3_600 * api.second, Interval: 0 });
  await scene.pass(20_000);
  assert.deepEqual(
    [scene.orders('rehearse').length, await scene.attention()],
    [1, ['low backup-unrehearsed data']],
  );

  failWith(backupError('not-restorable', 'no such type'));
  scene.cluster.clock.set(3_600_000);
  await scene.pass(70_000);
  assert.deepEqual(await scene.attention(), ['high backup-unrestorable data']);
  failWith(ofOldNode);
  assert.match(await rehearse(), /was not rehearsed.*need Serai 0.6.0/);
  assert.deepEqual(await scene.attention(), ['high backup-unrestorable data']);
  assert.ok(!(await scene.source(id)).LastRestore);

  failWith();
  machine.after = async ({ Action }) => (Action === 'rehearse' ? await scene.backUp() : undefined);
  assert.equal(await rehearse(), '');
  const { LastRestore, Backups } = await scene.source(id);
  assert.deepEqual([LastRestore?.Backup, await scene.attention()], [Backups?.[1]?.ID, []]);
});

test('the backup of a replicated volume names no member', async (t) => {
  const { scene, cluster } = await replicatedScene(t);
  const started = scene.startBackup(...cluster.state.hostVolumesOf('default').map(({ ID }) => ID));
  assert.match((await started).Operation.Subject, /^volume \w+$/);
  assert.equal(await scene.errorsOf(started), '');
});
