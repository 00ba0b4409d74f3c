// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { type AddressInfo, connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { nullLogger, TaskSet } from '#base';
import { advanceUntil, VirtualClock } from '#testing';
import { startDetourProxy } from './detour-proxy.ts';
import { PeerAddresses, type PeerAddressesDependencies } from './peer-addresses.ts';

type Status = Awaited<ReturnType<PeerAddressesDependencies['members']['status']>>;

/** Member `a` of an etcd that lists `a`, `b` and `c` at 10.0.0.1 to 10.0.0.3, and has seen that list. */
async function member(t: TestContext) {
  const directory = await mkdtemp(join(tmpdir(), 'serai-peers-'));
  const clock = new VirtualClock();
  const tasks = new TaskSet(nullLogger);
  t.after(async () => {
    await tasks.stop();
    await rm(directory, { recursive: true, force: true, maxRetries: 10 });
  });
  const names = ['a', 'b', 'c'];
  const actual = ['10.0.0.1:4650', '10.0.0.2:4650', '10.0.0.3:4650'];
  const listed = actual.map((address) => `https://${address}`);
  const etcd = { hasLeader: true, restarts: [] as string[], announced: [] as readonly string[] };
  const dependencies: PeerAddressesDependencies = {
    members: {
      status: async () => ({ leaderId: etcd.hasLeader ? 1n : 0n }) as Status,
      list: async () =>
        names.map((name, at) => ({
          id: BigInt(at),
          name,
          peerUrls: [listed[at] ?? ''],
          clientUrls: [],
          learner: false,
        })),
      setPeerUrl: async (id, peerUrl) => {
        assert.ok(!listed.includes(peerUrl), 'etcd lists an address only once');
        listed[Number(id)] = peerUrl;
      },
    },
    locate: (name) => (name === 'a' ? undefined : actual[names.indexOf(name)]),
    isLone: () => false,
    ownUrl: () => `https://${actual[0]}`,
    onMembers: async (peerUrls) => {
      etcd.announced = peerUrls;
    },
    onListed: async () => {},
    restart: async ({ inTurn }) => void etcd.restarts.push(inTurn ? 'in turn' : 'at once'),
    clock,
    log: nullLogger,
  };
  const open = (): PeerAddresses => new PeerAddresses({ name: 'a', directory }, dependencies);
  const addresses = open();
  tasks.run('follow', (signal) => addresses.follow(signal));
  const until = (condition: () => boolean): Promise<void> => advanceUntil(clock, condition, { stepMs: 500 });
  await until(() => addresses.route('10.0.0.2:4650') !== undefined);
  return { addresses, open, actual, listed, etcd, clock, until };
}

test('the tunnels learn of changed members, also without a leader', async (t) => {
  const { listed, etcd, clock, until } = await member(t);
  listed[1] = 'unix://10.0.0.2:4650';
  await until(() => etcd.announced[1] === listed[1]);
  etcd.hasLeader = false;
  const unsettledMs = clock.monotonicMs() + 60_000;
  await until(() => clock.monotonicMs() > unsettledMs);
  listed[2] = 'unix://10.0.0.3:4650';
  await until(() => etcd.announced[2] === listed[2]);
  assert.deepEqual(etcd.announced, listed);
});

test('a member that has moved corrects its own entry, without a restart', async (t) => {
  const { actual, listed, etcd, until } = await member(t);
  actual[0] = '10.0.0.11:4650';
  await until(() => listed[0] === 'https://10.0.0.11:4650');
  assert.deepEqual(etcd.restarts, []);
});

test("a member takes another's listed address only if that one is elsewhere", async (t) => {
  const { actual, listed, clock, until } = await member(t);
  actual[0] = '10.0.0.2:4650';
  await clock.advance(10_000);
  assert.equal(listed[0], 'https://10.0.0.1:4650');
  actual[1] = '10.0.0.1:4650';
  await until(() => listed[0] === 'https://10.0.0.2:4650');
});

test('when all have moved, etcd takes a detour until every entry is correct', async (t) => {
  const { addresses, open, actual, listed, etcd, clock, until } = await member(t);
  etcd.hasLeader = false;
  await clock.advance(20_000);
  assert.equal(etcd.restarts.length, 0, 'a lost quorum alone is no reason');
  actual.splice(0, 3, '10.0.1.1:4650', '10.0.1.2:4650', '10.0.1.3:4650');
  await until(() => etcd.restarts.length > 0);
  assert.ok(addresses.proxyUrl);
  const rebooted = open();
  await rebooted.load({ isNew: false });
  assert.deepEqual(
    ['10.0.0.2:4650', '10.0.1.3:4650', '10.0.9.9:4650'].map((address) => rebooted.route(address)),
    ['10.0.1.2:4650', '10.0.1.3:4650', undefined],
  );

  etcd.hasLeader = true;
  await until(() => listed[0] === 'https://10.0.1.1:4650');
  await clock.advance(10_000);
  assert.deepEqual(etcd.restarts, ['at once']);
  listed.splice(1, 2, 'https://10.0.1.2:4650', 'https://10.0.1.3:4650');
  await until(() => etcd.restarts.length > 1);
  assert.deepEqual([etcd.restarts, addresses.proxyUrl], [['at once', 'in turn'], undefined]);
});

test('the detour leads only to members', async (t) => {
  const peer = createServer((socket) => socket.end('peer'));
  await once(peer.listen(0, '127.0.0.1'), 'listening');
  t.after(() => peer.close());
  const address = `127.0.0.1:${(peer.address() as AddressInfo).port}`;
  const proxy = await startDetourProxy((listed) => (listed === 'moved.invalid:4650' ? address : undefined));
  t.after(() => proxy.close());
  const dial = (target: string): Promise<string> => {
    const socket = connect(Number(new URL(proxy.url).port), '127.0.0.1');
    socket.write(`CONNECT ${target} HTTP/1.1\r\nHost: ${target}\r\n\r\n`);
    return text(socket).catch(() => '');
  };
  assert.equal(await dial('moved.invalid:4650'), 'HTTP/1.1 200 OK\r\n\r\npeer');
  assert.equal(await dial(address), '');
});
