// SPDX-License-Identifier: MPL-2.0
// Lockouts that are begun late, fail, wait for a person, or lose their starter.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as api from '@serai/api';
import { AppError, must } from '#base';
import {
  activeRootKey,
  isExposureComplete,
  recordCascade,
  recordExposure,
  recordLeader,
  resetExposure,
  trustedRoots,
} from '#state';
import { mockJob } from '#testing';
import { verifyWorkload } from '../../../src/server/keyring/workload-identities.ts';
import { preserveTrust } from '../../../src/server/operator/preserve-trust.ts';
import { type LockoutScene, lockoutScene, machineId } from './lockout-scene.ts';

const holder = `client/${machineId}`;

async function findings({ call }: LockoutScene): Promise<string> {
  const { Attention } = await call(api.Overview_Attention, {});
  return (Attention?.Items ?? [])
    .filter(({ Kind, Severity }) => Kind.endsWith('-unfinished') && Severity === 'high')
    .map(({ Why, Command }) => `${Why}: ${Command}`)
    .join('\n');
}

const ofPerson = async ({ call }: LockoutScene, Name: string, FullAccess = false) =>
  must(
    (await call(api.Overview_ChangeImpact, { Kind: 'user', Name, Cascade: true, FullAccess })).Impact,
    'impact',
  );

test('garbage collection changes neither the lockout of a machine nor that of a person', async (t) => {
  const scene = await lockoutScene(t);
  const { call, cluster, node, bob } = scene;
  const plan = async () => ({ ...(await call(api.Pki_RevokeStolen, { Machine: 'worker' })), Index: 0 });
  const early = await plan();
  assert.deepEqual(early.VaultJobs, ['acme/pay']);
  await call(api.Job_Deregister, { JobID: 'pay', Namespace: 'acme', Purge: true });
  await cluster.advance(10_000);
  node.stop();
  await cluster.advance(120_000);
  await call(api.System_GarbageCollect, {});
  await cluster.settle();
  assert.deepEqual(
    [cluster.state.count('allocs'), cluster.state.get('aclTokens', bob.AccessorID)],
    [0, undefined],
  );
  assert.deepEqual(await plan(), early);
  assert.deepEqual((await ofPerson(scene, 'bob')).ExposedNamespaces, ['acme']);
  assert.equal((await ofPerson(scene, 'misspelled')).ExposedNamespaces, undefined);
  await call(api.ACL_DeleteTokens, { User: 'bob', Cascade: true });
  assert.equal(await scene.isOldKeyPublished(), false);
});

test('after a leader of 0.4.0, the worst is assumed, and the plan says why', async (t) => {
  const scene = await lockoutScene(t);
  await scene.write((tx) => {
    const leader = { ServerID: 'a', Name: 'a', Address: '' };
    tx.put('leaders', { ...leader, Term: 1, CreateIndex: 1, ModifyIndex: 1 });
    recordLeader(tx, leader, 0);
  });
  const machine = await scene.call(api.Pki_RevokeStolen, { Machine: 'worker' });
  const person = await ofPerson(scene, 'alice');
  assert.deepEqual([machine.VaultJobs, person.ExposedNamespaces], [['*'], undefined]);
  assert.deepEqual((await ofPerson(scene, 'bob')).ExposedNamespaces, ['acme', 'default']);
  await scene.call(api.ACL_DeleteTokens, { User: 'alcie', Cascade: true });
  assert.equal(await scene.isOldKeyPublished(), true, 'a misspelled name changes nothing');
  assert.deepEqual((await ofPerson(scene, 'alice', true)).ExposedNamespaces, ['acme', 'default']);
  await scene.call(api.ACL_DeleteTokens, { User: 'alice', Cascade: true, FullAccess: true });
  assert.equal(await scene.isOldKeyPublished(), false);
  assert.deepEqual((await ofPerson(scene, 'bob')).ExposedNamespaces, ['acme'], 'the old key is gone');
  for (const { MissingHistory = '' } of [machine, person]) assert.match(MissingHistory, /no complete record/);
});

test("a lockout outlives its starter's token and a restore, and is a finding until a person has done their part", async (t) => {
  const scene = await lockoutScene(t);
  const { call, cluster, operation } = scene;
  const starter = await scene.token({ Type: 'management' });
  await Promise.all([
    call(api.Pki_RevokeStolen, { Machine: 'worker', Advance: true, AuthToken: starter.SecretID }).catch(
      () => undefined,
    ),
    call(api.ACL_DeleteTokens, { AccessorIDs: [starter.AccessorID] }),
  ]);
  await scene.write((tx) => preserveTrust(tx, cluster.state));
  const { ID: OperationID } = await operation(holder);
  assert.equal(await scene.isOldKeyPublished(), false);
  // The CLI of 0.4.0 sends this even if it could not revoke anything.
  await call(api.Pki_RevokeStolen, { Machine: 'worker', Advance: true });
  assert.match(await findings(scene), /VAULT_TOKEN: serai node revoke -stolen client/);
  await call(api.ACL_UpsertPolicies, {
    Policies: [api.make(api.ACLPolicy, { Name: 'ops', Rules: 'operator { policy = "write" }' })],
  });
  const { SecretID } = await scene.token({ Type: 'client', Policies: ['ops'] });
  await assert.rejects(call(api.Operation_Resolve, { OperationID, AuthToken: SecretID }), /denied/);
  await call(api.Operation_Resolve, { OperationID });
  assert.deepEqual([(await operation(holder)).Status, await findings(scene)], ['succeeded', '']);
});

test('a failed cascade is a finding until it is repeated', async (t) => {
  const scene = await lockoutScene(t, {}, { rsa: true });
  const offBoard = () => scene.call(api.ACL_DeleteTokens, { User: 'bob', Cascade: true });
  scene.vault.failure = new AppError('unavailable', 'sealed');
  await assert.rejects(offBoard(), /may still accept/);
  assert.match(await findings(scene), /sealed: serai acl token delete -cascade -user bob/);
  scene.vault.failure = undefined;
  scene.vault.secrets.set('auth/jwt-nomad/config', { jwks_url: 'http://serai.test' });
  await offBoard();
  assert.match(await findings(scene), /^someone has to revoke.*$/);
});

test('what 0.4.0 left half done, and an unfinished CA rotation, are findings', async (t) => {
  const scene = await lockoutScene(t);
  await scene.write((tx) => {
    const Theft = { Name: 'worker', NodeID: '', Steps: ['identity'], VaultJobs: [], Remaining: [] };
    tx.put('pkiHolders', { ...must(tx.get('pkiHolders', holder), 'holder'), Theft });
    recordCascade(tx, { kind: 'user', name: 'eve' }, { Exposed: ['acme'] });
  });
  for (const command of [/-stolen client/, /-user eve/]) assert.match(await findings(scene), command);
  await scene.call(api.Pki_RevokeStolen, { Machine: 'worker', Advance: true });
  await scene.operation(holder);
  await scene.call(api.Pki_Rotate, {});
  assert.equal(await findings(scene), '');
  await scene.cluster.clock.advance(3_600_000);
  assert.match(await findings(scene), /ca rotate -finish/);
  await scene.call(api.Pki_Rotate, { Finish: true, Force: true });
  assert.equal(await findings(scene), '');
});

// maxExposureLength, maxExposureRecords
test('limit: a record that is too large or was dropped counts as missing', async (t) => {
  const { write } = await lockoutScene(t);
  const fill = write((tx) => {
    recordExposure(tx, holder, { Jobs: ['x'.repeat(32_768)] });
    assert.deepEqual([isExposureComplete(tx, holder), isExposureComplete(tx, 'users')], [false, true]);
    for (let n = 0; n < 20_000; n++) resetExposure(tx, `user/${n}`);
    assert.deepEqual([tx.count('exposures') < 20_000, isExposureComplete(tx, 'users')], [true, false]);
    throw new AppError('conflict', 'rolled back');
  });
  await assert.rejects(fill, /rolled back/);
});

for (const change of ['narrowed', 'deleted'])
  test(`a person's exposure outlives a policy that was ${change} first`, async (t) => {
    const scene = await lockoutScene(t);
    await scene.call(api.Variables_Apply, {
      Op: 'set',
      Var: api.make(api.Variable, { Path: 'secrets/db', Items: { a: 'b' } }),
    });
    const Policies = [api.make(api.ACLPolicy, { Name: 'acme', Rules: 'node { policy = "read" }' })];
    if (change === 'narrowed') await scene.call(api.ACL_UpsertPolicies, { Policies });
    else await scene.call(api.ACL_DeletePolicies, { Names: ['acme'] });
    assert.match(String((await ofPerson(scene, 'bob')).Exposed), /secrets\/db/);
    assert.deepEqual((await ofPerson(scene, 'bob')).ExposedNamespaces, ['acme']);
  });

test('the advice for an unfinished cascade does not empty a new namespace of that name', async (t) => {
  const scene = await lockoutScene(t);
  const create = () =>
    scene.call(api.Namespace_UpsertNamespaces, { Namespaces: [api.make(api.Namespace, { Name: 'old' })] });
  await create();
  await scene.call(api.Namespace_DeleteNamespaces, { Namespaces: ['old'], Cascade: true });
  assert.match(await findings(scene), /namespace delete -cascade old$/);
  await create();
  assert.match(await findings(scene), /serai operation resolve \w+$/);
});

test("a sealed Vault doesn't keep a stolen root CA trusted, and the rest can't be declared done", async (t) => {
  const scene = await lockoutScene(t, {}, { rsa: true });
  const id = '22222222-2222-4222-8222-222222222222';
  await scene.enroll('server', id, 'two');
  scene.node.stop();
  const Identities = [
    { AllocID: scene.node.allocs[0]?.ID, WorkloadIdentifier: 'web', IdentityName: 'default' },
  ];
  const signed = await scene.call(api.Alloc_SignIdentities, {
    Identities,
    AuthToken: scene.node.node.SecretID,
  } as never);
  const verdict = () =>
    JSON.stringify(verifyWorkload(scene.cluster.server.context, signed.SignedIdentities?.[0]?.JWT ?? ''));
  assert.match(verdict(), /"kind":"valid"/);
  const [old] = trustedRoots(scene.cluster.state);
  scene.vault.failure = new AppError('unavailable', 'sealed');
  await scene.call(api.Pki_RevokeStolen, { Machine: 'two', Advance: true });
  const { ID: OperationID, Error: error } = await scene.operation(`server/${id}`);
  assert.match(error, /may still accept/);
  assert.match(verdict(), /"refused".*key/);
  assert.deepEqual(
    trustedRoots(scene.cluster.state).map(({ ID }) => ID === old?.ID),
    [false],
  );
  await assert.rejects(scene.call(api.Operation_Resolve, { OperationID }), /still valid/);
  scene.vault.failure = undefined;
  scene.vault.secrets.set('auth/jwt-nomad/config', { jwks_url: 'http://serai.test' });
  await scene.call(api.Pki_RevokeStolen, { Machine: 'two', Advance: true });
  await scene.operation(`server/${id}`);
  assert.match(await findings(scene), /^someone has to revoke.*$/);
});

test('a stolen server gives away the tokens whose secrets its own token decrypts', async (t) => {
  const scene = await lockoutScene(t);
  const { AccessorID, SecretID: AuthToken } = await scene.token({ Type: 'management' });
  await scene.enroll('server', AccessorID, 'two');
  const create = async (args: object) =>
    (
      await scene.call(api.ACL_UpsertTokens, {
        Tokens: [api.make(api.ACLToken, { Type: 'management' })],
        ...args,
      })
    ).Tokens?.[0];
  const readable = await create({ AuthToken, ReadsSecrets: true });
  await Promise.all([create({ AuthToken }), create({ ReadsSecrets: true })]);
  const { Remaining } = await scene.call(api.Pki_RevokeStolen, { Machine: 'two' });
  assert.deepEqual(
    Remaining?.filter((line) => line.startsWith('token ')),
    [`token ${readable?.AccessorID}, whose secret is readable`],
  );
});

// maxNamedSecrets
test('repeating a finished off-boarding lists its secrets again, and does nothing else', async (t) => {
  const scene = await lockoutScene(t);
  await scene.token({ Name: 'alice', Type: 'management' });
  await Promise.all(
    Array.from({ length: 1_001 }, (_, n) =>
      scene.call(api.Variables_Apply, {
        Op: 'set',
        Var: api.make(api.Variable, { Path: `keys/${n}`, Items: { a: 'b' } }),
      }),
    ),
  );
  const { Exposed } = await ofPerson(scene, 'alice');
  assert.match(String(Exposed), /keys\/998 in default and 1 more/);
  const offBoard = () => scene.call(api.ACL_DeleteTokens, { User: 'alice', Cascade: true });
  await offBoard();
  await scene.call(api.Operation_Resolve, { OperationID: (await scene.operation('user/alice')).ID });
  await scene.operation('user/alice');
  await offBoard();
  const again = await ofPerson(scene, 'alice');
  assert.deepEqual([again.Exposed, again.VaultMounts, await findings(scene)], [Exposed, undefined, '']);
});

test("repeating a team's cascade while Vault is sealed replaces the signing key only once", async (t) => {
  const scene = await lockoutScene(t, {}, { rsa: true });
  await scene.call(api.Namespace_UpsertNamespaces, {
    Namespaces: [api.make(api.Namespace, { Name: 'old' })],
  });
  scene.vault.failure = new AppError('unavailable', 'sealed');
  const keys = new Set([activeRootKey(scene.cluster.state)?.KeyID]);
  for (let round = 0; round < 3; round++) {
    await assert.rejects(
      scene.call(api.Namespace_DeleteNamespaces, { Namespaces: ['old'], Cascade: true }),
      /sealed/,
    );
    keys.add(activeRootKey(scene.cluster.state)?.KeyID);
  }
  assert.equal(keys.size, 2);
  await scene.cluster.register(mockJob({ ID: 'late', Namespace: 'old', Stop: true }), {
    AuthToken: scene.AuthToken,
  });
  await scene.call(api.Job_Deregister, { JobID: 'late', Namespace: 'old', Purge: true });
  await assert.rejects(
    scene.call(api.Namespace_DeleteNamespaces, { Namespaces: ['old'], Cascade: true }),
    /sealed/,
  );
  assert.ok(!keys.has(activeRootKey(scene.cluster.state)?.KeyID), 'a job may have run since');
});

test("a team's identities are withdrawn even if an allocation never ends", async (t) => {
  const scene = await lockoutScene(t);
  scene.node.sync = async () => false;
  await assert.rejects(scene.call(api.Namespace_DeleteNamespaces, { Namespaces: ['acme'], Cascade: true }));
  await scene.cluster.advance(590_000);
  assert.equal(await scene.isOldKeyPublished(), true);
  await scene.operation('namespace/acme');
  assert.equal(await scene.isOldKeyPublished(), false);
  assert.match(await findings(scene), /have not stopped.*namespace delete -cascade acme$/);
});

for (const who of ['user/bob', 'namespace/acme'])
  test(`without Vault or an issuer, off-boarding ${who} still withdraws a task's named identity`, async (t) => {
    const scene = await lockoutScene(t, {}, { hasVault: false });
    if (who === 'user/bob') await scene.call(api.ACL_DeleteTokens, { User: 'bob', Cascade: true });
    // It reports the allocations that still have to stop.
    else
      await scene
        .call(api.Namespace_DeleteNamespaces, { Namespaces: ['acme'], Cascade: true })
        .catch(() => {});
    assert.deepEqual(
      [(await scene.operation(who)).Status, await scene.isOldKeyPublished()],
      ['succeeded', false],
    );
  });
