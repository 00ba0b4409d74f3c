// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  Allocation,
  Catalog_Deregister,
  Catalog_ListChecks,
  Catalog_ListServices,
  Catalog_Register,
  Catalog_ServiceInstances,
  type CatalogInstance,
  CatalogNode,
  CatalogService,
  CatalogSession,
  decode,
  KVS_Apply,
  KVS_Read,
  KvPair,
  make,
  Node_Register,
  Node_UpdateStatus,
  type RequestOf,
  ServiceRegistration_GetService,
  ServiceRegistration_Upsert,
  Session_Apply,
  Session_List,
  Txn_Apply,
} from '@serai/api';
import { putMember } from '#state';
import { memoryServer, mockAlloc, mockNode, mockRegistration, until } from '#testing';

const region = { Region: 'global' };

async function stage(t: TestContext) {
  const server = memoryServer({ options: { catalog: true } });
  await server.start();
  const rpc = server.localCaller();
  t.after(async () => {
    await rpc.stop();
    await server.stop();
  });
  const instances = async (
    ServiceName: string,
    more: Partial<RequestOf<typeof Catalog_ServiceInstances>> = {},
  ) =>
    await rpc.call(
      Catalog_ServiceInstances,
      make(Catalog_ServiceInstances.request, { ...region, ServiceName, ...more }),
    );
  const register = (name: string, node = 'outside') =>
    rpc.call(
      Catalog_Register,
      make(Catalog_Register.request, {
        ...region,
        Node: make(CatalogNode, { Node: node, Address: '192.0.2.1' }),
        Service: make(CatalogService, { ID: name, Service: name, Port: 80 }),
      }),
    );
  return { server, rpc, instances, register };
}

const statuses = (instance: CatalogInstance | undefined): string[] =>
  (instance?.Checks ?? []).map(({ CheckID, Status }) => `${CheckID} ${Status}`);

test("a job's service is in the catalog with its checks, and is removed with its node", async (t) => {
  const { server, rpc, instances } = await stage(t);
  const node = mockNode({ Name: 'one' });
  await rpc.call(Node_Register, make(Node_Register.request, { ...region, Node: node }));
  const alloc = mockAlloc({ NodeID: node.ID, ClientStatus: 'running' });
  await server.context.writes.write('alloc', (tx) => tx.put('allocs', make(Allocation, alloc)));
  const offer = async (Provider: string, name: string) => {
    const Checks = [{ ID: `${name} alive`, Name: 'alive', Type: 'http', Status: 'passing', Output: 'ok' }];
    await rpc.call(
      ServiceRegistration_Upsert,
      make(ServiceRegistration_Upsert.request, {
        ...region,
        Services: [mockRegistration(alloc, { ID: name, ServiceName: name, Provider, Checks })],
      }),
    );
  };
  await offer('consul', 'web');
  await offer('', 'api');
  await until(async () => ((await instances('api')).Instances ?? []).length === 1);
  const [web] = (await instances('web')).Instances ?? [];
  assert.equal(web?.Node.Node, 'one');
  assert.deepEqual(statuses(web), ['serfHealth passing', 'web alive passing']);
  const inNomad = make(ServiceRegistration_GetService.request, { ...region, ServiceName: 'web' });
  assert.deepEqual((await rpc.call(ServiceRegistration_GetService, inNomad)).Services, [], 'not in Nomad');
  const down = make(Node_UpdateStatus.request, { ...region, NodeID: node.ID, Status: 'down' });
  await rpc.call(Node_UpdateStatus, down);
  await until(async () => ((await instances('web')).Instances ?? []).length === 0);
  const { Checks: critical } = await rpc.call(
    Catalog_ListChecks,
    make(Catalog_ListChecks.request, { ...region, State: 'critical' }),
  );
  assert.deepEqual(
    critical?.map(({ CheckID }) => CheckID),
    ['serfHealth'],
  );
});

test("a job service's meta, weights and tagged addresses reach the catalog and Nomad's service API", async (t) => {
  const { server, rpc, instances } = await stage(t);
  const node = mockNode();
  await rpc.call(Node_Register, make(Node_Register.request, { ...region, Node: node }));
  const alloc = mockAlloc({ NodeID: node.ID, ClientStatus: 'running' });
  await server.context.writes.write('alloc', (tx) => tx.put('allocs', make(Allocation, alloc)));
  const Weights = { Passing: 10, Warning: 2 };
  const TaggedAddresses = { public: { Address: '198.51.100.7', Port: 80 } };
  const upsert = (version: string) => {
    const Services = [
      mockRegistration(alloc, { ServiceName: 'web', Meta: { version }, Weights, TaggedAddresses }),
    ];
    return rpc.call(
      ServiceRegistration_Upsert,
      make(ServiceRegistration_Upsert.request, { ...region, Services }),
    );
  };
  const listed = async () => (await instances('web')).Instances?.[0]?.Service;
  for (const version of ['6', '7']) {
    await upsert(version);
    await until(async () => (await listed())?.Meta?.['version'] === version);
  }
  const service = await listed();
  assert.deepEqual(
    [service?.Meta, service?.Weights, service?.TaggedAddresses],
    [{ version: '7', 'external-source': 'nomad' }, Weights, TaggedAddresses],
  );
  const query = { ...region, ServiceName: 'web', Filter: 'Meta.version == "7"' };
  const { Services } = await rpc.call(
    ServiceRegistration_GetService,
    make(ServiceRegistration_GetService.request, query),
  );
  assert.deepEqual(
    Services?.map(({ Meta }) => Meta),
    [{ version: '7' }],
  );
  await assert.rejects(upsert('x'.repeat(300_000)), /meta and tagged_addresses must have at most/);
});

test('a server that also runs a client keeps one address, regardless of registration order', async (t) => {
  const { server, rpc } = await stage(t);
  const attributes = { ...mockNode().Attributes, 'unique.network.ip-address': '192.0.2.7' };
  const node = mockNode({ Name: server.context.options.name, Attributes: attributes });
  await rpc.call(Node_Register, make(Node_Register.request, { ...region, Node: node }));
  const address = (): string | undefined =>
    server.context.store.snapshot().byIndex('catalogNodes', 'id', node.ID)[0]?.Node.Address;
  await until(() => address() === '192.0.2.7');
  const member = { id: node.ID, name: node.Name, address: '127.0.0.9', datacenter: 'dc1', isAlive: true };
  await server.context.writes.write('server', (tx) => putMember(tx, { ...member, serverPort: 8300 }, 0));
  assert.equal(address(), '192.0.2.7');
});

test('a blocking query on a service wakes only when that service changes', async (t) => {
  const { instances, register } = await stage(t);
  await register('web');
  const { Index } = await instances('web');
  let woken = 0;
  const waiting = instances('web', { MinQueryIndex: Index, MaxQueryTime: 30e9 }).then(() => {
    woken += 1;
  });
  await register('other', 'elsewhere');
  assert.equal((await instances('web')).Index, Index);
  assert.equal(woken, 0);
  await register('web', 'elsewhere');
  await waiting;
  assert.ok((await instances('web')).Index > Index);
});

test('a blocking query on a missing service returns when its first instance registers', async (t) => {
  const { rpc, instances, register } = await stage(t);
  const { Index, Instances } = await instances('late');
  assert.deepEqual([Instances, Index >= 1], [[], true]);
  const waiting = instances('late', { MinQueryIndex: Index, MaxQueryTime: 30e9 });
  await register('late');
  const found = await waiting;
  assert.equal(found.Instances?.length, 1);
  await rpc.call(Catalog_Deregister, make(Catalog_Deregister.request, { ...region, Node: 'outside' }));
  assert.ok((await instances('late')).Index > found.Index, 'it does not go back');
  const { Services } = await rpc.call(Catalog_ListServices, make(Catalog_ListServices.request, region));
  assert.equal(Services?.['late'], undefined);
});

test('a lock is released with its session, and cannot be acquired until the lock delay has passed', async (t) => {
  const { rpc, register } = await stage(t);
  await register('web');
  const session = async (LockDelay: number) => {
    const Session = make(CatalogSession, { Node: 'outside', Behavior: 'release', LockDelay });
    return (await rpc.call(Session_Apply, make(Session_Apply.request, { ...region, Op: 'create', Session })))
      .ID;
  };
  const lock = async (Session: string, Key = 'leader') => {
    const Pair = make(KvPair, { Key, Session, Value: 'YQ==' });
    return (await rpc.call(KVS_Apply, make(KVS_Apply.request, { ...region, Op: 'lock', Pair }))).Done;
  };
  const slow = await session(15e9);
  const other = await session(0);
  assert.deepEqual([await lock(slow), await lock(other)], [true, false]);
  const Session = make(CatalogSession, { ID: slow });
  await rpc.call(Session_Apply, make(Session_Apply.request, { ...region, Op: 'destroy', Session }));
  const { Pairs } = await rpc.call(KVS_Read, make(KVS_Read.request, { ...region, Key: 'leader' }));
  assert.equal(Pairs?.[0]?.Session, undefined);
  assert.equal(await lock(other), false, 'the delay');
  await rpc.call(Catalog_Deregister, make(Catalog_Deregister.request, { ...region, Node: 'outside' }));
  await assert.rejects(lock(other, 'another'), /invalid session/);
});

test('a lock delay is capped at one minute', async (t) => {
  const { server, rpc, register } = await stage(t);
  await register('web');
  const apply = (Op: string, fields: Partial<CatalogSession>) =>
    rpc.call(
      Session_Apply,
      make(Session_Apply.request, { ...region, Op, Session: make(CatalogSession, fields) }),
    );
  const { ID } = await apply('create', { Node: 'outside', Behavior: 'release', LockDelay: 90e9 });
  const Pair = make(KvPair, { Key: 'leader', Session: ID });
  await rpc.call(KVS_Apply, make(KVS_Apply.request, { ...region, Op: 'lock', Pair }));
  await apply('destroy', { ID });
  const { store, clock } = server.context;
  const leftMs = (store.snapshot().get('kvTraces', 'leader')?.DelayUntil ?? 0) - clock.nowMs();
  assert.ok(leftMs > 30_000 && leftMs <= 60_000, `${leftMs} ms`);
});

test('a session is invalidated when its node goes down, unless it has no checks', async (t) => {
  const { rpc } = await stage(t);
  const node = mockNode({ Name: 'one' });
  await rpc.call(Node_Register, make(Node_Register.request, { ...region, Node: node }));
  const session = async (NodeChecks: readonly string[]): Promise<string> => {
    const Session = make(CatalogSession, { Node: 'one', Behavior: 'release', NodeChecks });
    return (await rpc.call(Session_Apply, make(Session_Apply.request, { ...region, Op: 'create', Session })))
      .ID;
  };
  await session(['serfHealth']);
  const lasting = await session([]);
  const down = make(Node_UpdateStatus.request, { ...region, NodeID: node.ID, Status: 'down' });
  await rpc.call(Node_UpdateStatus, down);
  const { Sessions } = await rpc.call(Session_List, make(Session_List.request, region));
  assert.deepEqual(
    Sessions?.map(({ ID }) => ID),
    [lasting],
  );
});

// maxTreeBytes
test('transactions and recursive reads are bounded by the size of their results', async (t) => {
  const { rpc } = await stage(t);
  const Value = 'A'.repeat(680_000);
  const apply = async (...ops: readonly (readonly [verb: string, key: string])[]) => {
    const Ops = ops.map(([Verb, Key]) => ({ KV: { Verb, Key } }));
    return await rpc.call(Txn_Apply, decode(Txn_Apply.request, { ...region, Ops }));
  };
  const set = (Key: string) =>
    rpc.call(
      KVS_Apply,
      make(KVS_Apply.request, { ...region, Op: 'set', Pair: make(KvPair, { Key, Value }) }),
    );
  const read = (Key: string) => rpc.call(KVS_Read, make(KVS_Read.request, { ...region, Key, Recurse: true }));
  await set('a/1');
  const trees = (count: number) => Array.from({ length: count }, () => ['get-tree', 'a/'] as const);
  assert.equal((await apply(...trees(10))).Results?.length, 10);
  await assert.rejects(apply(['set', 'b'], ...trees(126)), { status: 413 });
  assert.deepEqual((await read('b')).Pairs, [], 'the transaction was rolled back');
  for (let i = 0; i < 200; i++) await set(`c/${i}`);
  await assert.rejects(read('c/'), { status: 413 });
  assert.equal((await read('c/19')).Pairs?.length, 11);
});

test('the index of a key prefix does not decrease when keys are deleted', async (t) => {
  const { rpc } = await stage(t);
  const apply = (Op: string, Key: string) =>
    rpc.call(KVS_Apply, make(KVS_Apply.request, { ...region, Op, Pair: make(KvPair, { Key }) }));
  const tree = (more = {}) =>
    rpc.call(KVS_Read, make(KVS_Read.request, { ...region, Key: 'a/', Recurse: true, ...more }));
  await apply('set', 'a/1');
  await apply('set', 'a/2');
  const before = await tree();
  const waiting = tree({ MinQueryIndex: before.Index, MaxQueryTime: 30e9 });
  await apply('set', 'b');
  assert.equal((await tree()).Index, before.Index, 'of a neighbour');
  await apply('delete', 'a/2');
  const after = await waiting;
  assert.deepEqual([after.Pairs?.length, after.Index > before.Index], [1, true]);
  await apply('delete-tree', 'a');
  assert.ok((await tree()).Index > after.Index);
});

// maxTxnOps
test('a transaction has at most 128 operations', async (t) => {
  const { rpc } = await stage(t);
  const apply = (length: number) => {
    const Ops = Array.from({ length }, () => ({ KV: { Verb: 'get-or-empty', Key: 'a' } }));
    return rpc.call(Txn_Apply, decode(Txn_Apply.request, { ...region, Ops }));
  };
  assert.equal((await apply(128)).Results?.length, 128);
  await assert.rejects(apply(129), { status: 413, message: /too many operations/ });
});

// maxSessionTtlMs
test('the TTL of a session is at most 24 hours', async (t) => {
  const { rpc, register } = await stage(t);
  await register('web');
  const create = (TTL: string) => {
    const Session = make(CatalogSession, { Node: 'outside', Behavior: 'release', TTL });
    return rpc.call(Session_Apply, make(Session_Apply.request, { ...region, Op: 'create', Session }));
  };
  await create('24h');
  await assert.rejects(create('24h0m1s'), /Invalid Session TTL/);
});
