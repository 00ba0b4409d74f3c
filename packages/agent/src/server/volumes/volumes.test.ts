// SPDX-License-Identifier: MPL-2.0
// Tests dynamic host volumes from the API call to the allocation that uses one. The test simulates the nodes.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  ClientHostVolume_Create,
  ClientHostVolume_Delete,
  CSIInfo,
  CSIVolume,
  CSIVolume_Create,
  CSIVolume_Register,
  csiCalls,
  decode,
  HostVolume,
  HostVolume_Create,
  HostVolume_Delete,
  HostVolume_Get,
  HostVolume_List,
  HostVolume_Register,
  hostVolumeLoss,
  type Job,
  Job_Plan,
  make,
  Namespace,
  Namespace_DeleteNamespaces,
  Namespace_UpsertNamespaces,
  Node_Register,
  Node_UpdateEligibility,
  Node_UpdateStatus,
  Overview_Attention,
  TaskGroup,
  TaskGroupHostVolumeClaim_Delete,
  TaskGroupHostVolumeClaim_List,
} from '@serai/api';
import { AppError } from '#base';
import { connectionError, fromWireText, toWireText } from '#rpc';
import { wasNotWritten } from '#state';
import { type FakeNode, FakeRpc, mockJob, mockTaskGroup, TestCluster } from '#testing';
import { preserveTrust } from '../operator/preserve-trust.ts';
import { usageOf } from './volume-deletion.ts';

/** Sets up nodes that create volumes and advertise the ones that they have created. */
async function scene(t: TestContext, nodes = 2) {
  const cluster = await TestCluster.start(t);
  const client = new FakeRpc();
  const offered = new Map<string, Record<string, object>>();
  const all: FakeNode[] = [];
  for (let i = 0; i < nodes; i++) {
    const node = await cluster.addNode({
      Attributes: { 'plugins.host_volume.mkdir.version': '1', 'kernel.name': 'linux' },
    });
    all.push(node);
    // After this, the server can make reverse calls to the node.
    const caller = cluster.server.localCaller({ reverse: client });
    t.after(() => caller.stop());
    const beat = make(Node_UpdateStatus.request, { Region: 'global', NodeID: node.id, Status: 'ready' });
    await caller.call(Node_UpdateStatus, beat);
  }
  client.on(ClientHostVolume_Create, ({ NodeID, ID, Name }) => {
    if (Name === 'bad') throw new AppError('unavailable', 'disk is full');
    offered.set(NodeID, { ...offered.get(NodeID), [Name]: { Name, Path: `/v/${ID}`, ReadOnly: false, ID } });
    return { HostPath: `/v/${ID}`, CapacityBytes: 7 };
  });
  const create = async (fields: object, namespace = 'default'): Promise<HostVolume> => {
    const Volume = decode(HostVolume, { Name: 'data', PluginID: 'mkdir', ...fields });
    const reply = await cluster.call(HostVolume_Create, { Volume, Namespace: namespace });
    assert.ok(reply.Volume);
    return reply.Volume;
  };
  /** Registers the nodes again with their current volumes. */
  const register = async (): Promise<void> => {
    for (const { node } of all) {
      const Node = { ...node, HostVolumes: (offered.get(node.ID) ?? {}) as never, Status: 'initializing' };
      await cluster.call(Node_Register, { Node });
    }
    for (const node of all) await node.heartbeat();
    await cluster.settle();
  };
  const stateOf = async (ID: string): Promise<string | undefined> =>
    (await cluster.call(HostVolume_Get, { ID })).Volume?.State;
  return { cluster, client, create, register, stateOf };
}

function user(id: string, volume: object, count = 1): Job {
  const { Volumes } = decode(TaskGroup, { Volumes: { v: { Type: 'host', Source: 'data', ...volume } } });
  return mockJob({ ID: id, TaskGroups: [mockTaskGroup({ Count: count, Networks: null, Volumes })] });
}

test('a volume is created on a feasible node, and is ready once the node reports it', async (t) => {
  const { create, register, stateOf, cluster, client } = await scene(t);
  const first = await create({ RequestedCapacityMinBytes: 5, Parameters: { mode: '0755' } });
  assert.equal(first.State, 'pending');
  assert.equal(first.CapacityBytes, 7);
  assert.equal(first.HostPath, `/v/${first.ID}`);
  assert.deepEqual(client.last(ClientHostVolume_Create)['Parameters'], { mode: '0755' });
  await register();
  assert.equal(await stateOf(first.ID), 'ready');
  const second = await create({});
  assert.notEqual(second.NodeID, first.NodeID, 'a node has one volume of a name');
  await assert.rejects(create({}), /no node can host the volume: 2 × has a volume named data/);
  await assert.rejects(create({ Name: 'x', PluginID: 'other' }), /no volume plugin other/);
  const Constraints = [{ LTarget: '${attr.kernel.name}', Operand: '=', RTarget: 'plan9' }];
  await assert.rejects(create({ Name: 'x', Constraints }), /\$\{attr.kernel.name\} = plan9/);
  await assert.rejects(
    create({ Name: 'x', NodeID: first.NodeID, Constraints }),
    /plan9/,
    'a named node is no way around',
  );
  const { Volumes } = await cluster.call(HostVolume_List, { NodeID: first.NodeID });
  assert.deepEqual(
    Volumes?.map(({ ID }) => ID),
    [first.ID],
  );
});

test('a creation that a leader change interrupts is not repeated, and can be finished by ID', async (t) => {
  const { create, cluster, client } = await scene(t);
  let resume = (): void => {};
  client.on(ClientHostVolume_Create, () => {
    const lost = new AppError('unavailable', 'not the leader', { context: { written: false } });
    const { mock } = t.mock.method(cluster.server.context.writes, 'write', () => Promise.reject(lost));
    resume = () => mock.restore();
    return { HostPath: '/v/data', CapacityBytes: 7 };
  });
  const error = await create({}).catch((failure: unknown) => failure);
  resume();
  assert.ok(!wasNotWritten(error), 'a repeated call would create a second volume');
  const ID = /repeat the request with the ID (\S+)$/.exec(AppError.from(error).message)?.[1];
  client.on(ClientHostVolume_Create, () => ({ HostPath: '/v/data', CapacityBytes: 7 }));
  assert.equal((await create({ ID })).HostPath, '/v/data');
  assert.equal((await cluster.call(HostVolume_List, {})).Volumes?.length, 1);
});

test("a volume stays within its namespace's node pools", async (t) => {
  const { create, cluster } = await scene(t);
  const [own, other] = [...cluster.state.nodes()];
  assert.ok(own && other);
  const rules = make(Namespace, {
    Name: 'team',
    NodePoolConfiguration: { Default: 'team', Allowed: ['team'], Denied: null },
  });
  await cluster.server.context.writes.write('setup', (tx) => {
    tx.put('nodes', { ...own, NodePool: 'team' });
    tx.put('namespaces', rules);
  });
  assert.equal((await create({}, 'team')).NodeID, own.ID);
  await assert.rejects(create({}, 'team'), /no node can host the volume: 1 × has a volume named data$/);
  for (const fields of [{ NodePool: 'default' }, { NodeID: other.ID }])
    await assert.rejects(create(fields, 'team'), /node pool "default" is not allowed in namespace "team"/);
});

test('a volume that is missing from the state cannot be used until an operator registers it again', async (t) => {
  const { create, register, cluster } = await scene(t, 1);
  const failures = async (Namespace: string): Promise<string> => {
    const { FailedTGAllocs } = await cluster.call(Job_Plan, {
      Namespace,
      Job: { ...user('db', {}), Namespace },
    });
    return Object.values(FailedTGAllocs ?? {})
      .flatMap(({ ConstraintFiltered }) => Object.keys(ConstraintFiltered ?? {}))
      .join();
  };
  await cluster.call(Namespace_UpsertNamespaces, { Namespaces: [make(Namespace, { Name: 'team' })] });
  const { ID } = await create({}, 'team');
  await register();
  assert.deepEqual(
    [await failures('team'), await failures('default')],
    ['', 'volume data belongs to another namespace'],
  );
  await cluster.server.context.writes.write('restore', (tx) => tx.delete('hostVolumes', ID));
  assert.equal(await failures('default'), 'volume data is not registered with the servers');
  assert.equal((await create({ ID }, 'team')).ID, ID);
  assert.equal(await failures('team'), '');
});

test('a registered CSI volume is used only in its required topology', async (t) => {
  const cluster = await TestCluster.start(t);
  const addNode = (zone: string): Promise<FakeNode> => {
    const NodeInfo = { ID: zone, MaxVolumes: 9, AccessibleTopology: { Segments: { zone } } };
    const disks = decode(CSIInfo, { PluginID: 'disks', Healthy: true, RequiresTopologies: true, NodeInfo });
    return cluster.addNode({ CSINodePlugins: { disks } });
  };
  await addNode('a');
  const modes = { AccessMode: 'single-node-writer', AttachmentMode: 'file-system' };
  const volume = decode(CSIVolume, {
    ID: 'data',
    PluginID: 'disks',
    ExternalID: 'vol-1',
    RequestedCapabilities: [modes],
    RequestedTopologies: { Required: [{ Segments: { zone: 'b' } }] },
  });
  await cluster.call(CSIVolume_Register, { Volumes: [volume] });
  await cluster.run(user('db', { Type: 'csi', ...modes }));
  const nodes = (): string[] => cluster.state.allocsByJob('default', 'db').map(({ NodeID }) => NodeID);
  assert.deepEqual(nodes(), []);
  const inZone = await addNode('b');
  await cluster.settle();
  assert.deepEqual(nodes(), [inZone.id]);
});

test('a namespace with a host volume is not deleted', async (t) => {
  const { create, cluster } = await scene(t, 1);
  const Namespaces = ['team', 'other'].map((Name) => make(Namespace, { Name }));
  await cluster.call(Namespace_UpsertNamespaces, { Namespaces });
  await create({}, 'team');
  await assert.rejects(
    cluster.call(Namespace_DeleteNamespaces, { Namespaces: ['team'] }),
    /has host volumes/,
  );
  await cluster.call(Namespace_DeleteNamespaces, { Namespaces: ['other'] });
});

test('a failed or invalid volume creation leaves no volume behind', async (t) => {
  const { create, cluster } = await scene(t);
  await assert.rejects(create({ Name: 'bad' }), /could not provide the volume: disk is full/);
  assert.equal((await cluster.call(HostVolume_List, {})).Volumes?.length ?? 0, 0);
  for (const PluginID of ['../../bin/sh', '/bin/sh', '', 'a/b', '.hidden'])
    await assert.rejects(create({ PluginID }), /can't be the name of a plugin/, PluginID);
  await assert.rejects(create({ ID: '../../etc' }), /id .* is not a UUID/);
  await assert.rejects(create({ Namespace: 'nowhere' }), /no namespace "nowhere"/);
});

test('an existing directory is registered at its host path', async (t) => {
  const { cluster, register, stateOf } = await scene(t, 1);
  const NodeID = cluster.nodes[0]?.id ?? '';
  const put = (fields: object) =>
    cluster.call(HostVolume_Register, { Volume: decode(HostVolume, { Name: 'data', ...fields }) });
  await assert.rejects(put({ NodeID }), /host_path "" must be an absolute path/);
  await assert.rejects(put({ HostPath: '/srv' }), /missing node_id/);
  const { Volume } = await put({ NodeID, HostPath: '/srv/data' });
  assert.equal(Volume?.HostPath, '/srv/data');
  await register();
  assert.equal(await stateOf(Volume?.ID ?? ''), 'ready');
});

test("a volume's usage counts its backups, and names its users only to those who may read their jobs", async (t) => {
  const { cluster, create, register } = await scene(t, 1);
  const volume = await create({});
  await register();
  await cluster.run(user('web', {}));
  await cluster.server.context.writes.write('setup', (tx) =>
    tx.put('backupSources', { ID: volume.ID, Backups: [{}, {}] } as never),
  );
  const { Usage } = await cluster.call(HostVolume_Get, { ID: volume.ID, WithUsage: true });
  assert.equal(Usage?.Backups, 2);
  assert.match(Usage?.Allocations?.map(({ Name }) => Name).join() ?? '', /^web\.\w+\[0\]$/);
  assert.match(hostVolumeLoss({ ...volume, Usage }).join(' '), /permanently deleted\. Its 2 backups stay/);
  const hidden = usageOf(cluster.state, volume, { has: () => false });
  assert.deepEqual(
    hidden.Allocations?.map(({ Name }) => Name),
    [''],
  );
  assert.equal((await cluster.call(HostVolume_Get, { ID: volume.ID })).Usage, undefined);
});

test('a volume in use cannot be deleted, and one that its node fails to delete requires force', async (t) => {
  const { cluster, create, register, client } = await scene(t, 1);
  const { ID } = await create({});
  await register();
  await cluster.run(user('web', {}));
  await assert.rejects(cluster.call(HostVolume_Delete, { VolumeID: ID }), /in use by allocation/);
  await cluster.stopJob('web');
  client.on(ClientHostVolume_Delete, () => {
    throw new AppError('unavailable', 'rm failed');
  });
  await assert.rejects(
    cluster.call(HostVolume_Delete, { VolumeID: ID }),
    /rm failed. Fix that on the node, and try again$/,
  );
  await cluster.call(HostVolume_Delete, { VolumeID: ID, Force: true });
  assert.equal((await cluster.call(HostVolume_Get, { ID })).Volume, null);
});

const lost = connectionError('lost', 'EOF');
const forwarded = (error: AppError): AppError => fromWireText(toWireText(error), { hop: true });
const noPath = new AppError('not-found', 'No path to node');

async function deletionScene(t: TestContext) {
  const made = await scene(t, 1);
  const { ID } = await made.create({});
  await made.register();
  const respond = (error?: AppError): void =>
    void made.client.on(ClientHostVolume_Delete, () => (error ? Promise.reject(error) : {}));
  return { ...made, ID, respond, remove: () => made.cluster.call(HostVolume_Delete, { VolumeID: ID }) };
}

test('a deletion with an unknown outcome keeps the volume from use until the leader has finished it', async (t) => {
  for (const error of [lost, forwarded(lost)]) {
    const { cluster, create, ID, respond, remove } = await deletionScene(t);
    respond(error);
    await assert.rejects(remove(), /is being deleted on node .*may be gone/);
    respond(noPath);
    await assert.rejects(remove(), /may be gone/);
    await cluster.advance(2_000);
    await assert.rejects(create({ ID }), /is being deleted on node/);
    await cluster.run(user('web', {}));
    assert.match(JSON.stringify(cluster.evals('web').map((each) => each.FailedTGAllocs)), /is being deleted/);
    respond();
    await cluster.advance(5_000);
    assert.equal(cluster.state.hostVolume(ID), undefined);
  }
});

test('a deletion that the node has refused or never got is not repeated, however long that took', async (t) => {
  for (const error of [noPath, forwarded(new AppError('internal', 'EACCES'))]) {
    const { cluster, client, ID, respond, remove } = await deletionScene(t);
    client.on(ClientHostVolume_Delete, async () => {
      respond();
      await cluster.server.context.clock.sleep(2_000);
      throw error;
    });
    const refused = assert.rejects(remove(), /the node failed to delete the volume/);
    await cluster.settle();
    await cluster.advance(8_000);
    await refused;
    await cluster.run(user('web', {}));
    assert.ok(cluster.state.hostVolume(ID));
    assert.equal(cluster.live('web').length, 1);
  }
});

test('an interrupted deletion stays pending when the node refuses to repeat it', async (t) => {
  const { cluster, ID, respond, remove } = await deletionScene(t);
  respond(lost);
  await assert.rejects(remove(), /may be gone/);
  respond(new AppError('unavailable', 'rm failed'));
  await cluster.run(user('web', {}));
  await cluster.advance(5_000);
  assert.equal(cluster.live('web').length, 0);
  await assert.rejects(remove(), /may be gone.*rm failed/);
  respond();
  await remove();
  assert.equal(cluster.state.hostVolume(ID), undefined);
});

test('a deletion whose node returns only after an hour is reported, and left to a person', async (t) => {
  const { cluster, create, ID, respond, remove } = await deletionScene(t);
  const reported = async () =>
    (await cluster.call(Overview_Attention, { Namespace: '*' })).Attention?.Items?.find(
      (item) => item.ID === ID,
    )?.Kind;
  respond(lost);
  await assert.rejects(remove(), /within an hour/);
  await cluster.settle();
  assert.equal(await reported(), undefined);
  cluster.clock.set(2 * 3_600_000);
  respond();
  await cluster.run(user('web', {}));
  await cluster.advance(5_000);
  assert.deepEqual([cluster.live('web').length, await reported()], [0, 'volume-incomplete']);
  await create({ ID });
  await cluster.advance(5_000);
  assert.deepEqual([cluster.live('web').length, await reported()], [1, undefined]);
});

test('restoring a snapshot neither repeats a pending deletion nor makes the remains usable', async (t) => {
  const { cluster, ID, respond, remove, stateOf } = await deletionScene(t);
  respond(lost);
  await assert.rejects(remove(), /may be gone/);
  assert.equal(await stateOf(ID), 'unavailable');
  await cluster.server.context.writes.write('restore', (tx) => preserveTrust(tx, cluster.state));
  respond();
  await cluster.advance(5_000);
  assert.equal(await stateOf(ID), 'unavailable');
});

test("a snapshot's running allocation does not make the remains of a deleted volume usable", async (t) => {
  const { cluster, ID, respond, remove, stateOf } = await deletionScene(t);
  await cluster.run(user('web', {}));
  const running = cluster.live('web');
  await cluster.stopJob('web');
  respond(lost);
  await assert.rejects(remove(), /may be gone/);
  await cluster.server.context.writes.write('restore', (tx) => {
    for (const alloc of running) tx.put('allocs', alloc);
    preserveTrust(tx, cluster.state);
  });
  await cluster.advance(5_000);
  assert.equal(await stateOf(ID), 'unavailable');
});

test('an overdue deletion that the node has finished cannot be turned into an empty volume', async (t) => {
  const { cluster, create, ID, respond, remove } = await deletionScene(t);
  respond(lost);
  await assert.rejects(remove(), /may be gone/);
  await cluster.settle();
  cluster.clock.set(2 * 3_600_000);
  await cluster.server.context.writes.write('withdraw', (tx) => {
    for (const node of [...tx.nodes()]) tx.put('nodes', { ...node, HostVolumes: {} });
  });
  await assert.rejects(create({ ID }), /no ready node has what is left/);
});

test('a single-writer volume admits one writer at a time', async (t) => {
  const { cluster, create, register } = await scene(t, 1);
  const mode = { AccessMode: 'single-node-single-writer', AttachmentMode: 'file-system' };
  await create({ RequestedCapabilities: [mode] });
  await register();
  await cluster.run(user('one', {}));
  await cluster.run(user('two', {}));
  assert.equal(cluster.live('one').length, 1);
  assert.equal(cluster.live('two').length, 0);
  const reason = Object.values(cluster.evals('two')[0]?.FailedTGAllocs ?? {})[0]?.ConstraintFiltered;
  assert.deepEqual(Object.keys(reason ?? {}), ['volume data has a writer']);
  await cluster.run(user('reader', { ReadOnly: true }));
  assert.equal(cluster.live('reader').length, 1);
  await cluster.stopJob('one');
  await cluster.advance(10_000);
  assert.equal(cluster.live('two').length, 1, 'its turn');
});

test('a group with a sticky volume is placed on the same volume again', async (t) => {
  const { cluster, create, register } = await scene(t);
  await create({});
  await create({});
  await register();
  await cluster.run(user('db', { Sticky: true }));
  const [first] = cluster.live('db');
  const { Claims } = await cluster.call(TaskGroupHostVolumeClaim_List, { JobID: 'db' });
  assert.equal(Claims?.length, 1);
  assert.equal(Claims?.[0]?.AllocID, first?.ID);
  const changed = user('db', { Sticky: true });
  await cluster.run({ ...changed, Meta: { version: '2' } });
  await cluster.advance(60_000);
  const [second] = cluster.live('db');
  assert.notEqual(second?.ID, first?.ID);
  assert.equal(second?.NodeID, first?.NodeID);
  const after = await cluster.call(TaskGroupHostVolumeClaim_List, { JobID: 'db' });
  assert.deepEqual(
    after.Claims?.map(({ ID, AllocID }) => [ID, AllocID]),
    [[Claims?.[0]?.ID, second?.ID]],
  );
  await cluster.stopJob('db', { purge: true });
  assert.equal((await cluster.call(TaskGroupHostVolumeClaim_List, {})).Claims?.length ?? 0, 0);
});

test('deleting its sticky claim lets a waiting group move', async (t) => {
  const { cluster, create, register } = await scene(t);
  await create({});
  await create({});
  await register();
  await cluster.run(user('db', { Sticky: true }));
  const home = cluster.live('db')[0]?.NodeID ?? '';
  await cluster.stopJob('db');
  await cluster.call(Node_UpdateEligibility, { NodeID: home, Eligibility: 'ineligible' });
  await cluster.run(user('db', { Sticky: true }));
  assert.equal(cluster.live('db').length, 0);
  const { Claims } = await cluster.call(TaskGroupHostVolumeClaim_List, { JobID: 'db' });
  await cluster.call(TaskGroupHostVolumeClaim_Delete, { ClaimID: Claims?.[0]?.ID ?? '' });
  await cluster.settle();
  assert.equal(cluster.live('db').length, 1);
});

test('an allocation with a sticky ephemeral disk stays on its node if it also has a volume', async (t) => {
  const { cluster, create, register } = await scene(t);
  await create({});
  await create({});
  await register();
  const plain = user('db', {});
  const EphemeralDisk = { Sticky: true, Migrate: false, SizeMB: 300 };
  const job = {
    ...plain,
    TaskGroups: (plain.TaskGroups ?? []).map((group) => ({ ...group, EphemeralDisk })),
  };
  await cluster.run(job);
  const home = cluster.live('db')[0]?.NodeID;
  for (const version of ['2', '3', '4', '5', '6', '7']) {
    await cluster.run({ ...job, Meta: { version } });
    await cluster.advance(60_000);
    assert.equal(cluster.live('db')[0]?.NodeID, home, `version ${version}`);
  }
});

test('an allocation with a sticky or migrating ephemeral disk stays on its node if there is capacity', async (t) => {
  for (const disk of [{ Sticky: true }, { Migrate: true }]) {
    const cluster = await TestCluster.start(t);
    await cluster.addNodes(8);
    const EphemeralDisk = { Sticky: false, Migrate: false, SizeMB: 300, ...disk };
    const job = mockJob({
      ID: 'db',
      TaskGroups: [mockTaskGroup({ Count: 1, Networks: null, EphemeralDisk })],
    });
    await cluster.run(job);
    const home = cluster.live('db')[0]?.NodeID;
    for (const version of ['2', '3']) {
      await cluster.run({ ...job, Meta: { version } });
      await cluster.advance(60_000);
      assert.equal(cluster.live('db')[0]?.NodeID, home, JSON.stringify(disk));
    }
  }
});

test("a CSI volume does not get the storage of another namespace's volume with the same name", async (t) => {
  const cluster = await TestCluster.start(t);
  const disks = decode(CSIInfo, { PluginID: 'disks', Healthy: true, ControllerInfo: {} });
  const node = await cluster.addNode({ CSIControllerPlugins: { disks } });
  const client = new FakeRpc();
  const caller = cluster.server.localCaller({ reverse: client });
  t.after(() => caller.stop());
  const beat = make(Node_UpdateStatus.request, { Region: 'global', NodeID: node.id, Status: 'ready' });
  await caller.call(Node_UpdateStatus, beat);
  // Like real plugins, it returns the existing storage for a name that it knows.
  const { to } = csiCalls.create;
  client.on(to, ({ Name }) => make(to.reply, { ExternalVolumeID: `disk-${Name}` }));
  const Namespaces = ['red', 'blue'].map((Name) => make(Namespace, { Name }));
  await cluster.call(Namespace_UpsertNamespaces, { Namespaces });
  const create = async (namespace: string, ID: string): Promise<string | undefined> => {
    const RequestedCapabilities = [{ AccessMode: 'single-node-writer', AttachmentMode: 'file-system' }];
    const Volumes = [decode(CSIVolume, { ID, PluginID: 'disks', RequestedCapabilities })];
    await cluster.call(CSIVolume_Create, { Volumes, Namespace: namespace });
    return cluster.state.csiVolume(namespace, ID)?.Volume.ExternalID;
  };
  assert.equal(await create('red', 'data'), 'disk-data');
  assert.equal(await create('blue', 'data'), 'disk-blue-data');
  await assert.rejects(create('red', 'blue-data'), /has storage named "blue-data" for another namespace/);
});
