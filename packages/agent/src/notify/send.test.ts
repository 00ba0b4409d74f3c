// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { Resolver } from 'node:dns';
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { rootCertificates } from 'node:tls';
import { Secret, systemClock } from '#base';
import { VirtualClock } from '#testing';
import { mailGreetingName, sendNotification } from './send.ts';

async function sendTo(t: TestContext, serve: (socket: Socket) => void, CACertPEM = ''): Promise<void> {
  const server = createServer((socket) => serve(socket.on('error', () => {})));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const receiver = {
    Format: 'email',
    From: 'serai@example.com',
    To: ['ops@example.com'],
    CACertPEM,
    url: new Secret(`smtp://localhost:${(server.address() as AddressInfo).port}`),
    signingSecret: new Secret(''),
  };
  const notification = { ID: 'a', Region: 'global', CreateMs: 0, Alerts: [] };
  await sendNotification(receiver, notification, { clock: systemClock, signal: t.signal });
}

test('a mail server in the hosts file is reached while DNS does not respond', async (t) => {
  for (const method of ['resolve4', 'resolve6'] as const) t.mock.method(Resolver.prototype, method, () => {});
  const sending = sendTo(t, (socket) => socket.end('421 try again later\r\n'));
  await assert.rejects(sending, /421 try again later/);
});

test('a target with a CA sends nothing to a mail server without STARTTLS', async (t) => {
  const commands: string[] = [];
  const serve = (socket: Socket): void => {
    socket.write('220 ready\r\n');
    socket.on('data', (line) => {
      const [command = ''] = String(line).split(/\s/);
      commands.push(command);
      socket.write(command === 'EHLO' ? '250 hello\r\n' : '502 not implemented\r\n');
    });
  };
  await assert.rejects(sendTo(t, serve, rootCertificates[0]));
  assert.deepEqual(commands, ['EHLO', 'STARTTLS']);
});

test('a webhook that exceeds the timeout fails the delivery', async (t) => {
  const server = createServer((socket) => socket.on('error', () => {}).resume());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const receiver = {
    Format: 'webhook',
    From: '',
    To: [],
    CACertPEM: '',
    url: new Secret(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`),
    signingSecret: new Secret('whsec_a2V5'),
  };
  const clock = new VirtualClock();
  const notification = { ID: 'a', Region: 'global', CreateMs: 0, Alerts: [] };
  const outcome = sendNotification(receiver, notification, { clock, signal: t.signal }).catch(String);
  await once(server, 'connection');
  await clock.advance(14_999);
  assert.equal(clock.pendingTimers, 1, 'the request still waits');
  await clock.advance(1);
  assert.equal(clock.pendingTimers, 0, 'the request has timed out');
  assert.match(String(await outcome), /no response within 15 s/);
});

test("a host without a domain greets the mail server with the sender's", () => {
  assert.deepEqual(
    ['nas', '10.0.0.5', 'nas.example.org'].map((host) => mailGreetingName(host, 'serai@example.com')),
    ['example.com', 'example.com', 'nas.example.org'],
  );
});

test("a failed delivery has the webhook's reason and Retry-After, but not its secret path", async (t) => {
  const server = createHttpServer(({ url }, response) => {
    response.writeHead(429, { 'retry-after': '120' }).end(JSON.stringify({ message: `slow down on ${url}` }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const receiver = {
    Format: 'discord',
    From: '',
    To: [],
    CACertPEM: '',
    signingSecret: new Secret(''),
    url: new Secret(`http://127.0.0.1:${(server.address() as AddressInfo).port}/hooks/s3cret`),
  };
  const notification = { ID: 'a', Region: 'global', CreateMs: 0, Alerts: [] };
  await assert.rejects(sendNotification(receiver, notification, { clock: systemClock, signal: t.signal }), {
    message: 'HTTP status 429: slow down on [redacted]?wait=[redacted]',
    retryAfterMs: 120_000,
    isPermanent: false,
  });
});
