// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import * as api from '@serai/api';
import { backupError, type Restic } from '#backup';
import { AppError } from '#base';
import { openOperations } from '#state';
import { resticError } from '../../../src/backup/restic-errors.ts';
import { replicatedScene } from './replicated-scene.ts';
import { database, Scene } from './scene.ts';

/** For how long a volume's first rehearsal waits. */
const settleMs = 300_000;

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
  const obstacle = new AppError('unsupported', 'the disk is full');
  failWith(obstacle);
  await assert.rejects(scene.setUp({ RehearsalInterval: api.second }), /between 1h/);
  await scene.setUp({ RehearsalInterval: 3_600 * api.second, Interval: 0 });
  await scene.pass(settleMs + 20_000);
  assert.deepEqual(
    [scene.orders('rehearse').length, await scene.attention()],
    [1, ['low backup-unrehearsed data']],
  );

  failWith(backupError('not-restorable', 'no such type'));
  scene.cluster.clock.set(3_600_000);
  await scene.pass(70_000);
  assert.deepEqual(await scene.attention(), ['high backup-unrestorable data']);
  failWith(obstacle);
  assert.match(await rehearse(), /was not rehearsed.*the disk is full/);
  assert.deepEqual(await scene.attention(), ['high backup-unrestorable data']);
  assert.ok(!(await scene.source(id)).LastRestore);

  failWith();
  machine.after = async ({ Action }) => (Action === 'rehearse' ? await scene.backUp() : undefined);
  assert.equal(await rehearse(), '');
  const { LastRestore, Backups } = await scene.source(id);
  assert.deepEqual([LastRestore?.Backup, await scene.attention()], [Backups?.[1]?.ID, []]);
});

test('the backup of a replicated volume names no member, and its dump is rehearsed', async (t) => {
  const { scene, cluster } = await replicatedScene(t);
  const started = scene.startBackup(...cluster.state.hostVolumesOf('default').map(({ ID }) => ID));
  assert.match((await started).Operation.Subject, /^volume \w+$/);
  assert.equal(await scene.errorsOf(started), '');

  for (const machine of scene.machines) machine.findings = { Mode: 'dump' };
  await scene.backUp();
  assert.equal(await scene.errorsOf(cluster.call(api.Backup_Rehearse, {})), '');
  assert.equal(scene.orders('rehearse').at(-1)?.Mode, 'dump');
});

async function backedUp(t: TestContext, policy?: Partial<api.TaskBackup>) {
  const scene = await Scene.start(t);
  const id = await scene.addVolume();
  await scene.cluster.run(database(policy));
  await scene.setUp();
  await scene.backUp();
  const rehearseWith = (fault: 'not-restorable' | 'not-rehearsed'): Promise<string> => {
    scene.machines[0].before = async ({ Action }) => {
      if (Action === 'rehearse') throw backupError(fault, 'it failed');
    };
    return scene.errorsOf(scene.cluster.call(api.Backup_Rehearse, {}));
  };
  return { scene, id, rehearseWith };
}

for (const policy of [{ Mode: 'freeze' }, { Mode: 'dump', DumpCommand: ['dump'], RestoreCommand: ['load'] }])
  test(`a rehearsal lets backups pass, keeps its snapshot, and is preempted by a restore (${policy.Mode})`, async (t) => {
    const { scene, id } = await backedUp(t, policy);
    const open = () => openOperations(scene.cluster.state).map(({ Kind }) => Kind);
    scene.machines[0].hangs = ({ Action }) => (Action === 'rehearse' ? { Signal: 'staged' } : undefined);
    await scene.setUp({ RehearsalInterval: 3_600 * api.second, KeepLast: 1, KeepDaily: 0, KeepWeekly: 0 });
    await scene.pass(settleMs + 10_000);
    const [order] = scene.orders('rehearse');
    const { Repository } = await scene.source(id);
    const isStored = () =>
      scene.restic.repositories.get(Repository)?.snapshots.some((each) => each.id === order?.Backup);

    for (let round = 0; round < 2; round++) await scene.backUp();
    assert.deepEqual([open(), isStored()], [['backup-rehearsal'], true]);

    await scene.restore(id);
    assert.deepEqual(open(), []);
    await scene.backUp();
    assert.deepEqual([isStored(), order?.Bytes], [false, 'rows'.length]);
  });

test('a failure ends with a restore of that backup, but not of an older one', async (t) => {
  const { scene, id, rehearseWith } = await backedUp(t);
  await scene.backUp();
  await rehearseWith('not-restorable');
  await scene.restore(id, (await scene.source(id)).Backups?.[1]?.ID);
  assert.deepEqual(await scene.attention(), ['high backup-unrestorable data']);
  await scene.restore(id);
  assert.deepEqual(await scene.attention(), []);
});

test('turning rehearsals off forgets their obstacle, and a plain verification starts none', async (t) => {
  const { scene, id, rehearseWith } = await backedUp(t);
  assert.equal(await scene.errorsOf(scene.cluster.call(api.Backup_Verify, {})), '');
  assert.deepEqual(scene.orders('rehearse'), []);
  assert.match(await rehearseWith('not-rehearsed'), /was not rehearsed/);
  await scene.setUp({ RehearsalInterval: 0 });
  assert.ok(!(await scene.source(id)).RehearsalObstacle);
});

test('a volume can opt out of rehearsals', async (t) => {
  const { scene, id, rehearseWith } = await backedUp(t);
  await rehearseWith('not-restorable');
  await scene.cluster.run(database({ SkipRehearsal: true }));
  assert.deepEqual([await scene.attention(), Boolean((await scene.source(id)).RehearsalError)], [[], false]);

  assert.match(await rehearseWith('not-restorable'), /no volume to rehearse/);
  await scene.setUp({ RehearsalInterval: 3_600 * api.second, Interval: 0 });
  scene.cluster.clock.set(3_600_000);
  await scene.pass(70_000);
  assert.equal(scene.orders('rehearse').length, 1);
});

const dumping = { Mode: 'dump', DumpCommand: ['dump'], RestoreCommand: ['load'] };

test('files that restore say nothing about the dumps that did not', async (t) => {
  const { scene, id, rehearseWith } = await backedUp(t, dumping);
  await rehearseWith('not-restorable');
  const [machine] = scene.machines;
  const backUpAndRehearse = async (Mode: string): Promise<void> => {
    machine.before = async (order) => void Object.assign(order, { Mode });
    await scene.backUp();
    assert.equal(await scene.errorsOf(scene.cluster.call(api.Backup_Rehearse, {})), '');
  };

  await backUpAndRehearse('freeze');
  assert.deepEqual(await scene.attention(), ['high backup-unrestorable data']);
  await scene.restore(id);
  assert.deepEqual(await scene.attention(), ['high backup-unrestorable data']);
  await backUpAndRehearse('dump');
  assert.deepEqual(await scene.attention(), []);
});

test('rehearsals that stay impossible are alerted', async (t) => {
  const { scene, rehearseWith } = await backedUp(t);
  await rehearseWith('not-rehearsed');
  await scene.setUp({ RehearsalInterval: 3_600 * api.second, Interval: 0 });
  for (const severity of ['low', 'medium']) {
    scene.cluster.clock.set(3_600_000);
    await scene.pass(70_000);
    assert.deepEqual(await scene.attention(), [`${severity} backup-unrehearsed data`]);
  }
});

test('a failed rehearsal is repeated after later backups, at growing intervals', async (t) => {
  const { scene, rehearseWith } = await backedUp(t);
  await rehearseWith('not-restorable');
  await scene.setUp({ RehearsalInterval: 86_400 * api.second, Interval: 0 });
  const rehearsalsAnHourLater = async ({ withBackup = true } = {}): Promise<number> => {
    scene.cluster.clock.set(3_600_000);
    if (withBackup) await scene.backUp();
    await scene.pass(70_000);
    return scene.orders('rehearse').length;
  };

  assert.equal(await rehearsalsAnHourLater({ withBackup: false }), 1);
  assert.equal(await rehearsalsAnHourLater(), 2);
  assert.equal(await rehearsalsAnHourLater(), 2);
  scene.machines[0].before = async () => {};
  await rehearsalsAnHourLater();
  await rehearsalsAnHourLater();
  assert.deepEqual([scene.orders('rehearse').length, await scene.attention()], [3, []]);
});

test('damage that a scheduled rehearsal runs into is diagnosed, and fails the next backup', async (t) => {
  const { scene, id } = await backedUp(t);
  const damage = resticError({ exitCode: 1, errors: ['Fatal: repository contains errors'] }, '/own');
  t.mock.method(scene.restic, 'check', async (_: unknown, { readData }: { readData: true | string }) => {
    if (readData === true) throw damage;
  });
  scene.machines[0].before = async ({ Action }) => {
    if (Action === 'rehearse') throw backupError('not-restorable', 'ciphertext verification failed');
  };
  await scene.setUp({ RehearsalInterval: 86_400 * api.second });
  await scene.pass(settleMs + 20_000);

  assert.ok((await scene.attention()).includes('high backup-unverified data'));
  assert.match(await scene.errorsOf(scene.startBackup(id)), /Repair a damaged repository/);
});

test('a failing rehearsal has its repository read once, also after an obstacle, and even if that is canceled', async (t) => {
  const { scene, rehearseWith } = await backedUp(t);
  await rehearseWith('not-rehearsed');
  let reads = 0;
  t.mock.method(
    scene.restic,
    'check',
    async (_: unknown, { readData, signal }: Parameters<Restic['check']>[1]) => {
      if (readData !== true) return;
      reads += 1;
      await scene.cluster.clock.sleep(86_400_000, signal);
    },
  );
  scene.machines[0].before = async ({ Action }) => {
    if (Action === 'rehearse') throw backupError('not-restorable', 'ciphertext verification failed');
  };

  await scene.setUp({ RehearsalInterval: 3_600 * api.second });
  for (let round = 0; round < 4; round++) {
    scene.cluster.clock.set(2 * 3_600_000);
    await scene.pass(90_000);
    for (const { ID, Kind } of openOperations(scene.cluster.state))
      if (Kind === 'backup-check') await scene.cluster.call(api.Operation_Cancel, { OperationID: ID });
    await scene.pass(10_000);
  }
  assert.equal(reads, 1);
});

for (const [sequel, expectedReads] of [
  ['its first check fails early', 1],
  ['the target drops during the first', 2],
  ['rehearsals are then turned off', 0],
] as const)
  test(`a failed rehearsal leads to ${expectedReads} full reads if ${sequel}`, async (t) => {
    const { scene, id } = await backedUp(t);
    let isReachable = false;
    let reads = 0;
    t.mock.method(scene.restic, 'check', async (_: unknown, { readData }: { readData: true | string }) => {
      if (readData === true) reads += 1;
      if (!isReachable || (expectedReads === 2 && readData === true && reads === 1))
        throw resticError({ exitCode: 1, errors: ['dial tcp: connection refused'] }, '/own');
    });
    scene.machines[0].before = async ({ Action }) => {
      if (Action === 'rehearse') throw backupError('not-restorable', 'it failed');
    };
    await scene.setUp({ RehearsalInterval: 3_600 * api.second });
    await scene.pass(settleMs + 20_000);
    assert.match((await scene.source(id)).RehearsalError ?? '', /it failed/);

    isReachable = true;
    if (expectedReads === 0) await scene.setUp({ RehearsalInterval: 0 });
    for (let round = 0; round < 3; round++) {
      scene.cluster.clock.set(2 * 3_600_000);
      await scene.pass(90_000);
    }
    assert.equal(reads, expectedReads);
  });

test("a stopped database's files are rehearsed on schedule, although its dump has failed", async (t) => {
  const { scene, rehearseWith } = await backedUp(t, dumping);
  await rehearseWith('not-restorable');
  scene.machines[0].before = async (order) => void Object.assign(order, { Mode: 'freeze' });
  await scene.setUp({ RehearsalInterval: 720 * 3_600 * api.second, Interval: 0 });

  for (let round = 0; round < 3; round++) {
    scene.cluster.clock.set(25 * 3_600_000);
    await scene.backUp();
    await scene.pass(70_000);
  }
  assert.equal(scene.orders('rehearse').length, 2);
});
