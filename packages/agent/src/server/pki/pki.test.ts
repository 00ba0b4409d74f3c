// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Pki_IssueCli } from '@serai/api';
import { MetricsRegistry, must } from '#base';
import { PkiServer, TestMachine, TestState } from '#testing';
import { grantedAltNames, noAltNames } from './alt-names.ts';
import { Pki } from './pki.ts';

test('a follower keeps the gauges of the CA up to date', async (t) => {
  const { context } = (await PkiServer.start(t)).server;
  const { store, writes, keyring: sealer, clock, random, log } = context;
  const { options, server } = must(context.pki, 'pki');
  const metrics = new MetricsRegistry({ nowMs: () => clock.nowMs() });
  const leader = { isSelf: () => false, statePeers: false, renew: () => assert.fail('nothing to renew') };
  const dependencies = { store, writes, sealer, clock, random, log, metrics, leader, tls: undefined };
  await new Pki(options, server, dependencies).tidy();
  const root = metrics.totals().gauges.find(({ name }) => name === 'nomad.pki.root.expiration_seconds');
  assert.ok((root?.value ?? 0) > 0);
});

// maxJoinTokenTtlMs, maxJoinTokenUses
test('a join token lasts at most 24 hours and has at most 1,000 uses', async (t) => {
  const server = await PkiServer.start(t);
  await server.token({ TTL: 86_400e9, Uses: 1_000 });
  await assert.rejects(server.token({ TTL: 86_401e9 }), /between 1 second and 24 hours/);
  await assert.rejects(server.token({ Uses: 1_001 }), /1 to 1000 uses/);
});

// maxCliLifetimeMs
test('the lifetime of a CLI certificate is at most 30 days', async (t) => {
  const server = await PkiServer.start(t);
  const RequestPEM = await new TestMachine().request();
  const issue = (TTL: number) => server.call(Pki_IssueCli, { RequestPEM, Label: 'alice', TTL });
  await issue(30 * 86_400e9);
  await assert.rejects(issue(30 * 86_400e9 + 1e9), /between 1 minute and 30 days/);
});

// maxSubjectAltNames
test('a certificate has at most 32 DNS names and 32 addresses', () => {
  const { snapshot } = new TestState();
  for (const [kind, prefix] of [
    ['dnsNames', 'host-'],
    ['ipAddresses', '192.0.2.'],
  ] as const) {
    const grant = (length: number) => {
      const wanted = { ...noAltNames, [kind]: Array.from({ length }, (_, i) => `${prefix}${i}`) };
      return grantedAltNames(snapshot, { holderId: 'client/a', nowMs: 0, wanted, remoteAddress: '' });
    };
    assert.equal(grant(32)[kind].length, 32);
    assert.throws(() => grant(33), /at most 32 names and addresses/);
  }
});

test('servers that were off for a year forget their machines only a week after they start', async (t) => {
  const running = await PkiServer.start(t);
  const machine = new TestMachine();
  await machine.claim(t, running, { token: await running.token() });
  const { context } = running.server;
  const { options, server } = must(context.pki, 'pki');
  const dayMs = 86_400_000;
  let upMs = 0;
  const clock = Object.assign(Object.create(context.clock), {
    nowMs: () => context.clock.nowMs() + 366 * dayMs + upMs,
    nowIso: () => new Date(clock.nowMs()).toISOString(),
    monotonicMs: () => context.clock.monotonicMs() + upMs,
  });
  const { store, writes, keyring: sealer, random, log, metrics } = context;
  const pki = new Pki({ ...options, rules: undefined }, server, {
    store,
    writes,
    sealer,
    clock,
    random,
    log,
    metrics,
    tls: undefined,
  });
  t.after(() => pki.stop());
  await pki.start();

  const isKnownAfter = async (days: number) => {
    upMs = days * dayMs;
    await pki.tidy();
    return store.snapshot().get('pkiHolders', `client/${machine.id}`) !== undefined;
  };
  assert.deepEqual(
    [await isKnownAfter(0), await isKnownAfter(6), await isKnownAfter(7)],
    [true, true, false],
  );
});
