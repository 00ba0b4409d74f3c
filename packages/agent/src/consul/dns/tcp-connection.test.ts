// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import { nullLogger } from '#base';
import { until, VirtualClock } from '#testing';
import { DnsResponseCache } from './response-cache.ts';
import { maxPipelined, serveConnection } from './tcp-connection.ts';

/** A client that has sent 1,000 queries and reads nothing until `read` is called. */
function floodingClient() {
  const clock = new VirtualClock();
  const state = { answered: 0, reads: false };
  let blocked: (() => void) | undefined;
  const socket = new Duplex({
    read: () => {},
    write: (_chunk, _encoding, done) => {
      if (state.reads) done();
      else blocked = done;
    },
  });
  const respond = (packet: Buffer): Promise<Buffer> => {
    state.answered += 1;
    return Promise.resolve(packet);
  };
  serveConnection(socket, { respond, clock, log: nullLogger });
  for (let i = 0; i < 1_000; i++) socket.push(Buffer.from([0, 1, 42]));
  const read = (): void => {
    state.reads = true;
    blocked?.();
  };
  return { clock, socket, state, read };
}

test('a client that does not read gets no further responses until it does', async () => {
  const { clock, socket, state, read } = floodingClient();
  await until(() => state.answered >= maxPipelined);
  await clock.advance(1_000);
  assert.deepEqual([state.answered, socket.isPaused()], [maxPipelined, true]);
  read();
  await until(() => state.answered === 1_000);
});

test('a client that never reads is disconnected', async () => {
  const { clock, socket, state } = floodingClient();
  await until(() => state.answered >= maxPipelined);
  await clock.advance(10_000);
  assert.equal(socket.destroyed, true);
});

test('the response cache is bounded in bytes', () => {
  const cache = new DnsResponseCache();
  const at = { version: 1, nowMs: 0, id: 1 };
  const answer = Buffer.alloc(60_000);
  const keys = Array.from({ length: 100 }, (_, i) => `query ${i}`);
  for (const key of keys) for (let order = 0; order < 64; order++) cache.add(key, answer, at);
  const kept = keys.filter((key) => cache.find(key, at));
  assert.ok(kept.length >= 1 && kept.length <= 4, `${kept.length} queries are cached`);
});
