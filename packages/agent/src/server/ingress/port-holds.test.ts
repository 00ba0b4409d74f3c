// SPDX-License-Identifier: MPL-2.0
// Two tenants on a server with ACLs: one's former backend port is withheld from the other while an ingress node may use it.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  ACL_Bootstrap,
  ACL_UpsertPolicies,
  ACL_UpsertTokens,
  ACLPolicy,
  ACLToken,
  Ingress_Configure,
  Ingress_GetView,
  Ingress_Report,
  Job_Deregister,
  make,
  Namespace,
  Namespace_UpsertNamespaces,
  NetworkResource,
  Port,
  ServiceRegistration_Upsert,
  System_GarbageCollect,
} from '@serai/api';
import { must } from '#base';
import { maxIngressRouteAgeMs } from '#ingress';
import { noAcls } from '#server';
import { mockJob, mockNode, mockRegistration, mockService, mockTaskGroup, TestCluster } from '#testing';

/** Publishes a job of the namespace `red`, lets an ingress node receive its route, and then purges the job. */
async function afterPurge(t: TestContext) {
  const cluster = await TestCluster.start(t, { options: { acl: { ...noAcls, enabled: true } } });
  const root = { AuthToken: must((await cluster.call(ACL_Bootstrap, {})).Tokens?.[0], 'token').SecretID };
  const tenant = async (Name: string) => {
    await cluster.call(Namespace_UpsertNamespaces, { ...root, Namespaces: [make(Namespace, { Name })] });
    const Policies = [
      make(ACLPolicy, { Name, Rules: `namespace "${Name}" { capabilities = ["submit-job"] }` }),
    ];
    await cluster.call(ACL_UpsertPolicies, { ...root, Policies });
    const Tokens = [make(ACLToken, { Type: 'client', Policies: [Name] })];
    const [token] = (await cluster.call(ACL_UpsertTokens, { ...root, Tokens })).Tokens ?? [];
    return { Namespace: Name, AuthToken: must(token, 'token').SecretID };
  };
  const red = await tenant('red');
  const blue = await tenant('blue');
  await cluster.call(Ingress_Configure, { ...root, Change: { Reservations: { test: 'red' } } });
  const worker = await cluster.addNode();
  const edge = await cluster.addNode({
    Datacenter: 'edge',
    Attributes: { ...mockNode().Attributes, 'serai.ingress': 'true' },
  });
  const as = (NodeID: string) => ({ NodeID, AuthToken: must(cluster.state.node(NodeID), 'node').SecretID });
  const placed = ({ Namespace }: typeof red) =>
    cluster.state.allocsByJob(Namespace, 'app').filter((alloc) => alloc.DesiredStatus === 'run');
  const run = async (who: typeof red, network: Partial<NetworkResource>, Tags: string[] = []) => {
    const group = {
      Count: 1,
      Networks: [make(NetworkResource, network)],
      Services: [mockService({ PortLabel: 'web', Tags })],
    };
    await cluster.register(
      mockJob({
        ID: 'app',
        Namespace: who.Namespace,
        Datacenters: ['dc1'],
        TaskGroups: [mockTaskGroup(group)],
      }),
      who,
    );
    await cluster.advance(1_000, 100);
    return placed(who);
  };
  const Tags = ['ingress.host=red.test', 'ingress.tls=off'];
  const alloc = must((await run(red, { DynamicPorts: [make(Port, { Label: 'web' })] }, Tags))[0], 'alloc');
  const { HostIP: Address, Value } = must(alloc.AllocatedResources?.Shared.Ports?.[0], 'port');
  const Services = [mockRegistration(alloc, { Address, Port: Value, Tags })];
  await cluster.call(ServiceRegistration_Upsert, { ...as(worker.id), Services });
  const view = () => cluster.call(Ingress_GetView, as(edge.id));
  const stale = await view();
  assert.equal(stale.View.Routes?.[0]?.Backends?.[0]?.Port, Value);
  await cluster.call(Job_Deregister, { ...red, JobID: 'app', Purge: true });
  await cluster.advance(5_000, 1_000);
  const report = async ({ RoutesIndex }: typeof stale): Promise<void> => {
    await cluster.call(Ingress_Report, { ...as(edge.id), RoutesIndex });
    await cluster.advance(5_000, 1_000);
  };
  return {
    cluster,
    red,
    blue,
    edge,
    placed,
    view,
    stale,
    report,
    takePort: (who: typeof red) => run(who, { ReservedPorts: [make(Port, { Label: 'web', Value })] }),
    collect: () => cluster.call(System_GarbageCollect, root),
  };
}

test('another namespace gets a former backend port only after all ingress nodes have dropped its route', async (t) => {
  const { cluster, blue, placed, takePort, view, stale, report } = await afterPurge(t);
  assert.equal((await takePort(blue)).length, 0);
  await report(stale);
  await cluster.restart();
  await cluster.advance(5_000, 1_000);
  assert.equal(placed(blue).length, 0);
  await report(await view());
  assert.equal(placed(blue).length, 1);
});

test('a namespace can reuse its own former backend port at once', async (t) => {
  const { red, takePort } = await afterPurge(t);
  assert.equal((await takePort(red)).length, 1);
});

test('a port stays held for an ingress node that is down, even through garbage collection', async (t) => {
  const { cluster, blue, edge, takePort, collect } = await afterPurge(t);
  edge.goSilent();
  await cluster.until(() => cluster.state.node(edge.id)?.Status === 'down', 600_000, 5_000);
  await collect();
  await cluster.advance(5_000, 1_000);
  assert.equal((await takePort(blue)).length, 0);
});

// maxHeldPortsPerNamespace
test('at most 500 ports are held for a namespace on an address, and the newest is released', async (t) => {
  const { cluster } = await afterPurge(t);
  const held = () => [...cluster.state.list('ingressPorts')];
  const first = must(held()[0], 'the held port');
  const hold = async (ports: readonly number[]): Promise<void> => {
    await cluster.server.context.writes.write('hold ports', (tx) => {
      for (const port of ports)
        tx.put('ingressPorts', { ...first, Port: port, CreateIndex: tx.index, ModifyIndex: tx.index });
    });
    await cluster.advance(5_000, 1_000);
  };
  await hold(Array.from({ length: 499 }, (_, i) => 2_000 + i));
  const before = held();
  assert.equal(before.length, 500);
  await hold([1_000]);
  assert.deepEqual(held(), before);
});

test('limit: an ingress node that is down is collected once its routes have reached their maximum age', async (t) => {
  const { cluster, edge, collect } = await afterPurge(t);
  edge.goSilent();
  await cluster.until(() => cluster.state.node(edge.id)?.Status === 'down', 600_000, 5_000);
  cluster.clock.set(maxIngressRouteAgeMs - 60_000);
  await collect();
  assert.ok(cluster.state.node(edge.id));
  cluster.clock.set(120_000);
  await collect();
  assert.ok(!cluster.state.node(edge.id));
});
