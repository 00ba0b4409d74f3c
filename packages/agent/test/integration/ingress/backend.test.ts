// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { IngressBackend, make } from '@serai/api';
import { VirtualClock } from '#testing';
import { Backend } from '../../../src/ingress/proxy/backend.ts';

test('an unresponsive HTTP/2 connection gets no new requests but finishes those in flight', async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  server.on('session', (session) => t.after(() => session.destroy()));
  t.after(() => server.close());
  const clock = new VirtualClock();
  const { port: Port } = server.address() as AddressInfo;
  const unused = (): never => assert.fail('not needed for a plain connection');
  const target = make(IngressBackend, { Address: '127.0.0.1', Port });
  const backend = new Backend(target, { clock, mesh: unused, agentTls: unused, onDrained: unused });
  const send = async () => {
    const { session, release } = await backend.session();
    const stream = session.request({ ':path': '/' }).resume().once('close', release);
    const [received] = await once(server, 'stream');
    const respond = async (): Promise<void> => {
      received.respond({ ':status': 200 }, { endStream: true });
      await once(stream, 'close');
      assert.equal(stream.rstCode, 0);
    };
    return { session, respond };
  };

  const first = await send();
  await first.respond();
  await clock.advance(5_000);
  const slow = await send();
  assert.ok(slow.session === first.session, 'a connection that responds is reused');

  await clock.advance(5_000);
  const next = await send();
  assert.ok(next.session !== slow.session);
  await next.respond();
  await slow.respond();
  assert.ok(slow.session.closed);
});
