// SPDX-License-Identifier: MPL-2.0
// A server does not gossip with servers that are older than the version floor, and does not start among them.

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { nullLogger, nullMetrics, systemClock, systemRandom } from '#base';
import { GossipKey, localAreaTiming } from '#gossip';
import { AgentGossip } from '#membership';
import { TlsStore } from '#pki';
import { memoryServerOptions, TestCa } from '#testing';

const common = { clock: systemClock, random: systemRandom, log: nullLogger, metrics: nullMetrics };
const local = { host: '127.0.0.1', port: 0 };

/** Returns a function that starts a server's gossip, in the same directory for the same name. */
async function pool(t: TestContext) {
  const root = await mkdtemp(join(tmpdir(), 'serai-gossip-'));
  const tls = new TlsStore(await (await TestCa.create()).setup({ role: 'server' }), common);
  const key = GossipKey.generate(systemRandom).text;
  const directories = new Map<string, string>();
  const started: AgentGossip[] = [];
  t.after(async () => {
    for (const each of started) await each.stop();
    await rm(root, { recursive: true, force: true });
  });

  return async (name: string, serai: string, retryJoin: string[] = []): Promise<AgentGossip> => {
    const directory = directories.get(name) ?? (await mkdtemp(join(root, name)));
    directories.set(name, directory);
    const settings = {
      bind: local,
      advertise: local,
      key,
      join: { startJoin: [], retryJoin, retryMax: 0, retryIntervalMs: 500 },
      expect: 3,
      rejoinAfterLeave: false,
      timing: localAreaTiming,
    };
    const version = { ...memoryServerOptions.version, serai };
    const server = {
      ...memoryServerOptions,
      name,
      serverId: name,
      version,
      rpcAdvertise: { ...local, port: 1 },
    };
    const gossip = new AgentGossip({ settings, server, directory }, { ...common, tls });
    started.push(gossip);
    await gossip.start();
    return gossip;
  };
}

const addressOf = ({ gossip }: AgentGossip): string => `${gossip.self().address}:${gossip.self().port}`;

test('an upgraded server does not start among old ones, until they are stopped', async (t) => {
  const start = await pool(t);
  const old = await start('m1', '0.5.0');
  await assert.rejects(start('m2', '0.7.0', [addressOf(old)]), {
    message:
      'server m1.global runs Serai 0.5.0, but the cluster needs 0.6.0 or later: upgrade it to 0.6.0 first, or stop all agents and upgrade them at once. This server has not changed the cluster state',
  });
  assert.equal(old.gossip.members().length, 1);

  const address = addressOf(old);
  await old.stop();
  await start('m2', '0.7.0', [address]);
});

test('a server joins one of 0.6.0', async (t) => {
  const start = await pool(t);
  const upgraded = await start('m2', '0.7.0', [addressOf(await start('m1', '0.6.0'))]);
  assert.equal(upgraded.gossip.members().length, 2);
});

test('an old server that comes back can neither join nor keep an upgraded one from restarting', async (t) => {
  const start = await pool(t);
  const upgraded = await start('m1', '0.7.0');
  const old = await start('m2', '0.5.0');
  await assert.rejects(
    old.gossip.join([addressOf(upgraded)]),
    /"m2\.global": runs Serai 0\.5\.0.*upgrade it/,
  );
  assert.equal(upgraded.gossip.members().length, 1);

  await upgraded.stop();
  await start('m1', '0.7.0', [addressOf(old)]);
});
