// SPDX-License-Identifier: MPL-2.0
// Docker and static volumes that have the same name on several nodes.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import * as api from '@serai/api';
import { must } from '#base';
import { newBackupSource, updateBackupSource } from '#state';
import { mockJob, mockTask, mockTaskGroup } from '#testing';
import { stampNow } from '../../../src/server/core/stamp.ts';
import { missingVolumes, startClusterRestore } from '../../../src/server/moves/cluster-restore.ts';
import { type Machine, Scene } from './scene.ts';

const Config = { image: 'db', mount: [{ type: 'volume', source: 'files', target: '/data' }] };
const cache = { Backup: api.make(api.TaskBackup, { Mode: 'off', MaxPause: api.minute }) };
const groups = (task: Partial<api.Task> = {}): api.TaskGroup[] => [
  mockTaskGroup({ Count: 1, Networks: null, Tasks: [mockTask({ Driver: 'docker', Config, ...task })] }),
];

/** Runs one job on the first machine and then one on the second. The first volume has the newest backup. */
async function prepare(t: TestContext, jobs: readonly string[]) {
  const scene = await Scene.start(t);
  const { cluster } = scene;
  await scene.setUp();
  for (const [at, ID] of jobs.entries()) {
    const Constraints = [{ LTarget: '${node.unique.name}', Operand: '=', RTarget: `node-${at}` }];
    await cluster.run(mockJob({ ID, TaskGroups: groups(), Constraints }));
    await scene.pass(30_000);
    await scene.backUp();
  }
  const [first = '', second = ''] = scene.machines.map(
    ({ node }) => cluster.state.list('backupSources').find(({ NodeID }) => NodeID === node.id)?.ID,
  );
  await cluster.call(api.System_GarbageCollect, {});
  await scene.pass(5_000);
  await scene.errorsOf(scene.startBackup(first));
  const lose = async ({ node }: Machine): Promise<void> => {
    node.goSilent();
    await cluster.call(api.Node_Remove, { Machine: node.id });
  };
  return { scene, cluster, first, second, lose };
}

test('a cluster is restored with the volume that its job used last, whether or not a leftover survives', async (t) => {
  const { scene, cluster, second, lose } = await prepare(t, ['db', 'db']);
  for (const machine of [scene.machines[1], scene.machines[0]]) {
    await lose(machine);
    assert.deepEqual(
      missingVolumes(cluster.state).map(({ row }) => row.ID),
      [second],
    );
  }
});

test("a cluster's restore fails instead of giving one job another's data", async (t) => {
  const { scene, cluster, lose } = await prepare(t, ['db', 'queue']);
  for (const machine of scene.machines.slice(0, 2)) await lose(machine);
  const { context } = cluster.server;
  const { result } = await context.writes.write('test', (tx) =>
    startClusterRestore(tx, api.make(api.ClusterRestore, {}), stampNow(context)),
  );
  await scene.pass(60_000);
  assert.match(cluster.state.get('operations', result.ID)?.Error ?? '', /several jobs had their own volume/);
  assert.deepEqual(scene.orders('stage'), []);
});

test('the advice for a lost leftover replaces nothing, and its restore locks the volume in use', async (t) => {
  const { scene, cluster, first, second, lose } = await prepare(t, ['db', 'db']);
  await lose(scene.machines[0]);
  const { Attention } = await cluster.call(api.Overview_Attention, { Namespace: '*' });
  const { Severity, Command } = must(
    Attention?.Items?.find(({ Kind }) => Kind === 'volume-lost'),
    'issue',
  );
  assert.match(`${Severity} ${Command}`, /^low .* -as=/);
  scene.machines[1].hangs = () => ({});
  await cluster.call(api.Backup_RestoreVolume, { Restore: { VolumeID: first, Node: '', Backup: '' } });
  await assert.rejects(scene.restore(second), /is being restored/);
});

test("a static volume's diverged directory is reported, and left alone", async (t) => {
  const scene = await Scene.start(t);
  const {
    cluster,
    machines: [away],
  } = scene;
  const row = newBackupSource({
    ID: 'v',
    Kind: 'static',
    Namespace: 'default',
    Name: 'data',
    NodeID: away.node.id,
  });
  await cluster.server.context.writes.write('test', (tx) => updateBackupSource(tx, row, () => ({})));
  away.node.goSilent();
  await cluster.until(() => cluster.state.node(away.node.id)?.Status === 'down', 120_000);
  await scene.restore('v', 'empty');
  await away.register();
  await scene.pass(10_000);
  assert.ok((await scene.attention()).includes('high volume-diverged data'));
  assert.deepEqual(away.orders, []);
});

test("the volume of a job that has ended does not stand in for a running job's", async (t) => {
  const { scene, cluster, first, lose } = await prepare(t, ['db', 'report']);
  await cluster.stopJob('report');
  for (const machine of scene.machines.slice(0, 2)) await lose(machine);
  assert.deepEqual(
    missingVolumes(cluster.state).map(({ row }) => row.ID),
    [first],
  );
});

test('a job whose volume awaits its restore does not start on a leftover', async (t) => {
  const { scene, cluster, second, lose } = await prepare(t, ['db', 'db']);
  const row = must(cluster.state.get('backupSources', second), 'volume');
  await cluster.server.context.writes.write('test', (tx) =>
    updateBackupSource(tx, row, () => ({ Generation: 1 })),
  );
  await lose(scene.machines[1]);
  await cluster.run({ ...cluster.job('db'), Constraints: null });
  await scene.pass(30_000);
  assert.deepEqual(cluster.live('db'), []);
});

/** Runs a single instance with a Docker volume, and takes its node down. */
async function afterOutage(t: TestContext, { isBackedUp }: { readonly isBackedUp: boolean }) {
  const scene = await Scene.start(t);
  const { cluster } = scene;
  await cluster.run(mockJob({ ID: 'db', TaskGroups: groups() }));
  await scene.pass(30_000);
  if (isBackedUp) {
    await scene.setUp();
    await scene.backUp();
  }

  const { node } = must(scene.hosts[0], 'host');
  node.goSilent();
  await cluster.until(() => cluster.state.node(node.id)?.Status === 'down', 120_000);
  await scene.pass(30_000);
  return { scene, cluster, node };
}

const leftBehind = 'high volume-left-behind files';

test('a single instance waits for its backed-up Docker volume, until that is marked as a cache', async (t) => {
  const { scene, cluster, node } = await afterOutage(t, { isBackedUp: true });
  await cluster.call(api.System_GarbageCollect, {});
  await cluster.run({ ...cluster.job('db'), Meta: { release: '2' } });
  await scene.pass(60_000);
  assert.deepEqual(cluster.live('db'), []);
  const { Attention } = await cluster.call(api.Overview_Attention, { Namespace: '*' });
  assert.match(
    Attention?.Items?.find(({ Kind }) => Kind === 'job-unplaced')?.Next ?? '',
    /restore its backup.*mode = "off"/,
  );

  await cluster.run(mockJob({ ID: 'db', TaskGroups: groups(cache) }));
  await scene.pass(30_000);
  assert.equal(scene.hosts.length, 1);
  await cluster.call(api.Node_Remove, { Machine: node.id });
  assert.deepEqual(await scene.attention(), ['low volume-lost files']);
});

test('the restore of an awaited Docker volume starts its job on another node', async (t) => {
  const { scene, cluster } = await afterOutage(t, { isBackedUp: true });
  await scene.restore(must(cluster.state.volumeRecords('default', 'files')[0], 'volume').ID);
  await scene.pass(30_000);
  assert.equal(scene.hosts.length, 1);
  assert.ok(!(await scene.attention()).includes(leftBehind));
});

const isAlerted = async (scene: Scene): Promise<boolean> => (await scene.attention()).includes(leftBehind);
const on = (RTarget: string): api.Constraint[] => [{ LTarget: '${node.unique.name}', Operand: '=', RTarget }];

/** Has the tasks that start from now on report that their volume is new. */
function pruneVolumes({ machines }: Scene): void {
  for (const { node } of machines)
    node.outcome = () => ({
      status: 'running',
      healthy: true,
      event: 'Driver',
      details: { new_volume: 'files' },
    });
}

test('the alert for a volume that was left behind outlives garbage collection and its job', async (t) => {
  const { scene, cluster, node } = await afterOutage(t, { isBackedUp: false });
  assert.deepEqual(cluster.live('db'), []);
  await cluster.call(api.Node_Remove, { Machine: node.id });
  await scene.pass(30_000);
  assert.equal(cluster.live('db').length, 1);
  await cluster.stopJob('db');
  await cluster.call(api.System_GarbageCollect, {});
  await scene.pass(10_000);
  assert.ok(await isAlerted(scene));
});

test('a job whose constraints exclude its volume is placed, and alerted until that is dismissed', async (t) => {
  const { scene, cluster } = await prepare(t, ['db']);
  await cluster.run({ ...cluster.job('db'), Constraints: on('node-1') });
  await scene.pass(30_000);
  assert.deepEqual([scene.hosts.length, await isAlerted(scene)], [1, true]);

  const row = cluster.state.list('backupSources').find(({ NodeID }) => NodeID === scene.machines[1].node.id);
  await cluster.call(api.Backup_Dismiss, { VolumeID: must(row, 'volume').ID, Item: 'empty' });
  await scene.pass(10_000);
  assert.ok(!(await isAlerted(scene)));
});

test('a job waits for a removed machine, and runs when that joins again', async (t) => {
  const { scene, cluster, node } = await afterOutage(t, { isBackedUp: true });
  await cluster.call(api.Node_Remove, { Machine: node.id });
  await cluster.call(api.System_GarbageCollect, {});
  await scene.pass(30_000);
  assert.deepEqual(cluster.live('db'), []);

  const joined = await cluster.addNode({ Name: node.node.Name, Attributes: node.node.Attributes });
  await scene.pass(30_000);
  assert.deepEqual([cluster.live('db')[0]?.NodeID, await isAlerted(scene)], [joined.id, false]);
});

test('a job that is tied to another node does not wait for a removed one', async (t) => {
  const { scene, cluster, lose } = await prepare(t, ['db']);
  await lose(scene.machines[0]);
  await cluster.run({ ...cluster.job('db'), Constraints: on('node-1') });
  await scene.pass(30_000);
  assert.deepEqual([scene.hosts.length, await isAlerted(scene)], [1, true]);
});

test('a new volume is alerted only if its name has data that no other job needs', async (t) => {
  for (const isSuccessor of [false, true]) {
    const { scene, cluster } = await prepare(t, ['db']);
    if (isSuccessor) await cluster.stopJob('db');
    pruneVolumes(scene);
    await cluster.run(mockJob({ ID: 'next', TaskGroups: groups(), Constraints: on('node-1') }));
    await scene.pass(10_000);
    assert.equal(await isAlerted(scene), isSuccessor);
  }
});

test('a start on a pruned volume is alerted until it is restored, and its first start is not', async (t) => {
  const scene = await Scene.start(t);
  const { cluster } = scene;
  const job = mockJob({ ID: 'db', TaskGroups: groups(), Constraints: on('node-0') });
  pruneVolumes(scene);
  await cluster.run(job);
  await scene.setUp();
  await scene.pass(10_000);
  await scene.backUp();
  await scene.pass(10_000);
  assert.ok(!(await isAlerted(scene)));

  await cluster.stopJob('db');
  await cluster.call(api.System_GarbageCollect, {});
  await cluster.run(job);
  await scene.pass(10_000);
  assert.ok(await isAlerted(scene));

  scene.machines[0].node.outcome = () => ({ status: 'running', healthy: true });
  await scene.restore(must(cluster.state.volumeRecords('default', 'files')[0], 'volume').ID);
  await scene.pass(10_000);
  assert.ok(!(await isAlerted(scene)));
});

test('a restore onto a node with a filling disk warns, and goes on', async (t) => {
  const { scene, cluster, first } = await prepare(t, ['db']);
  const { node } = scene.machines[0].node;
  const full = api.conditionAttributes([
    { kind: 'warning', id: 'disk-space-1', what: 'it is full', fix: '' },
  ]);
  await cluster.call(api.Node_Register, { Node: { ...node, Attributes: { ...node.Attributes, ...full } } });
  await scene.restore(first);
  const restore = cluster.state.list('operations').find(({ Kind }) => Kind === 'volume-restore');
  assert.match(restore?.Log?.find(({ IsWarning }) => IsWarning)?.Text ?? '', /short of disk space/);
});

for (const evidence of ['backup', 'start'])
  test(`an old allocation that restarts on a vanished volume is alerted each time (earlier ${evidence})`, async (t) => {
    const scene = await Scene.start(t);
    const { cluster } = scene;
    await cluster.run(mockJob({ ID: 'db', TaskGroups: groups() }));
    await scene.pass(10_000);
    if (evidence === 'backup') {
      await scene.setUp();
      await scene.backUp();
    }
    const alloc = must(cluster.live('db')[0], 'allocation');
    const event = (Type: string, Details: api.TaskEvent['Details'] = null) =>
      api.make(api.TaskEvent, { Type, Details, Time: cluster.clock.nowMs() * 1e6 });
    const Events = evidence === 'start' ? [event('Started')] : [];
    cluster.clock.set(2 * 3_600_000);

    for (let round = 0; round < 2; round++) {
      await scene.pass(10_000);
      assert.ok(!(await isAlerted(scene)));
      Events.push(event('Driver', { new_volume: 'files' }));
      const web = { ...must(alloc.TaskStates?.['web'], 'task'), Events: [...Events] };
      await cluster.call(api.Node_UpdateAlloc, { Alloc: [{ ...alloc, TaskStates: { web } }] });
      await scene.pass(10_000);
      assert.ok(await isAlerted(scene));

      const { ID } = must(cluster.state.volumeRecords('default', 'files')[0], 'volume');
      await cluster.call(api.Backup_Dismiss, { VolumeID: ID, Item: 'empty' });
    }
  });
