// SPDX-License-Identifier: MPL-2.0
// Checks against real sockets.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type Server as HttpServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createServer as createTcpServer, type Server as TcpServer } from 'node:net';
import { type TestContext, test } from 'node:test';
import type { ServiceCheck } from '@serai/api';
import { systemClock } from '#base';
import { type CheckOutcome, maxCheckOutputBytes } from '#checks';
import { mockCheck } from '#testing';
import { probe, type ScriptRunner } from '../../../src/client/checks/probe.ts';

const second = 1_000_000_000;
const noScript: ScriptRunner = () => Promise.reject(new Error('no script here'));
const { signal: never } = new AbortController();

async function listening(t: TestContext, server: HttpServer | TcpServer): Promise<number> {
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => {
    if ('closeAllConnections' in server) server.closeAllConnections();
    server.close();
  });
  return (server.address() as AddressInfo).port;
}

const web = (t: TestContext, listener: RequestListener): Promise<number> =>
  listening(t, createServer(listener));

function run(
  port: number,
  overrides: Partial<ServiceCheck> = {},
  more: { readonly signal?: AbortSignal; readonly runScript?: ScriptRunner } = {},
): Promise<CheckOutcome> {
  const planned = {
    id: 'c1',
    check: mockCheck({ Timeout: 5 * second, ...overrides }),
    service: 'api',
    group: 'web',
    task: '',
    address: '127.0.0.1',
    port,
    target: 'web',
    provider: 'nomad',
  };
  const { signal = never, runScript = noScript } = more;
  return probe(planned, { clock: systemClock, runScript }, signal);
}

/** A port on which nothing listens. */
const closedPort = 1;

test('http: method, path, headers and body are sent, and 2xx passes', async (t) => {
  const seen: unknown[] = [];
  const port = await web(t, (request, response) => {
    let body = '';
    request.on('data', (chunk: Buffer) => {
      body += chunk.toString();
    });
    request.on('end', () => {
      const { method, url, headers } = request;
      seen.push([method, url, headers.host, headers['x-one'], headers['x-two'], body]);
      response.writeHead(204).end();
    });
  });
  const outcome = await run(port, {
    Method: 'post',
    Path: '/health?full=1',
    Header: { Host: ['api.example.com'], 'X-One': ['1'], 'X-Two': ['a', 'b'] },
    Body: '{"ask":"äö"}',
  });
  assert.deepEqual(outcome, { status: 'passing', statusCode: 204, output: 'nomad: http ok' });
  assert.deepEqual(seen, [['POST', '/health?full=1', 'api.example.com', '1', 'a, b', '{"ask":"äö"}']]);
});

test('http: a non-2xx status is critical, and the output includes the response', async (t) => {
  for (const status of [300, 400, 404, 500, 503]) {
    const port = await web(t, (_, response) => void response.writeHead(status).end(`status ${status}`));
    assert.deepEqual(await run(port), {
      status: 'critical',
      statusCode: status,
      output: `status ${status}`,
    });
  }
});

test('http: redirects within the service are followed, others and loops are not', async (t) => {
  const port = await web(t, (request, response) => {
    const to: Readonly<Record<string, string>> = {
      '/a': '/b',
      '/b': 'c',
      '/loop': '/loop',
      '/away': 'http://127.0.0.1:1/secret',
      '/file': 'file:///etc/passwd',
    };
    const location = to[request.url ?? ''];
    if (location === undefined) response.end(request.url);
    else response.writeHead(302, { Location: location }).end();
  });
  assert.equal((await run(port, { Path: '/a' })).status, 'passing');
  assert.match((await run(port, { Path: '/loop' })).output, /more than 3 redirects/);
  for (const Path of ['/away', '/file']) {
    const outcome = await run(port, { Path });
    assert.equal(outcome.status, 'critical');
    assert.match(outcome.output, /redirect to another address is not followed/, Path);
  }
});

test('http: an endless response is truncated', async (t) => {
  let closed = false;
  const port = await web(t, (_, response) => {
    response.writeHead(500);
    const more = (): void => {
      if (!response.destroyed) response.write('x'.repeat(4096), () => setImmediate(more));
    };
    response.once('close', () => {
      closed = true;
    });
    more();
  });
  const outcome = await run(port);
  assert.equal(outcome.output.length, maxCheckOutputBytes);
  while (!closed) await new Promise<void>((resolve) => setImmediate(resolve));
});

test('http: a request that cannot be made is critical and reports why', async () => {
  const port = closedPort;
  assert.match((await run(port)).output, /^nomad: .*ECONNREFUSED/);
  assert.match((await run(port, { Header: { 'bad name': ['x'] } })).output, /^nomad: .*header/i);
  assert.match((await run(port, { Protocol: 'https' })).output, /^nomad: /);
});

test('http: an HTTPS check fails against a plaintext service', async (t) => {
  const port = await web(t, (_, response) => void response.end('plain'));
  assert.equal((await run(port, { Protocol: 'https', TLSSkipVerify: true })).status, 'critical');
});

test('tcp: a port that accepts connections passes, and any other is critical', async (t) => {
  const port = await listening(
    t,
    createTcpServer((socket) => void socket.on('error', () => {}).end()),
  );
  assert.deepEqual(await run(port, { Type: 'tcp' }), { status: 'passing', output: 'nomad: tcp ok' });
  const refused = await run(closedPort, { Type: 'tcp' });
  assert.equal(refused.status, 'critical');
  assert.match(refused.output, /ECONNREFUSED/);
});

test('a service that does not respond in time is critical', async (t) => {
  const port = await web(t, () => {});
  const outcome = await run(port, { Timeout: 0.05 * second });
  assert.deepEqual(outcome, { status: 'critical', output: 'nomad: no response within 0.05s' });
});

test('canceling a check aborts a hanging attempt', async (t) => {
  const asked = Promise.withResolvers<void>();
  const port = await web(t, () => asked.resolve());
  const end = new AbortController();
  const outcome = run(port, {}, { signal: end.signal });
  await asked.promise;
  end.abort(new Error('over'));
  await assert.rejects(outcome, /over|abort/i);
});

test('script: exit code 0 passes, 1 warns, others are critical, and a hanging script is killed', async () => {
  const script = { Type: 'script', Command: '/check', Args: ['-v'] };
  const ended = (exitCode: number, output = 'said') =>
    run(0, script, {
      runScript: async (task, command) => {
        assert.deepEqual([task, command], ['web', ['/check', '-v']]);
        return { exitCode, output };
      },
    });
  assert.deepEqual(await ended(0), { status: 'passing', output: 'said' });
  assert.deepEqual(await ended(1), { status: 'warning', output: 'said' });
  assert.deepEqual(await ended(2, ''), { status: 'critical', output: 'nomad: script exited with code 2' });
  assert.equal((await ended(0, 'ä'.repeat(5_000))).output, 'ä'.repeat(maxCheckOutputBytes / 2));
  const hanging = await run(
    0,
    { ...script, Timeout: 0.05 * second },
    {
      runScript: (_task, _command, signal) =>
        new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason))),
    },
  );
  assert.deepEqual(hanging, { status: 'critical', output: 'nomad: no response within 0.05s' });
});

test('an unknown check type is critical', async () => {
  assert.match((await run(0, { Type: 'smoke' })).output, /checks of type "smoke" are not known/);
});
