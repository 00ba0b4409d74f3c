// SPDX-License-Identifier: MPL-2.0
// Tests what a server that is cut off still returns to a token that was deleted meanwhile.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  ACL_Bootstrap,
  ACL_DeleteTokens,
  ACL_UpsertTokens,
  ACLToken,
  Alloc_SignIdentities,
  CatalogACL_Read,
  Job_Register,
  Mesh_GetTrust,
  make,
  Node_Register,
  Node_UpdateStatus,
  PreparedQuery_Execute,
  PreparedQuery_List,
  Variable,
  Variables_Apply,
  Variables_Read,
} from '@serai/api';
import { must } from '#base';
import {
  eventually,
  FakeAgentInfo,
  memoryServerOptions,
  mockJob,
  mockNode,
  ServerGroup,
  testHttp,
} from '#testing';

test('a server without a quorum gives secrets to tasks, but not to users', async (t) => {
  const group = await ServerGroup.start(t, 3, { acl: { ...memoryServerOptions.acl, enabled: true } });
  const leader = await group.leader();
  const cutOff = must((await group.followers())[0], 'follower');
  const root = { AuthToken: must((await group.call(leader, ACL_Bootstrap)).Tokens?.[0], 'token').SecretID };
  const Tokens = [make(ACLToken, { Type: 'management' })];
  const token = must((await group.call(leader, ACL_UpsertTokens, { ...root, Tokens })).Tokens?.[0], 'token');
  const Path = 'nomad/jobs/web';
  const Var = make(Variable, { Namespace: 'default', Path, Items: { password: 'hunter2' } });
  await group.call(leader, Variables_Apply, { ...root, Op: 'set', Var });

  const Node = mockNode();
  const asNode = { AuthToken: Node.SecretID };
  await group.call(leader, Node_Register, { Node });
  await group.call(leader, Node_UpdateStatus, { ...asNode, NodeID: Node.ID, Status: 'ready' });
  const Job = mockJob({ ID: 'web' });
  await group.call(leader, Job_Register, { ...root, Job, Namespace: 'default' });
  const alloc = () => cutOff.server.context.store.snapshot().allocsByJob('default', 'web')[0];
  await eventually(() => alloc() !== undefined, 'the job is placed');
  const WorkloadIdentifier = Job.TaskGroups?.[0]?.Tasks?.[0]?.Name ?? '';
  const Identities = [{ AllocID: alloc()?.ID ?? '', WorkloadIdentifier, IdentityName: 'default' }];
  const { SignedIdentities } = await group.call(cutOff, Alloc_SignIdentities, { ...asNode, Identities });

  const agent = new FakeAgentInfo();
  t.mock.method(agent, 'pool', () => ({ keyring: async () => ({ Keys: { secret: 3 } }) }));
  const http = await testHttp(t, { dependencies: { rpc: cutOff.rpc, agent } });
  const get = (path: string, secret = token.SecretID) =>
    http.ask(`GET /v1/${path}`, { headers: { 'X-Nomad-Token': secret } });
  assert.match((await get(`var/${Path}?stale`)).text, /hunter2/);
  assert.match((await get('agent/keyring/list')).text, /secret/);

  cutOff.engine.cut();
  await group.call(leader, ACL_DeleteTokens, { ...root, AccessorIDs: [token.AccessorID] });
  assert.equal((await get('jobs?stale')).status, 200, 'it has not learned of the deletion');
  assert.match((await get(`var/${Path}?stale`, SignedIdentities?.[0]?.JWT)).text, /hunter2/);

  // It still reaches the leader, which denies the token. What it doesn't forward fails.
  const refusal = /ACL token not found|ACL not found|No cluster leader/;
  const paths = [
    `var/${Path}?stale`,
    `acl/token/${token.AccessorID}?stale`,
    'job/web/submission?version=0&stale',
    'operator/snapshot?stale',
    `client/fs/cat/${alloc()?.ID}?path=local/config&stale`,
    'agent/keyring/list',
  ];
  const stale = { AuthToken: token.SecretID, AllowStale: true };
  await Promise.all([
    ...paths.map(async (path) => assert.match((await get(path)).text, refusal, path)),
    assert.rejects(group.call(cutOff, CatalogACL_Read, { ...stale, Kind: 'token', ID: 'any' }), refusal),
    assert.rejects(group.call(cutOff, PreparedQuery_List, stale), refusal),
    assert.rejects(group.call(cutOff, PreparedQuery_Execute, { ...stale, Explain: true }), refusal),
    assert.rejects(group.call(cutOff, Mesh_GetTrust, { ...stale, Service: 'web' }), refusal),
  ]);
  await group.call(cutOff, Mesh_GetTrust, stale);

  for (const server of group.servers) if (server !== cutOff) server.engine.cut();
  await assert.rejects(
    group.call(cutOff, Variables_Read, { ...root, Path, AllowStale: true }),
    /No cluster leader/,
  );
});
