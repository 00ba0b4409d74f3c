// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as api from '@serai/api';
import {
  aclCluster,
  memoryServerOptions,
  mockJob,
  mockNode,
  mockTaskGroup,
  seraiAttributes,
  TestCluster,
} from '#testing';

const { serverId } = memoryServerOptions;

test('a plan follows a machine from running to removed, and names the volumes that only it has', async (t) => {
  const cluster = await TestCluster.start(t);
  const node = await cluster.addNode({ Attributes: { ...mockNode().Attributes, ...seraiAttributes } });
  const data = api.make(api.VolumeRequest, { Name: 'data', Type: 'host', Source: 'data', Create: true });
  await cluster.run(mockJob({ ID: 'db', TaskGroups: [mockTaskGroup({ Count: 1, Volumes: { data } })] }));
  const Destination = 'admin@203.0.113.1';
  await cluster.call(api.Machine_SetContacts, { Contacts: [{ ID: node.id, Destination, OperatorHost: '' }] });
  const plan = async (Machine: string) => (await cluster.call(api.Machine_PlanRemoval, { Machine })).Plan;

  const expected = { ID: node.id, Destination, OnlyCopies: ['default/data'] };
  node.goSilent();
  assert.partialDeepStrictEqual(await plan(Destination), { ...expected, State: 'down' });
  await cluster.call(api.Node_Remove, { Machine: node.id });
  assert.partialDeepStrictEqual(await plan(node.node.Name), { ...expected, State: 'removed' });
  assert.deepEqual((await cluster.call(api.Machine_Contacts, {})).Contacts ?? [], []);

  const successor = await cluster.addNode({ Name: node.node.Name });
  await assert.rejects(plan(node.node.Name), new RegExp(`IDs: ${successor.id}, ${node.id} \\(removed\\)`));
  assert.equal((await plan(node.id)).State, 'removed');

  await assert.rejects(plan('typo'), /no machine matches/);
  await assert.rejects(plan(''), /no machine matches/);
  assert.match((await plan(serverId)).Obstacle, /it is the only server/);
});

test("only management tokens store and read SSH destinations, and any token reads the servers' addresses", async (t) => {
  const { ask, root } = await aclCluster(t);
  await ask(root, 'PUT /v1/acl/policy/ops', { Name: 'ops', Rules: 'node { policy = "write" }' });
  const { SecretID: operator } = JSON.parse(
    (await ask(root, 'PUT /v1/acl/token', { Type: 'client', Policies: ['ops'] })).text,
  );
  const store = async (as: string, Destination: string, OperatorHost = '93.184.216.1') =>
    (await ask(as, 'PUT /v1/machines/contacts', { Contacts: [{ ID: serverId, Destination, OperatorHost }] }))
      .status;

  assert.equal(await store(operator, 'm1'), 403);
  assert.equal(await store(root, '-oProxyCommand=x'), 400);
  assert.equal(await store(root, 'm1', 'example.com/x'), 400);
  assert.equal(await store(root, 'm1'), 200);
  assert.equal(await store(root, 'm1', '10.0.0.1'), 200);
  assert.equal(await store(root, 'admin@m1', ''), 200);

  for (const path of ['contacts', 'removal?machine=m1'])
    assert.equal((await ask(operator, `GET /v1/machines/${path}`)).status, 403);
  assert.match((await ask(root, 'GET /v1/machines/contacts')).text, /admin@m1/);
  assert.equal((await ask('', 'GET /v1/machines/server-addresses')).status, 403);
  assert.match(
    (await ask(operator, 'GET /v1/machines/server-addresses')).text,
    /"OperatorHost":"93.184.216.1"/,
  );
});
