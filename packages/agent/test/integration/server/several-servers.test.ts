// SPDX-License-Identifier: MPL-2.0
// Tests three servers on one engine: any server accepts any call, and another takes over when the leader is lost.

import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { describe, test } from 'node:test';
import {
  ACL_Bootstrap,
  ACL_DeletePolicies,
  ACL_DeleteTokens,
  ACL_ListPolicies,
  ACL_UpsertPolicies,
  ACL_UpsertTokens,
  ACLPolicy,
  ACLToken,
  ClientStats_Stats,
  Job_GetJob,
  Job_List,
  Job_Register,
  make,
  Namespace,
  Namespace_DeleteNamespaces,
  Namespace_UpsertNamespaces,
  Node_List,
  Node_Register,
  Node_UpdateStatus,
  NodePool,
  NodePool_UpsertNodePools,
  Operator_RaftGetConfiguration,
  Operator_RaftRemovePeerByID,
  Operator_ServerHealth,
  Operator_TransferLeadershipToPeer,
  Overview_Attention,
  Quota_UpsertQuotaSpecs,
  QuotaLimit,
  QuotaSpec,
  Region_List,
  Status_Leader,
  Status_Peers,
} from '@serai/api';
import { nullLogger, nullMetrics, Secret, systemClock } from '#base';
import { ConnectionPool, clientPool, Router, tcpDial } from '#rpc';
import { noAcls } from '#server';
import { readArchive, writeArchive } from '#state';
import { eventually, type GroupServer, mockJob, mockNode, ServerGroup } from '#testing';

const register = (group: ServerGroup, at: GroupServer, id: string) =>
  group.call(at, Job_Register, { Job: { ...mockJob(), ID: id, Name: id }, Namespace: 'default' });
const jobsAt = async (group: ServerGroup, at: GroupServer, stale = false): Promise<string[]> =>
  ((await group.call(at, Job_List, { Namespace: 'default', AllowStale: stale })).Jobs ?? [])
    .map(({ ID }) => ID)
    .sort();

describe('three servers', { concurrency: true }, () => {
  test('an unhealthy leader transfers leadership to a healthy server and reports why', async (t) => {
    const group = await ServerGroup.start(t, 3);
    const first = await group.leader();
    first.server.context.conditions.raise({ id: 'disk', kind: 'failure', what: 'the disk is full', fix: '' });
    await eventually(async () => (await group.leader()) !== first, 'another one leads');
    await register(group, first, 'web');
    const { Healthy, Servers } = await group.call(first, Operator_ServerHealth);
    assert.equal(Healthy, false);
    const ill = Servers?.filter((server) => !server.Healthy).map(({ ID, Troubles }) => [ID, Troubles]);
    assert.deepEqual(ill, [[first.id, ['the disk is full']]]);
    // It is a follower now, and every server reports it.
    for (const server of group.servers)
      await eventually(async () => {
        const { Attention } = await group.call(server, Overview_Attention, { Namespace: '*' });
        const found = Attention?.Items?.find(({ ID }) => ID === first.id);
        return /^the disk is full; 2 of 3 servers are healthy: one more failure/.test(found?.Why ?? '');
      }, `${server.name} reports the disk`);
  });

  test("an idle leader hands over when its followers report that they can't reach it", async (t) => {
    const group = await ServerGroup.start(t, 3);
    const first = await group.leader();
    for (const { server } of group.servers)
      t.mock.getter(server.context.servers.contact, 'rpcSilenceMs', () => 11_000);
    // A leader ignores these reports at the start of its term.
    await systemClock.sleep(10_000);
    await eventually(async () => (await group.leader()) !== first, 'another one leads');
  });

  test('serve reads and writes on any server', async (t) => {
    const group = await ServerGroup.start(t, 3);
    const ids: string[] = [];
    for (const [i, server] of group.servers.entries()) {
      ids.push(`job-${i}`);
      await register(group, server, `job-${i}`);
      // An acknowledged write is immediately visible on every server.
      for (const other of group.servers) assert.deepEqual(await jobsAt(group, other), ids, other.name);
    }
    const leader = await group.leader();
    const address = leader.address;
    for (const server of group.servers) {
      assert.equal(await group.call(server, Status_Leader), address);
      assert.equal((await group.call(server, Status_Peers))?.length, 3);
      const reply = await group.call(server, Job_List, { Namespace: 'default', AllowStale: true });
      assert.equal(reply.KnownLeader, true);
    }
  });

  test('lose no acknowledged write when the leader is partitioned, and the old leader cannot write', async (t) => {
    const group = await ServerGroup.start(t, 3);
    const old = await group.leader();
    const answered = ['before'];
    await register(group, old, 'before');
    old.engine.cut({ unaware: true });
    assert.equal(old.server.context.isLeader(), true, 'it does not know yet');
    const late = register(group, old, 'late').then(
      () => answered.push('late'),
      () => {},
    );
    await eventually(async () => (await group.leader()) !== old, 'another one leads');
    const [first] = (await group.followers()).filter((each) => each !== old);
    assert.ok(first);
    await register(group, first, 'after');
    answered.push('after');
    old.engine.heal();
    await late;
    await eventually(() => !old.server.context.isLeader(), 'the old leader steps down');
    for (const server of group.servers) assert.deepEqual(await jobsAt(group, server), answered.toSorted());
  });

  test('a deposed leader reports an in-flight write as unknown and a queued write as retryable', async (t) => {
    const group = await ServerGroup.start(t, 3);
    const old = await group.leader();
    const { writes } = old.server.context;
    old.engine.cut({ unaware: true });
    const passedOn = (id: string): Promise<string> =>
      group
        .call(old, Job_Register, { Job: mockJob({ ID: id }), Namespace: 'default', Forwarded: true })
        .then(() => 'written', String);
    const answers: Promise<string>[] = [];
    for (const id of ['committing', 'waiting']) {
      const before = writes.depth;
      answers.push(passedOn(id));
      await eventually(() => writes.depth > before, `${id}: the leader has it`);
    }
    old.engine.wake();
    const [committing = '', waiting = ''] = await Promise.all(answers);
    assert.match(committing, /its outcome is unknown/);
    // Other servers retry when they get this error.
    assert.match(waiting, /No cluster leader/);
  });

  test('the new leader takes over evaluations and heartbeats', async (t) => {
    const group = await ServerGroup.start(t, 3);
    const old = await group.leader();
    const node = mockNode();
    await group.call(old, Node_Register, { Node: { ...node, Status: 'initializing' } });
    await group.stop(old);
    const next = await group.leader();
    const beat = { NodeID: node.ID, Status: 'ready', SecretID: node.SecretID };
    assert.ok((await group.call(next, Node_UpdateStatus, beat)).HeartbeatTTL > 0);
    await register(group, next, 'placed');
    const { context } = next.server;
    await eventually(
      () => context.store.snapshot().allocsByJob('default', 'placed').length > 0,
      'it is placed',
    );
  });

  test('reach a node through the server that holds its connection', async (t) => {
    const group = await ServerGroup.start(t, 3);
    const [near, far] = await group.followers();
    assert.ok(near && far);
    const reverse = new Router();
    reverse.handle(ClientStats_Stats, () => make(ClientStats_Stats.reply, {}));
    const shared = { clock: systemClock, log: nullLogger, metrics: nullMetrics };
    const pool = new ConnectionPool(clientPool, { ...shared, dial: tcpDial(systemClock), reverse });
    t.after(() => pool.stop());
    const node = mockNode();
    const reply = await pool
      .to(near.address)
      .call(Node_Register, make(Node_Register.request, { Region: 'global', Node: node }));
    assert.deepEqual(
      (reply.Servers ?? []).map(({ RPCAdvertiseAddr }) => RPCAdvertiseAddr).sort(),
      group.servers.map(({ address }) => address).sort(),
    );
    for (const server of group.servers) {
      await group.call(server, ClientStats_Stats, { NodeID: node.ID });
      assert.equal((await group.call(server, Node_List)).Nodes?.length, 1);
    }
    await pool.stop();
    await eventually(() => near.server.context.nodes.established(node.ID) === undefined, 'it is gone');
    await assert.rejects(group.call(far, ClientStats_Stats, { NodeID: node.ID }), /No path to node/);
  });

  test('a forwarded call is not forwarded again', async (t) => {
    const group = await ServerGroup.start(t, 2);
    const [follower] = await group.followers();
    assert.ok(follower);
    const args = { Job: mockJob(), Namespace: 'default', Forwarded: true };
    await assert.rejects(group.call(follower, Job_Register, args), /No cluster leader/);
  });

  test('report their members and health, and transfer leadership on request', async (t) => {
    const group = await ServerGroup.start(t, 3);
    const first = await group.leader();
    const [next, other] = await group.followers();
    assert.ok(next && other);
    const leads = async (): Promise<string[]> =>
      ((await group.call(other, Operator_RaftGetConfiguration)).Servers ?? []).flatMap(({ ID, Leader }) =>
        Leader ? [ID] : [],
      );
    await eventually(async () => (await leads())[0] === first.id, 'the others know the leader');
    const moved = await group.call(other, Operator_TransferLeadershipToPeer, { ID: next.id });
    assert.deepEqual([moved.From.ID, moved.To.ID, moved.Noop], [first.id, next.id, false]);
    await eventually(async () => (await leads())[0] === next.id, 'leadership has moved');
    await eventually(async () => (await group.call(other, Operator_ServerHealth)).Healthy, 'all are well');
    assert.equal((await group.call(other, Operator_ServerHealth)).FailureTolerance, 1);
    const alive = { ID: other.id };
    await assert.rejects(
      group.call(next, Operator_RaftRemovePeerByID, alive),
      /is alive: stop its agent first/,
    );
    await group.stop(other);
    const { Healthy, FailureTolerance, Servers } = await group.call(first, Operator_ServerHealth);
    assert.deepEqual([Healthy, FailureTolerance, Servers?.length], [false, 0, 3]);
    assert.equal(Servers?.find(({ ID }) => ID === other.id)?.SerfStatus, 'failed');
  });

  test('know the current leader after restoring a snapshot that names another leader', async (t) => {
    const group = await ServerGroup.start(t, 3);
    const before = await group.leader();
    await register(group, before, 'saved');
    const { body } = await writeArchive(before.server.context);
    const archive = await buffer(body);
    const [next] = await group.followers();
    assert.ok(next);
    await group.call(next, Operator_TransferLeadershipToPeer, { ID: next.id });
    await eventually(() => next.server.context.isLeader(), 'leadership has moved');
    await register(group, next, 'void');
    await readArchive(next.server.context, Readable.from([archive]));
    for (const server of group.servers) {
      await register(group, server, server.name);
      assert.equal(await group.call(server, Status_Leader), next.address);
    }
    const ids = ['saved', ...group.servers.map(({ name }) => name)].toSorted();
    for (const server of group.servers) assert.deepEqual(await jobsAt(group, server), ids);
  });

  test('a server cut off from its storage forwards to the current leader, and its stale reads return old data', async (t) => {
    const group = await ServerGroup.start(t, 3);
    const [follower] = await group.followers();
    const old = await group.leader();
    assert.ok(follower);
    await register(group, follower, 'first');
    for (const cut of [follower, old]) {
      await jobsAt(group, cut);
      cut.engine.cut();
      await eventually(async () => (await group.leader()) !== cut, 'another one leads');
      const before = await jobsAt(group, cut, true);
      await register(group, await group.leader(), `at-leader-${cut.name}`);
      assert.deepEqual(await jobsAt(group, cut, true), before);
      await eventually(() => !cut.server.context.isLeader(), 'it knows that it does not lead');
      await register(group, cut, `passed-${cut.name}`);
      assert.deepEqual(await jobsAt(group, cut), await jobsAt(group, await group.leader()));
      cut.engine.heal();
    }
  });

  test('only stale reads are served when no server can reach the storage', async (t) => {
    const group = await ServerGroup.start(t, 2);
    const [follower] = await group.followers();
    assert.ok(follower);
    await register(group, follower, 'old');
    await jobsAt(group, follower);
    for (const { engine } of group.servers) engine.cut();
    assert.deepEqual(await jobsAt(group, follower, true), ['old']);
    await assert.rejects(jobsAt(group, follower), /No cluster leader/);
  });
});

test('regions forward requests for other regions', async (t) => {
  const east = await ServerGroup.start(t, 2, { region: 'east' });
  const west = await ServerGroup.start(t, 1, { region: 'west' });
  east.foreign.push(...west.servers.map((each) => west.peer(each)));
  const [one, two] = east.servers;
  assert.ok(one && two && west.servers[0]);
  const job = { ...mockJob(), ID: 'far', Name: 'far', Region: 'west' };
  await east.call(two, Job_Register, { Job: job, Namespace: 'default', Region: 'west' });
  const found = await east.call(one, Job_GetJob, { JobID: 'far', Namespace: 'default', Region: 'west' });
  assert.equal(found.Job?.ID, 'far');
  assert.deepEqual(await jobsAt(west, west.servers[0]), ['far']);
  assert.deepEqual(await jobsAt(east, one), []);
  assert.deepEqual(await east.call(one, Region_List), ['east', 'west']);
  await assert.rejects(east.call(one, Job_List, { Region: 'north' }), /No path to region/);
  await west.servers[0].server.stop();
  // The first call may still use the old connection.
  const refusal = async (): Promise<string> =>
    east.call(one, Job_List, { Region: 'west' }).then(() => '', String);
  await eventually(
    async () => /No path to region "west": .*failed to get conn/.test(await refusal()),
    'the region is out of reach, and is named',
  );
});

test('policies and global tokens of the authoritative region apply in the other regions', async (t) => {
  const east = await ServerGroup.start(t, 1, { region: 'east', acl: { ...noAcls, enabled: true } });
  const [first] = east.servers;
  assert.ok(first);
  const { Tokens } = await east.call(first, ACL_Bootstrap);
  const AuthToken = Tokens?.[0]?.SecretID ?? '';
  const acl = {
    ...noAcls,
    enabled: true,
    authoritativeRegion: 'east',
    replicationToken: new Secret(AuthToken),
  };
  const west = new ServerGroup({ region: 'west', acl });
  t.after(() => west[Symbol.asyncDispose]());
  west.foreign.push(east.peer(first));
  const other = await west.add();
  // A quota may name only known regions.
  east.foreign.push(west.peer(other));
  const names = async (): Promise<string[]> =>
    ((await west.call(other, ACL_ListPolicies, { AuthToken })).Policies ?? []).map(({ Name }) => Name);
  await eventually(
    () =>
      names().then(
        () => true,
        () => false,
      ),
    'the token counts there, too',
  );
  // The first caller in this region can't bootstrap ACLs, because a bootstrap token already exists.
  await assert.rejects(west.call(other, ACL_Bootstrap), /ACL bootstrap already done/);
  const Policies = [make(ACLPolicy, { Name: 'readers', Rules: 'namespace "default" { policy = "read" }' })];
  await west.call(other, ACL_UpsertPolicies, { AuthToken, Policies });
  await eventually(async () => (await names()).includes('readers'), 'the policy has come back');
  assert.ok(
    first.server.context.store.snapshot().get('aclPolicies', 'readers'),
    'it was written where it belongs',
  );
  await west.call(other, ACL_DeletePolicies, { AuthToken, Names: ['readers'] });
  await eventually(async () => !(await names()).includes('readers'), 'it is gone everywhere');

  // Namespaces, node pools and quotas are replicated too. Those in use in this region are not deleted.
  const state = () => other.server.context.store.snapshot();
  const Limits = [make(QuotaLimit, { Region: 'west', CountLimit: 9 })];
  const Quotas = [make(QuotaSpec, { Name: 'small', Limits })];
  await west.call(other, Quota_UpsertQuotaSpecs, { AuthToken, Quotas });
  const Namespaces = ['used', 'empty'].map((Name) => make(Namespace, { Name, Quota: 'small' }));
  await west.call(other, Namespace_UpsertNamespaces, { AuthToken, Namespaces });
  await west.call(other, NodePool_UpsertNodePools, {
    AuthToken,
    NodePools: [make(NodePool, { Name: 'gpu' })],
  });
  await eventually(
    () => state().get('nodePools', 'gpu') !== undefined && state().namespace('used')?.Quota === 'small',
    'they have come back',
  );
  const job = { ...mockJob(), Namespace: 'used', Region: 'west' };
  await west.call(other, Job_Register, { AuthToken, Job: job, Namespace: 'used' });
  await east.call(first, Namespace_DeleteNamespaces, { AuthToken, Namespaces: ['used', 'empty'] });
  await eventually(() => state().namespace('empty') === undefined, 'what nobody uses is gone');
  assert.ok(state().namespace('used'));

  // Without its token, replication fails, which needs attention once it has lasted.
  const { Tokens: created } = await west.call(other, ACL_UpsertTokens, {
    AuthToken,
    Tokens: [make(ACLToken, { Type: 'management' })],
  });
  const issues = async (): Promise<string> =>
    JSON.stringify(await west.call(other, Overview_Attention, { AuthToken: created?.[0]?.SecretID ?? '' }));
  await east.call(first, ACL_DeleteTokens, { AuthToken, AccessorIDs: [Tokens?.[0]?.AccessorID ?? ''] });
  const status = other.server.context.aclReplication;
  await eventually(() => status.failure !== undefined, 'replication fails');
  assert.doesNotMatch(await issues(), /replicate/);
  status.failure = status.failure && { ...status.failure, sinceMs: 1 };
  assert.match(await issues(), /cannot replicate ACLs from region east/);
});
