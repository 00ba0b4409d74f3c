// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { Resolver } from 'node:dns';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { test } from 'node:test';
import { Secret, systemClock } from '#base';
import { sendNotification } from './send.ts';

test('a mail server in the hosts file is reached while DNS does not respond', async (t) => {
  for (const method of ['resolve4', 'resolve6'] as const) t.mock.method(Resolver.prototype, method, () => {});
  const server = createServer((socket) => socket.on('error', () => {}).end('421 try again later\r\n'));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const receiver = {
    Format: 'email',
    From: 'serai@example.com',
    To: ['ops@example.com'],
    CACertPEM: '',
    url: new Secret(`smtp://localhost:${(server.address() as AddressInfo).port}`),
    signingSecret: new Secret(''),
  };
  const notification = { ID: 'a', Region: 'global', CreateMs: 0, Alerts: [] };
  await assert.rejects(
    sendNotification(receiver, notification, { clock: systemClock, signal: t.signal }),
    /421 try again later/,
  );
});
