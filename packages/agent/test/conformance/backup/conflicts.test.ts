// SPDX-License-Identifier: MPL-2.0
// Moves and restores that conflict with the operations of a project, drains and requested backups.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import * as api from '@serai/api';
import { must } from '#base';
import { tasksOf } from '#model';
import { mockProjectJob, TestProject } from '#testing';
import { Scene } from './scene.ts';

type Started = Promise<{ readonly Operation: { readonly ID: string } }>;

function job(code: string, migrates = false): api.Job {
  const Volumes = { data: { Name: 'data', Type: 'host', Source: 'shop--data', Create: true } };
  const Backup = { Mode: 'dump', DumpCommand: ['dump'], RestoreCommand: ['load'] };
  const VolumeMounts = [{ Volume: 'data', Destination: '/data' }];
  const Tasks = [{ ...tasksOf(mockProjectJob(code))[0], VolumeMounts, Backup }];
  return mockProjectJob(code, { migrates, web: { Volumes, Tasks } });
}

async function shop(t: TestContext) {
  const scene = await Scene.start(t);
  const { cluster, machines } = scene;
  const project = new TestProject(cluster);
  await project.ends(project.submit(job('one')));
  const volumes = () => cluster.state.hostVolumesOf('default');
  const VolumeID = must(volumes()[0], 'volume').ID;
  const host = () =>
    must(
      machines.find(({ node }) => node.id === volumes()[0]?.NodeID),
      'host',
    );
  host().disk.set(VolumeID, 'rows');
  await scene.setUp();
  await scene.backUp();
  const read = async (started: Started) =>
    must(
      (await cluster.call(api.Operation_Get, { OperationID: (await started).Operation.ID })).Operation,
      'operation',
    );
  return {
    scene,
    cluster,
    VolumeID,
    host,
    read,
    contents: () => volumes().map(({ ID }) => host().disk.get(ID)),
    up: (code: string) => project.submit(job(code)),
    down: (Purge = false) => cluster.call(api.Project_Down, { JobID: 'shop', Purge }),
    move: () => cluster.call(api.Backup_MoveVolume, { Move: { VolumeID, Node: '' } }),
    restore: () => cluster.call(api.Backup_RestoreVolume, { Restore: { VolumeID, Backup: '', Node: '' } }),
    /** Returns the operation's error. */
    ends: async (started: Started, status = 'succeeded') => {
      for (let round = 0; round < 24 && api.isOperationOpen(await read(started)); round++)
        await scene.pass(5_000);
      const { Status, Error: error } = await read(started);
      assert.equal(Status, status, error);
      return error;
    },
    /** Starts operations a few seconds apart. */
    inOrder: async (one: () => Started, other: () => Started) => {
      const first = one();
      await first;
      await scene.pass(5_000);
      const second = other();
      await second;
      await scene.pass(5_000);
      return [first, second] as const;
    },
    /** Holds up the orders of one kind until the result is called. */
    holdUp: (action: string, when: 'before' | 'after' = 'before') => {
      const { promise, resolve } = Promise.withResolvers<void>();
      for (const machine of machines)
        machine[when] = async ({ Action }) => (Action === action ? promise : undefined);
      return () => resolve();
    },
    /** Keeps new allocations from becoming healthy until the result is called. */
    stall: (status: 'running' | 'pending' = 'running') => {
      const { outcome } = machines[0].node;
      for (const { node } of machines) node.outcome = () => ({ status });
      return () => {
        for (const { node } of machines) node.outcome = outcome;
      };
    },
  };
}

test('a release waits for the restore of a deleted volume', async (t) => {
  const { ends, down, holdUp, inOrder, restore, up, read, contents, scene } = await shop(t);
  await ends(down(true));
  const resume = holdUp('stage');
  const [restoring, release] = await inOrder(restore, () => up('two'));
  assert.match((await read(release)).WaitingFor, /the restore of/);
  resume();
  await ends(restoring);
  await ends(release);
  await scene.pass(10_000);
  assert.deepEqual(contents(), ['loaded rows']);
});

test('a move of a purged volume says that it is gone', async (t) => {
  const { ends, down, move } = await shop(t);
  await ends(down(true));
  await assert.rejects(move(), /shop--data no longer exists/);
});

test("a purged volume's backup is not advised while the node of its successor is down", async (t) => {
  const { ends, down, up, host, scene, cluster } = await shop(t);
  await ends(down(true));
  await ends(up('two'));
  const { node } = host();
  node.goSilent();
  await cluster.until(() => cluster.state.node(node.id)?.Status === 'down', 120_000);
  await scene.pass(5_000);
  const { Groups } = await cluster.call(api.Job_Placement, { JobID: 'shop', Group: 'web', More: 0 });
  assert.match(Groups?.[0]?.Why ?? '', /shop--data is on node node-\d, which is down/);
});

test('a restore fails if a job creates its deleted volume meanwhile', async (t) => {
  const { ends, down, holdUp, restore, contents, scene, cluster } = await shop(t);
  await ends(down(true));
  const resume = holdUp('stage');
  const restoring = restore();
  await scene.pass(5_000);
  await cluster.run(job('two'));
  resume();
  assert.match(await ends(restoring, 'failed'), /a job has created/);
  assert.equal(contents().length, 1);
});

for (const what of ['purge', 'release', 'drain'] as const)
  test(`a ${what} waits for a move`, async (t) => {
    const { ends, down, holdUp, inOrder, move, up, read, contents, cluster, host } = await shop(t);
    const Drain = api.make(api.VolumeDrain, { NodeID: host().node.id });
    const start = {
      purge: () => down(true),
      release: () => up('two'),
      drain: () => cluster.call(api.Backup_Drain, { Drain }),
    };
    const resume = holdUp('commit');
    const [moving, other] = await inOrder(move, start[what]);
    assert.match((await read(other)).WaitingFor, /the move of/);
    resume();
    await ends(moving);
    await ends(other);
    assert.deepEqual(contents(), what === 'purge' ? [] : ['rows']);
  });

test('a move that waits for a purge does not fail it', async (t) => {
  const { ends, down, move, contents } = await shop(t);
  const purge = down(true);
  await purge;
  const moving = move();
  await ends(purge);
  await ends(moving, 'failed');
  assert.deepEqual(contents(), []);
});

test('a move waits for a release, whose deferred dump goes before both', async (t) => {
  const { ends, down, restore, stall, up, move, read, contents, scene } = await shop(t);
  await ends(down());
  await ends(restore());
  stall();
  await up('two');
  const moving = move();
  await scene.pass(20_000);
  assert.match((await read(moving)).WaitingFor, /the release of/);
  assert.deepEqual(contents(), ['loaded rows']);
});

test('a restore waits only briefly for a release that is stuck on its volume', async (t) => {
  const { ends, restore, stall, up, read, inOrder, holdUp, scene } = await shop(t);
  const heal = stall();
  const resume = holdUp('commit');
  const [release, restoring] = await inOrder(() => up('two'), restore);
  assert.match((await read(restoring)).WaitingFor, /the release of/);
  await scene.pass(60_000);
  assert.equal(scene.orders('commit').length, 1);
  heal();
  resume();
  await ends(restoring);
  await ends(release);
});

for (const how of ['job stop', 'down'])
  test(`a dump whose task has not started is deferred after a ${how}`, async (t) => {
    const { ends, restore, holdUp, stall, down, up, scene, cluster, host, VolumeID, contents } =
      await shop(t);
    const heal = stall('pending');
    const resume = holdUp('load', 'after');
    const restoring = restore();
    await scene.pass(10_000);
    await (how === 'down' ? ends(down()) : cluster.stopJob('shop'));
    await ends(restoring);
    host().disk.set(VolumeID, '');
    heal();
    resume();
    await ends(up('one'));
    await scene.pass(10_000);
    assert.deepEqual(contents(), ['loaded rows']);
  });

test('a deferred dump outlasts a fault of the target, which is reported', async (t) => {
  const { ends, down, restore, up, scene, contents } = await shop(t);
  await ends(down());
  await ends(restore());
  scene.restic.isReachable = false;
  await up('one');
  await scene.pass(60_000);
  assert.deepEqual(await scene.attention(), ['high backup-not-loaded default/shop--data']);
  const restores = scene.cluster.state.list('operations').filter(({ Kind }) => Kind === 'volume-restore');
  assert.ok([...restores].length <= 5, 'the attempts back off');
  scene.restic.isReachable = true;
  await scene.pass(60_000);
  assert.deepEqual([contents(), await scene.attention()], [['loaded rows'], []]);
});

test('a release that fails for its dump says that it takes effect later, and is then a good one', async (t) => {
  const { ends, restore, up, scene, cluster, host, read } = await shop(t);
  host().disk.clear();
  host().rejectsDump = true;
  await ends(restore(), 'failed');
  const { node } = host();
  const { outcome } = node;
  node.outcome = () => ({ status: 'running' });
  const release = up('two');
  const error = await ends(release, 'failed');
  host().rejectsDump = false;
  await ends(restore());
  node.outcome = outcome;
  await scene.pass(30_000);
  const { Releases } = await new TestProject(cluster).get();
  assert.deepEqual([cluster.job('shop').Stable, Releases?.[0]?.Status], [true, 'successful']);
  assert.match(error, /The change takes effect when the dump is loaded$/);
  assert.ok(!(await read(release)).Cause);
});

test("a stopped project's volume is reported once its node has left the cluster", async (t) => {
  const { ends, down, restore, scene, cluster, host } = await shop(t);
  await ends(down());
  const { node } = host();
  node.goSilent();
  await cluster.until(() => cluster.state.node(node.id)?.Status === 'down', 120_000);
  await cluster.call(api.System_GarbageCollect, {});
  await scene.pass(5_000);
  assert.equal(cluster.state.node(node.id), undefined);
  assert.deepEqual(await scene.attention(), ['high volume-lost default/shop--data']);
  await ends(restore());
  assert.deepEqual(await scene.attention(), ['low backup-not-loaded default/shop--data']);
});

test('a backup by name accepts only a load that had failed before', async (t) => {
  const { ends, restore, scene, holdUp, inOrder, host, VolumeID } = await shop(t);
  host().disk.clear();
  host().rejectsDump = true;
  const resume = holdUp('load');
  const [, backup] = await inOrder(restore, () => scene.startBackup(VolumeID));
  resume();
  assert.match(await ends(backup, 'failed'), /dump was not loaded/);
  await ends(scene.startBackup(VolumeID));
});

test('a backup by name fails if its volume is deleted meanwhile', async (t) => {
  const { ends, down, scene, VolumeID } = await shop(t);
  const { promise, resolve } = Promise.withResolvers<void>();
  const list = scene.restic.snapshots.bind(scene.restic);
  scene.restic.snapshots = (...of) => promise.then(() => list(...of));
  const backup = scene.startBackup(VolumeID);
  await ends(down(true));
  resolve();
  assert.match(await ends(backup, 'failed'), /no longer exists/);
});

test('a requested backup that is preempted by a move is repeated', async (t) => {
  const { ends, move, scene, holdUp, inOrder, VolumeID } = await shop(t);
  const resume = holdUp('backup');
  const [backup, moving] = await inOrder(() => scene.startBackup(VolumeID), move);
  resume();
  await ends(moving);
  await ends(backup);
});

test('a release fails with the error of its deferred load, and its advice helps', async (t) => {
  const { ends, down, restore, up, stall, host, contents, scene, cluster } = await shop(t);
  host().disk.clear();
  await ends(down());
  await ends(restore());
  const heal = stall();
  host().rejectsDump = true;
  for (const code of ['one', 'two'])
    assert.match(await ends(up(code), 'failed'), /restore_command failed.*serai volume restore .*-backup=/);
  const Run = api.make(api.ServiceRun, { Service: 'web' });
  await assert.rejects(cluster.call(api.Project_Run, { JobID: 'shop', Run }), /serai volume restore/);
  host().rejectsDump = false;
  heal();
  await ends(restore());
  await ends(up('two'));
  await scene.pass(10_000);
  assert.deepEqual(contents(), ['loaded rows']);
});

test('a release reports a target that stays unreachable and fails, but the next one tries again', async (t) => {
  const { ends, down, restore, up, stall, read, contents, scene } = await shop(t);
  await ends(down());
  await ends(restore());
  stall();
  scene.restic.isReachable = false;
  const release = up('two');
  await scene.pass(30_000);
  const { Status, Log } = await read(release);
  assert.equal(Status, 'running');
  assert.match(JSON.stringify(Log), /target is unreachable/);
  assert.match(await ends(release, 'failed'), /target is unreachable/);
  scene.restic.isReachable = true;
  const next = up('two');
  await scene.pass(120_000);
  assert.deepEqual([contents(), (await read(next)).Error], [['loaded rows'], '']);
});

test('a run is rejected until the deferred dump of its volume is loaded', async (t) => {
  const { ends, down, restore, up, cluster, scene } = await shop(t);
  const run = () =>
    cluster.call(api.Project_Run, { JobID: 'shop', Run: api.make(api.ServiceRun, { Service: 'web' }) });
  await ends(down());
  await ends(restore());
  await assert.rejects(run(), /waits for its dump.*"compose up"/);
  await ends(up('one'));
  await scene.pass(10_000);
  assert.match((await run()).JobID, /^shop\/run-/);
});

test('a forced drain moves the free volumes first, and waits for a release only for a while', async (t) => {
  const { ends, up, stall, host, cluster, scene } = await shop(t);
  const NodeID = host().node.id;
  const free = await scene.addVolume('free', host());
  stall();
  await up('two');
  const Drain = api.make(api.VolumeDrain, { NodeID, Deadline: -api.second });
  const draining = cluster.call(api.Backup_Drain, { Drain });
  const { ID } = (await draining).Operation;
  await scene.pass(60_000);
  assert.equal(cluster.state.get('operations', ID)?.Status, 'running');
  await scene.pass(14 * 60_000);
  assert.match(await ends(draining, 'failed'), /deadline.*the release of/);
  assert.notEqual(must(cluster.state.hostVolume(free), 'volume').NodeID, NodeID);
});

test('a queued move is preempted by a restore', async (t) => {
  const { ends, up, stall, inOrder, move, restore } = await shop(t);
  stall();
  const [, moving] = await inOrder(() => up('two'), move);
  await ends(restore());
  assert.match(await ends(moving, 'canceled'), /gave way to the restore/);
});

test('a queued move is canceled after an hour', async (t) => {
  const { ends, up, stall, inOrder, move, cluster } = await shop(t);
  stall();
  const [, moving] = await inOrder(() => up('two'), move);
  cluster.clock.set(3_600_000);
  assert.match(await ends(moving, 'canceled'), /over an hour for the release of/);
});

test('backups go on while a move is queued, and are preempted once it can begin', async (t) => {
  const { ends, up, stall, inOrder, move, read, holdUp, scene, cluster, VolumeID } = await shop(t);
  const heal = stall();
  const [release, moving] = await inOrder(() => up('two'), move);
  await ends(scene.startBackup(VolumeID));
  const before = scene.orders('backup').length;
  const resume = holdUp('backup');
  await scene.setUp({ Interval: api.minute });
  await scene.pass(70_000);
  assert.equal(scene.orders('backup').length, before + 1);
  assert.equal((await read(moving)).Status, 'queued');
  heal();
  for (const alloc of cluster.live('shop'))
    cluster.nodeOf(alloc).force(alloc.ID, { status: 'running', healthy: true });
  await ends(release);
  await scene.pass(10_000);
  assert.ok(cluster.state.list('operations').some((row) => row.Kind === 'backup' && row.IsPreempted));
  resume();
  await ends(moving);
});

test('a release waits for its own stopping database instead of finding no node', async (t) => {
  const { ends, up, host, read, scene, cluster } = await shop(t);
  const { node } = host();
  node.ignoresStops = true;
  await cluster.stopJob('shop');
  await scene.pass(2_000);
  const release = up('two');
  await scene.pass(5_000);
  assert.equal((await read(release)).WaitingFor, 'the old instances to exit');
  node.ignoresStops = false;
  await ends(release);
});

test('a release that has waited for its old database does not overwrite a newer job', async (t) => {
  const { ends, host, scene, cluster } = await shop(t);
  const { node } = host();
  node.ignoresStops = true;
  await cluster.stopJob('shop');
  await scene.pass(2_000);
  const Options = api.make(api.ReleaseOptions, { JobModifyIndex: cluster.job('shop').JobModifyIndex });
  const release = cluster.call(api.Project_Release, { Job: job('two'), Options });
  await scene.pass(5_000);
  await cluster.register(job('three'));
  node.ignoresStops = false;
  assert.match(await ends(release, 'failed'), /has changed since the plan/);
});

test('a purge warns if the node still offers a deleted volume', async (t) => {
  const { ends, down, read, host } = await shop(t);
  t.mock.method(host(), 'register', async () => {});
  const purge = down(true);
  await ends(purge);
  assert.match(JSON.stringify(await read(purge)), /has not reported/);
});

for (const when of ['before', 'during'])
  test(`the files of a volume whose deletion began ${when} its backup are not recorded`, async (t) => {
    const { ends, down, holdUp, scene, cluster, host, VolumeID } = await shop(t);
    await ends(down());
    host().beforeDelete = new Promise(() => undefined);
    const resume = holdUp('backup');
    const early = when === 'during' ? scene.startBackup(VolumeID) : undefined;
    await scene.pass(5_000);
    cluster.call(api.HostVolume_Delete, { VolumeID }).catch(() => undefined);
    await scene.pass(1_000);
    resume();
    assert.match(await scene.errorsOf(early ?? scene.startBackup(VolumeID)), /deleted/);
    assert.equal((await scene.source(VolumeID)).Backups?.length, 1);
  });

test('a backup whose node fails because the volume was deleted says so', async (t) => {
  const { ends, down, scene, cluster, host, VolumeID } = await shop(t);
  await ends(down());
  host().before = async () => {
    await cluster.call(api.HostVolume_Delete, { VolumeID });
    throw new Error('no such directory');
  };
  assert.match(await scene.errorsOf(scene.startBackup(VolumeID)), /deleted in the meantime/);
});

for (const starts of [true, false])
  test(`after a move, a backup waits ${starts ? 'until the database runs' : 'a minute at most'}`, async (t) => {
    const { ends, stall, move, read, scene, cluster, VolumeID } = await shop(t);
    const before = scene.orders('backup').length;
    stall('pending');
    await move();
    await scene.pass(5_000);
    const backup = scene.startBackup(VolumeID);
    await scene.pass(10_000);
    assert.equal((await read(backup)).WaitingFor, 'the tasks to start again');
    if (starts)
      for (const alloc of cluster.live('shop')) cluster.nodeOf(alloc).force(alloc.ID, { status: 'running' });
    await scene.pass(starts ? 10_000 : 55_000);
    assert.equal(scene.orders('backup').length, before + 1);
    await ends(backup);
  });

test("a backup that is requested before a moved group is placed reads the group's volumes together", async (t) => {
  const scene = await Scene.start(t);
  const { cluster } = scene;
  const VolumeID = await scene.addVolume('one');
  await scene.addVolume('two');
  const Volumes = Object.fromEntries(
    ['one', 'two'].map((Name) => [Name, { Name, Type: 'host', Source: Name }]),
  );
  const VolumeMounts = ['one', 'two'].map((Volume) => ({ Volume, Destination: `/${Volume}` }));
  const Tasks = [{ ...tasksOf(mockProjectJob('one'))[0], VolumeMounts }];
  await cluster.run(mockProjectJob('one', { web: { Volumes, Tasks } }));
  await scene.setUp();
  const [, destination] = scene.machines;
  const mark = (Eligibility: string) =>
    cluster.call(api.Node_UpdateEligibility, { NodeID: destination.node.id, Eligibility });
  destination.after = async ({ Action }) => void (Action === 'commit' && (await mark('ineligible')));
  const Move = { VolumeID, Node: destination.node.id };
  assert.equal(await scene.errorsOf(cluster.call(api.Backup_MoveVolume, { Move })), '');
  const before = scene.orders('backup').length;
  await scene.startBackup();
  await scene.pass(5_000);
  await mark('eligible');
  await scene.pass(10_000);
  assert.deepEqual(
    scene
      .orders('backup')
      .slice(before)
      .map(({ Volumes }) => Volumes?.length),
    [2],
  );
});

test('a requested backup that is preempted by a restore warns that it has the restored data', async (t) => {
  const { ends, restore, read, scene, holdUp, inOrder, VolumeID } = await shop(t);
  const resume = holdUp('backup');
  const [backup, restoring] = await inOrder(() => scene.startBackup(VolumeID), restore);
  resume();
  await ends(restoring);
  await ends(backup);
  assert.match((await read(backup)).Log?.find(({ IsWarning }) => IsWarning)?.Text ?? '', /restored data/);
});

test('a restore that is interrupted does not inherit the dump of an earlier one', async (t) => {
  const { ends, down, restore, up, holdUp, scene, cluster, VolumeID } = await shop(t);
  for (const start of [down, restore, () => up('one')]) await ends(start());
  await scene.pass(10_000);
  const resume = holdUp('commit');
  await restore();
  await scene.pass(10_000);
  const row = must(cluster.state.get('backupSources', VolumeID), 'row');
  resume();
  assert.deepEqual([row.AwaitsDump, row.DeferredDump], [true, null]);
});

test('a dump is preempted by each migration and is repeated, and being starved is reported', async (t) => {
  const { ends, holdUp, read, scene, cluster, VolumeID } = await shop(t);
  let isMigrating = false;
  for (const { node } of scene.machines) {
    const { outcome } = node;
    node.outcome = (alloc) => {
      if (alloc.TaskGroup !== 'migrate') return outcome(alloc);
      return isMigrating ? { status: 'running' } : { status: 'complete', healthy: true, event: 'Terminated' };
    };
  }
  const resume = holdUp('backup');
  const backup = scene.startBackup(VolumeID);
  await scene.pass(5_000);

  for (const code of ['two', 'three', 'four']) {
    assert.deepEqual(await scene.attention(), []);
    const dumps = scene.orders('backup').length;
    isMigrating = true;
    const release = new TestProject(cluster).submit(job(code, true));
    await scene.pass(10_000);
    assert.equal((await read(backup)).Progress?.[0]?.Step, 'waiting for the migration "migrate"');
    assert.match(JSON.stringify((await read(release)).Log), /backup of volume shop--data gives way/);
    assert.equal(scene.orders('backup').length, dumps);

    isMigrating = false;
    await ends(release);
    assert.equal(scene.orders('backup').length, dumps + 1);
  }
  assert.deepEqual(await scene.attention(), ['medium backup-late default/shop--data']);

  resume();
  await ends(backup);
  assert.deepEqual([(await scene.source(VolumeID)).Backups?.length, await scene.attention()], [2, []]);
});

test('a failed load rolls back to the previous data, ahead of a release and across a leader change', async (t) => {
  const { ends, restore, up, inOrder, holdUp, contents, host, scene, VolumeID } = await shop(t);
  host().disk.set(VolumeID, 'later rows');
  host().rejectsDump = true;
  const resume = holdUp('stage-kept', 'after');
  const [restoring, release] = await inOrder(restore, () => up('two'));
  assert.deepEqual(contents(), ['']);
  await scene.restart(t);
  resume();

  assert.match(await ends(restoring, 'failed'), /restore_command failed/);
  assert.deepEqual([contents(), await scene.attention()], [['later rows'], []]);
  assert.ok(!(await scene.source(VolumeID)).LastRestore);
  assert.deepEqual([(await scene.source(VolumeID)).Copies, scene.orders('copy')], [[], []]);
  await ends(release);

  host().rejectsDump = false;
  await ends(restore());
  assert.equal((await scene.source(VolumeID)).LastRestore?.IsRehearsal, false);
});

test('a failed deferred load rolls back to the previous data, fails its release and is reported', async (t) => {
  const { ends, down, restore, up, stall, contents, host, scene, cluster, VolumeID } = await shop(t);
  host().disk.set(VolumeID, 'later rows');
  await ends(down());
  await ends(restore());
  await ends(restore());
  host().rejectsDump = true;
  const heal = stall();

  assert.match(await ends(up('one'), 'failed'), /restore_command failed.*-backup=.*data from before/);
  heal();
  await scene.pass(30_000);
  assert.deepEqual(contents(), ['later rows']);
  await ends(up('two'));
  assert.deepEqual(await scene.attention(), ['high backup-not-loaded default/shop--data']);

  await cluster.call(api.Backup_Dismiss, { VolumeID, Item: 'restore' });
  assert.deepEqual(await scene.attention(), []);
});

test('a failed load on another node rolls back to the old node and its data', async (t) => {
  const { ends, contents, host, scene, cluster, VolumeID } = await shop(t);
  const old = host();
  old.disk.set(VolumeID, 'later rows');
  const other = must(
    scene.machines.find((each) => each !== old),
    'machine',
  );
  other.rejectsDump = true;

  await ends(
    cluster.call(api.Backup_RestoreVolume, { Restore: { VolumeID, Backup: '', Node: other.node.id } }),
    'failed',
  );
  assert.deepEqual([host().node.id, contents(), await scene.attention()], [old.node.id, ['later rows'], []]);
});

test('a migration can request a backup, also behind one that waits for it', async (t) => {
  const { ends, holdUp, read, scene, cluster, VolumeID } = await shop(t);
  for (const { node } of scene.machines) {
    const { outcome } = node;
    node.outcome = (alloc) => (alloc.TaskGroup === 'migrate' ? { status: 'running' } : outcome(alloc));
  }
  const resume = holdUp('backup');
  const earlier = scene.startBackup(VolumeID);
  await scene.pass(5_000);
  await new TestProject(cluster).submit(job('two', true));
  await scene.pass(10_000);
  resume();
  assert.match((await read(earlier)).Progress?.[0]?.Step ?? '', /waiting for the migration/);

  await ends(scene.startBackup(VolumeID));
  await ends(scene.startBackup());
});

test('only the restore of a running job protects a database on another volume', async (t) => {
  const { ends, restore, down, up, scene, contents } = await shop(t);
  await ends(restore());
  assert.equal(scene.orders('load').at(-1)?.ProtectsOthers, true);
  await ends(down());
  await ends(restore());
  await ends(up('one'));
  await scene.pass(10_000);
  assert.deepEqual(
    [Boolean(scene.orders('load').at(-1)?.ProtectsOthers), contents()],
    [false, ['loaded rows']],
  );
});

test('a dump that its recipe may not restore succeeds, with a warning and an issue', async (t) => {
  const { ends, read, scene, host, VolumeID } = await shop(t);
  host().problem = 'it uses TimescaleDB';
  const backup = scene.startBackup(VolumeID);
  await ends(backup);
  assert.match((await read(backup)).Log?.find(({ IsWarning }) => IsWarning)?.Text ?? '', /TimescaleDB/);
  assert.deepEqual(await scene.attention(), ['medium backup-wrong-recipe default/shop--data']);

  host().problem = '';
  await scene.backUp();
  assert.deepEqual(await scene.attention(), []);
});

test('a dump is preempted by a one-off run of a migration, but not of another service', async (t) => {
  const { ends, holdUp, read, scene, cluster, VolumeID } = await shop(t);
  let status: 'running' | 'complete' = 'complete';
  for (const { node } of scene.machines) {
    const { outcome } = node;
    node.outcome = (alloc) =>
      alloc.TaskGroup === 'migrate' ? { status, healthy: true, event: 'Terminated' } : outcome(alloc);
  }
  await ends(new TestProject(cluster).submit(job('two', true)));
  const resume = holdUp('backup');
  const backup = scene.startBackup(VolumeID);
  await scene.pass(5_000);

  status = 'running';
  for (const Group of ['web', 'migrate']) {
    await cluster.call(api.Job_RunTask, { JobID: 'shop', Group });
    await scene.pass(5_000);
    const step = (await read(backup)).Progress?.[0]?.Step;
    assert.equal(step === 'waiting for the migration "migrate"', Group === 'migrate');
  }
  status = 'complete';
  resume();
  await ends(backup);
});
