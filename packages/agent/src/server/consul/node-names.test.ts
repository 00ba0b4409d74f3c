// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  Allocation,
  Catalog_Register,
  CatalogNode,
  CatalogService,
  make,
  type Node,
  Node_Deregister,
  Node_Register,
  Node_UpdateStatus,
  ServiceRegistration_Upsert,
} from '@serai/api';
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
  const state = () => server.context.store.snapshot();
  const nameOf = ({ ID }: Node) => state().byIndex('catalogNodes', 'id', ID)[0]?.Node.Node;
  const nodesOf = (service: string) =>
    state()
      .byIndex('catalogServices', 'name', service)
      .map(({ Node }) => Node);
  const join = async (node = mockNode({ Name: 'worker' })) => {
    await rpc.call(Node_Register, make(Node_Register.request, { ...region, Node: node }));
    await until(() => nameOf(node)?.startsWith(node.Name) === true);
    return node;
  };
  const fail = ({ ID }: Node) =>
    rpc.call(Node_UpdateStatus, make(Node_UpdateStatus.request, { ...region, NodeID: ID, Status: 'down' }));
  const registerAtAgent = ({ ID, Name }: Pick<Node, 'ID' | 'Name'>, service: string) =>
    rpc.call(
      Catalog_Register,
      make(Catalog_Register.request, {
        ...region,
        Node: make(CatalogNode, { ID, Node: Name, Address: '192.0.2.1' }),
        SkipNodeUpdate: true,
        Service: make(CatalogService, { ID: service, Service: service }),
      }),
    );
  const runJob = async (node: Node, ServiceName: string) => {
    const alloc = mockAlloc({ NodeID: node.ID, ClientStatus: 'running' });
    await server.context.writes.write('alloc', (tx) => tx.put('allocs', make(Allocation, alloc)));
    const Services = [mockRegistration(alloc, { ServiceName })];
    await rpc.call(
      ServiceRegistration_Upsert,
      make(ServiceRegistration_Upsert.request, { ...region, Services }),
    );
    await until(() => nodesOf(ServiceName).length === 1);
  };
  return { server, rpc, nameOf, nodesOf, join, fail, registerAtAgent, runJob };
}

test("a reinstalled client takes the dead node's name, but not its services", async (t) => {
  const { nameOf, nodesOf, join, fail, registerAtAgent } = await stage(t);
  const old = await join();
  await registerAtAgent(old, 'stale');
  await fail(old);
  const fresh = mockNode({ Name: 'worker' });
  await assert.rejects(registerAtAgent(fresh, 'ldap'), /Node name worker is reserved by node/);
  await join(fresh);
  await registerAtAgent(fresh, 'ldap');
  assert.deepEqual([nameOf(fresh), nameOf(old)], ['worker', `worker-${old.ID.slice(0, 8)}`]);
  assert.deepEqual([nodesOf('ldap'), nodesOf('stale')], [['worker'], []]);
});

for (const end of ['fails', 'is purged'])
  test(`a second client gets the name when the first ${end}, and keeps its jobs' services`, async (t) => {
    const { rpc, nameOf, nodesOf, join, fail, registerAtAgent, runJob } = await stage(t);
    const first = await join();
    const second = await join();
    await runJob(second, 'web');
    assert.deepEqual(nodesOf('web'), [`worker-${second.ID.slice(0, 8)}`]);
    await assert.rejects(registerAtAgent(second, 'ldap'), /Node name worker is reserved by node/);
    if (end === 'fails') await fail(first);
    else await rpc.call(Node_Deregister, make(Node_Deregister.request, { ...region, NodeID: first.ID }));
    await until(() => nameOf(second) === 'worker');
    await registerAtAgent(second, 'ldap');
    assert.deepEqual([nodesOf('web'), nodesOf('ldap')], [['worker'], ['worker']]);
  });

test("only the client itself renames its node, and its jobs' services follow", async (t) => {
  const { nodesOf, join, registerAtAgent, runJob } = await stage(t);
  const node = await join();
  await runJob(node, 'web');
  const renamed = { ...node, Name: 'other' };
  await assert.rejects(registerAtAgent(renamed, 'ldap'), /node "worker" belongs to this region/);
  assert.deepEqual(nodesOf('web'), ['worker']);
  await join(renamed);
  assert.deepEqual(nodesOf('web'), ['other']);
});

test('a server registers on the node of a separate client with the same name', async (t) => {
  const { server, nodesOf, join, registerAtAgent } = await stage(t);
  const { name: Name, serverId: ID } = server.context.options;
  await join(mockNode({ Name }));
  await registerAtAgent({ ID, Name }, 'ldap');
  assert.deepEqual(nodesOf('ldap'), [Name]);
});
