// SPDX-License-Identifier: MPL-2.0
// Tests clients that pipeline requests or do not read responses.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { IncomingMessage, ServerResponse } from 'node:http';
import { connect, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { Job_GetJobVersions, Job_Validate, Status_Leader, zero } from '@serai/api';
import { mockJob, testHttp, until, VirtualClock } from '#testing';
import { maxJsonContainers, maxPipelinedRequests } from '../limits.ts';
import { acceptWebSocket } from '../websocket/upgrade.ts';

const leader = 'GET /v1/status/leader HTTP/1.1\r\nHost: localhost\r\n\r\n';

function send(t: TestContext, port: number, text: string): Socket {
  const socket = connect(port, '127.0.0.1').on('error', () => {});
  t.after(() => socket.destroy());
  socket.write(text);
  return socket;
}

const closed = (socket: Socket): Promise<unknown> =>
  new Promise((resolve) => socket.resume().on('close', resolve));

test('a pipelined request is not served until the previous response has been read', async (t) => {
  const { port, rpc, ask } = await testHttp(t);
  // Larger than the kernel's socket buffers.
  rpc.on(Status_Leader, () => (rpc.calls.length === 1 ? 'x'.repeat(48_000_000) : 'x'));
  const socket = send(t, port, leader.repeat(20));
  await once(socket, 'readable');
  await ask('GET /nowhere');
  assert.equal(rpc.calls.length, 1);
  socket.resume();
  await until(() => rpc.calls.length === 20);
});

test('a large job history is sent to one client at a time, and small ones do not wait', async (t) => {
  const { port, rpc, ask } = await testHttp(t);
  // Larger than the kernel's socket buffers.
  const large = mockJob({ Meta: { a: 'x'.repeat(24_000_000) } });
  rpc.on(Job_GetJobVersions, ({ JobID }) => ({
    ...zero(Job_GetJobVersions.reply),
    Versions: [JobID === 'large' ? large : mockJob()],
  }));
  const socket = send(t, port, 'GET /v1/job/large/versions HTTP/1.1\r\nHost: localhost\r\n\r\n');
  await once(socket, 'readable');
  assert.equal((await ask('GET /v1/job/large/versions')).status, 429);
  assert.equal((await ask('GET /v1/job/small/versions')).status, 200);
  socket.destroy();
  await until(async () => (await ask('GET /v1/job/large/versions')).status === 200);
});

test('a connection with too many pipelined requests is closed', async (t) => {
  const { port, rpc } = await testHttp(t);
  rpc.on(Status_Leader, () => new Promise(() => {}));
  await closed(send(t, port, leader.repeat(maxPipelinedRequests + 2)));
  assert.ok(rpc.calls.length <= 1);
});

test('a WebSocket upgrade behind an unanswered request closes the connection, not the server', async (t) => {
  const { port, ask } = await testHttp(t);
  const upgrade =
    'GET /v1/x HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n';
  await closed(send(t, port, leader + upgrade));
  assert.equal((await ask('GET /v1/status/leader')).status, 200);
});

test('a body with too many JSON objects is rejected; brackets in strings do not count', async (t) => {
  const { ask } = await testHttp(t);
  const objects = await ask('PUT /v1/jobs', { body: `{"a":[${'{},'.repeat(maxJsonContainers)}{}]}` });
  assert.equal(objects.status, 413);
  const body = JSON.stringify({ JobHCL: '\\"{['.repeat(maxJsonContainers) });
  const { text } = await ask('PUT /v1/jobs/parse', { body });
  assert.doesNotMatch(text, /JSON objects and arrays/);
});

test('large jobs are handled one at a time, and small ones do not wait for them', async (t) => {
  const { ask, rpc } = await testHttp(t);
  const release = Promise.withResolvers<void>();
  rpc.on(Job_Validate, async ({ Job }) => {
    if (Job?.ID === 'large') await release.promise;
    return zero(Job_Validate.reply);
  });
  const validate = (ID: string, tasks: number) => {
    const body = JSON.stringify({ Job: { ID, TaskGroups: [{ Tasks: new Array(tasks).fill({}) }] } });
    return ask('PUT /v1/validate/job', { body });
  };
  const large = [validate('large', 1_000), validate('large', 1_000)];
  await until(() => rpc.calls.length >= 1);
  for (let i = 0; i < 3; i++) assert.equal((await validate('small', 1)).status, 200);
  assert.equal(rpc.calls.length, 4);
  release.resolve();
  for (const { status } of await Promise.all(large)) assert.equal(status, 200);
});

test('pings from a WebSocket peer that does not read queue one pong', async (t) => {
  const socket = new Duplex({ read: () => {}, write: () => {} });
  t.after(() => socket.destroy());
  const request = new IncomingMessage(socket as Socket);
  request.method = 'GET';
  request.headers = {
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': `${'A'.repeat(22)}==`,
  };
  const response = new ServerResponse(request);
  response.assignSocket(socket as Socket);
  const upgrade = { socket: socket as Socket, head: Buffer.alloc(0) };
  const session = await acceptWebSocket({ request, response }, upgrade, new VirtualClock());
  const handshake = socket.writableLength;
  const mask = [0, 0, 0, 0];
  for (let i = 0; i < 1_000; i++) socket.push(Buffer.from([0x89, 0x80, ...mask]));
  socket.push(Buffer.from([0x81, 0x80, ...mask]));
  await session.messages().next();
  assert.equal(socket.writableLength - handshake, 2);
});
