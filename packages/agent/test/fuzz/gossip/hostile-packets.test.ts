// SPDX-License-Identifier: MPL-2.0
// Sends recorded, replayed, corrupted and forged packets to a gossip member that has peers. Its view either stays the
// same or changes only as far as a message states. It never throws or uses excessive memory. FUZZ_RUNS sets the number
// of packets.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import fc from 'fast-check';
import { nullLogger, seededRandom } from '#base';
import { GossipKey, Keyring, localAreaTiming } from '#gossip';
import { heapInUse, repetitions } from '#testing';
import { PacketError, type PacketFault } from '../../../src/gossip/codec/packet-error.ts';
import { Serf } from '../../../src/gossip/serf/serf.ts';
import { Envelope } from '../../../src/gossip/transport/envelope.ts';

const numRuns = Number(process.env['FUZZ_RUNS'] ?? repetitions({ quick: 100, full: 300 }));
const from = { host: '127.0.0.1', port: 22_946 };

const recording = JSON.parse(
  readFileSync(join(import.meta.dirname, '../../fixtures/gossip/packets.json'), 'utf8'),
) as {
  readonly keys: Readonly<Record<string, string>>;
  readonly packets: readonly {
    readonly transport: string;
    readonly label: string | null;
    readonly packet: string;
  }[];
};
const ring = new Keyring(Object.values(recording.keys).map((key) => GossipKey.fromText(key)));
const envelope = (): Envelope => new Envelope('', { random: seededRandom(1), keyring: () => ring });
const packets = recording.packets
  .filter(({ transport, label }) => transport === 'udp' && label === null)
  .map(({ packet }) => Buffer.from(packet, 'base64'));
const contents = packets.map((packet) => envelope().openPacket(packet));

class Victim {
  readonly faults: PacketFault[] = [];
  readonly serf: Serf;
  readonly #envelope = envelope();

  constructor() {
    this.serf = new Serf(
      {
        name: 'a.global',
        address: from,
        tags: { role: 'nomad' },
        incarnation: 1_700_000_000,
        timing: localAreaTiming,
        keepFailedMs: 1e9,
        keepLeftMs: 1e9,
        overheadBytes: 29,
      },
      {
        random: seededRandom(1),
        log: nullLogger,
        onChange: () => {},
        refuses: () => undefined,
        onTrial: () => true,
        onKeyRequest: () => {},
        onEvent: () => {},
        onFault: (error) => this.faults.push(error.fault),
      },
      0,
    );
  }

  /** Delivers a raw packet as if from the network. */
  receive(packet: Buffer): void {
    try {
      this.take(this.#envelope.openPacket(packet));
    } catch (error) {
      if (!(error instanceof PacketError)) throw error;
      this.faults.push(error.fault);
    }
  }

  /** Delivers a message as if from a sender who has the gossip key. */
  take(content: Buffer): void {
    this.serf.swim.receive(from, content);
    this.serf.outputs();
  }

  /** The member's complete view of the cluster. */
  get beliefs(): string {
    const peers = this.serf.swim.table
      .states()
      .map((state) => [
        state.Name,
        state.State,
        state.Incarnation,
        Buffer.from(state.Meta ?? []).toString('hex'),
      ])
      .sort();
    return JSON.stringify([peers, this.serf.members(), this.serf.swim.localState(false).toString('base64')]);
  }
}

function taught(): Victim {
  const victim = new Victim();
  for (const packet of packets) victim.receive(packet);
  assert.ok(victim.serf.members().length >= 3);
  victim.faults.length = 0;
  return victim;
}

test('replayed packets change nothing', () => {
  const victim = taught();
  const before = victim.beliefs;
  for (const packet of packets) victim.receive(packet);
  assert.equal(victim.beliefs, before);
  assert.deepEqual([...new Set(victim.faults)], ['replay']);
});

test('corrupted, truncated and wrongly keyed packets change nothing', () => {
  const victim = taught();
  const before = victim.beliefs;
  const damage = fc.record({
    packet: fc.constantFrom(...packets),
    at: fc.nat(),
    bit: fc.nat(7),
    cut: fc.boolean(),
  });
  fc.assert(
    fc.property(damage, ({ packet, at, bit, cut }) => {
      const i = at % packet.length;
      const damaged = cut ? packet.subarray(0, i) : Buffer.from(packet);
      if (!cut) damaged[i] = (damaged[i] ?? 0) ^ (1 << bit);
      victim.faults.length = 0;
      victim.receive(damaged);
      assert.equal(victim.faults.length, 1);
    }),
    { numRuns },
  );
  const other = new Keyring([GossipKey.generate(seededRandom(2))]);
  const stranger = new Envelope('', { random: seededRandom(3), keyring: () => other });
  for (const content of contents) victim.receive(stranger.sealPacket(content));
  assert.equal(victim.beliefs, before);
});

test('arbitrary content sent with the valid key throws no exception and keeps the member list bounded', () => {
  const change = fc.tuple(fc.nat(), fc.nat(255));
  const mutated = fc
    .tuple(fc.constantFrom(...contents), fc.array(change, { minLength: 1, maxLength: 8 }))
    .map(([content, changes]) => {
      const bytes = Buffer.from(content);
      for (const [at, value] of changes) bytes[at % bytes.length] = value;
      return bytes;
    });
  const victim = taught();
  fc.assert(
    fc.property(fc.oneof(mutated, fc.uint8Array({ maxLength: 200 })), (content) =>
      victim.take(Buffer.from(content)),
    ),
    { numRuns: numRuns * 5 },
  );
  assert.ok(victim.serf.members().length < 100 + numRuns);
});

test('limit: a flood of fake members, intents and queries keeps memory usage flat', async () => {
  const victim = taught();
  const random = seededRandom(4);
  const flood = (rounds: number): void => {
    for (let i = 0; i < rounds; i++) {
      const content = Buffer.from(contents[i % contents.length] ?? []);
      for (let j = 0; j < 4; j++) content[random.int(content.length)] = random.int(256);
      victim.take(content);
    }
  };
  flood(5000);
  const before = await heapInUse();
  flood(20_000);
  const grown = (await heapInUse()) - before;
  assert.ok(grown < 64 * 1024 * 1024, `grew by ${grown} bytes`);
});

test('an implausibly high incarnation number is ignored, so that a member can always refute', () => {
  const victim = taught();
  const { table } = victim.serf.swim;
  const before = victim.beliefs;
  for (const Node of ['a.global', 'b.global', 'c.global']) {
    for (const kind of ['suspect', 'dead'] as const)
      table[kind]({ Node, From: 'x', Incarnation: 0xffff_ffff });
  }
  assert.equal(victim.beliefs, before);
});
