// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { ApiClient, ensureRolePolicy, invitationAddress, type NamespaceRole } from '@serai/api';
import { aclCluster, memoryServerOptions } from '#testing';
import { NodeTransport } from '../../connection/node-transport.ts';

async function start(t: TestContext) {
  const acl = await aclCluster(t);
  await acl.value(acl.root, 'PUT /v1/namespace/dev', { Name: 'dev' });
  const transport = new NodeTransport({ address: `http://127.0.0.1:${acl.port}`, tls: async () => ({}) });
  t.after(() => transport.close());
  const ensure = async (role: NamespaceRole, namespace = 'dev', token = acl.root): Promise<string> => {
    const client = new ApiClient({ region: '', namespace: '', token }, { transport: transport.send });
    const outcome = await ensureRolePolicy(client, role, namespace);
    return 'policy' in outcome ? outcome.policy : outcome.problem;
  };
  return { acl, ensure };
}

test('a role is limited to its namespace, and a viewer gets no secrets', async (t) => {
  const { acl, ensure } = await start(t);
  const views = ['list-jobs on', 'project.get on'];
  const deploys = [
    'project.release on',
    'read-logs on',
    'read-fs on',
    'alloc-exec on',
    'host-volume-delete on',
    'read on variable nomad/jobs/shop of',
    'write on variable nomad/jobs/shop of',
  ];
  const all = [...views, ...deploys, 'alloc-node-exec on', 'read on variable other of'];
  for (const [role, expected] of [
    ['viewer', views],
    ['deployer', [...views, ...deploys]],
  ] as const) {
    const { SecretID } = await acl.token(await ensure(role));
    const allowedIn = async (namespace: string): Promise<string[]> => {
      const Actions = all.map((action) => `${action} namespace ${namespace}`);
      const { Answers } = await acl.value<{ Answers: { Allowed: boolean }[] }>(SecretID, 'PUT /v1/acl/may', {
        Actions,
      });
      return all.filter((_, at) => Answers[at]?.Allowed);
    };
    assert.deepEqual(await allowedIn('dev'), expected);
    assert.deepEqual(await allowedIn('default'), []);
    await assert.rejects(ensure('deployer', 'default', SecretID), /Permission denied/);
  }
});

test('only the unchanged policy of a role is reused, and none is overwritten', async (t) => {
  const { acl, ensure } = await start(t);
  const Name = 'serai-viewer-dev';
  assert.deepEqual([await ensure('viewer'), await ensure('viewer')], [Name, Name]);
  const read = () => acl.value<{ Rules: string }>(acl.root, `GET /v1/acl/policy/${Name}`);
  const { Rules } = await read();
  for (const other of [
    { Name, Rules: 'node { policy = "write" }' },
    { Name, Rules, JobACL: { Namespace: 'dev', JobID: 'web' } },
  ]) {
    await acl.value(acl.root, `PUT /v1/acl/policy/${Name}`, other);
    const before = await read();
    assert.match(await ensure('viewer'), /exists and is not the viewer role/);
    assert.deepEqual(await read(), before);
  }
  for (const namespace of ['*', 'deb']) assert.match(await ensure('viewer', namespace), /no namespace/);
});

test("an invitation names a server's address for operators, once there is one", async (t) => {
  const acl = await aclCluster(t);
  const transport = new NodeTransport({ address: `http://127.0.0.1:${acl.port}`, tls: async () => ({}) });
  t.after(() => transport.close());
  const client = new ApiClient({ token: acl.root }, { transport: transport.send });
  const leader = await acl.value<string>(acl.root, 'GET /v1/status/leader');
  const [peerHost = '', port] = leader.split(':');
  assert.equal(await invitationAddress(client, 'localhost'), leader);

  const Contacts = [{ ID: memoryServerOptions.serverId, Destination: 'm1', OperatorHost: '2001:db8::1' }];
  await acl.value(acl.root, 'PUT /v1/machines/contacts', { Contacts });
  assert.equal(await invitationAddress(client, 'localhost'), `[2001:db8::1]:${port}`);
  assert.equal(
    await invitationAddress(client, peerHost),
    leader,
    'an inviter among the peers names their address',
  );
});
