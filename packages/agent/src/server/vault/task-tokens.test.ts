// SPDX-License-Identifier: MPL-2.0
// Tests the Vault tokens that servers create for tasks: who gets them, and that none outlives its allocation.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  type Allocation,
  type Job,
  Job_Register,
  Job_Revert,
  make,
  Node_DeriveVaultToken,
  Operator_UpgradeCheckVaultWorkloadIdentity,
  Vault,
} from '@serai/api';
import { AppError, Secret } from '#base';
import {
  FakeVault,
  markCluster,
  mockJob,
  mockTask,
  mockTaskGroup,
  TestCluster,
  VirtualClock,
} from '#testing';
import type { VaultAuthMode } from '#vault';
import { lookUpVaultTokens } from '../admission/vault-token-lookup.ts';

const server = { address: 'http://vault', namespace: '', tls: { serverName: '', skipVerify: false } };
const hour = 3_600_000;

interface Scene {
  readonly cluster: TestCluster;
  readonly vault: FakeVault;
  readonly clock: VirtualClock;
  derive(alloc: Allocation, tasks?: readonly string[]): Promise<string[]>;
}

async function scene(t: TestContext, auth: Partial<VaultAuthMode> = {}): Promise<Scene> {
  const clock = new VirtualClock();
  const vault = new FakeVault(clock);
  const byToken = {
    kind: 'token',
    token: vault.root,
    role: 'nomad-cluster',
    allowUnauthenticated: true,
    taskTokenTtlMs: 72 * hour,
    ...auth,
  } as VaultAuthMode;
  const cluster = await TestCluster.start(t, {
    clock,
    options: { vaults: [{ name: 'default', server, auth: byToken }] },
    dependencies: { connectVault: () => vault },
  });
  await cluster.addNode({ Attributes: { 'kernel.name': 'linux', 'vault.version': '1.15.0' } });
  const derive: Scene['derive'] = async (alloc, Tasks = ['web']) => {
    const { SecretID } = cluster.nodeOf(alloc).node;
    const of = { NodeID: alloc.NodeID, SecretID, AllocID: alloc.ID, Tasks: [...Tasks] };
    const answer = await cluster.call(Node_DeriveVaultToken, of);
    if (answer.Error) throw new Error(answer.Error.Err);
    return Object.values(answer.Tasks ?? {}).map(String);
  };
  return { cluster, vault, clock, derive };
}

const block = make(Vault, { Policies: ['db'], ChangeMode: 'restart', ChangeSignal: 'SIGHUP' });
const jobOf = (...names: readonly string[]) =>
  mockJob({
    ID: 'shop',
    TaskGroups: [
      mockTaskGroup({ Name: 'web', Count: 1, Tasks: names.map((Name) => mockTask({ Name, Vault: block })) }),
    ],
  });

test('the upgrade check lists jobs, tokens and nodes without workload identity', async (t) => {
  const { cluster, derive } = await scene(t);
  await cluster.run(jobOf('web'));
  await cluster.run(mockJob({ ID: 'without-vault' }));
  for (const alloc of cluster.live('shop')) await derive(alloc);
  await cluster.addNode({ Name: 'old', Attributes: { 'nomad.version': '1.6.5' } });
  await cluster.addNode({ Attributes: { 'nomad.version': '1.6.5', 'serai.version': '0.6.0' } });
  const reply = await cluster.call(Operator_UpgradeCheckVaultWorkloadIdentity, {});
  assert.deepEqual(
    [
      reply.JobsWithoutVaultIdentity?.map(({ ID }) => ID),
      reply.VaultTokens?.map(({ Task }) => Task),
      reply.OutdatedNodes?.map(({ Name }) => Name),
    ],
    [['shop'], ['web'], ['old']],
  );
});

test('a token is created for one task, and revoked when its allocation ends', async (t) => {
  const { cluster, vault, derive } = await scene(t);
  await cluster.run(jobOf('web'));
  const [alloc] = cluster.live('shop');
  assert.ok(alloc);
  const [wrapping = ''] = await derive(alloc);
  const { auth } = await vault.call({ path: 'sys/wrapping/unwrap', token: new Secret(wrapping), body: {} });
  const token = vault.tokens.get(auth?.token.reveal() ?? '');
  assert.deepEqual(
    [token?.policies, token?.role, token?.meta['AllocationID'], token?.meta['Task']],
    [['db'], 'nomad-cluster', alloc.ID, 'web'],
  );
  const stored = [...cluster.state.list('vaultAccessors')];
  assert.deepEqual(
    stored.map(({ AllocID, Task, Accessor }) => [AllocID, Task, Accessor]),
    [[alloc.ID, 'web', auth?.accessor]],
  );
  assert.equal(JSON.stringify(stored).includes(auth?.token.reveal() ?? '?'), false);
  await cluster.stopJob('shop');
  await cluster.settle();
  assert.equal(vault.tokens.has(auth?.token.reveal() ?? ''), false);
  assert.equal(cluster.state.count('vaultAccessors'), 0);
});

test('a revocation is retried if Vault is unavailable, even after a server restart', async (t) => {
  const { cluster, vault, derive } = await scene(t);
  await cluster.run(jobOf('web'));
  const [alloc] = cluster.live('shop');
  assert.ok(alloc);
  await derive(alloc);
  const made = vault.tokens.size;
  vault.failure = new AppError('unavailable', 'Vault returned 503: Vault is sealed');
  await cluster.stopJob('shop');
  assert.equal(cluster.state.count('vaultAccessors'), 1, 'it is not forgotten');
  const calls = vault.calls.length;
  await cluster.advance(60_000);
  assert.ok(vault.calls.length - calls < 10, 'and a sealed vault is left in peace');
  // Once Vault is back, the next token does not wait for the earlier ones.
  vault.failure = undefined;
  await cluster.run({ ...jobOf('web'), ID: 'next' });
  const [next] = cluster.live('next');
  assert.ok(next);
  await derive(next);
  await cluster.stopJob('next');
  await cluster.settle();
  assert.equal(cluster.state.count('vaultAccessors'), 1);
  await cluster.restart();
  await cluster.until(() => cluster.state.count('vaultAccessors') === 0, 400_000, 10_000);
  assert.equal(vault.tokens.size, made - 1);
});

test('if one of several tokens cannot be created, none is left behind', async (t) => {
  const { cluster, vault, derive } = await scene(t);
  await cluster.run(jobOf('web', 'side'));
  const [alloc] = cluster.live('shop');
  assert.ok(alloc);
  const before = vault.tokens.size;
  const call = vault.call.bind(vault);
  let made = 0;
  vault.call = async (of) => {
    if (of.path.startsWith('auth/token/create') && ++made === 2)
      throw new AppError('denied', 'permission denied');
    return await call(of);
  };
  await assert.rejects(derive(alloc, ['web', 'side']), /permission denied/);
  assert.deepEqual([vault.tokens.size, cluster.state.count('vaultAccessors')], [before, 0]);
});

test('a node gets tokens only for its own tasks', async (t) => {
  const { cluster, derive } = await scene(t);
  const job = jobOf('web');
  await cluster.run(job);
  const [alloc] = cluster.live('shop');
  assert.ok(alloc);
  const other = await cluster.addNode();
  const ask = async (of: object): Promise<string | undefined> => {
    const { SecretID } = cluster.nodeOf(alloc).node;
    const own = { NodeID: alloc.NodeID, SecretID, AllocID: alloc.ID, Tasks: ['web'] };
    return (await cluster.call(Node_DeriveVaultToken, { ...own, ...of })).Error?.Err;
  };
  assert.equal(await ask({}), undefined);
  assert.match((await ask({ NodeID: other.id, SecretID: other.node.SecretID })) ?? '', /not running on Node/);
  assert.equal(await ask({ SecretID: other.node.SecretID }), 'SecretID mismatch');
  assert.equal(await ask({ Tasks: [] }), 'no tasks specified');
  assert.match((await ask({ Tasks: ['nope'] })) ?? '', /tasks without defined Vault policies: nope/);
  assert.equal(await ask({ AllocID: 'x' }), 'Allocation "x" does not exist');
  await cluster.stopJob('shop');
  await assert.rejects(derive(alloc), /terminal allocation/);
});

test("without allow_unauthenticated, the submitter's Vault token must have the job's policies", async (t) => {
  const { cluster, vault } = await scene(t, { allowUnauthenticated: false });
  vault.add('alice', { policies: ['default', 'db'] });
  vault.add('bob', { policies: ['default'] });
  vault.add('carol', { policies: ['default'], identityPolicies: ['db'] });
  const submit = (VaultToken: string): Promise<unknown> =>
    cluster.call(Job_Register, { Job: { ...jobOf('web'), VaultToken }, Namespace: 'default' });
  await assert.rejects(submit(''), {
    status: 400,
    message: /missing Vault token: give one with -vault-token/,
  });
  await assert.rejects(submit('bob'), /doesn't allow access to the following policies: db/);
  await assert.rejects(submit('nobody'), /failed to lookup Vault token: .*permission denied/);
  await submit('alice\n');
  await submit('carol');
  await submit(vault.root.reveal());
  assert.equal(JSON.stringify(cluster.job('shop')).includes('alice'), false);
});

test("a tenant's job needs its submitter's Vault token for a policy that the stored job lacks", async (t) => {
  const { cluster } = await scene(t);
  const needsToken = async (job: Job, admitted?: Job): Promise<boolean> =>
    (await lookUpVaultTokens(cluster.server.context.vaults, job, { token: '', admitted })).size > 0;
  const confined: Job = { ...jobOf('web'), Namespace: 'team', ConfinedAs: 200_000 };
  assert.equal(await needsToken(confined), true);
  assert.equal(await needsToken(confined, mockJob()), true);
  assert.equal(await needsToken(confined, jobOf('other')), false);
  assert.equal(await needsToken({ ...confined, Namespace: 'default' }), false);
  assert.equal(await needsToken({ ...jobOf('web'), Namespace: 'team' }), false);
});

test('starting or reverting a job without a Vault token fails with the commands that accept one', async (t) => {
  const { cluster, vault } = await scene(t, { allowUnauthenticated: false });
  vault.add('alice', { policies: ['default', 'db'] });
  const submit = (Job: Job): Promise<unknown> => cluster.call(Job_Register, { Job, Namespace: 'default' });
  const revert = (VaultToken: string): Promise<unknown> =>
    cluster.call(Job_Revert, { JobID: 'shop', JobVersion: 0, VaultToken, Namespace: 'default' });
  await submit({ ...jobOf('web'), VaultToken: 'alice' });
  await submit({ ...jobOf('web', 'db'), VaultToken: 'alice' });
  const howTo = { status: 400, message: /VAULT_TOKEN to serai job run, start or revert/ };
  await assert.rejects(revert(''), howTo);
  await cluster.stopJob('shop');
  await assert.rejects(submit({ ...cluster.job('shop'), Stop: false }), howTo);
  await revert('alice');
  assert.equal(cluster.job('shop').TaskGroups?.[0]?.Tasks?.length, 1);
});

test('workload identities take precedence over allow_unauthenticated, even for an older job version', async (t) => {
  const { cluster, vault } = await scene(t, { allowUnauthenticated: false });
  vault.add('alice', { policies: ['default', 'db'] });
  const submit = (Job: Job): Promise<unknown> => cluster.call(Job_Register, { Job, Namespace: 'default' });
  await submit({ ...jobOf('web'), VaultToken: 'alice' });
  const { vaults } = cluster.server.context;
  const [before] = vaults.all;
  assert.ok(before?.auth.kind === 'token');
  const identity = { audience: ['vault.io'], ttlMs: hour, env: false, file: false, extraClaims: {} };
  await vaults.configure([{ ...before, auth: { kind: 'identity', identity }, legacy: before.auth }]);
  // Submit the same job without a Vault token.
  await submit(jobOf('web', 'db'));
  const identities = (): readonly unknown[] =>
    (cluster.job('shop').TaskGroups?.[0]?.Tasks ?? []).map(({ Identities }) => Identities?.[0]?.Name);
  assert.deepEqual(identities(), ['vault_default', 'vault_default']);
  await cluster.call(Job_Revert, { JobID: 'shop', JobVersion: 0, Namespace: 'default' });
  assert.deepEqual(identities(), ['vault_default']);
});

test('a trial cluster revokes no token until it takes over', async (t) => {
  const { cluster, vault, derive } = await scene(t);
  await cluster.run(jobOf('web'));
  for (const alloc of cluster.live('shop')) await derive(alloc);
  const made = vault.tokens.size;
  await markCluster(cluster, 'trial');
  await cluster.stopJob('shop');
  await cluster.settle();
  assert.equal(vault.tokens.size, made);
  await markCluster(cluster, 'owner');
  assert.equal(vault.tokens.size, made - 1);
});
