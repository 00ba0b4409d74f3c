// SPDX-License-Identifier: MPL-2.0
// Limits on the gossip connections of peers that are not authenticated yet.

import assert from 'node:assert/strict';
import { connect, Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { must, nullLogger, seededRandom } from '#base';
import { VirtualClock } from '#testing';
import { messageType } from '../codec/messages.ts';
import { GossipKey } from '../keyring/gossip-key.ts';
import { Keyring } from '../keyring/keyring.ts';
import { Envelope, maxStreamMessageBytes } from './envelope.ts';
import { GossipSockets, inboundTimeoutMs, maxConnections } from './sockets.ts';
import { maxPendingBytes, StreamReader } from './stream-reader.ts';

/** Listens on loopback. `dial` returns the listener's end of a new connection, or undefined if it was refused. */
async function listen(t: TestContext) {
  const clock = new VirtualClock();
  let accepted = (_socket: Socket): void => {};
  const sockets = new GossipSockets(
    { onPacket: () => {}, onConnection: (socket) => accepted(socket) },
    { clock, log: nullLogger },
  );
  const port = await sockets.bind({ host: '127.0.0.1', port: 0 });
  t.after(() => sockets.close());
  const dial = (): Promise<Socket | undefined> =>
    new Promise((resolve) => {
      accepted = resolve;
      connect(port, '127.0.0.1')
        .on('error', () => {})
        .on('close', () => resolve(undefined))
        .resume();
    });
  return { clock, dial };
}

test('limit: inbound connections beyond the maximum are closed', async (t) => {
  const { dial } = await listen(t);
  for (let i = 0; i < maxConnections; i++) assert.ok(await dial());
  assert.ok(!(await dial()));
});

test('limit: an inbound connection is closed after the timeout', async (t) => {
  const { clock, dial } = await listen(t);
  const socket = must(await dial(), 'connection');
  await clock.advance(inboundTimeoutMs - 1);
  assert.equal(socket.destroyed, false);
  await clock.advance(1);
  assert.equal(socket.destroyed, true);
});

test('limit: the read that exceeds the pending bytes of all connections fails', async () => {
  const random = seededRandom(1);
  const keyring = new Keyring([GossipKey.generate(random)]);
  const reader = new StreamReader(new Envelope('', { random, keyring: () => keyring }));
  const sockets: Socket[] = [];
  const isRefused = (chunk: Buffer): Promise<boolean> => {
    const socket = new Socket();
    sockets.push(socket);
    const reading = reader.read(socket, Buffer.alloc(0));
    socket.emit('data', chunk);
    return reading.then(
      () => false,
      (error: Error) => /too many connections send/.test(error.message),
    );
  };
  const incomplete = Buffer.alloc(1024 * 1024);
  incomplete[0] = messageType.encrypt;
  incomplete.writeUInt32BE(maxStreamMessageBytes, 1);
  const within = Array.from({ length: maxPendingBytes / incomplete.length }, () => isRefused(incomplete));
  const beyond = isRefused(incomplete.subarray(0, 1));
  for (const socket of sockets) socket.destroy();
  assert.ok(!(await Promise.all(within)).includes(true));
  assert.equal(await beyond, true);
});
