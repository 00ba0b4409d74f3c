// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MetricsRegistry, must } from '#base';
import { PkiServer } from '#testing';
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
