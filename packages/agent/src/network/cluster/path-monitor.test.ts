// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, NetworkPeer } from '@serai/api';
import { PathMonitor } from './path-monitor.ts';
import { describePath, planTunnel } from './paths.ts';

const peer = (Name: string, block: number, Relay = false): NetworkPeer =>
  make(NetworkPeer, {
    NodeID: Name,
    Name,
    PublicKey: Name,
    Relay,
    Up: true,
    Blocks: [`10.56.${block}.0/26`],
    Endpoints: [`192.168.1.${block}:4651`, `192.0.2.${block}:4651`],
  });
const self = peer('a', 1);
const relay = peer('server', 2, true);
const other = peer('b', 3);

test('a path moves between direct, relayed and broken as its probes say, and tries each endpoint', async () => {
  const responding = new Set(['10.56.2.2', '10.56.3.2']);
  const monitor = new PathMonitor(({ to }) => Promise.resolve(responding.has(to)));
  const peers = [relay, other];
  const tried = new Set<string>();
  let nowMs = 0;
  const settle = async (): Promise<(string | undefined)[]> => {
    for (let round = 0; round < 12; round++) {
      nowMs += 5_000;
      await monitor.round(self, peers, { nowMs, candidates: ({ Endpoints }) => Endpoints ?? [] });
      tried.add(monitor.paths.get('b')?.endpoint ?? '');
    }
    const plan = planTunnel({ range: '10.56.0.0/13', self, peers }, monitor.paths);
    return [monitor.reports().find(({ NodeID }) => NodeID === 'b')?.State, plan.peers.get('b')?.allowed];
  };
  monitor.track(self, peers);
  assert.deepEqual(monitor.reports(), []);
  assert.deepEqual(await settle(), ['direct', '10.56.3.0/26']);
  assert.equal(monitor.nextDueMs, nowMs + 5_000);
  responding.delete('10.56.3.2');
  responding.add('10.56.3.1');
  assert.deepEqual(await settle(), ['relayed', '10.56.3.2/32']);
  assert.equal(monitor.nextDueMs, nowMs, 'a failing path is probed in every round');
  assert.deepEqual([...tried], other.Endpoints);
  assert.deepEqual([...monitor.silent], []);
  responding.clear();
  assert.deepEqual(await settle(), ['broken', '10.56.3.0/26']);
  assert.match(
    describePath({ State: 'broken', MTU: 0 }, { from: self, to: other, relays: [], paths: [] }).fix,
    /allow UDP port 4651 on b/,
  );
  assert.deepEqual([...monitor.silent].sort(), ['b', 'server']);
  responding.add('10.56.3.2');
  await settle();
  assert.deepEqual([...monitor.silent], ['server']);
});

test('a lowered MTU also applies to relayed peers, spares the probes, and recovers', async () => {
  let limit = 1_250;
  let nowMs = 0;
  const monitor = new PathMonitor(({ to, bytes }) => Promise.resolve(to !== '10.56.3.2' && bytes <= limit));
  const peers = [relay, other];
  const settle = async () => {
    for (let round = 0; round < 4; round++) {
      nowMs += 5_000;
      await monitor.round(self, peers, { nowMs, candidates: () => [] });
    }
    const { narrow } = planTunnel({ range: '10.56.0.0/13', self, peers }, monitor.paths);
    return [monitor.reports().map(({ MTU }) => MTU), Object.fromEntries(narrow)];
  };
  const routes = (mtu: number) => ({
    '10.56.2.0/26': mtu,
    '10.56.2.2/32': 1_380,
    '10.56.3.0/26': mtu,
    '10.56.3.2/32': 1_380,
  });
  monitor.track(self, peers);
  assert.deepEqual(await settle(), [[1_200, 0], routes(1_200)]);
  limit = 1_300;
  assert.deepEqual(await settle(), [[1_280, 0], routes(1_280)]);
  limit = 1_500;
  assert.deepEqual(await settle(), [[0, 0], {}]);
});

test("the advice for a broken pair names the link to the relay, from either node's side", () => {
  const advice = (State: string): string => {
    const context = { from: self, to: other, relays: [relay], paths: [{ NodeID: 'server', State }] };
    return Object.values(describePath({ State: 'broken', MTU: 0 }, context)).join(': ');
  };
  assert.match(advice('broken'), /between a and the relay server is broken: allow UDP port 4651 on server/);
  assert.match(advice('direct'), /between b and the relay server is broken/);
});

test('a link is connecting for 20 seconds after it is new, its peer has returned or the servers were away', async () => {
  const monitor = new PathMonitor(() => Promise.resolve(false));
  let nowMs = 0;
  const after = async (seconds: number): Promise<string | undefined> => {
    for (let round = 0; round < seconds; round++) {
      nowMs += 1_000;
      await monitor.round(self, [other], { nowMs, candidates: () => [] });
    }
    return monitor.reports()[0]?.State;
  };
  monitor.track(self, [other]);
  assert.deepEqual([await after(20), await after(1)], ['connecting', 'broken']);
  monitor.expectReconnection();
  assert.deepEqual([await after(20), await after(1)], ['connecting', 'broken']);
  monitor.track(self, [{ ...other, Up: false }]);
  assert.equal(await after(1), 'broken');
  monitor.track(self, [other]);
  assert.equal(await after(1), 'connecting');
});
