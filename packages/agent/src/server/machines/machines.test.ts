// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  HostVolume,
  HostVolume_Delete,
  KeptHostVolume,
  make,
  type Node,
  Node_AdoptVolumes,
  Node_Register,
  Node_Remove,
  Node_UpdateEligibility,
  Node_UpdateStatus,
  NodeVolumeOrder,
  Operator_SnapshotRestore,
  Operator_SnapshotSave,
  ServerJoin_OperatorToken,
  ServerJoin_Reset,
  System_GarbageCollect,
  serverAttribute,
  VolumeRequest,
  zeroTime,
} from '@serai/api';
import { systemRandom } from '#base';
import {
  findCertSubject,
  isHolderRevoked,
  putHostVolume,
  revokeUnknownHolder,
  secretHash,
  upsertAclTokens,
} from '#state';
import {
  aclCluster,
  memoryServerOptions,
  mockJob,
  mockNode,
  mockNodeResources,
  mockTaskGroup,
  seraiAttributes,
  TestCluster,
} from '#testing';

const heartbeat = { ...memoryServerOptions.heartbeat, failoverTtlMs: 0 };
const start = (t: TestContext, probeHost = async (): Promise<boolean> => true): Promise<TestCluster> =>
  TestCluster.start(t, { options: { heartbeat }, dependencies: { probeHost } });
const current = (more: Record<string, string> = {}): Partial<Node> => ({
  Attributes: { ...mockNode().Attributes, 'serai.version': '0.6.0', ...more },
});
const job = (ID: string, Count = 1) => mockJob({ ID, TaskGroups: [mockTaskGroup({ Count })] });
const nodesOf = (cluster: TestCluster, jobId: string): string[] =>
  cluster.live(jobId).map(({ NodeID }) => NodeID);

test("the tasks of a server's machine are replaced soon after a power-off, but not while it responds", async (t) => {
  for (const isOn of [false, true]) {
    const cluster = await start(t, async () => isOn);
    const server = await cluster.addNode(current({ [serverAttribute]: systemRandom.uuid() }));
    await cluster.run(job('web'));
    const other = await cluster.addNode(current());
    server.goSilent();
    await cluster.advance(13_000, 1_000);
    assert.deepEqual(nodesOf(cluster, 'web'), [isOn ? server.id : other.id]);
  }
});

test('a new leader places nothing on a node that it has not heard from', async (t) => {
  const cluster = await start(t);
  const silent = await cluster.addNode(current());
  const heard = await cluster.addNode(current());
  silent.goSilent();
  await cluster.restart();
  await cluster.run(job('web', 4));
  const Constraints = [{ LTarget: '${node.unique.name}', RTarget: silent.node.Name, Operand: '=' }];
  await cluster.run({ ...job('pinned'), Constraints });
  await cluster.advance(4_000, 1_000);
  assert.equal(cluster.state.node(silent.id)?.Status, 'ready');
  assert.deepEqual(nodesOf(cluster, 'web'), Array(4).fill(heard.id));
  assert.deepEqual(nodesOf(cluster, 'pinned'), []);
  await silent.wake();
  await cluster.advance(1_000);
  assert.deepEqual(nodesOf(cluster, 'pinned'), [silent.id]);
});

test('after a restore on a new machine, the lost nodes are down within the time of one heartbeat', async (t) => {
  const old = await start(t);
  const fresh = await start(t);
  const lost = await old.addNode(current());
  const frames: unknown[] = [];
  for await (const frame of (await old.rpc.stream(Operator_SnapshotSave, { Region: 'global' })).frames())
    frames.push(frame);
  const restore = await fresh.rpc.stream(Operator_SnapshotRestore, { Region: 'global' });
  for (const Payload of frames.slice(1)) await restore.send({ Error: null, Payload });
  await restore.send({ Error: { Message: 'EOF', Code: null }, Payload: null });
  for await (const frame of restore.frames()) frames.push(frame);
  await fresh.advance(25_000);
  assert.equal(fresh.state.node(lost.id)?.Status, 'ready');
  await fresh.advance(6_000);
  assert.equal(fresh.state.node(lost.id)?.Status, 'down');
});

test('allocations are replaced when their address is gone from the machine, and only then', async (t) => {
  const cluster = await start(t);
  const { node } = await cluster.addNode(current());
  await cluster.run(job('web'));
  const register = async (ip: string, HostAddresses: string[]): Promise<(string | undefined)[]> => {
    await cluster.call(Node_Register, {
      Node: { ...node, NodeResources: mockNodeResources({}, ip) },
      HostAddresses,
    });
    await cluster.settle();
    return cluster.live('web').map(({ AllocatedResources }) => AllocatedResources?.Shared.Ports?.[0]?.HostIP);
  };
  assert.deepEqual(await register('192.168.0.7', ['192.168.0.7', '192.168.0.100']), ['192.168.0.100']);
  assert.deepEqual(await register('127.0.0.1', ['127.0.0.1']), ['192.168.0.100'], 'its network is down');
  assert.deepEqual(await register('192.168.0.7', ['192.168.0.7']), ['192.168.0.7']);
});

test('an ineligible node is still so when it returns after it was garbage collected', async (t) => {
  const cluster = await start(t);
  const node = await cluster.addNode(current());
  await cluster.call(Node_UpdateEligibility, { NodeID: node.id, Eligibility: 'ineligible' });
  node.goSilent();
  await cluster.advance(35_000);
  await cluster.call(System_GarbageCollect, {});
  await cluster.advance(1_000);
  assert.equal(cluster.state.node(node.id), undefined);
  await node.register();
  assert.equal(cluster.state.node(node.id)?.SchedulingEligibility, 'ineligible');
});

test('an empty region does not take a client that runs tasks for another cluster', async (t) => {
  const cluster = await start(t);
  const register = () =>
    cluster.call(Node_Register, { Node: mockNode(current()), TasksOfCluster: 'another' });
  await assert.rejects(register(), /keeps them until a snapshot is restored/);
  await cluster.run(job('web'));
  await register();
});

const volumeId = '0a000000-0000-4000-8000-000000000000';
const offering = (): Partial<Node> => ({
  ...current(),
  HostVolumes: { data: { Name: 'data', Path: '/volumes/data', ReadOnly: false, ID: volumeId } },
});
const kept = make(KeptHostVolume, {
  HostPath: '/volumes/data',
  Order: make(NodeVolumeOrder, { ID: volumeId, Name: 'data', VolumeNamespace: 'default', PluginID: 'mkdir' }),
});

/** Starts a cluster whose one node has a dynamic host volume and an allocation. */
async function withVolume(t: TestContext) {
  const cluster = await start(t);
  const node = await cluster.addNode({ ...offering(), Name: 'm1' });
  const volume = make(HostVolume, { ID: volumeId, Name: 'data', Namespace: 'default', NodeID: node.id });
  await cluster.server.context.writes.write('register host volume', (tx) => putHostVolume(tx, volume));
  await cluster.run(job('web'));
  const adopt = async (NodeID: string): Promise<readonly string[]> =>
    (await cluster.call(Node_AdoptVolumes, { NodeID, Volumes: [kept] })).VolumeIDs ?? [];
  return { cluster, node, adopt, owner: () => cluster.state.get('hostVolumes', volumeId)?.NodeID };
}

test('removing a machine shows its effects, and then deletes its records but not its volumes', async (t) => {
  const { cluster, node, adopt, owner } = await withVolume(t);
  const other = await cluster.addNode(current());
  node.goSilent();
  assert.deepEqual((await cluster.call(Node_Remove, { Machine: 'm1', DryRun: true })).Effects, [
    `removes node ${node.id.slice(0, 8)}`,
    'reschedules 1 of its allocations',
    `keeps host volume default/data, so its jobs wait until the machine joins again. To give up its data: serai volume delete -type host -force -namespace default ${volumeId}`,
  ]);
  assert.equal(owner(), node.id);
  await cluster.call(Node_Remove, { Machine: node.id.slice(0, 8) });
  await cluster.settle();
  assert.deepEqual([cluster.state.node(node.id), owner()], [undefined, node.id]);
  assert.deepEqual(nodesOf(cluster, 'web'), [other.id]);
  assert.ok(isHolderRevoked(cluster.state, 'client', node.id));

  const again = await cluster.addNode(offering());
  assert.deepEqual(await adopt(other.id), [], 'it does not have the volume');
  assert.deepEqual([await adopt(again.id), owner()], [[volumeId], again.id]);
});

test('a running machine is not removed, and a name must match one machine', async (t) => {
  const cluster = await start(t);
  await cluster.addNodes(2, { Name: 'twin' });
  const remove = (Machine: string) => cluster.call(Node_Remove, { Machine });
  await assert.rejects(remove(memoryServerOptions.name), /is running, so nothing was removed/);
  await assert.rejects(remove('twin'), /matches several machines/);
  for (const name of ['other', '']) await assert.rejects(remove(name), /no machine matches/);
  assert.equal(cluster.state.count('nodes'), 2);
});

test('a machine that was reset is removed by itself, and only then can another node take its volume', async (t) => {
  const { cluster, node, adopt, owner } = await withVolume(t);
  const again = await cluster.addNode(offering());
  assert.deepEqual(await adopt(again.id), [], 'it may be a clone');
  node.goSilent();
  await cluster.advance(35_000);
  assert.deepEqual(await adopt(again.id), [], 'the other is only down');
  await cluster.call(Node_UpdateStatus, { NodeID: node.id, Status: 'ready', Stopping: 'reset' });
  await cluster.advance(2_000, 1_000);
  assert.deepEqual([cluster.state.node(node.id), owner()], [undefined, node.id]);
  assert.deepEqual([await adopt(again.id), owner()], [[volumeId], again.id]);
});

test("a job doesn't create a removed machine's volume again until the operator deletes it", async (t) => {
  const cluster = await start(t);
  const node = await cluster.addNode(current(seraiAttributes));
  const data = make(VolumeRequest, { Name: 'data', Type: 'host', Source: 'data', Create: true });
  await cluster.run(mockJob({ ID: 'db', TaskGroups: [mockTaskGroup({ Count: 1, Volumes: { data } })] }));
  const [volume] = cluster.state.hostVolumesOf('default');
  assert.equal(volume?.NodeID, node.id);
  const other = await cluster.addNode(current(seraiAttributes));
  node.goSilent();
  await cluster.call(Node_Remove, { Machine: node.id });
  await cluster.advance(2_000, 1_000);
  assert.deepEqual(nodesOf(cluster, 'db'), []);
  await cluster.call(HostVolume_Delete, { VolumeID: volume.ID, Force: true });
  await cluster.advance(2_000, 1_000);
  assert.deepEqual(nodesOf(cluster, 'db'), [other.id]);
});

test('a node cannot register a volume', async (t) => {
  const cluster = await start(t);
  const node = await cluster.addNode(offering());
  await cluster.call(Node_AdoptVolumes, { NodeID: node.id, Volumes: [kept] });
  assert.equal(cluster.state.count('hostVolumes'), 0);
});

test("a server registers a management token for its own machine's CLI, and for no other", async (t) => {
  const { cluster, ask } = await aclCluster(t);
  const secret = systemRandom.uuid();
  const register = (ServerID: string) =>
    cluster.call(ServerJoin_OperatorToken, { ServerID, Name: 'm2', SecretHash: secretHash(secret) });
  await assert.rejects(register(systemRandom.uuid()), /requires a verified server certificate/);
  assert.equal((await ask(secret, 'GET /v1/acl/tokens')).status, 403);
  await register(memoryServerOptions.serverId);
  assert.equal((await ask(secret, 'GET /v1/acl/tokens')).status, 200);
});

/** Stores a valid certificate holder for a server. */
async function putServer(cluster: TestCluster, Holder: string, IsResetting: boolean): Promise<void> {
  const { writes, clock } = cluster.server.context;
  await writes.write('setup', (tx) => {
    revokeUnknownHolder(tx, { Role: 'server', Holder, Region: 'global' }, { at: clock.nowIso(), reason: '' });
    const row = findCertSubject(tx, 'server', Holder) ?? assert.fail('no holder');
    tx.put('pkiHolders', { ...row, Revoked: zeroTime, IsResetting });
  });
}

test('a server without a node loses its token and certificate after a reset, but not for being away', async (t) => {
  const { cluster, ask } = await aclCluster(t);
  const id = systemRandom.uuid();
  const secret = systemRandom.uuid();
  const [management = assert.fail('no token')] = cluster.state.list('aclTokens');
  await cluster.server.context.writes.write('setup', (tx) =>
    upsertAclTokens(tx, [{ ...management, AccessorID: id, SecretHash: secretHash(secret) }]),
  );
  for (const isResetting of [false, true]) {
    await putServer(cluster, id, isResetting);
    await cluster.advance(3_000, 1_000);
    assert.equal((await ask(secret, 'GET /v1/acl/tokens')).status, isResetting ? 403 : 200);
    assert.equal(isHolderRevoked(cluster.state, 'server', id), isResetting);
  }
});

test('a server announces and withdraws only its own reset, and a leader does not remove itself', async (t) => {
  const cluster = await start(t);
  const { serverId: ServerID } = memoryServerOptions;
  await putServer(cluster, ServerID, false);
  await assert.rejects(
    cluster.call(ServerJoin_Reset, { ServerID: systemRandom.uuid(), IsResetting: true }),
    /requires a verified server certificate/,
  );
  for (const IsResetting of [true, false]) {
    await cluster.call(ServerJoin_Reset, { ServerID, IsResetting });
    await cluster.advance(3_000, 1_000);
    assert.partialDeepStrictEqual(findCertSubject(cluster.state, 'server', ServerID), {
      IsResetting,
      Revoked: zeroTime,
    });
  }
});
