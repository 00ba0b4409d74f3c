// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ACLAuthMethod, ACLBindingRule, ACLPolicy, ACLRole, ACLToken, type JobACL, make } from '@serai/api';
import { nullLogger, nullMetrics } from '#base';
import { GatedEngine, VirtualClock } from '#testing';
import { StateStore } from '../../store.ts';
import type { Tx } from '../../tx.ts';
import { WriteLoop } from '../../write-loop.ts';
import { deleteAclRoles, deleteAclTokens, deleteAuthMethods } from '../references/deletion.ts';
import { upsertAuthMethods, upsertBindingRules } from './auth-method.ts';
import { aclBootstrap, bootstrapAcl } from './bootstrap.ts';
import { putOneTimeToken, takeOneTimeToken } from './one-time-token.ts';
import { attachedPolicies, upsertAclPolicies } from './policy.ts';
import { upsertAclRoles } from './role.ts';
import { secretHash } from './secret-hash.ts';
import {
  aclTokenBySecretHash,
  expireAclTokens,
  isTokenExpired,
  type NewAclToken,
  rolesOf,
  upsertAclTokens,
} from './token.ts';

async function state(): Promise<{ store: StateStore; write<T>(operation: (tx: Tx) => T): Promise<T> }> {
  const clock = new VirtualClock();
  const engine = new GatedEngine();
  const store = new StateStore({ freezeRows: true }, { clock });
  const writes = new WriteLoop({}, { engine, store, clock, log: nullLogger, metrics: nullMetrics });
  await store.load(await engine.open());
  await writes.start();
  return { store, write: async (operation) => (await writes.write('test', operation)).result };
}

const at = (ms: number): string => new Date(ms).toISOString();
function token(id: string, fields: Partial<NewAclToken> = {}): NewAclToken {
  const { SecretID: _, CreateIndex: _c, ModifyIndex: _m, ...empty } = make(ACLToken, {});
  return { ...empty, AccessorID: id, Type: 'client', SecretHash: secretHash(`secret of ${id}`), ...fields };
}
const policy = (Name: string, attached: Partial<JobACL> | null = null): ACLPolicy =>
  make(ACLPolicy, {
    Name,
    JobACL: attached && { Namespace: '', JobID: '', Group: '', Task: '', ...attached },
  });
const role = (ID: string, Name: string, policies: readonly string[]): ACLRole =>
  make(ACLRole, { ID, Name, Policies: policies.map((each) => ({ Name: each })) });

test('a token is found only by the hash of its secret', async () => {
  const { store, write } = await state();
  await write((tx) => upsertAclTokens(tx, [token('a')]));
  const found = (secret: string): string | undefined =>
    aclTokenBySecretHash(store.snapshot(), secret)?.AccessorID;
  assert.equal(found(secretHash('secret of a')), 'a');
  for (const wrong of ['', 'a', 'secret of a', secretHash('secret of A')]) {
    assert.equal(found(wrong), undefined, wrong);
  }
  await assert.rejects(
    write((tx) => upsertAclTokens(tx, [token('b', { SecretHash: secretHash('secret of a') })])),
    /belongs to another token/,
  );
});

test('policies are attached to exactly the workloads that they name', async () => {
  const { store, write } = await state();
  await write((tx) =>
    upsertAclPolicies(tx, [
      policy('loose'),
      policy('all', { Namespace: 'default' }),
      policy('job', { Namespace: 'default', JobID: 'web' }),
      policy('group', { Namespace: 'default', JobID: 'web', Group: 'api' }),
      policy('task', { Namespace: 'default', JobID: 'web', Group: 'api', Task: 'main' }),
      policy('prefix', { Namespace: 'default', JobID: 'web-admin' }),
      policy('elsewhere', { Namespace: 'prod', JobID: 'web' }),
    ]),
  );
  const names = (namespace: string, jobId: string, group: string, task: string): string[] =>
    attachedPolicies(store.snapshot(), { namespace, jobId, group, task }).map(({ Name }) => Name);
  assert.deepEqual(names('default', 'web', 'api', 'main'), ['all', 'group', 'job', 'task']);
  assert.deepEqual(names('default', 'web', 'api', 'other'), ['all', 'group', 'job']);
  assert.deepEqual(names('default', 'web', 'db', 'main'), ['all', 'job']);
  assert.deepEqual(names('default', 'we', 'api', 'main'), ['all'], 'no prefix of a job');
  assert.deepEqual(names('default', 'web-admin', 'api', 'main'), ['all', 'prefix']);
  assert.deepEqual(names('', '', '', ''), []);
});

test('roles must have unique names and existing policies', async () => {
  const { store, write } = await state();
  await write((tx) => upsertAclPolicies(tx, [policy('read')]));
  await write((tx) => upsertAclRoles(tx, [role('r1', 'dev', ['read'])]));
  await assert.rejects(
    write((tx) => upsertAclRoles(tx, [role('r2', 'dev', ['read'])])),
    { code: 'invalid', message: 'role with name dev already exists' },
  );
  await assert.rejects(
    write((tx) => upsertAclRoles(tx, [role('r2', 'ops', ['none'])])),
    { message: 'cannot find policy none' },
  );
  const [byName] = await write((tx) =>
    upsertAclTokens(tx, [token('a', { Roles: [{ ID: '', Name: 'dev' }] })]),
  );
  assert.deepEqual(byName?.Roles, [{ ID: 'r1', Name: 'dev' }]);
  await assert.rejects(
    write((tx) => upsertAclTokens(tx, [token('b', { Roles: [{ ID: 'r9', Name: '' }] })])),
    { message: 'cannot find role r9' },
  );
  await write((tx) => deleteAclRoles(tx, ['r1']));
  assert.deepEqual(rolesOf(store.snapshot(), { Roles: byName?.Roles ?? null }), []);
});

test('bootstrapping works once, and once more for each reset index', async () => {
  const { store, write } = await state();
  const bootstrap = (id: string, reset: number): Promise<unknown> =>
    write((tx) => bootstrapAcl(tx, token(id, { Type: 'management' }), { resetIndex: reset }));
  await bootstrap('a', 0);
  const index = aclBootstrap(store.snapshot())?.ResetIndex ?? 0;
  assert.ok(index > 0);
  await assert.rejects(bootstrap('b', 0), {
    message: `ACL bootstrap already done (reset index: ${index})`,
  });
  await assert.rejects(bootstrap('b', index + 7), {
    message: `Invalid bootstrap reset index (specified ${index + 7}, reset index: ${index})`,
  });
  const again = await Promise.allSettled([bootstrap('b', index), bootstrap('c', index)]);
  assert.deepEqual(again.map(({ status }) => status).sort(), ['fulfilled', 'rejected']);
  await assert.rejects(bootstrap('d', index), /Invalid bootstrap reset index/);
});

test('a one-time token can be exchanged once, before it expires and while its ACL token is valid', async () => {
  const { write } = await state();
  await write((tx) => upsertAclTokens(tx, [token('a'), token('old', { ExpirationTime: at(50) })]));
  const put = (hash: string, accessor: string): Promise<unknown> =>
    write((tx) =>
      putOneTimeToken(tx, { SecretHash: hash, AccessorID: accessor, SealedSecret: 'x', ExpiresAt: at(100) }),
    );
  const take = async (hash: string, nowMs: number): Promise<string | undefined> =>
    (await write((tx) => takeOneTimeToken(tx, hash, nowMs)))?.token.AccessorID;
  await put('h1', 'a');
  const taken = await Promise.all(Array.from({ length: 10 }, () => take('h1', 1)));
  assert.deepEqual(taken.filter(Boolean), ['a']);
  await put('h2', 'a');
  assert.equal(await take('h2', 100), undefined, 'expired');
  await put('h3', 'old');
  assert.equal(await take('h3', 60), undefined, 'its token expired');
  await put('h4', 'gone');
  assert.equal(await take('h4', 1), undefined, 'its token is gone');
});

test('expired tokens are invalid immediately and deleted later', async () => {
  const { store, write } = await state();
  await write((tx) => upsertAclTokens(tx, [token('a'), token('b', { ExpirationTime: at(100) })]));
  assert.ok(!isTokenExpired({ ExpirationTime: at(100) }, 99));
  assert.ok(isTokenExpired({ ExpirationTime: at(100) }, 100));
  assert.ok(!isTokenExpired({ ExpirationTime: null }, 1e15));
  const expire = (expiredBeforeMs: number): Promise<number> =>
    write((tx) => expireAclTokens(tx, { expiredBeforeMs, nowMs: expiredBeforeMs + 50 }));
  assert.equal(await expire(99), 0);
  assert.equal(await expire(100), 1);
  assert.deepEqual(
    [...store.snapshot().list('aclTokens')].map(({ AccessorID }) => AccessorID),
    ['a'],
  );
  await assert.rejects(
    write((tx) => deleteAclTokens(tx, ['a', 'b'])),
    { message: 'Cannot delete nonexistent tokens: b' },
  );
  assert.equal(store.snapshot().count('aclTokens'), 1, 'none or all');
});

test('only one auth method can be the default, and binding rules are tied to their auth method', async () => {
  const { store, write } = await state();
  const method = (Name: string, Default: boolean): ACLAuthMethod => make(ACLAuthMethod, { Name, Default });
  const rule = (ID: string, AuthMethod: string): ACLBindingRule => make(ACLBindingRule, { ID, AuthMethod });
  await write((tx) => upsertAuthMethods(tx, [method('a', true), method('b', false)]));
  await assert.rejects(
    write((tx) => upsertAuthMethods(tx, [method('b', true)])),
    { message: 'default method already exists: a' },
  );
  await write((tx) => upsertBindingRules(tx, [rule('1', 'a')]));
  await assert.rejects(
    write((tx) => upsertBindingRules(tx, [rule('1', 'b')])),
    /cannot update auth method/,
  );
  await assert.rejects(
    write((tx) => upsertBindingRules(tx, [rule('2', 'c')])),
    { message: 'ACL auth method c not found' },
  );
  await write((tx) => deleteAuthMethods(tx, ['a']));
  assert.equal(store.snapshot().count('aclBindingRules'), 1);
});
