// SPDX-License-Identifier: MPL-2.0
// Tests the requests that Nomad agents send to Serai servers.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  ACL_GetClaimPolicies,
  ACL_GetTokens,
  ACL_WhoAmI,
  ACLPolicy,
  ACLToken,
  make,
  Node_GetClientAllocs,
  Node_UpdateDrain,
  type RequestOf,
  type RpcMethod,
  Status_HasNodeConn,
  Status_Ping,
  Variables_Apply,
} from '@serai/api';
import { migrateToken } from '#secrets';
import { secretHash, upsertAclTokens } from '#state';
import { mockAlloc, mockJob, mockNode, TestCluster } from '#testing';
import { noAcls } from '../../core/options.ts';
import { signStableIdentity } from '../../keyring/workload-identities.ts';

const nodeSecret = 'b0000000-0000-4000-8000-00000000000b';
const otherSecret = 'c0000000-0000-4000-8000-00000000000c';

async function stage(t: TestContext) {
  const cluster = await TestCluster.start(t, { options: { acl: { ...noAcls, enabled: true } } });
  const { context } = cluster.server;
  const node = mockNode({ ID: 'n1', SecretID: nodeSecret });
  const other = mockNode({ ID: 'n2', SecretID: otherSecret });
  const disk = { Sticky: true, Migrate: true, SizeMB: 10 };
  const plain = mockJob({ ID: 'web' });
  const job = {
    ...plain,
    TaskGroups: (plain.TaskGroups ?? []).map((group) => ({ ...group, EphemeralDisk: disk })),
  };
  const of = { JobID: job.ID, Job: job, Namespace: 'default' };
  const old = mockAlloc({ ...of, ID: 'old', NodeID: other.ID, ClientStatus: 'complete' });
  const alloc = mockAlloc({
    ...of,
    ID: 'new',
    NodeID: node.ID,
    PreviousAllocation: old.ID,
    ClientStatus: 'pending',
  });
  const JobACL = { Namespace: 'default', JobID: 'web', Group: '', Task: '' };
  const { SecretID: _, ...row } = make(ACLToken, {
    AccessorID: 'a1',
    Name: 'ci',
    Type: 'client',
    Policies: ['ci'],
  });
  await context.writes.write('test', (tx) => {
    for (const each of [node, other]) tx.put('nodes', each);
    tx.put('jobs', job);
    for (const each of [old, alloc]) tx.put('allocs', each);
    tx.put('aclPolicies', make(ACLPolicy, { Name: 'of-web', JobACL, Rules: 'node { policy = "read" }' }));
    upsertAclTokens(tx, [{ ...row, SecretHash: secretHash('secret') }]);
  });
  const task = job.TaskGroups[0]?.Tasks?.[0]?.Name ?? '';
  const call = <M extends RpcMethod>(AuthToken: string, method: M, args: Partial<RequestOf<M>> = {}) =>
    cluster.call(method, { ...args, AuthToken } as unknown as Partial<RequestOf<M>>);
  return { cluster, call, task, identity: signStableIdentity(context, alloc, task).token };
}

test("Nomad clients can look up a caller's identity and a task's policies", async (t) => {
  const { call, task, identity } = await stage(t);
  const token = (await call('secret', ACL_WhoAmI)).Identity?.ACLToken;
  assert.deepEqual([token?.AccessorID, token?.SecretID, token?.Policies], ['a1', 'secret', ['ci']]);
  assert.equal((await call('', ACL_WhoAmI)).Identity?.ACLToken?.AccessorID, 'anonymous');
  assert.equal((await call(nodeSecret, ACL_WhoAmI)).Identity?.ClientID, 'n1');
  const claims = { Namespace: 'default', JobID: 'web', AllocationID: 'new', TaskName: task };
  assert.deepEqual((await call(identity, ACL_WhoAmI)).Identity?.Claims, claims);
  assert.deepEqual(Object.keys((await call(identity, ACL_GetClaimPolicies)).Policies ?? {}), ['of-web']);
  await assert.rejects(call('nobody', ACL_WhoAmI), /ACL token not found/);
  for (const token of ['', 'secret', nodeSecret])
    await assert.rejects(call(token, ACL_GetClaimPolicies), /Permission denied/);
  await assert.rejects(call('secret', ACL_GetTokens, { AccessorIDS: ['a1'] }), /Permission denied/);
});

test("a node's secret can drain that node, but no other", async (t) => {
  const { call, cluster } = await stage(t);
  const DrainStrategy = { Deadline: 1e9, IgnoreSystemJobs: false, ForceDeadline: '', StartedAt: '' };
  await call(nodeSecret, Node_UpdateDrain, { NodeID: 'n1', DrainStrategy });
  assert.ok(cluster.state.node('n1')?.DrainStrategy);
  await assert.rejects(call(nodeSecret, Node_UpdateDrain, { NodeID: 'n2', DrainStrategy }), /denied/);
  await assert.rejects(call('secret', Node_UpdateDrain, { NodeID: 'n1', DrainStrategy }), /denied/);
});

test('a Nomad client gets the migrate token for a disk that migrates to it', async (t) => {
  const { call } = await stage(t);
  const list = (NodeID: string, SecretID: string) =>
    call(SecretID, Node_GetClientAllocs, { NodeID, SecretID });
  assert.deepEqual((await list('n1', nodeSecret)).MigrateTokens, { new: migrateToken('old', otherSecret) });
  assert.deepEqual((await list('n2', otherSecret)).MigrateTokens, {});
  // Matches the output of Go's blake2b.New512 with this key.
  assert.match(migrateToken('old', otherSecret), /^[\w-]{86}==$/);
});

test('a server handles requests about itself locally, whatever region they name', async (t) => {
  const { call } = await stage(t);
  for (const Region of ['', 'eu']) {
    await call('', Status_Ping, { Region });
    assert.equal((await call('', Status_HasNodeConn, { Region, NodeID: 'n1' })).Connected, false);
  }
});

test('a successful variable write returns a null error, as Nomad requires', async (t) => {
  const cluster = await TestCluster.start(t);
  const Var = { Namespace: 'default', Path: 'a', Items: { b: 'c' } } as never;
  assert.equal((await cluster.call(Variables_Apply, { Op: 'set', Var })).Error, null);
});
