// SPDX-License-Identifier: MPL-2.0
// The limits of an HTTP listener that has no options for them.

import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { mkdir, mkdtemp, rm, truncate, writeFile } from 'node:fs/promises';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { AppError, nullLogger, nullMetrics, systemClock } from '#base';
import { TlsStore } from '#pki';
import { TestCa, testHttp, VirtualClock } from '#testing';
import {
  defaultHandshakeTimeoutMs,
  defaultMaxConnectionsPerClient,
  keepAliveTimeoutMs,
  maxConcurrentCalls,
  maxConnections,
  maxUiFileBytes,
} from './limits.ts';
import { ConnectionAcceptor } from './listener/connection-acceptor.ts';
import { Connections } from './listener/connections.ts';
import { UiFiles } from './listener/ui-files.ts';
import { ConcurrencyLimiter } from './request/rates.ts';

const listJobs = 'GET /v1/jobs HTTP/1.1\r\nHost: x\r\n\r\n';

async function dial(t: TestContext, port: number): Promise<Socket> {
  const socket = connect(port, '127.0.0.1').on('error', () => {});
  t.after(() => socket.destroy());
  await once(socket, 'connect');
  return socket;
}

/** Sends a request, if one is given, and returns the next status, or 0 if the connection closes without one. */
function statusOf(socket: Socket, request?: string): Promise<number> {
  return new Promise((resolve) => {
    socket.once('data', (chunk) => resolve(Number(String(chunk).split(' ')[1])));
    socket.once('close', () => resolve(0));
    if (request) socket.write(request);
  });
}

test('limit: connections per client beyond the default maximum get a 429', async (t) => {
  const { port } = await testHttp(t);
  for (let i = 1; i < defaultMaxConnectionsPerClient; i++) await dial(t, port);
  assert.equal(await statusOf(await dial(t, port), listJobs), 200);
  assert.equal(await statusOf(await dial(t, port)), 429);
});

// node:http enforces it, and reaching it takes thousands of sockets.
test('limit: the listener has a total maximum of connections', async (t) => {
  const { port } = await testHttp(t);
  const limits: number[] = [];
  const onRequest = (message: unknown): void => {
    limits.push((message as { server: { maxConnections: number } }).server.maxConnections);
  };
  subscribe('http.server.request.start', onRequest);
  t.after(() => unsubscribe('http.server.request.start', onRequest));
  assert.equal(await statusOf(await dial(t, port), listJobs), 200);
  assert.deepEqual(limits, [maxConnections]);
});

test('limit: an HTTPS connection without a handshake is closed after the default timeout', async () => {
  const clock = new VirtualClock();
  const ca = await TestCa.create();
  const acceptor = new ConnectionAcceptor({
    handshakeTimeoutMs: undefined,
    browsers: false,
    store: new TlsStore(await ca.setup(), { clock: systemClock, log: nullLogger }),
    connections: new Connections(0, { metrics: nullMetrics }),
    clock,
    log: nullLogger,
    serve: () => {},
  });
  const silent = new PassThrough();
  const accepting = acceptor.accept(silent as unknown as Socket);
  await clock.advance(defaultHandshakeTimeoutMs - 1);
  assert.equal(silent.destroyed, false);
  await clock.advance(1);
  assert.equal(silent.destroyed, true);
  await accepting;
});

test('limit: a response announces the keep-alive timeout after which its connection is closed', async (t) => {
  const { ask } = await testHttp(t);
  assert.equal((await ask('GET /v1/jobs')).headers['keep-alive'], `timeout=${keepAliveTimeoutMs / 1_000}`);
});

test('limit: concurrent calls beyond the maximum of their class get a 429', () => {
  const gate = new ConcurrencyLimiter();
  for (const [rate, limit] of [
    ['read', maxConcurrentCalls.read],
    ['write', maxConcurrentCalls.write],
    ['expensive', maxConcurrentCalls.expensive],
    ['stream', maxConcurrentCalls.stream],
  ] as const) {
    for (let i = 0; i < limit; i++) gate.enter(rate);
    assert.throws(() => gate.enter(rate), { status: 429 }, rate);
  }
});

test('limit: a UI file that is too large is not served', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'serai-ui-'));
  t.after(() => rm(directory, { recursive: true, maxRetries: 10 }));
  const file = join(directory, 'assets', 'app.js');
  await mkdir(join(directory, 'assets'));
  await writeFile(file, '');
  const served = async (size: number): Promise<number> => {
    await truncate(file, size);
    const raw = '/ui/assets/app.js';
    return (await new UiFiles(directory).answer(raw, { raw, gzip: false })).body.length;
  };
  assert.equal(await served(maxUiFileBytes), maxUiFileBytes);
  await assert.rejects(served(maxUiFileBytes + 1), { code: 'not-found' });
});

test("limit: a body that is declared larger than its route's maximum gets a 413 before authentication", async (t) => {
  const authenticate = (): never => {
    throw new AppError('denied', 'Permission denied');
  };
  const { port } = await testHttp(t, { dependencies: { authenticator: { authenticate } } });
  const declare = async (path: string, length: number): Promise<number> => {
    const socket = await dial(t, port);
    const head = `PUT ${path} HTTP/1.1\r\nHost: x\r\nContent-Length: ${length}\r\n\r\n`;
    const status = await statusOf(socket, head);
    socket.destroy();
    return status;
  };
  for (const [name, path, limit] of [
    ['policyBodyBytes', '/v1/acl/policy/readers', 256 * 1024],
    ['jobBodyBytes', '/v1/jobs', 4 * 1024 ** 2],
    ['maxApplyBytes', '/v1/apply', 16 * 1024 ** 2],
    ['snapshotBodyBytes', '/v1/operator/snapshot', 4 * 1024 ** 3],
  ] as const)
    assert.deepEqual([await declare(path, limit), await declare(path, limit + 1)], [403, 413], name);
});
