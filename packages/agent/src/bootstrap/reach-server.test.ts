// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { test } from 'node:test';
import { VirtualClock } from '#testing';
import { unansweredServerAdvice } from './reach-server.ts';

test('a connection to a server that fails at once is reported without waiting', async () => {
  const clock = new VirtualClock();
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const whileListening = await unansweredServerAdvice(address, clock);
  await once(server.close(), 'close');
  assert.equal(whileListening, undefined);
  assert.match((await unansweredServerAdvice(address, clock)) ?? '', /does not respond.*Still trying/);
});
