// SPDX-License-Identifier: MPL-2.0
// Tests workload identities: for whom they are signed, what they claim and who accepts them.

import assert from 'node:assert/strict';
import { createPublicKey, type JsonWebKey, verify } from 'node:crypto';
import { type TestContext, test } from 'node:test';
import {
  ACL_Bootstrap,
  Alloc_SignIdentities,
  Keyring_ListPublic,
  make,
  type ReplyOf,
  type RequestOf,
  type RpcMethod,
  ServiceRegistration_GetService,
  ServiceRegistration_List,
  Variable,
  Variables_Apply,
  Variables_List,
  type WorkloadIdentity,
} from '@serai/api';
import { noAcls, type Server } from '#server';
import {
  memoryServer,
  mockAlloc,
  mockJob,
  mockNode,
  mockTask,
  mockTaskGroup,
  testKeyring,
  VirtualClock,
} from '#testing';
import { verifyWorkload } from '../../../src/server/keyring/workload-identities.ts';

const vault = { Name: 'vault', Audience: ['vault.io'], Env: false, File: true, TTL: 3_600e9 };

interface Scene {
  readonly server: Server;
  readonly clock: VirtualClock;
  readonly allocId: string;
  readonly secret: string;
  call<M extends RpcMethod>(method: M, args?: Partial<RequestOf<M>>): Promise<ReplyOf<M>>;
  sign(name: string, AuthToken?: string): Promise<ReplyOf<typeof Alloc_SignIdentities>>;
}

async function scene(t: TestContext, acl = noAcls): Promise<Scene> {
  const clock = new VirtualClock();
  const keyring = { ...testKeyring, rsa: true, issuer: 'https://serai.example.com' };
  const server = memoryServer({ options: { rpcBind: null, keyring, acl }, dependencies: { clock } });
  t.after(() => server.stop());
  await server.start();
  const node = mockNode({ Status: 'ready' });
  const Identity: WorkloadIdentity = { Name: 'default', Env: true, File: true };
  const task = mockTask({ Name: 'web', Identity, Identities: [vault] });
  const job = mockJob({ ID: 'shop', TaskGroups: [mockTaskGroup({ Name: 'front', Tasks: [task] })] });
  const alloc = mockAlloc({
    Job: job,
    JobID: 'shop',
    TaskGroup: 'front',
    NodeID: node.ID,
    ClientStatus: 'running',
  });
  await server.context.writes.write('setup', (tx) => {
    tx.put('nodes', node);
    tx.put('jobVersions', { Job: job, Stable: false, Tag: null, view: job });
    tx.put('allocs', alloc);
  });
  const caller = server.localCaller();
  const call: Scene['call'] = (method, args) =>
    caller.call(method, make(method.request, { Region: 'global', ...args }) as RequestOf<typeof method>);
  const sign: Scene['sign'] = (IdentityName, AuthToken = node.SecretID) =>
    call(Alloc_SignIdentities, {
      AuthToken,
      Identities: [{ AllocID: alloc.ID, WorkloadIdentifier: 'web', IdentityName }],
    });
  return { server, clock, allocId: alloc.ID, secret: node.SecretID, call, sign };
}

const part = (token: string, index: number): Record<string, unknown> =>
  JSON.parse(Buffer.from(token.split('.')[index] ?? '', 'base64url').toString()) as Record<string, unknown>;

test('the default identity names its task and is valid for this cluster while the task runs', async (t) => {
  const { server, clock, allocId, sign } = await scene(t);
  const { SignedIdentities } = await sign('default');
  const token = SignedIdentities?.[0]?.JWT ?? '';
  const { jti, iat, nbf, ...claims } = part(token, 1);
  assert.deepEqual(claims, {
    iss: 'https://serai.example.com',
    sub: 'global:default:shop:front:web:default',
    aud: ['nomadproject.io'],
    nomad_namespace: 'default',
    nomad_job_id: 'shop',
    nomad_allocation_id: allocId,
    nomad_task: 'web',
    serai_job: 'default shop',
  });
  assert.equal(part(token, 0)['alg'], 'EdDSA');
  assert.ok(jti && iat && nbf);
  const check = (text: string): string => {
    const result = verifyWorkload(server.context, text);
    return result.kind === 'valid' ? 'valid' : result.reason;
  };
  assert.equal(check(token), 'valid');
  const [head = '', body = '', signature = ''] = token.split('.');
  const forged = Buffer.from(JSON.stringify({ ...part(token, 1), nomad_job_id: 'bank' })).toString(
    'base64url',
  );
  assert.equal(check(`${head}.${forged}.${signature}`), 'its signature is wrong');
  const none = Buffer.from(JSON.stringify({ ...part(token, 0), alg: 'none' })).toString('base64url');
  assert.equal(check(`${none}.${body}.x`), "its algorithm does not match its key's");
  assert.equal(check(`${head}.${body}.x`), 'its signature is wrong');

  await server.context.keyring.rotate({ full: true });
  assert.equal(check(token), 'valid', 'the key stays as long as the task may hold it');
  await server.context.writes.write('end', (tx) => {
    const alloc = tx.alloc(allocId);
    if (alloc) tx.put('allocs', { ...alloc, ClientStatus: 'complete' });
  });
  assert.equal(check(token), 'allocation is terminal');
  await clock.advance(1);
});

test('an identity for another audience verifies against the published keys and grants no access to this cluster', async (t) => {
  const { server, clock, call, sign } = await scene(t);
  const [signed] = (await sign('vault')).SignedIdentities ?? [];
  const token = signed?.JWT ?? '';
  assert.equal(part(token, 0)['alg'], 'RS256');
  assert.equal(Date.parse(signed?.Expiration ?? '') / 1000, part(token, 1)['exp']);
  const { PublicKeys } = await call(Keyring_ListPublic);
  const key = PublicKeys?.find((each) => each?.['kid'] === part(token, 0)['kid']);
  assert.deepEqual(key && [key['use'], key['alg'], key['kty'], 'd' in key], ['sig', 'RS256', 'RSA', false]);
  const at = token.lastIndexOf('.');
  const publicKey = createPublicKey({ key: key as JsonWebKey, format: 'jwk' });
  const signature = Buffer.from(token.slice(at + 1), 'base64url');
  assert.ok(verify('sha256', Buffer.from(token.slice(0, at)), publicKey, signature));
  assert.deepEqual(verifyWorkload(server.context, token), {
    kind: 'refused',
    reason: 'it is for another audience',
  });
  await clock.advance(1);
});

test('a node gets identities only for its own tasks, and only those that the job declares', async (t) => {
  const { server, sign } = await scene(t);
  for (const secret of ['', 'nope']) await assert.rejects(sign('default', secret), /Permission denied/);
  const other = mockNode();
  await server.context.writes.write('other node', (tx) => tx.put('nodes', other));
  const reasons = async (name: string, secret?: string): Promise<unknown> =>
    (await sign(name, secret)).Rejections?.map(({ Reason }) => Reason);
  assert.deepEqual(await reasons('default', other.SecretID), ['allocation not found']);
  assert.deepEqual(await reasons('consul'), ['identity not found']);
});

test("a task lists the variables of all jobs while ACLs are off, and only its own job's once they are on", async (t) => {
  for (const enabled of [false, true]) {
    const { call, sign } = await scene(t, { ...noAcls, enabled });
    const AuthToken = enabled ? ((await call(ACL_Bootstrap)).Tokens?.[0]?.SecretID ?? '') : '';
    for (const Path of ['nomad/jobs/bank/db', 'nomad/jobs/shop/front'])
      await call(Variables_Apply, { AuthToken, Op: 'set', Var: make(Variable, { Path, Items: { a: 'b' } }) });
    const identity = (await sign('default')).SignedIdentities?.[0]?.JWT ?? '';
    const { Data } = await call(Variables_List, { AuthToken: identity, Prefix: 'nomad/jobs' });
    const own = ['nomad/jobs/shop/front'];
    assert.deepEqual(
      Data?.map(({ Path }) => Path),
      enabled ? own : ['nomad/jobs/bank/db', ...own],
    );
  }
});

test('a task discovers the services in its namespace using only its workload identity', async (t) => {
  const { call, sign } = await scene(t, { ...noAcls, enabled: true });
  const AuthToken = (await sign('default')).SignedIdentities?.[0]?.JWT ?? '';
  const ask = (Namespace: string, token = AuthToken) =>
    Promise.all([
      call(ServiceRegistration_List, { Namespace, AuthToken: token }),
      call(ServiceRegistration_GetService, { Namespace, AuthToken: token, ServiceName: 'db' }),
    ]);
  assert.deepEqual(
    (await ask('default')).map(({ Services }) => Services),
    [[], []],
  );
  for (const elsewhere of ['other', '*']) await assert.rejects(ask(elsewhere), /Permission denied/);
  await assert.rejects(ask('default', ''), /Permission denied/);
});
