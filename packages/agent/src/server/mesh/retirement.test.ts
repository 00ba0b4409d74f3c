// SPDX-License-Identifier: MPL-2.0
// Tests when a replaced root of the mesh CA stops being trusted.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  ConsulConnect,
  ConsulSidecarService,
  Ingress_Report,
  Mesh_GetCA,
  Mesh_InitializeCA,
  Mesh_Report,
  Mesh_SignService,
  Mesh_UpdateCA,
  make,
  NetworkResource,
  Service,
} from '@serai/api';
import { must } from '#base';
import { certificateRequest, newKey } from '#pki';
import { ingressNodeAttribute } from '#state';
import { mockJob, mockNode, TestCluster } from '#testing';

async function setUp(t: TestContext) {
  const cluster = await TestCluster.start(t, { options: { catalog: true } });
  const addNode = async (...names: string[]): Promise<string> => {
    const Attributes = {
      ...mockNode().Attributes,
      ...Object.fromEntries(names.map((name) => [name, 'true'])),
    };
    const resources = must(mockNode().NodeResources, 'resources');
    const Networks = [...(resources.Networks ?? []), make(NetworkResource, { Mode: 'bridge' })];
    return (await cluster.addNode({ Attributes, NodeResources: { ...resources, Networks } })).id;
  };
  const run = async (connect: object): Promise<void> => {
    const job = mockJob({ ID: 'app' });
    const Connect = make(ConsulConnect, connect);
    const Services = [make(Service, { Name: 'api', Provider: 'consul', PortLabel: '8080', Connect })];
    const Networks = [make(NetworkResource, { Mode: 'bridge' })];
    const TaskGroups = (job.TaskGroups ?? []).map((group) => ({ ...group, Count: 1, Services, Networks }));
    await cluster.run({ ...job, TaskGroups });
    assert.equal(cluster.live('app').length, 1);
  };
  const rotate = async (): Promise<string> =>
    (await cluster.call(Mesh_UpdateCA, { Rotate: true })).Trust.ActiveRootID;
  const report = (NodeID: string, RootIDs: string[], Problem = '') =>
    cluster.call(Mesh_Report, { NodeID, Allocations: 1, RootIDs, Problem });
  const rootsSoon = async (): Promise<string[] | undefined> => {
    await cluster.advance(20_000);
    return (await cluster.call(Mesh_GetCA, {})).Trust.Roots?.map(({ ID }) => ID);
  };
  const first = (await cluster.call(Mesh_InitializeCA, {})).Trust.ActiveRootID;
  return { cluster, first, addNode, run, rotate, report, rootsSoon };
}

test('an old root is retired once every node with sidecars has renewed', async (t) => {
  const { first, addNode, run, rotate, report, rootsSoon } = await setUp(t);
  const node = await addNode('mesh.builtin');
  await run({ SidecarService: make(ConsulSidecarService, {}) });
  const second = await rotate();
  assert.deepEqual(await rootsSoon(), [first, second], 'the node has not reported');
  await report(node, [first, second]);
  assert.deepEqual(await rootsSoon(), [first, second]);
  await report(node, [second], 'the process is not running');
  assert.deepEqual(await rootsSoon(), [first, second]);
  await report(node, [second]);
  assert.deepEqual(await rootsSoon(), [second]);
});

test('an old root waits for the ingress nodes', async (t) => {
  const { cluster, first, addNode, rotate, rootsSoon } = await setUp(t);
  const NodeID = await addNode(ingressNodeAttribute);
  await cluster.call(Ingress_Report, { NodeID, RoutesIndex: cluster.state.index });
  const second = await rotate();
  assert.deepEqual(await rootsSoon(), [first, second]);
  await cluster.call(Ingress_Report, { NodeID, RoutesIndex: cluster.state.index });
  assert.deepEqual(await rootsSoon(), [second]);
});

test('an old root waits for a native service', async (t) => {
  const { cluster, first, addNode, run, rotate, report, rootsSoon } = await setUp(t);
  const node = await addNode('mesh.builtin');
  await run({ Native: true });
  const second = await rotate();
  await report(node, [second]);
  assert.deepEqual(await rootsSoon(), [first, second]);
  await cluster.stopJob('app');
  assert.deepEqual(await rootsSoon(), [second]);
});

test("a root that has signed for a client of Consul's API stays, with the roots that link it to the active one", async (t) => {
  const { cluster, first, rotate, rootsSoon } = await setUp(t);
  await cluster.call(Mesh_SignService, {
    Name: 'api',
    RequestPEM: await certificateRequest(newKey(), 'mesh'),
  });
  const roots = [first, await rotate(), await rotate()];
  assert.deepEqual(await rootsSoon(), roots);
});
