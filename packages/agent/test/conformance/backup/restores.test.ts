// SPDX-License-Identifier: MPL-2.0
// The leader's side of restoring and moving volumes: the job follows its data, and nothing is lost on the way.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  Alloc_CheckDependencies,
  Backup_Clone,
  Backup_Dismiss,
  Backup_Drain,
  Backup_List,
  Backup_MoveVolume,
  Backup_RestoreVolume,
  GroupDependency,
  HostVolume_Delete,
  Job_Placement,
  make,
  Node_Remove,
  Node_UpdateEligibility,
  NodeVolumeOrder,
  Overview_Attention,
  TaskBackup,
  VolumeDrain,
} from '@serai/api';
import { must } from '#base';
import { dependencyWaitMessage } from '#scheduler';
import { newBackupSource, updateBackupSource } from '#state';
import { mockJob, mockNode, mockTask, mockTaskGroup } from '#testing';
import { adoptVolumes } from '../../../src/server/machines/kept-volumes.ts';
import { database, type Machine, Scene } from './scene.ts';

const move = ({ cluster }: Scene, VolumeID: string, Node = '') =>
  cluster.call(Backup_MoveVolume, { Move: { VolumeID, Node } });

const cordon = ({ cluster }: Scene, { node }: Machine) =>
  cluster.call(Node_UpdateEligibility, { NodeID: node.id, Eligibility: 'ineligible' });

/** Returns why the job `db` waits, and what to do. */
async function advice({ cluster }: Scene): Promise<string> {
  return JSON.stringify(await cluster.call(Job_Placement, { JobID: 'db' }));
}

const hostIds = ({ hosts }: Scene): string[] => hosts.map(({ node }) => node.id);

test('a move needs no target, copies ahead while the tasks run, and keeps the old copy', async (t) => {
  const scene = await Scene.start(t);
  const { cluster, machines } = scene;
  const [from, to] = machines;
  const id = await scene.addVolume();
  await cluster.run(database());
  const passes: string[] = [];
  from.before = async ({ Action, Pass }) => {
    if (Action === 'copy') passes.push(`${Pass} with ${scene.hosts.length}`);
  };
  await assert.rejects(move(scene, id, 'node-0'), /the volume is already there/);
  const started = move(scene, id, 'node-1');
  await started;
  await assert.rejects(move(scene, id, 'node-2'), /is being moved/);
  await assert.rejects(cluster.call(HostVolume_Delete, { VolumeID: id }), /is being moved/);
  assert.equal(await scene.errorsOf(started), '');
  await cluster.advance(10_000);
  assert.deepEqual([hostIds(scene), to.disk.get(id)], [[to.node.id], 'rows']);
  assert.deepEqual(passes, ['ahead with 1', 'changes with 0']);
  const [copy] = (await scene.source(id)).Copies ?? [];
  assert.deepEqual([...from.disk], [[copy?.ID, 'rows']]);
});

test('a move goes only where the job can run', async (t) => {
  const scene = await Scene.start(t);
  const id = await scene.addVolume();
  const Constraints = [{ LTarget: '${node.unique.name}', Operand: '!=', RTarget: 'node-1' }];
  await scene.cluster.run({ ...database(), Constraints });
  await cordon(scene, scene.machines[2]);
  await assert.rejects(move(scene, id), /no node can take volume data: .*job db: /);
  assert.deepEqual(hostIds(scene), [scene.machines[0].node.id]);
});

test('a drain moves no volume unless all have a destination', async (t) => {
  const scene = await Scene.start(t);
  await scene.addVolume('uploads');
  await scene.addVolume();
  const Constraints = [{ LTarget: '${node.unique.name}', Operand: '=', RTarget: 'node-0' }];
  await scene.cluster.run({ ...database(), Constraints });
  const Drain = make(VolumeDrain, { NodeID: scene.machines[0].node.id });
  await assert.rejects(scene.cluster.call(Backup_Drain, { Drain }), /no node can take volume data/);
  assert.equal(scene.cluster.state.count('operations'), 0);
});

test('after a failed move, the job runs on its old node with its data', async (t) => {
  const scene = await Scene.start(t);
  const [from, to] = scene.machines;
  const id = await scene.addVolume();
  await scene.cluster.run(database());
  to.before = () => Promise.reject(new Error("the node's disk is full"));
  assert.match(await scene.errorsOf(move(scene, id, 'node-1')), /node node-1: the node's disk is full/);
  await scene.cluster.advance(10_000);
  assert.deepEqual([hostIds(scene), [...from.disk.values()], to.disk.size], [[from.node.id], ['rows'], 0]);
});

test("a lost node's volume is restored elsewhere, and its old copy is reported and kept, but never used again", async (t) => {
  const scene = await Scene.start(t);
  const { cluster, machines } = scene;
  const [lost] = machines;
  const id = await scene.addVolume();
  await cluster.run(database());
  await scene.setUp();
  await scene.backUp();
  lost.disk.set(id, 'later rows');
  lost.node.goSilent();
  await cluster.until(() => cluster.state.node(lost.node.id)?.Status === 'down', 120_000);
  await assert.rejects(move(scene, id), /use "serai volume restore"/);
  assert.match(
    await advice(scene),
    /is on node node-0, which is down.*serai volume restore -namespace=\w+ [0-9a-f]{8}/,
  );
  await scene.restore(id);
  await cluster.advance(10_000);
  const host = must(scene.hosts[0], 'new node');
  assert.equal(host.disk.get(id), 'rows');

  // The node returns and still offers its copy, and no other node is eligible.
  lost.before = () => Promise.reject(new Error('an allocation still uses the volume'));
  await lost.register();
  await cordon(scene, host);
  await cluster.stopJob('db', { purge: true });
  await cluster.run(database());
  await cluster.advance(10_000);
  assert.deepEqual(hostIds(scene), []);
  lost.before = async () => {};
  await scene.pass(30_000);
  const [copy] = (await scene.source(id)).Copies ?? [];
  assert.deepEqual([...lost.disk], [[copy?.ID, 'later rows']]);

  await scene.setUp({ Interval: 0 });
  const afterAWeek = async () => {
    cluster.clock.set(8 * 86_400_000);
    await scene.pass(120_000);
    return [lost.disk.size, await scene.attention()];
  };
  assert.deepEqual(await afterAWeek(), [1, ['high volume-diverged data']]);
  await assert.rejects(
    cluster.call(Backup_Dismiss, { VolumeID: id, Item: copy?.ID ?? '', Delete: true }),
    /diverged/,
  );
  await cluster.call(Backup_Dismiss, { VolumeID: id });
  assert.deepEqual(await afterAWeek(), [0, []]);
});

test("a removed machine's volume waits for its restore, and the machine's copy is not adopted after a reset", async (t) => {
  const scene = await Scene.start(t);
  const { cluster } = scene;
  const [{ node: lost }] = scene.machines;
  const ID = await scene.addVolume();
  await scene.setUp();
  await scene.backUp();
  lost.goSilent();
  const { Effects } = await cluster.call(Node_Remove, { Machine: lost.id });
  assert.match(String(Effects), /keeps host volume default\/data, whose jobs wait/);
  assert.ok(cluster.state.hostVolume(ID));
  await scene.restore(ID);
  assert.equal((await scene.source(ID)).Copies?.length ?? 0, 0, 'a copy on a removed machine is not listed');

  const again = mockNode({ HostVolumes: { data: { ID, Name: 'data', Path: '/v', ReadOnly: false } } });
  const Order = make(NodeVolumeOrder, { ID, Name: 'data', NodeID: lost.id });
  const { result } = await cluster.server.context.writes.write('test', (tx) =>
    adoptVolumes(tx, again, [{ Order, HostPath: '/v' }], 0),
  );
  const copies = cluster.state
    .get('backupSources', ID)
    ?.Copies.map(({ NodeID, Pending }) => [NodeID, Pending]);
  assert.deepEqual([result, copies], [[], [[again.ID, true]]]);
});

test("the advice for a removed machine's volume is to join it again, and only then to give up its data", async (t) => {
  const scene = await Scene.start(t);
  const [{ node: lost }] = scene.machines;
  await scene.addVolume();
  await scene.cluster.run(database());
  lost.goSilent();
  await scene.cluster.call(Node_Remove, { Machine: lost.id });
  assert.match(
    await advice(scene),
    /"join that machine again .*only if its disk is gone.*-backup=empty.*: serai join-token create"/,
  );
});

// maxKeptCopies, maxKeptCopyAgeMs
test('a restore can be undone, and kept copies have a limit on their number and age', async (t) => {
  const scene = await Scene.start(t);
  const { cluster } = scene;
  const { disk } = scene.machines[0];
  const id = await scene.addVolume();
  await scene.setUp();
  await scene.setUp({ Interval: 0 });
  await scene.backUp();
  disk.set(id, 'later rows');
  await scene.restore(id);
  assert.equal(disk.get(id), 'rows');
  await scene.restore(id, must((await scene.source(id)).Copies?.[0], 'copy').ID.slice(0, 8));
  assert.equal(disk.get(id), 'later rows');

  for (let count = 2; count < 9; count++) await scene.restore(id);
  await cluster.advance(10_000);
  assert.equal(disk.size, 1 + 8);
  cluster.clock.set(7 * 86_400_000);
  // An idle leader notices the age of the copies within a minute.
  await cluster.advance(120_000);
  assert.deepEqual([...disk.keys()], [id]);
});

test('of several deleted volumes with one name, the one with the newest backup is advised', async (t) => {
  const scene = await Scene.start(t);
  await scene.setUp();
  let VolumeID = '';
  for (let round = 0; round < 4; round++) {
    VolumeID = await scene.addVolume();
    await scene.backUp();
    await scene.cluster.call(HostVolume_Delete, { VolumeID });
    await scene.pass(10_000);
  }
  await scene.cluster.run(database());
  assert.match(await advice(scene), new RegExp(`was deleted.*volume restore \\S+ ${VolumeID.slice(0, 8)}`));
});

test('a deleted volume comes back from its backup under its ID', async (t) => {
  const scene = await Scene.start(t);
  const { cluster, machines } = scene;
  const id = await scene.addVolume();
  await scene.setUp();
  await scene.backUp();
  await cluster.call(HostVolume_Delete, { VolumeID: id });
  machines[0].disk.clear();
  await cluster.run(database());
  assert.match(
    await advice(scene),
    /volume data was deleted.*serai volume restore -namespace=\w+ [0-9a-f]{8}/,
  );
  await scene.restore(id);
  const { Name, NodeID } = must(cluster.state.hostVolume(id), 'volume');
  assert.deepEqual([Name, machines.find(({ node }) => node.id === NodeID)?.disk.get(id)], ['data', 'rows']);
});

test('a dump is loaded into an emptied volume, which is not backed up until that has succeeded', async (t) => {
  const scene = await Scene.start(t);
  const [machine, other] = scene.machines;
  const id = await scene.addVolume();
  await scene.cluster.run(database({ Mode: 'dump', DumpCommand: ['dump'], RestoreCommand: ['load'] }));
  await scene.setUp();
  await scene.backUp();
  machine.before = async ({ Action }) => assert.notEqual(Action, 'load');
  await assert.rejects(scene.restore(id));
  assert.deepEqual([...machine.disk], [[id, 'rows']], 'a dump that cannot be read replaces nothing');
  assert.deepEqual(await scene.attention(), []);
  machine.before = async () => {};
  machine.rejectsDump = true;
  // There is no data to return to.
  machine.disk.delete(id);
  await assert.rejects(scene.restore(id));
  assert.equal(machine.disk.get(id), '');
  assert.deepEqual(await scene.attention(), ['high backup-not-loaded data']);
  assert.match(await scene.errorsOf(scene.startBackup()), /its dump was not loaded/);
  assert.equal(await scene.errorsOf(move(scene, id, 'node-1')), '');
  assert.ok((await scene.source(id)).AwaitsDump);
  await scene.restore(id);
  assert.equal(other.disk.get(id), 'loaded rows');
  await scene.backUp();
  assert.deepEqual(await scene.attention(), []);
});

test('an allocation whose dump is not loaded is marked, and the jobs and groups that depend on it wait', async (t) => {
  const scene = await Scene.start(t);
  const { cluster, machines } = scene;
  const id = await scene.addVolume();
  const job = database({ Mode: 'dump', DumpCommand: ['dump'], RestoreCommand: ['load'] });
  const DependsOn = [make(GroupDependency, { Name: 'web', Condition: 'started' })];
  const app = mockTaskGroup({ Name: 'app', Count: 1, Networks: null, DependsOn });
  await cluster.run({ ...job, TaskGroups: [...(job.TaskGroups ?? []), app] });
  await cluster.until(() => cluster.live('db').length === 2, 60_000, 100);
  await scene.setUp();
  await scene.backUp();
  const allocOf = (group: string) =>
    must(
      cluster.live('db').find(({ TaskGroup }) => TaskGroup === group),
      group,
    );
  const waits = async () => {
    await cluster.advance(30_000);
    const { ID: AllocID, NodeID } = allocOf('app');
    const AuthToken = must(
      machines.find(({ node }) => node.id === NodeID),
      'machine',
    ).node.node.SecretID;
    return [
      allocOf('web').DesiredTransition.AwaitsDump,
      (await cluster.call(Alloc_CheckDependencies, { AllocID, AuthToken })).Message,
      dependencyWaitMessage(cluster.state, 'default', 'db'),
    ];
  };
  machines[0].rejectsDump = true;
  machines[0].disk.delete(id);
  await assert.rejects(scene.restore(id));
  assert.deepEqual(await waits(), [
    ['web'],
    'waiting for group "web" to load its dump',
    'waiting for job "db" to be healthy',
  ]);
  // A backup by name accepts the volume's contents.
  assert.equal(await scene.errorsOf(scene.startBackup(id)), '');
  assert.deepEqual(await waits(), [undefined, '', undefined]);
});

test('a restore waits until a silent node responds, or goes to another once it is marked down', async (t) => {
  const scene = await Scene.start(t);
  const { cluster, machines } = scene;
  const [own] = machines;
  const VolumeID = await scene.addVolume();
  own.missedOrders = 2;
  await scene.restore(VolumeID, 'empty');
  own.missedOrders = Number.POSITIVE_INFINITY;
  own.node.goSilent();
  const started = cluster.call(Backup_RestoreVolume, { Restore: { VolumeID, Backup: 'empty', Node: '' } });
  await started;
  await cluster.until(() => cluster.state.node(own.node.id)?.Status === 'down', 120_000);
  assert.equal(await scene.errorsOf(started), '');
  assert.notEqual((await scene.source(VolumeID)).NodeID, own.node.id);
});

test('a job that waits only for its volume to be moved is not reported as unplaced', async (t) => {
  const scene = await Scene.start(t);
  const { cluster, machines } = scene;
  const id = await scene.addVolume();
  await cluster.run(database());
  machines[0].hangs = ({ Pass }) => (Pass === 'changes' ? {} : undefined);
  await move(scene, id, 'node-1');
  await cluster.advance(10_000);
  assert.ok(cluster.state.evalsByJob('default', 'db').some(({ Status }) => Status === 'blocked'));
  const { Attention } = await cluster.call(Overview_Attention, { Namespace: '*' });
  assert.ok(!Attention?.Items?.some(({ Kind }) => Kind === 'job-unplaced'));
});

test("a node's removal names the namespace of a job's volume once", async (t) => {
  const scene = await Scene.start(t);
  const { cluster, machines } = scene;
  const id = await scene.addVolume();
  const volume = must(cluster.state.hostVolume(id), 'volume');
  await cluster.server.context.writes.write('rename', (tx) =>
    tx.put('hostVolumes', { ...volume, Name: 'default/queue' }),
  );
  machines[0].node.goSilent();
  await cluster.until(() => cluster.state.node(machines[0].node.id)?.Status === 'down', 120_000);
  const { Effects } = await cluster.call(Node_Remove, { Machine: machines[0].node.id });
  assert.match(String(Effects), /keeps host volume default\/queue,/);
});

test('a per_alloc volume does not move beside a sibling that distinct_hosts keeps apart', async (t) => {
  const scene = await Scene.start(t);
  const id = await scene.addVolume('data[0]');
  await scene.addVolume('data[1]', scene.machines[1]);
  const group = must(database().TaskGroups?.[0], 'group');
  const Volumes = { data: { ...must(group.Volumes?.['data'], 'volume'), PerAlloc: true } };
  const Constraints = [{ LTarget: '', Operand: 'distinct_hosts', RTarget: 'true' }];
  await scene.cluster.run({ ...database(), TaskGroups: [{ ...group, Count: 2, Volumes, Constraints }] });
  await assert.rejects(move(scene, id, 'node-1'), /job db: distinct_hosts/);
  assert.equal(await scene.errorsOf(move(scene, id)), '');
  await scene.pass(10_000);
  assert.deepEqual(
    hostIds(scene),
    scene.machines.slice(1).map(({ node }) => node.id),
  );
});

test('a backup is restored under another name, while the volume and its job stay as they are', async (t) => {
  const scene = await Scene.start(t);
  const {
    cluster,
    machines: [{ disk }],
  } = scene;
  const VolumeID = await scene.addVolume();
  await cluster.run(database());
  await scene.setUp();
  await scene.backUp();
  disk.set(VolumeID, 'later rows');
  const clone = (As: string) => cluster.call(Backup_Clone, { Clone: { VolumeID, Backup: '', Node: '', As } });
  await assert.rejects(clone('data'), /already a volume named data/);
  await assert.rejects(clone('other/data'), /invalid volume/);
  assert.equal(await scene.errorsOf(clone('old')), '');
  const { ID } = must(
    cluster.state.hostVolumesOf('default').find(({ Name }) => Name === 'default/old'),
    'clone',
  );
  assert.deepEqual(
    [disk.get(VolumeID), disk.get(ID), cluster.allocs('db').length, (await scene.source(ID)).Mode],
    ['later rows', 'rows', 1, 'off'],
  );
});

test('a Docker volume that is lost with its node is reported, and keeps its backup until it is dismissed', async (t) => {
  const scene = await Scene.start(t);
  const {
    cluster,
    machines: [{ node }],
  } = scene;
  const row = newBackupSource({
    ID: 'v',
    Kind: 'docker',
    Namespace: 'default',
    Name: 'files',
    NodeID: node.id,
  });
  await cluster.server.context.writes.write('test', (tx) => updateBackupSource(tx, row, () => ({})));
  await scene.setUp();
  await scene.backUp();
  node.goSilent();
  await cluster.call(Node_Remove, { Machine: node.id });
  const afterAMonth = async () => {
    cluster.clock.set(31 * 86_400_000);
    await scene.pass(90_000);
    return [cluster.state.get('backupSources', 'v')?.Backups.length, await scene.attention()];
  };
  assert.deepEqual(await afterAMonth(), [1, ['high volume-lost files']]);
  await cluster.call(Backup_Dismiss, { VolumeID: 'v' });
  assert.deepEqual(await afterAMonth(), [undefined, []]);
});

test('a volume that was moved and then deleted does not keep its job from another of that name', async (t) => {
  const scene = await Scene.start(t);
  const { cluster } = scene;
  const VolumeID = await scene.addVolume();
  assert.equal(await scene.errorsOf(move(scene, VolumeID)), '');
  await cluster.call(HostVolume_Delete, { VolumeID });
  const node = await cluster.addNode({
    HostVolumes: { data: { ID: '', Name: 'data', Path: '/srv', ReadOnly: false } },
  });
  await cluster.run(database());
  assert.deepEqual(
    cluster.live('db').map(({ NodeID }) => NodeID),
    [node.id],
  );
});

test('the restore of a lost Docker volume replaces the empty one on which its job has started', async (t) => {
  const scene = await Scene.start(t);
  const { cluster } = scene;
  const Config = { image: 'db', mount: [{ type: 'volume', source: 'files', target: '/data' }] };
  const group = mockTaskGroup({ Count: 1, Networks: null, Tasks: [mockTask({ Driver: 'docker', Config })] });
  await cluster.run(mockJob({ ID: 'db', TaskGroups: [group] }));
  await scene.pass(10_000);
  const lost = must(scene.hosts[0], 'first node');
  const { ID } = must((await cluster.call(Backup_List, {})).Overview.Sources?.[1], 'volume');
  lost.disk.set(ID, 'rows');
  await scene.setUp();
  await scene.backUp();
  lost.node.goSilent();
  await cluster.call(Node_Remove, { Machine: lost.node.id });
  const cache = mockTask({
    Driver: 'docker',
    Config,
    Backup: make(TaskBackup, { Mode: 'off', MaxPause: 60e9 }),
  });
  await cluster.run(mockJob({ ID: 'db', TaskGroups: [{ ...group, Tasks: [cache] }] }));
  await scene.pass(10_000);
  assert.equal(scene.hosts.length, 1);
  scene.hosts[0]?.disk.set(ID, 'rows written since');
  await scene.restore(ID);
  await scene.pass(10_000);
  assert.deepEqual(
    [scene.hosts.map(({ disk }) => disk.get(ID)), await scene.attention()],
    [['rows'], ['high volume-diverged files']],
  );
});

test('a restore, a restore under another name and a move warn if their data may not fit', async (t) => {
  const scene = await Scene.start(t);
  const { cluster } = scene;
  const VolumeID = await scene.addVolume();
  await scene.setUp();
  await scene.backUp();
  for (const machine of scene.machines) machine.problem = 'it needs more';

  for (const start of [
    () => cluster.call(Backup_RestoreVolume, { Restore: { VolumeID, Backup: '', Node: '' } }),
    () => cluster.call(Backup_Clone, { Clone: { VolumeID, Backup: '', Node: '', As: 'yesterday' } }),
    () => move(scene, VolumeID),
  ]) {
    for (const { orders } of scene.machines) orders.length = 0;
    const started = start();
    assert.equal(await scene.errorsOf(started), '');
    const { Log } = cluster.state.get('operations', (await started).Operation.ID) ?? {};
    assert.match(Log?.find(({ IsWarning }) => IsWarning)?.Text ?? '', /may not fit.*it needs more/);
    assert.ok(scene.orders('status').some(({ Bytes }) => Bytes === 'rows'.length));
  }
});

test('a kept copy is deleted early only on an explicit request', async (t) => {
  const scene = await Scene.start(t);
  const { cluster, machines } = scene;
  const VolumeID = await scene.addVolume();
  await scene.setUp();
  await scene.backUp();
  for (let round = 0; round < 2; round++) await scene.restore(VolumeID);
  const [newer = '', older = ''] = (await scene.source(VolumeID)).Copies?.map(({ ID }) => ID) ?? [];
  const kept = async (): Promise<boolean[]> => {
    await scene.pass(10_000);
    return [newer, older].map((id) => machines[0].disk.has(id));
  };

  await cluster.call(Backup_Dismiss, { VolumeID, Item: 'all' });
  for (const request of [{ Item: older }, { Delete: true }, { Item: 'all', Delete: true }])
    await assert.rejects(cluster.call(Backup_Dismiss, { VolumeID, ...request }), /nothing was/);
  assert.deepEqual(await kept(), [true, true]);

  const row = must(cluster.state.get('backupSources', VolumeID), 'row');
  const setAwaitsDump = (AwaitsDump: boolean) =>
    cluster.server.context.writes.write('test', (tx) => updateBackupSource(tx, row, () => ({ AwaitsDump })));
  const deletion = { VolumeID, Item: older.slice(0, 8), Delete: true };
  await setAwaitsDump(true);
  await assert.rejects(cluster.call(Backup_Dismiss, deletion), /restore is not complete/);
  await setAwaitsDump(false);
  await cluster.call(Backup_Dismiss, deletion);
  assert.deepEqual(await kept(), [true, false]);
});
