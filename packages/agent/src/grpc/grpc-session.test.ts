// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { test } from 'node:test';
import { VirtualClock } from '#testing';
import { GrpcSession } from './grpc-session.ts';

test('limit: a connection in use is closed when a ping gets no response in time', async (t) => {
  const emptySettingsFrame = Buffer.from('000000040000000000', 'hex');
  const server = createServer((socket) => {
    socket.on('error', () => {}).resume();
    socket.write(emptySettingsFrame);
    t.after(() => socket.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => void server.close());
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const clock = new VirtualClock();
  const session = await GrpcSession.connect({ peer: 'test', endpoint, tls: undefined, pings: true }, clock);
  t.after(() => session.close());
  session.open('/test.Service/Watch');
  const pingIntervalMs = 6_000;
  const pingTimeoutMs = 3_000;
  await clock.advance(pingIntervalMs + pingTimeoutMs - 1);
  assert.equal(session.usable, true);
  await clock.advance(1);
  assert.equal(session.usable, false);
});
