// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '#base';
import { VirtualClock } from '#testing';
import { Heartbeats, type LiveNode } from './heartbeats.ts';

function heartbeats(failoverTtlMs = 300_000): { beats: Heartbeats; clock: VirtualClock; expired: string[] } {
  const clock = new VirtualClock();
  const expired: string[] = [];
  const beats = new Heartbeats(
    { minTtlMs: 10_000, maxPerSecond: 50, graceMs: 10_000, failoverTtlMs },
    { clock, random: seededRandom(7), onExpired: (id) => expired.push(id) },
  );
  return { beats, clock, expired };
}

test('the TTL is between the minimum and twice the minimum', () => {
  const { beats } = heartbeats();
  beats.enable([]);
  for (let i = 0; i < 100; i++) {
    const ttlMs = beats.reset('n1');
    assert.ok(ttlMs >= 10_000 && ttlMs <= 20_000, String(ttlMs));
  }
});

test('many nodes get longer TTLs', () => {
  const { beats } = heartbeats();
  beats.enable(Array.from({ length: 5_000 }, (_, i) => ({ id: `n${i}`, silentMs: 0 })));
  assert.ok(beats.reset('n1') >= 100_000);
});

test('a node expires after its TTL and grace period unless it sends a heartbeat', async () => {
  const { beats, clock, expired } = heartbeats();
  beats.enable([]);
  const ttlMs = beats.reset('n1');
  await clock.advance(ttlMs + 9_000);
  beats.reset('n1');
  await clock.advance(5_000);
  assert.deepEqual(expired, []);
  await clock.advance(30_000);
  assert.deepEqual(expired, ['n1']);
  assert.equal(beats.active, 0);
});

test('a new leader gives all nodes the failover TTL', async () => {
  const { beats, clock, expired } = heartbeats();
  beats.enable(['n1', 'n2'].map((id) => ({ id, silentMs: 0 })));
  await clock.advance(299_000);
  assert.deepEqual(expired, []);
  beats.clear('n2');
  await clock.advance(1_000);
  assert.deepEqual(expired, ['n1']);
});

test('a follower keeps no timer', () => {
  const { beats, clock } = heartbeats();
  beats.reset('n1');
  assert.equal(clock.pendingTimers, 0);
  beats.enable([{ id: 'n1', silentMs: 0 }]);
  beats.disable();
  assert.equal(clock.pendingTimers, 0);
});

test('a longer grace period applies immediately, and a shorter one from the next heartbeat', async () => {
  const { beats, clock, expired } = heartbeats();
  beats.enable([]);
  const options = { minTtlMs: 10_000, maxPerSecond: 50, graceMs: 10_000, failoverTtlMs: 300_000 };
  const ttlMs = beats.reset('n1');
  await clock.advance(ttlMs + 9_000);
  beats.configure({ ...options, graceMs: 3_600_000 });
  await clock.advance(3_580_000);
  assert.deepEqual(expired, []);
  beats.configure(options);
  assert.deepEqual(expired, []);
  const next = beats.reset('n1');
  await clock.advance(next + 10_001);
  assert.deepEqual(expired, ['n1']);
});

test('time without heartbeats under earlier leaders counts, but leaves a live node enough time to report', async () => {
  const { beats, clock, expired } = heartbeats();
  beats.enable([
    { id: 'n1', silentMs: 200_000 },
    { id: 'n2', silentMs: 299_000 },
    { id: 'n3', silentMs: 0 },
  ]);
  await clock.advance(29_000);
  assert.deepEqual(expired, [], 'the longest TTL, and grace');
  await clock.advance(2_000);
  assert.deepEqual(expired, ['n2']);
  assert.deepEqual(beats.overdue(), { n1: 231_000, n3: 31_000 });
  beats.reset('n3');
  assert.deepEqual(beats.overdue(), { n1: 231_000 });
  await clock.advance(70_000);
  assert.match(expired.join(), /n1/);
});

const everyKind = (['client', 'server', 'restarting', 'nomad'] as const).map(
  (kind): LiveNode => ({ id: kind, silentMs: 0, kind }),
);

/** Returns after how many seconds each node expires under a new leader that has been running for `upMs`. */
async function waits(of: { upMs: number; isRestored?: boolean; failoverTtlMs?: number }): Promise<object> {
  const { beats, clock, expired } = heartbeats(of.failoverTtlMs ?? 0);
  await clock.advance(of.upMs);
  beats.enable(everyKind, { isRestored: of.isRestored ?? false });
  const seconds: Record<string, number> = {};
  for (let passed = 5; passed <= 300; passed += 5) {
    await clock.advance(5_000);
    for (const id of expired) seconds[id] ??= passed;
  }
  return seconds;
}

test('a new leader waits for each node according to what it knows, unless the wait is configured', async () => {
  assert.deepEqual(await waits({ upMs: 600_000 }), { client: 30, server: 120, restarting: 120, nomad: 300 });
  assert.deepEqual(await waits({ upMs: 0 }), { client: 120, server: 120, restarting: 120, nomad: 300 });
  const restored = { upMs: 0, isRestored: true };
  assert.deepEqual(await waits(restored), { client: 30, server: 30, restarting: 30, nomad: 300 });
  const configured = { client: 45, server: 45, restarting: 45, nomad: 45 };
  assert.deepEqual(await waits({ ...restored, failoverTtlMs: 45_000 }), configured);
});

/** Probes the machine of the node `server` once per second. */
async function probe({ beats, clock }: ReturnType<typeof heartbeats>, seconds: number, responds: boolean) {
  for (let i = 0; i < seconds; i++) {
    beats.probed('server', responds);
    await clock.advance(1_000);
  }
}

test("a server's node expires early only if its machine fails every probe for the grace period", async () => {
  const leader = heartbeats(0);
  leader.beats.enable(everyKind);
  await probe(leader, 9, false);
  await probe(leader, 1, true);
  await probe(leader, 10, false);
  assert.deepEqual(leader.expired, []);
  await probe(leader, 1, false);
  assert.deepEqual(leader.expired, ['server']);

  const configured = heartbeats(45_000);
  configured.beats.enable(everyKind);
  await probe(configured, 44, false);
  assert.deepEqual(configured.expired, []);
});

test('failed probes mean nothing for a node that sends heartbeats', async () => {
  const leader = heartbeats(0);
  const { beats, expired } = leader;
  beats.enable([]);
  assert.ok(beats.reset('server', 'server') <= 5_000, 'it has time for several before the probes count');
  await probe(leader, 5, false);
  assert.ok(beats.absent.has('server'));
  beats.reset('server', 'server');
  await probe(leader, 19, false);
  assert.deepEqual([expired, beats.absent.has('server')], [[], false]);
});

test('time in which the leader is stalled does not count, and nodes get time to retry', async () => {
  const { beats, clock, expired } = heartbeats(0);
  const run = async (seconds: number): Promise<void> => {
    for (let i = 0; i < seconds; i++) {
      beats.tick();
      await clock.advance(1_000);
    }
  };
  beats.enable([]);
  beats.reset('n1');
  await run(15);
  await clock.advance(100_000);
  await run(35);
  assert.deepEqual(expired, []);
  await run(10);
  assert.deepEqual(expired, ['n1']);
});

test('a node does not expire while it waits for a slow write', async () => {
  const { beats, clock, expired } = heartbeats(0);
  beats.enable([]);
  beats.reset('n1');
  await beats.whileServing('n1', () => clock.advance(100_000));
  assert.deepEqual(expired, []);
  await clock.advance(1_000);
  assert.deepEqual(expired, ['n1']);
});

test('a server that is alone with its node checks for stalls less often, and still notices a long one', async () => {
  const { beats, clock, expired } = heartbeats(0);
  beats.enable([]);
  beats.reset('own');
  assert.deepEqual([beats.tick(), beats.tick({ isAlone: true })], [1_000, 5_000]);
  await clock.advance(100_000);
  assert.deepEqual(expired, []);
});
