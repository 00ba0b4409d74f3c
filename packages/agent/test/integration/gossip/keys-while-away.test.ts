// SPDX-License-Identifier: MPL-2.0
// Gossip keys change while a server is down. It fetches them over RPC with its certificate, and rejoins.

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { nullLogger, nullMetrics, systemClock, systemRandom } from '#base';
import { GossipKey, localAreaTiming } from '#gossip';
import { TlsStore } from '#pki';
import { memoryServer, memoryServerOptions, TestCa } from '#testing';
import { AgentGossip } from '../../../src/membership/agent-gossip.ts';
import { fetchKeyring } from '../../../src/membership/peer-queries.ts';

/** Timeout for a condition on a loaded machine, in milliseconds. */
const withinMs = 60_000;
const common = { clock: systemClock, random: systemRandom, log: nullLogger, metrics: nullMetrics };
const local = { host: '127.0.0.1', port: 0 };

async function eventually(what: string, holds: () => boolean): Promise<void> {
  const deadlineMs = systemClock.monotonicMs() + withinMs;
  while (!holds()) {
    assert.ok(systemClock.monotonicMs() < deadlineMs, `not in time: ${what}`);
    await systemClock.sleep(50);
  }
}

async function start(
  t: TestContext,
  of: { readonly name: string; readonly directory: string; readonly key: GossipKey; readonly tls: TlsStore },
): Promise<AgentGossip> {
  const { name, directory, key, tls } = of;
  const gossip = new AgentGossip(
    {
      settings: {
        bind: local,
        advertise: local,
        key: key.text,
        join: { startJoin: [], retryJoin: [], retryMax: 0, retryIntervalMs: 500 },
        expect: 1,
        rejoinAfterLeave: false,
        timing: localAreaTiming,
      },
      server: { ...memoryServerOptions, name, rpcAdvertise: { host: '127.0.0.1', port: 1 } },
      directory,
    },
    { ...common, tls },
  );
  t.after(() => gossip.stop());
  await gossip.start();
  return gossip;
}

test('a server that was down during a gossip key rotation rejoins, and outsiders learn no key', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'serai-gossip-'));
  t.after(() => rm(directory, { recursive: true, force: true, maxRetries: 10 }));
  const ca = await TestCa.create();
  const storeOf = async (from: TestCa, role: 'server' | 'client'): Promise<TlsStore> =>
    new TlsStore(await from.setup({ role }), common);
  const old = GossipKey.generate(systemRandom);
  const stays = await start(t, {
    name: 'a',
    directory: join(directory, 'a'),
    key: old,
    tls: await storeOf(ca, 'server'),
  });
  const server = memoryServer({
    options: { name: 'a' },
    dependencies: { tls: await storeOf(ca, 'server'), gossip: stays.view },
  });
  t.after(() => server.stop());
  await server.start();
  await stays.attach(server);
  await eventually('its port is told', () => stays.gossip.self().tags['cluster'] !== undefined);

  const place = { name: 'b', directory: join(directory, 'b'), key: old, tls: await storeOf(ca, 'server') };
  const before = await start(t, place);
  await before.gossip.join([`127.0.0.1:${stays.gossip.self().port}`]);
  await eventually('both are there', () => stays.gossip.members().length === 2);
  await before.stop();
  await eventually('it is missed', () => stays.gossip.members().some(({ status }) => status === 'failed'));

  const next = GossipKey.generate(systemRandom);
  for (const [operation, key] of [
    ['install', next],
    ['use', next],
    ['remove', old],
  ] as const) {
    assert.equal((await stays.gossip.keys.run(operation, key)).problems.size, 0);
  }
  const after = await start(t, place);
  await eventually('it is back', () => stays.gossip.members().every(({ status }) => status === 'alive'));
  assert.deepEqual(
    after.view.keys().map((key) => key.reveal()),
    [next.text.reveal()],
  );

  const ask = (tls: TlsStore) =>
    fetchKeyring(
      { region: 'global', addresses: [server.context.rpcAddress()] },
      { ...common, tls },
      t.signal,
    );
  assert.ok(await ask(place.tls));
  assert.equal(await ask(await storeOf(ca, 'client')), undefined);
  assert.equal(await ask(await storeOf(await TestCa.create(), 'server')), undefined);
  assert.equal(await ask(new TlsStore(undefined, common)), undefined);
});
