// SPDX-License-Identifier: MPL-2.0
// Decodes and re-encodes packets that real members sent.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { seededRandom } from '#base';
import { GossipKey } from '../keyring/gossip-key.ts';
import { Keyring } from '../keyring/keyring.ts';
import { Envelope } from '../transport/envelope.ts';
import { encodeMessage, type Message, messageType } from './messages.ts';
import { readPacket } from './packet.ts';
import type { PacketError } from './packet-error.ts';
import { decodeExchange, encodeExchange } from './push-pull.ts';

interface Recorded {
  readonly name: string;
  readonly transport: 'udp' | 'tcp';
  readonly key: string | null;
  readonly label: string | null;
  readonly labelHeaderOnWire: boolean | null;
  readonly packet: string;
  readonly decoded: Decoded;
}
interface Decoded {
  readonly name?: string;
  readonly inner?: Decoded;
  readonly parts?: readonly Decoded[];
  readonly body?: Readonly<Record<string, unknown>>;
  readonly nodes?: readonly Readonly<Record<string, unknown>>[];
}

const file = join(import.meta.dirname, '../../../test/fixtures/gossip/packets.json');
const { keys, packets } = JSON.parse(readFileSync(file, 'utf8')) as {
  readonly keys: Readonly<Record<string, string>>;
  readonly packets: readonly Recorded[];
};
const ring = new Keyring(Object.values(keys).map((key) => GossipKey.fromText(key)));
const envelope = (label: string): Envelope =>
  new Envelope(label, { random: seededRandom(1), keyring: () => ring });

function messagesOf(plain: Buffer): Message[] {
  const messages: Message[] = [];
  readPacket(plain, {
    onMessage: (message) => messages.push(message),
    onFault: (error: PacketError) => {
      throw error;
    },
  });
  return messages;
}

/** Returns the names of all messages, regardless of how they are wrapped. */
function namesOf(decoded: Decoded): string[] {
  if (decoded.parts) return decoded.parts.flatMap(namesOf);
  return decoded.inner && decoded.name !== 'pushPull' ? namesOf(decoded.inner) : [decoded.name ?? ''];
}

const ours: Readonly<Record<string, string>> = { ackResp: 'ack', nackResp: 'nack', errResp: 'error' };

test('every recorded datagram decodes to the expected messages', () => {
  const datagrams = packets.filter(({ transport }) => transport === 'udp');
  assert.ok(datagrams.length > 60);
  for (const { name, packet, label, decoded } of datagrams) {
    const messages = messagesOf(envelope(label ?? '').openPacket(Buffer.from(packet, 'base64')));
    const expected = namesOf(decoded).map((each) => ours[each] ?? each);
    assert.deepEqual(
      messages.map(({ kind }) => kind),
      expected,
      name,
    );
  }
});

test('re-encoded messages decode to the same values', () => {
  for (const { name, packet, label, transport } of packets) {
    if (transport !== 'udp') continue;
    for (const message of messagesOf(envelope(label ?? '').openPacket(Buffer.from(packet, 'base64')))) {
      if (message.kind === 'user') continue;
      const again = messagesOf(encodeMessage(message.kind, message.body as never));
      assert.deepEqual(again, [message], name);
    }
  }
});

test('every recorded exchange decodes with its members and state', () => {
  const exchanges = packets.filter(
    ({ transport, decoded }) => transport === 'tcp' && decoded.inner?.name === 'pushPull',
  );
  assert.ok(exchanges.length > 8);
  for (const { name, packet, label, labelHeaderOnWire, decoded } of exchanges) {
    const open = envelope(label ?? '');
    const bytes = Buffer.from(packet, 'base64').subarray(labelHeaderOnWire ? open.streamGreeting.length : 0);
    const plain = open.openStream(bytes);
    assert.equal(plain[0], messageType.pushPull, name);
    const exchange = decodeExchange(plain.subarray(1));
    assert.deepEqual(
      exchange.nodes.map((node) => node.Name),
      decoded.inner?.nodes?.map((node) => node['Name']),
      name,
    );
    assert.deepEqual(decodeExchange(encodeExchange(exchange).subarray(1)), exchange);
  }
});
