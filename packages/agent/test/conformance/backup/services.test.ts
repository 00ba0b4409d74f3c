// SPDX-License-Identifier: MPL-2.0
// A move or restore prepares its destination for the volume's service, and ends when that is ready.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import * as api from '@serai/api';
import { must } from '#base';
import { servicesOn } from '../../../src/server/moves/volume-services.ts';
import { database, Scene } from './scene.ts';

async function running(t: TestContext) {
  const scene = await Scene.start(t);
  const { cluster } = scene;
  const [from, to] = scene.machines;
  const VolumeID = await scene.addVolume();
  const job = database();
  const group = must(job.TaskGroups?.[0], 'group');
  const Tasks = (group.Tasks ?? []).map((task) => ({ ...task, Driver: 'docker', Config: { image: 'db:1' } }));
  await cluster.run({ ...job, TaskGroups: [{ ...group, Tasks }] });

  const first = must(cluster.live('db')[0], 'allocation').ID;
  const isUntouched = () => cluster.live('db')[0]?.ID === first;
  const move = (Node = to.node.id) => cluster.call(api.Backup_MoveVolume, { Move: { VolumeID, Node } });
  const read = async (started: ReturnType<typeof move>) => {
    const { ID } = (await started).Operation;
    return must((await cluster.call(api.Backup_GetOperation, { ID })).Operation, ID);
  };
  return { scene, cluster, from, to, VolumeID, isUntouched, move, read };
}

test('a move copies and stops nothing if its destination cannot get the image', async (t) => {
  const { scene, to, isUntouched, move } = await running(t);
  to.pull = async () => 'no such image';
  assert.match(await scene.errorsOf(move()), /image "db:1" on node node-1: no such image/);
  assert.deepEqual([isUntouched(), scene.orders('copy')], [true, []]);
});

test('a service that has finished needs no volume, unless it finished in a purged job', async (t) => {
  const { scene, cluster, VolumeID } = await running(t);
  await scene.setUp();
  await scene.backUp();
  const alloc = must(cluster.live('db')[0], 'allocation');
  const job = must(alloc.Job, 'job');
  const group = { ...must(job.TaskGroups?.[0], 'group'), Run: 'until_success' };
  const Events = [api.make(api.TaskEvent, { Type: 'Terminated' })];
  const TaskStates = { [group.Tasks?.[0]?.Name ?? '']: api.make(api.TaskState, { State: 'dead', Events }) };
  const servicesAfter = (CreateIndex: number): number => {
    const Job = { ...job, CreateIndex, TaskGroups: [group] };
    const ended = [{ ...alloc, Job, ClientStatus: 'complete', TaskStates }];
    const rows = { allocsIncludingPurged: () => ended, allocsByNode: () => ended };
    const state = Object.assign(Object.create(cluster.state), rows);
    return servicesOn(state, [VolumeID]).length;
  };
  assert.deepEqual([servicesAfter(job.CreateIndex), servicesAfter(job.CreateIndex - 1)], [0, 1]);
});

// movePullTimeoutMs
test('a move stops nothing if its destination takes over half an hour to pull the image', async (t) => {
  const { scene, to, isUntouched, move, read } = await running(t);
  to.pull = () => new Promise(() => {});
  const moving = move();
  await scene.pass(29 * 60_000);
  assert.equal((await read(moving)).Status, 'running');
  await scene.pass(2 * 60_000);
  assert.equal((await read(moving)).Status, 'failed');
  assert.match(await scene.errorsOf(moving), /it took too long/);
  assert.ok(isUntouched());
});

test('the outage of a move includes the start of the service and a new leader, but not the pull', async (t) => {
  const { scene, cluster, from, to, isUntouched, move, read } = await running(t);
  to.pull = () => cluster.clock.sleep(60_000).then(() => '');
  to.node.outcome = () => ({ status: 'pending' });
  const moving = move();
  await scene.pass(55_000);
  assert.ok(isUntouched());

  await scene.pass(45_000);
  await scene.restart(t);
  assert.equal((await read(moving)).Status, 'running');
  to.node.outcome = from.node.outcome;
  assert.equal(await scene.errorsOf(moving), '');
  const { Outage = 0, Pause, NotReady } = await read(moving);
  assert.ok(
    Pause < 15 * api.second && Outage > 30 * api.second && Outage < 60 * api.second,
    `${Pause} ${Outage}`,
  );
  assert.equal(NotReady, undefined);
  assert.equal(cluster.state.get('operations', (await moving).Operation.ID)?.IsPartial, undefined);
});

// volumeReadyTimeoutMs
for (const end of ['its limit', 'a move back'])
  test(`the wait for a service that never starts ends with ${end}, and claims no outage`, async (t) => {
    const { scene, cluster, from, to, move, read } = await running(t);
    to.node.outcome = () => ({ status: 'pending' });
    const moving = move();
    await scene.pass(end === 'its limit' ? 330_000 : 30_000);
    if (end === 'a move back') assert.equal(await scene.errorsOf(move(from.node.id)), '');

    const ended = await read(moving);
    assert.equal(ended.Status, 'succeeded');
    assert.equal(cluster.state.get('operations', ended.ID)?.IsPartial, true);
    assert.equal(ended.IsPartial, true);
    assert.match(String(ended.NotReady), /^group \w+ of job db$/);
    assert.match(String(ended.Notes), /is not ready.*serai job status/);
  });

test('the move of a stopped job needs no image, and says that nothing runs', async (t) => {
  const { scene, cluster, to, move, read } = await running(t);
  await cluster.call(api.Job_Deregister, { JobID: 'db' });
  await scene.pass(5_000);
  to.pull = async () => 'no such image';
  const moving = move();
  assert.equal(await scene.errorsOf(moving), '');
  const { Outage, Notes } = await read(moving);
  assert.deepEqual([Outage, Notes], [undefined, ['No service is running on the data']]);
});

test('a restore warns first if the service cannot follow, and still saves the data', async (t) => {
  const { scene, cluster, to, VolumeID, read } = await running(t);
  await cluster.call(api.Node_UpdateEligibility, { NodeID: to.node.id, Eligibility: 'ineligible' });
  to.pull = async () => 'no such image';
  const restoring = cluster.call(api.Backup_RestoreVolume, {
    Restore: { VolumeID, Backup: 'empty', Node: to.node.id },
  });
  await scene.pass(30_000);
  assert.equal(await scene.errorsOf(restoring), '');
  assert.match(String((await read(restoring)).Notes), /not eligible.*no such image.*no running allocation/);
});

test('a service that crashes right after its start is not reported as back', async (t) => {
  const { scene, cluster, to, move, read } = await running(t);
  const moving = move();
  const started = () =>
    cluster.live('db').find((it) => it.NodeID === to.node.id && it.ClientStatus === 'running');
  await cluster.until(() => started() !== undefined, 60_000, 100);
  await cluster.advance(1_000, 100);
  to.node.force(must(started(), 'replacement').ID, { status: 'pending' });
  await cluster.settle();
  await scene.pass(330_000);
  assert.equal((await read(moving)).NotReady?.length, 1);
});

test('the restore of a service that is down does not wait for a registry', async (t) => {
  const { scene, cluster, from, to, VolumeID } = await running(t);
  from.node.goSilent();
  await cluster.until(() => cluster.live('db').length === 0, 200_000, 5_000);
  const pull = t.mock.method(to, 'pull');
  const Restore = { VolumeID, Backup: 'empty', Node: to.node.id };
  assert.equal(await scene.errorsOf(cluster.call(api.Backup_RestoreVolume, { Restore })), '');
  assert.equal(pull.mock.callCount(), 0);
});

test('a volume can move back as soon as its drain is disabled', async (t) => {
  const { scene, cluster, from, to, move } = await running(t);
  const NodeID = from.node.id;
  to.node.outcome = () => ({ status: 'pending' });
  await cluster.call(api.Backup_Drain, { Drain: api.make(api.VolumeDrain, { NodeID }) });
  await scene.pass(30_000);
  await cluster.call(api.Node_UpdateDrain, { NodeID, MarkEligible: true });
  assert.equal(await scene.errorsOf(move(NodeID)), '');
});

test('a drain does not start if the service of its last volume has not come back', async (t) => {
  const { scene, cluster, from, to } = await running(t);
  to.node.outcome = () => ({ status: 'pending' });
  const Drain = api.make(api.VolumeDrain, { NodeID: from.node.id });
  const { Operation } = await cluster.call(api.Backup_Drain, { Drain });
  await scene.pass(360_000);
  assert.match(cluster.state.get('operations', Operation.ID)?.Error ?? '', /did not become ready/);
});

test('a drain moves no further volume once a service has not come back', async (t) => {
  const { scene, cluster, from, to } = await running(t);
  await scene.addVolume('more');
  const Volumes = { data: api.make(api.VolumeRequest, { Name: 'data', Type: 'host', Source: 'more' }) };
  const group = must(database().TaskGroups?.[0], 'group');
  await cluster.run({ ...database(), ID: 'other', TaskGroups: [{ ...group, Volumes }] });
  to.node.outcome = () => ({ status: 'pending' });

  const { Operation } = await cluster.call(api.Backup_Drain, {
    Drain: api.make(api.VolumeDrain, { NodeID: from.node.id }),
  });
  await scene.pass(360_000);
  assert.match(cluster.state.get('operations', Operation.ID)?.Error ?? '', /its other volumes stay/);
  assert.deepEqual(['db', 'other'].map((id) => cluster.live(id)[0]?.ClientStatus).sort(), [
    'pending',
    'running',
  ]);
});
