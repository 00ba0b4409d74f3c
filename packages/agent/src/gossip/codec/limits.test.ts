// SPDX-License-Identifier: MPL-2.0
// Each limit on gossip messages accepts its maximum and rejects one more.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeMsgpack, seededRandom } from '#base';
import { GossipKey } from '../keyring/gossip-key.ts';
import { Keyring } from '../keyring/keyring.ts';
import { Envelope, maxStreamMessageBytes, maxStreamUnpackedBytes } from '../transport/envelope.ts';
import {
  compressShape,
  encodeMessage,
  maxMetaBytes,
  maxNameBytes,
  messageType,
  nodeStateShape,
  pushPullHeaderShape,
  withType,
} from './messages.ts';
import {
  maxCompoundParts,
  maxMessagesPerPacket,
  maxPacketUnpackedBytes,
  maxWrapperDepth,
  packMessages,
  readPacket,
} from './packet.ts';
import { decodeExchange, maxExchangeMembers } from './push-pull.ts';

const random = seededRandom(1);
const keyring = new Keyring([GossipKey.generate(random)]);
const envelope = new Envelope('', { random, keyring: () => keyring });
const member = {
  Addr: Buffer.of(192, 0, 2, 1),
  Port: 4648,
  Meta: null,
  Incarnation: 1,
  Vsn: Buffer.alloc(6),
};
const user = Buffer.of(messageType.user);
const users = (count: number): Buffer[] => Array.from({ length: count }, () => user);

function read(packet: Buffer): void {
  readPacket(packet, {
    onMessage: () => {},
    onFault: (error) => {
      throw error;
    },
  });
}

/** Returns a compressed message that unpacks to a user message of this size, in which every byte is the type byte. */
function compressed(size: number): Buffer {
  const clear = 256;
  const end = 257;
  const width = 9;
  const codes = [clear];
  // Each code stands for one byte more than the last. The table is cleared before codes need a tenth bit.
  for (let left = size, run = 1; left > 0; run++) {
    if (run > Math.min(left, 240)) {
      codes.push(clear);
      run = 1;
    }
    codes.push(run === 1 ? messageType.user : clear + run);
    left -= run;
  }
  codes.push(end);
  const Buf = Buffer.alloc(Math.ceil((codes.length * width) / 8));
  for (const [i, code] of codes.entries()) {
    const at = (i * width) >> 3;
    const shift = (i * width) & 7;
    Buf.writeUInt16LE(Buf.readUInt16LE(at) | (code << shift), at);
  }
  return withType(messageType.compress, encodeMsgpack(compressShape, { Algo: 0, Buf }));
}

function wrapped(depth: number): Buffer {
  return depth === 0 ? user : packMessages([wrapped(depth - 1), user]);
}

function bundled(count: number): Buffer {
  const parts: Buffer[] = [];
  for (let left = count; left > 0; left -= 100) parts.push(packMessages(users(Math.min(left, 100))));
  return packMessages(parts);
}

function exchangeOf(Nodes: number): Buffer {
  const header = encodeMsgpack(pushPullHeaderShape, { Nodes, UserStateLen: 0, Join: false });
  const node = encodeMsgpack(nodeStateShape, { ...member, Name: 'a', State: 0 });
  return Buffer.concat([header, Buffer.alloc(Nodes * node.length, node)]);
}

function streamHeader(length: number): Buffer {
  const header = Buffer.of(messageType.encrypt, 0, 0, 0, 0);
  header.writeUInt32BE(length, 1);
  return header;
}

const cases: readonly (readonly [string, number, (amount: number) => unknown, RegExp])[] = [
  [
    "the size of a member's name",
    maxNameBytes,
    (size) => read(encodeMessage('alive', { ...member, Node: 'x'.repeat(size) })),
    /a name that is too long/,
  ],
  [
    "the size of a member's tags",
    maxMetaBytes,
    (size) => read(encodeMessage('alive', { ...member, Node: 'a', Meta: Buffer.alloc(size) })),
    /too many tags/,
  ],
  ['the unpacked size of a packet', maxPacketUnpackedBytes, (size) => read(compressed(size)), /unpacks to/],
  ['the depth of wrappers', maxWrapperDepth, (depth) => read(wrapped(depth)), /wrapped more than/],
  ['the messages in a packet', maxMessagesPerPacket, (count) => read(bundled(count)), /messages in a packet/],
  ['the parts of a compound', maxCompoundParts, (count) => packMessages(users(count)), /in a compound/],
  [
    'the members in an exchange',
    maxExchangeMembers,
    (count) => decodeExchange(exchangeOf(count)),
    /number of nodes in header/,
  ],
  [
    'the declared size of a stream message',
    maxStreamMessageBytes,
    (size) => envelope.streamLength(streamHeader(size)),
    /larger than limit/,
  ],
  [
    'the unpacked size of a stream message',
    maxStreamUnpackedBytes,
    (size) => envelope.openStream(envelope.sealStream(compressed(size))),
    /unpacks to/,
  ],
];

for (const [what, limit, handle, refusal] of cases) {
  test(`limit: ${what} may reach the maximum, but not exceed it`, () => {
    handle(limit);
    assert.throws(() => handle(limit + 1), refusal);
  });
}
