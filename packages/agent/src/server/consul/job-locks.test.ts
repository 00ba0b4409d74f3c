// SPDX-License-Identifier: MPL-2.0
// The keys and sessions that a task's `consul` block gives its job, on a server with ACLs.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  ACL_Bootstrap,
  Alloc_SignIdentities,
  CatalogACL_Apply,
  CatalogPolicy,
  CatalogSession,
  Job_Deregister,
  KVS_Apply,
  KVS_Read,
  KvPair,
  make,
  Namespace,
  Namespace_UpsertNamespaces,
  PreparedQuery,
  Session_Apply,
  Session_List,
  Session_Renew,
  Txn_Apply,
} from '@serai/api';
import { must } from '#base';
import { noAcls } from '#server';
import { putQuery, setKey } from '#state';
import { mockJob, mockTask, mockTaskGroup, TestCluster } from '#testing';

const denied = { code: 'denied' };
const limit = { code: 'limit' };
const own = 'serai/jobs/red/pg/';

async function setUp(t: TestContext) {
  const cluster = await TestCluster.start(t, {
    options: { catalog: true, acl: { ...noAcls, enabled: true } },
  });
  const root = { AuthToken: must((await cluster.call(ACL_Bootstrap, {})).Tokens?.[0], 'token').SecretID };
  const node = must(await cluster.addNode().then(({ id }) => cluster.state.node(id)), 'node');
  await cluster.call(Namespace_UpsertNamespaces, {
    ...root,
    Namespaces: ['red', 'blue'].map((Name) => make(Namespace, { Name })),
  });
  const clientOf = (AuthToken: string) => {
    const session = async (Op: string, fields: Partial<CatalogSession>) =>
      (await cluster.call(Session_Apply, { AuthToken, Op, Session: make(CatalogSession, fields) })).ID;
    return {
      write: async (Op: string, Key: string, fields: Partial<KvPair> = {}) =>
        (await cluster.call(KVS_Apply, { AuthToken, Op, Pair: make(KvPair, { Key, ...fields }) })).Done,
      transact: (Key: string) =>
        cluster.call(Txn_Apply, { AuthToken, Ops: [{ KV: { Verb: 'set', Key } }] } as never),
      read: async (Key: string) => (await cluster.call(KVS_Read, { AuthToken, Key })).Pairs?.length ?? 0,
      create: (fields = {}) => session('create', { Node: node.Name, Behavior: 'release', ...fields }),
      destroy: (ID: string) => session('destroy', { ID }),
      renew: (SessionID: string) => cluster.call(Session_Renew, { AuthToken, SessionID }),
      list: async (SessionID = '') =>
        ((await cluster.call(Session_List, { AuthToken, SessionID })).Sessions ?? []).map(({ ID }) => ID),
    };
  };
  const task = async (Namespace: string, ID: string, WorkloadIdentifier = 'with') => {
    const Tasks = [mockTask({ Name: 'with', Consul: { Namespace: '' } }), mockTask({ Name: 'without' })];
    await cluster.register(
      mockJob({ ID, Namespace, TaskGroups: [mockTaskGroup({ Count: 1, Tasks })] }),
      root,
    );
    await cluster.settle();
    const AllocID = must(cluster.state.allocsByJob(Namespace, ID)[0], 'allocation').ID;
    const Identities = [{ AllocID, WorkloadIdentifier, IdentityName: 'default' }];
    const signed = await cluster.call(Alloc_SignIdentities, {
      Identities,
      AuthToken: node.SecretID,
    } as never);
    return clientOf(must(signed.SignedIdentities?.[0], 'identity').JWT);
  };
  const grant = (namespace: string, Rules: string) =>
    cluster.call(CatalogACL_Apply, {
      ...root,
      Op: 'set',
      Policy: make(CatalogPolicy, { Name: `serai-tasks-${namespace}`, Rules }),
    });
  return { root, cluster, task, grant, operator: clientOf(root.AuthToken), pg: await task('red', 'pg') };
}

test("a task with a consul block locks its job's keys, and no others", async (t) => {
  const { task, pg } = await setUp(t);
  assert.equal(await pg.write('lock', `${own}leader`, { Session: await pg.create() }), true);
  for (const key of ['serai/jobs/blue/pg/a', 'serai/jobs/red/pg2/a', 'serai/jobs/red/pg%2Fx/a', 'a'])
    await assert.rejects(pg.write('set', key), denied);
  await assert.rejects(pg.write('delete-tree', 'serai/jobs/red/pg'), denied);
  assert.equal(await pg.write('delete-tree', own), true);

  const plain = await task('red', 'pg', 'without');
  await assert.rejects(plain.write('set', `${own}a`), denied);
  await assert.rejects(plain.create(), denied);

  const nested = await task('red', 'pg/x');
  await assert.rejects(nested.write('set', `${own}x/a`), denied);
  assert.equal(await nested.write('set', 'serai/jobs/red/pg%2Fx/a'), true);
  await pg.write('set', `${own}x/a`);
  assert.equal(await nested.read(`${own}x/a`), 1, 'it still reads keys that have its ID unescaped');
});

test("no other job lists or ends a job's sessions, even with a session rule", async (t) => {
  const { task, grant, operator, pg } = await setUp(t);
  await grant('blue', 'session_prefix "" { policy = "write" }');
  const id = await pg.create({ Job: 'blue/pg' });
  for (const other of [await task('blue', 'pg'), await task('red', 'pg2')]) {
    assert.deepEqual([await other.list(), await other.list(id)], [[], []]);
    await assert.rejects(other.renew(id), denied);
    await assert.rejects(other.destroy(id), denied);
  }
  assert.deepEqual(await operator.list(), [id]);
  await assert.rejects(pg.destroy(await operator.create()), denied);
  assert.deepEqual(await pg.list(), [id]);
  await pg.renew(id);
  await pg.destroy(id);
  assert.deepEqual(await pg.list(), []);
});

test("an operator's rules protect a job's keys, and deny its sessions", async (t) => {
  const { grant, pg } = await setUp(t);
  await grant('red', `key "${own}mode" { policy = "read" } session_prefix "" { policy = "deny" }`);
  await assert.rejects(pg.write('set', `${own}mode`), denied);
  await assert.rejects(pg.write('delete-tree', own), denied);
  await assert.rejects(pg.create(), denied);
});

// maxJobKeys, maxJobKeyBytes, maxJobSessions, maxJobSessionBytes
test("a job's keys and sessions are limited, unless an operator grants them", async (t) => {
  const { cluster, grant, pg } = await setUp(t);
  const large = { Value: 'A'.repeat(600_000) };
  for (let at = 0; at < 6; at++) await pg.write('set', `${own}${at}`, large);
  await assert.rejects(pg.write('set', `${own}6`, large), limit);
  assert.equal(await pg.read(`${own}6`), 0);
  await cluster.server.context.writes.write('fill', (tx) => {
    for (let at = 0; at < 1_000; at++) setKey(tx, make(KvPair, { Key: `${own}${at}` }));
  });
  await pg.write('delete', `${own}0`);
  await assert.rejects(pg.write('set', `${own}more`), limit);
  await assert.rejects(pg.transact(`${own}more`), limit);
  await pg.write('set', `${own}0`);

  await assert.rejects(pg.create({ Name: 'n'.repeat(4_096) }), limit);
  for (let count = 0; count < 256; count++) await pg.create();
  await assert.rejects(pg.create(), limit);

  await grant('red', `key_prefix "${own}" { policy = "write" } session_prefix "" { policy = "write" }`);
  assert.equal(await pg.write('lock', `${own}more`, { Session: await pg.create() }), true);
});

test("a job's sessions end when it is purged", async (t) => {
  const { root, cluster, task, operator, pg } = await setUp(t);
  await pg.create();
  const other = await (await task('blue', 'pg')).create();
  await cluster.call(Job_Deregister, { ...root, Namespace: 'red', JobID: 'pg', Purge: true });
  assert.deepEqual(await operator.list(), [other]);
});

test("an operator's deny above a job's prefix holds", async (t) => {
  const { grant, pg } = await setUp(t);
  await grant('red', 'key_prefix "serai/" { policy = "deny" }');
  await assert.rejects(pg.write('set', `${own}a`), denied);
});

// maxJobSharesOfNamespace
test("neither other job IDs nor prepared queries get around a job's limits", async (t) => {
  const { cluster, pg } = await setUp(t);
  const { writes } = cluster.server.context;
  const Session = await pg.create();
  await assert.rejects(
    writes.write('query', (tx) => putQuery(tx, make(PreparedQuery, { ID: 'q', Session }))),
    /can't hold/,
  );
  for (let job = 0; job < 16; job++)
    await writes.write('fill', (tx) => {
      for (let at = 0; at < 1_000; at++) setKey(tx, make(KvPair, { Key: `serai/jobs/red/old${job}/${at}` }));
    });
  await assert.rejects(pg.write('set', `${own}a`), limit);
});
