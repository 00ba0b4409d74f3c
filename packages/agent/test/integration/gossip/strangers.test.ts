// SPDX-License-Identifier: MPL-2.0
// An incompatible gossip pool learns nothing about ours, whichever side initiates the join, and the initiator gets the
// reason.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { nullLogger, nullMetrics, systemClock, systemRandom } from '#base';
import { Gossip, GossipKey, Keyring, type KeyringStore, localAreaTiming } from '#gossip';
import { memberRejection } from '../../../src/membership/server-tags.ts';

const key = GossipKey.generate(systemRandom);
const local = { host: '127.0.0.1', port: 0 };
const nomad = { role: 'nomad', region: 'global', dc: 'dc1', port: '4647', build: '1.6.3', raft_vsn: '3' };
const serai = { ...nomad, build: '1.6.5', serai: '0.6.0', cluster: 'c1' };

async function member(
  t: TestContext,
  name: string,
  tags: Readonly<Record<string, string>>,
  warnings: string[] = [],
): Promise<{ gossip: Gossip; at: string }> {
  const keyring: KeyringStore = { ring: new Keyring([key]), replace: async () => {} };
  const own = { region: 'global', clusterId: 'c1' };
  const gossip = new Gossip(
    { name, bind: local, advertise: local, tags, timing: localAreaTiming },
    {
      clock: systemClock,
      random: systemRandom,
      log: { ...nullLogger, warn: (text) => void warnings.push(text) },
      metrics: nullMetrics,
      keyring,
      // The other members accept everyone, as Nomad's servers do.
      ...(tags === serai ? { refuses: (_name, of) => memberRejection(of, own) } : {}),
    },
  );
  await gossip.start();
  t.after(() => gossip.stop());
  return { gossip, at: `127.0.0.1:${gossip.self().port}` };
}

const names = (gossip: Gossip): string[] => gossip.members().map(({ name }) => name);
const reason = /Nomad server of region "global".*serai import nomad/;

test('a Nomad server in the same region is rejected with the reason', async (t) => {
  const ours = await member(t, 'ours.global', serai);
  const theirs = await member(t, 'theirs.global', nomad);
  await assert.rejects(theirs.gossip.join([ours.at]), reason);
  await assert.rejects(ours.gossip.join([theirs.at]), reason);
  assert.deepEqual(names(theirs.gossip), ['theirs.global'], 'it was told nothing of ours');
  assert.deepEqual(names(ours.gossip), ['ours.global']);
});

test('a Nomad server in another region can be joined', async (t) => {
  const ours = await member(t, 'ours.global', serai);
  const other = await member(t, 'other.eu', { ...nomad, region: 'eu' });
  await ours.gossip.join([other.at]);
  assert.deepEqual(names(ours.gossip), ['other.eu', 'ours.global']);
  assert.deepEqual(names(other.gossip), ['other.eu', 'ours.global']);
});

test('a server that joins under the name of another is warned', async (t) => {
  const ofTwin: string[] = [];
  const ofOther: string[] = [];
  const first = await member(t, 'debian.global', serai);
  await (await member(t, 'other.global', serai, ofOther)).gossip.join([first.at]);
  assert.deepEqual(ofOther, []);
  await (await member(t, 'debian.global', serai, ofTwin)).gossip.join([first.at]);
  assert.match(ofTwin.join(), /has this server's name/);
});
