// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { type Duplex, duplexPair } from 'node:stream';
import test from 'node:test';
import { encodeMsgpack } from '#base';
import { defaultMessageLimits } from '../limits.ts';
import { ByteBudget } from './byte-budget.ts';
import { ObjectReader } from './object-reader.ts';

const any = { kind: 'any' } as const;

function pair(budget?: ByteBudget): { reader: ObjectReader; peer: Duplex; stream: Duplex } {
  const [stream, peer] = duplexPair();
  stream.on('error', () => {});
  return { reader: new ObjectReader(stream, defaultMessageLimits, budget), peer, stream };
}

test('objects are returned whole with their position, however the bytes are split', async () => {
  const { reader, peer } = pair();
  const first = encodeMsgpack(any, { a: 'x'.repeat(100) });
  const second = encodeMsgpack(any, [1, 2, 3]);
  for (const byte of Buffer.concat([first, second])) peer.write(Buffer.from([byte]));
  peer.end();
  assert.deepEqual(await reader.next(), { bytes: first, origin: 0 });
  assert.deepEqual(await reader.next(), { bytes: second, origin: first.length });
  assert.equal(await reader.next(), undefined);
});

test('a stream that ends in the middle of an object is an error', async () => {
  const { reader, peer } = pair();
  peer.end(Buffer.from('92c0', 'hex'));
  await assert.rejects(reader.next(), { code: 'unavailable', message: 'EOF' });
});

test('a stream failure is an error that includes the cause', async () => {
  const { reader, stream } = pair();
  const next = reader.next();
  stream.destroy(new Error('connection reset'));
  await assert.rejects(next, { code: 'unavailable', message: 'connection reset' });
});

test('data that arrived before a failure can still be read', async () => {
  const { reader, peer, stream } = pair();
  peer.write(Buffer.from('01', 'hex'));
  await new Promise((resolve) => setImmediate(resolve));
  stream.destroy();
  assert.equal((await reader.next())?.bytes.toString('hex'), '01');
  await assert.rejects(reader.next());
});

test('the reader can return a byte, then an object, then the remaining raw chunks', async () => {
  const { reader, peer } = pair();
  peer.end(Buffer.from('0581a14101aabbccdd', 'hex'));
  assert.equal(await reader.byte(), 5);
  assert.equal((await reader.next())?.bytes.toString('hex'), '81a14101');
  const rest: Buffer[] = [];
  for await (const piece of reader.rest()) rest.push(piece);
  assert.equal(Buffer.concat(rest).toString('hex'), 'aabbccdd');
  assert.equal(await reader.byte(), undefined);
});

test('limit: a peer that sends ahead gets backpressure', async () => {
  const { reader, peer, stream } = pair();
  const message = encodeMsgpack(any, 'x'.repeat(10_000));
  for (let i = 0; i < 50; i++) peer.write(message);
  for (let i = 0; i < 20; i++) await new Promise((resolve) => setImmediate(resolve));
  assert.ok(stream.isPaused());
  assert.ok(peer.writableLength + stream.readableLength > 300_000);
  for (let i = 0; i < 50; i++) assert.equal((await reader.next())?.bytes.length, message.length);
});

test('limit: the shared budget is released when objects are consumed', async () => {
  const budget = new ByteBudget(1_000);
  const { reader, peer, stream } = pair(budget);
  for (let i = 0; i < 10; i++) {
    peer.write(encodeMsgpack(any, 'x'.repeat(500)));
    assert.ok(await reader.next());
  }
  peer.write(encodeMsgpack(any, 'x'.repeat(2_000)));
  await assert.rejects(reader.next(), { code: 'limit' });
  assert.ok(stream.destroyed);
});

test('the end of the stream is signaled immediately, even if it has already ended', async () => {
  const { reader, peer } = pair();
  const ended = new Promise<void>((resolve) => reader.whenEnded(resolve));
  peer.end();
  await ended;
  await new Promise<void>((resolve) => reader.whenEnded(resolve));
});

test('limit: a message that is too large is rejected as soon as its length arrives', async () => {
  const announce = (size: number): Promise<unknown> => {
    const { reader, peer } = pair();
    const header = Buffer.from('db00000000', 'hex');
    header.writeUInt32BE(size - header.length, 1);
    peer.end(header);
    return reader.next();
  };
  await assert.rejects(announce(defaultMessageLimits.maxMessageBytes), { message: 'EOF' });
  await assert.rejects(announce(defaultMessageLimits.maxMessageBytes + 1), /message is larger than/);
});

test('limit: a message beyond the maximum nesting depth is rejected', async () => {
  const { reader, peer } = pair();
  const nested = (depth: number): Buffer => Buffer.from(`${'91'.repeat(depth)}01`, 'hex');
  peer.write(nested(defaultMessageLimits.maxDepth));
  assert.ok(await reader.next());
  peer.write(nested(defaultMessageLimits.maxDepth + 1));
  await assert.rejects(reader.next(), /nested deeper than/);
});
