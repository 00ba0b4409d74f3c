// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AppError } from '#base';
import { FakeVault, markCluster, TestCluster, testKeyring, VirtualClock } from '#testing';

test('the keys are copied to a Vault as soon as a reload adds it, and a failure is retried', async (t) => {
  const clock = new VirtualClock();
  const vault = new FakeVault(clock);
  vault.failure = new AppError('unavailable', 'sealed');
  const call = t.mock.method(vault, 'call');
  const cluster = await TestCluster.start(t, {
    clock,
    options: { keyring: { ...testKeyring, rsa: true } },
    dependencies: { connectVault: () => vault },
  });
  await cluster.advance(20_000);
  const server = { address: 'http://vault', namespace: '', tls: { serverName: '', skipVerify: false } };
  const identity = { audience: ['vault.io'], ttlMs: 0, env: false, file: false, extraClaims: {} };
  await cluster.server.context.vaults.configure([
    { name: 'default', server, jwtMount: 'jwt-nomad', auth: { kind: 'identity', identity } },
  ]);
  await cluster.settle();
  assert.equal(call.mock.callCount(), 1);
  await cluster.advance(15_000);
  assert.equal(call.mock.callCount(), 2);
  for (const as of ['trial', 'superseded'] as const) {
    await markCluster(cluster, as);
    await cluster.advance(15_000);
    assert.equal(call.mock.callCount(), 2, `a ${as} cluster leaves Vault alone`);
  }
  await markCluster(cluster, 'owner');
  assert.equal(call.mock.callCount(), 3);
});
