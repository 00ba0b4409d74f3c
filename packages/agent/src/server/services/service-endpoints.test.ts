// SPDX-License-Identifier: MPL-2.0
// Tests services on a full server with fake nodes.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  Alloc_GetServiceRegistrations,
  type Allocation,
  Job_GetServiceRegistrations,
  make,
  Node_UpdateStatus,
  Service,
  type ServiceRegistration,
  ServiceRegistration_DeleteByID,
  ServiceRegistration_DeleteByNodeID,
  ServiceRegistration_GetService,
  ServiceRegistration_List,
  ServiceRegistration_Upsert,
} from '@serai/api';
import { must } from '#base';
import { mockJob, mockRegistration, mockTaskGroup, TestCluster } from '#testing';

/** Runs a job with three allocations on two nodes. */
async function withAllocs(t: TestContext): Promise<{ cluster: TestCluster; allocs: Allocation[] }> {
  const cluster = await TestCluster.start(t);
  await cluster.addNodes(2);
  await cluster.run(mockJob({ ID: 'web', TaskGroups: [mockTaskGroup({ Count: 3 })] }));
  return { cluster, allocs: cluster.live('web') };
}
const upsert = (cluster: TestCluster, ...Services: ServiceRegistration[]) =>
  cluster.call(ServiceRegistration_Upsert, { Services });
const list = async (cluster: TestCluster, Namespace = '') =>
  (await cluster.call(ServiceRegistration_List, { Namespace })).Services;
const get = async (cluster: TestCluster, args: object = {}) =>
  (await cluster.call(ServiceRegistration_GetService, { ServiceName: 'api', ...args })).Services ?? [];

test('registered services are listed by name with the tags of all instances', async (t) => {
  const { cluster, allocs } = await withAllocs(t);
  assert.deepEqual(await list(cluster), []);
  await upsert(
    cluster,
    ...allocs.map((alloc, i) => mockRegistration(alloc, { Tags: [`t${i}`, 'all'] })),
    mockRegistration(must(allocs[0], 'alloc'), { ServiceName: 'admin', Tags: null }),
  );
  assert.deepEqual(await list(cluster), [
    {
      Namespace: 'default',
      Services: [
        { ServiceName: 'admin', Tags: [] },
        { ServiceName: 'api', Tags: ['all', 't0', 't1', 't2'] },
      ],
    },
  ]);
  assert.deepEqual(await list(cluster, '*'), await list(cluster));
  assert.deepEqual(await list(cluster, 'other'), []);
});

test("a service's instances can be listed, filtered, paginated and selected by key", async (t) => {
  const { cluster, allocs } = await withAllocs(t);
  await upsert(cluster, ...allocs.map((alloc, i) => mockRegistration(alloc, { Tags: [`t${i}`] })));
  assert.equal((await get(cluster)).length, 3);
  assert.deepEqual(await get(cluster, { ServiceName: 'none' }), []);
  assert.deepEqual(
    (await get(cluster, { Filter: '"t1" in Tags' })).map(({ AllocID }) => AllocID),
    [allocs[1]?.ID],
  );
  const first = await cluster.call(ServiceRegistration_GetService, { ServiceName: 'api', PerPage: 2 });
  assert.equal(first.Services?.length, 2);
  assert.match(first.NextToken, /^default\._nomad-task-/);
  assert.equal((await get(cluster, { NextToken: first.NextToken })).length, 1);
  const chosen = await get(cluster, { Choose: '1|me' });
  assert.equal(chosen.length, 1);
  assert.deepEqual(await get(cluster, { Choose: '1|me' }), chosen);
  await assert.rejects(get(cluster, { Choose: 'me' }), /malformed choose parameter/);
  await assert.rejects(get(cluster, { Filter: 'Nope == 1' }), /failed to read result page/);
  await assert.rejects(get(cluster, { ServiceName: '' }), /missing service name/);
});

test('services are listed by allocation and by job, and are null for unknown ones', async (t) => {
  const { cluster, allocs } = await withAllocs(t);
  const [alloc] = allocs as [Allocation];
  await upsert(cluster, ...allocs.map((each) => mockRegistration(each)));
  const ofAlloc = await cluster.call(Alloc_GetServiceRegistrations, { AllocID: alloc.ID });
  assert.deepEqual(
    ofAlloc.Services?.map(({ AllocID }) => AllocID),
    [alloc.ID],
  );
  assert.equal((await cluster.call(Job_GetServiceRegistrations, { JobID: 'web' })).Services?.length, 3);
  assert.equal((await cluster.call(Alloc_GetServiceRegistrations, { AllocID: 'none' })).Services, null);
  assert.equal((await cluster.call(Job_GetServiceRegistrations, { JobID: 'none' })).Services, null);
});

test('a client can register services only for its own allocations', async (t) => {
  const { cluster, allocs } = await withAllocs(t);
  const [alloc] = allocs as [Allocation];
  for (const overrides of [{ NodeID: 'other' }, { JobID: 'other' }, { Namespace: 'other' }])
    await assert.rejects(
      upsert(cluster, mockRegistration(alloc, overrides)),
      /does not belong to allocation/,
      JSON.stringify(overrides),
    );
  assert.deepEqual(await list(cluster, '*'), []);
});

test('a repeated identical registration causes no write and wakes no blocking query', async (t) => {
  const { cluster, allocs } = await withAllocs(t);
  const services = allocs.map((alloc) => mockRegistration(alloc));
  await upsert(cluster, ...services);
  const { index } = cluster.state;
  await upsert(cluster, ...services);
  assert.equal(cluster.state.index, index);
});

test('a blocking read of one service wakes for that service only', async (t) => {
  const { cluster, allocs } = await withAllocs(t);
  const [alloc] = allocs as [Allocation];
  const { Index } = await upsert(cluster, mockRegistration(alloc));
  let answered = false;
  const waiting = cluster
    .call(ServiceRegistration_GetService, { ServiceName: 'api', MinQueryIndex: Index })
    .then((reply) => {
      answered = true;
      return reply;
    });
  await upsert(cluster, mockRegistration(alloc, { ServiceName: 'other' }));
  await cluster.settle();
  assert.equal(answered, false);
  await upsert(cluster, mockRegistration(alloc, { Tags: ['new'] }));
  assert.deepEqual((await waiting).Services?.[0]?.Tags, ['new']);
});

test('registrations can be deleted by ID and by node', async (t) => {
  const { cluster, allocs } = await withAllocs(t);
  await upsert(cluster, ...allocs.map((alloc) => mockRegistration(alloc)));
  const { ID } = mockRegistration(must(allocs[0], 'alloc'));
  await cluster.call(ServiceRegistration_DeleteByID, { ID });
  assert.equal((await get(cluster)).length, 2);
  await assert.rejects(cluster.call(ServiceRegistration_DeleteByID, { ID }), /registration not found/);
  await assert.rejects(cluster.call(ServiceRegistration_DeleteByID, { ID: '' }), /missing service/);
  for (const NodeID of new Set(allocs.map((alloc) => alloc.NodeID)))
    await cluster.call(ServiceRegistration_DeleteByNodeID, { NodeID });
  assert.deepEqual(await list(cluster), []);
});

test('services are removed when their node is lost or their job is stopped', async (t) => {
  const { cluster, allocs } = await withAllocs(t);
  await upsert(cluster, ...allocs.map((alloc) => mockRegistration(alloc)));
  const [alloc] = allocs as [Allocation];
  await cluster.call(Node_UpdateStatus, { NodeID: alloc.NodeID, Status: 'down' });
  assert.ok((await get(cluster)).every(({ NodeID }) => NodeID !== alloc.NodeID));
  await cluster.stopJob('web');
  assert.deepEqual(await list(cluster), []);
});

test('registrations survive a server restart', async (t) => {
  const { cluster, allocs } = await withAllocs(t);
  await upsert(cluster, ...allocs.map((alloc) => mockRegistration(alloc)));
  const before = await get(cluster);
  await cluster.restart();
  assert.deepEqual(await get(cluster), before);
});

test('a declared service is listed without instances until its job stops', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNode();
  const Services = ['api', 'api-${NOMAD_ALLOC_INDEX}'].map((Name) =>
    make(Service, { Name, Provider: 'nomad' }),
  );
  await cluster.run(mockJob({ ID: 'web', TaskGroups: [mockTaskGroup({ Count: 1, Services })] }));
  const counts = async (Namespace = '*') =>
    (
      await cluster.call(ServiceRegistration_List, { Namespace, Health: true, Declared: true })
    ).Services?.flatMap((each) => each.Services ?? []).map(
      ({ ServiceName, Instances }) => `${ServiceName} ${Instances}`,
    );
  assert.deepEqual(await counts(), ['api 0']);
  assert.deepEqual([await counts('other'), await list(cluster)], [[], []]);
  await upsert(cluster, mockRegistration(must(cluster.live('web')[0], 'alloc')));
  assert.deepEqual(await counts(), ['api 1']);
  await cluster.stopJob('web');
  assert.deepEqual(await counts(), []);
});
