// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Ingress_GetView, Node_Deregister, ServiceRegistration_Upsert } from '@serai/api';
import { must } from '#base';
import { revokeUnknownHolder } from '#state';
import {
  mockJob,
  mockNode,
  mockRegistration,
  mockService,
  mockTaskGroup,
  TestCluster,
  until,
} from '#testing';

const Tags = ['ingress.host=a.test'];
const site = (Meta: Record<string, string> = {}) =>
  mockJob({ ID: 'app', Meta, TaskGroups: [mockTaskGroup({ Count: 1, Services: [mockService({ Tags })] })] });

/** Publishes a job's only allocation with a check in this status, and then loses its node. */
async function start(t: TestContext, Status = 'passing') {
  const cluster = await TestCluster.start(t, { options: { catalog: true } });
  const Attributes = { ...mockNode().Attributes, 'serai.ingress': 'true' };
  const edge = await cluster.addNode({ Datacenter: 'edge', Attributes });
  const worker = await cluster.addNode();
  const routes = async () => (await cluster.call(Ingress_GetView, { NodeID: edge.id })).View.Routes ?? [];
  /** Registers the instance of the live allocation, and returns the allocation's ID. */
  const publish = async (status: string): Promise<string> => {
    const alloc = must(cluster.live('app')[0], 'alloc');
    const { HostIP: Address, Value: Port } = must(
      alloc.AllocatedResources?.Shared.Ports?.find(({ Label }) => Label === 'http'),
      'port',
    );
    const Checks = [{ ID: `up-${alloc.ID}`, Name: 'up', Type: 'tcp', Status: status, Output: '' }];
    const Services = [mockRegistration(alloc, { Address, Port, Tags, Checks })];
    await cluster.call(ServiceRegistration_Upsert, { Services });
    return alloc.ID;
  };
  await cluster.run(site());
  await until(async () => (await cluster.clock.advance(60).then(routes)).length > 0, 'the route is served');
  const lost = await publish(Status);
  worker.goSilent();
  await cluster.until(() => cluster.state.alloc(lost)?.ClientStatus === 'lost', 60_000);
  const backends = async (): Promise<string[]> =>
    (await routes()).flatMap(({ Backends }) => Backends ?? []).map(({ AllocID }) => AllocID);
  return { cluster, worker, lost, publish, backends };
}

test("a lost node's instance gets requests until a replacement is healthy, and never again", async (t) => {
  const { cluster, lost, publish, backends } = await start(t);
  assert.deepEqual(await backends(), [lost]);
  await cluster.addNode();
  await cluster.until(() => cluster.live('app').length === 1, 10_000);
  await publish('critical');
  assert.deepEqual(await backends(), [lost]);
  const replacement = await publish('passing');
  assert.deepEqual(await backends(), [replacement]);
  await publish('critical');
  assert.deepEqual(await backends(), []);
});

test('an instance that was unhealthy is no last resort', async (t) => {
  const { backends } = await start(t, 'critical');
  assert.deepEqual(await backends(), []);
});

const endings: Readonly<Record<string, (of: Awaited<ReturnType<typeof start>>) => Promise<unknown>>> = {
  'its job is stopped': ({ cluster }) => cluster.stopJob('app'),
  'its job is changed': ({ cluster }) => cluster.run(site({ version: '2' })),
  'its node is removed': ({ cluster, worker }) => cluster.call(Node_Deregister, { NodeID: worker.id }),
  'its node is revoked': ({ cluster, worker }) =>
    cluster.server.context.writes.write('revoke', (tx) =>
      revokeUnknownHolder(
        tx,
        { Role: 'client', Holder: worker.id, Region: 'global' },
        { at: cluster.clock.nowIso(), reason: 'stolen' },
      ),
    ),
};
for (const [name, end] of Object.entries(endings))
  test(`a lost node's instance gets no requests once ${name}`, async (t) => {
    const started = await start(t);
    assert.deepEqual(await started.backends(), [started.lost]);
    await end(started);
    assert.deepEqual(await started.backends(), []);
  });
