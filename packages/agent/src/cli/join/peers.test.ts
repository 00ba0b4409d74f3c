// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { routes } from '@serai/api';
import { VirtualClock } from '#testing';
import type { Api } from '../connection/api.ts';
import { checkPeers, fetchLivePeers, type PeerView } from './peers.ts';

const first = '240.0.0.1:4647';
const inVpc = '10.0.0.3:4647';
const clock = new VirtualClock();
const view = (host: string, peers: string[], vpcDownMs = Infinity): PeerView => {
  const own = `${host}:4647`;
  const upMs = clock.monotonicMs() + vpcDownMs;
  const path = { local: '240.0.0.2', remote: '240.0.0.1' };
  return {
    own,
    peers: async () => [own, ...peers],
    connect: async (address) => (address === first || clock.monotonicMs() > upMs ? path : undefined),
    clock,
    signal: new AbortController().signal,
  };
};

test('a joined server reports servers in other networks, but not one that restarts', async () => {
  const results = Promise.all([
    checkPeers(view('240.0.0.2', [first, inVpc])),
    checkPeers(view('240.0.0.2', [first, inVpc], 10_000)),
    checkPeers(view('10.0.0.2', [first])),
  ]);
  for (let i = 0; i < 30; i++) await clock.advance(1_000);
  const [apart, restarted, hidden] = await results;
  assert.match(apart.error ?? '', /cannot reach 10.0.0.3:4647, so/);
  assert.deepEqual(restarted, {});
  assert.match(hidden.warning ?? '', /which 240.0.0.1:4647 may not reach/);
});

test('a list of servers that fails to load is no success', async () => {
  const lists = [[inVpc]];
  const results = Promise.all([
    checkPeers({ ...view('240.0.0.2', []), peers: async () => undefined }),
    checkPeers({ ...view('240.0.0.2', []), peers: async () => lists.pop() }),
  ]);
  for (let i = 0; i < 30; i++) await clock.advance(1_000);
  const [never, once] = await results;
  assert.match(never.warning ?? '', /were not tested/);
  assert.match(once.error ?? '', /cannot reach 10.0.0.3:4647, so/);
});

test('a dead server that gossip still lists is left out, unless the leader is unreachable', async () => {
  const api = (health: () => object) =>
    ({
      client: {
        value: async (route: unknown) => (route === routes.status.peers ? [first, inVpc] : health()),
      },
    }) as unknown as Api;
  const Servers = [
    { Address: first, LastIndex: 7 },
    { Address: inVpc, LastIndex: 0 },
  ];
  assert.deepEqual(await fetchLivePeers(api(() => ({ Servers }))), [first]);
  assert.deepEqual(await fetchLivePeers(api(() => assert.fail('No cluster leader'))), [first, inVpc]);
});
