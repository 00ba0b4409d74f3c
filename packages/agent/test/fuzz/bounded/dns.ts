// SPDX-License-Identifier: MPL-2.0
// Bursts of DNS queries for large services, with padding and compression pointer chains.

import assert from 'node:assert/strict';
import fc from 'fast-check';
import { nullLogger, seededRandom, systemClock } from '#base';
import { defaultDnsSettings } from '#consul';
import { MemoryCatalog } from '../../../src/consul/dns/fixture.ts';
import { DnsResponder } from '../../../src/consul/dns/respond.ts';
import { encodeQuery } from '../../../src/consul/dns/wire/encode.ts';

const burst = fc.record({
  instances: fc.constantFrom(1, 100, 1_000),
  type: fc.constantFrom(1, 16, 33, 255),
  transport: fc.constantFrom('udp' as const, 'tcp' as const),
  udpSize: fc.constantFrom(512, 4_096, 65_535),
  /** additional records, each of whose names points to the previous one */
  chained: fc.constantFrom(0, 0, 0, 100, 300, 5_000),
  /** one byte is overwritten */
  damage: fc.option(fc.tuple(fc.nat(60), fc.nat(255)), { freq: 2 }),
});
type Burst = typeof burst extends fc.Arbitrary<infer T> ? T : never;

const queriesPerBurst = 30;
/** Maximum number of instances per event loop turn: the responder's budget, plus the query that exceeds it. */
const maxInstancesPerTurn = 3_000;

function packetOf({ type, udpSize, chained, damage }: Burst): Buffer {
  const head = encodeQuery(1, { name: ['web', 'service', 'consul'], type, class: 1 });
  const records = Array.from({ length: chained }, (_, i) => {
    const record = Buffer.alloc(12);
    record.writeUInt16BE(0xc000 | Math.min(0x3ff0, i === 0 ? 12 : head.length + (i - 1) * 12));
    return record;
  });
  const extension = Buffer.from([0, 0, 41, udpSize >> 8, udpSize & 255, 0, 0, 0, 0, 0, 0]);
  const packet = Buffer.concat([head, ...records, extension]);
  packet.writeUInt16BE(chained + 1, 10);
  if (damage) packet[damage[0] % packet.length] = damage[1];
  return packet;
}

async function staysBounded(input: Burst): Promise<void> {
  const source = new MemoryCatalog(
    Array.from({ length: input.instances }, (_, i) => ({
      node: `n${i}`,
      nodeAddress: `10.2.${i >> 8}.${i & 255}`,
      service: 'web',
    })),
  );
  const responder = new DnsResponder(
    {
      settings: defaultDnsSettings,
      recursors: { addresses: [], timeoutMs: 100, strategy: 'sequential' },
      clients: [],
      ratePerAddress: 0,
    },
    { source, token: () => '', clock: systemClock, random: seededRandom(1), log: nullLogger },
  );
  const packet = packetOf(input);
  let inTurn = 0;
  let busiest = 0;
  const nextTurn = (): void => {
    inTurn = 0;
    turn = setImmediate(nextTurn);
  };
  let turn = setImmediate(nextTurn);
  const ask = async (): Promise<void> => {
    const response = await responder.respond(packet, input.transport, '127.0.0.1');
    if (!response) return;
    const asked = input.damage || input.transport === 'tcp' ? 65_535 : input.udpSize;
    assert.ok(response.length <= asked, `a response has ${response.length} bytes`);
    if (response.readUInt16BE(6) > 0) inTurn += input.instances;
    busiest = Math.max(busiest, inTurn);
  };
  try {
    await Promise.all(Array.from({ length: queriesPerBurst }, ask));
  } finally {
    clearImmediate(turn);
    await responder.stop();
  }
  // This counter and the responder's budget are reset at different points of a turn.
  assert.ok(busiest <= 2 * maxInstancesPerTurn, `${busiest} instances were processed in one turn`);
}

export async function check(options: Pick<fc.Parameters, 'seed' | 'numRuns'>): Promise<void> {
  await fc.assert(fc.asyncProperty(burst, staysBounded), options);
}
