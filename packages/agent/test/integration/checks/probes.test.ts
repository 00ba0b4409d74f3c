// SPDX-License-Identifier: MPL-2.0
// Catalog checks, and gRPC checks of jobs, against servers on loopback.

import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:http';
import * as http2 from 'node:http2';
import { type AddressInfo, createServer as createTcpServer, type Server, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import type { TLSSocket } from 'node:tls';
import { make, type ServiceCheck } from '@serai/api';
import { systemClock, systemRandom } from '#base';
import { CheckDefinition } from '#consul';
import { mockCheck, TestCa, until } from '#testing';
import { probe } from '../../../src/client/checks/probe.ts';
import { runCheck } from '../../../src/consul/agent/check-runner.ts';

const second = 1_000_000_000;
const { certificatePem: cert, keyPem: key } = await (await TestCa.create()).issue({ role: 'server' });

async function listen(t: TestContext, server: Server): Promise<{ port: number; sockets: Set<Socket> }> {
  const sockets = new Set<Socket>();
  server.on('connection', (socket) => {
    sockets.add(socket);
    socket.on('error', () => {}).once('close', () => sockets.delete(socket));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return { port: (server.address() as AddressInfo).port, sockets };
}

/** A port that this test bound and released. */
async function closedPort(t: TestContext): Promise<number> {
  const server = createTcpServer();
  const { port } = await listen(t, server);
  await once(server.close(), 'close');
  return port;
}

/** Returns the first result of a catalog check, as `status: output`. */
async function catalogCheck(fields: Partial<CheckDefinition>): Promise<string> {
  const end = new AbortController();
  let result = '';
  const dependencies = { clock: systemClock, random: { ...systemRandom, float: () => 0 } };
  await assert.rejects(
    runCheck(make(CheckDefinition, fields), dependencies, end.signal, ({ status, output }) => {
      result = `${status}: ${output}`;
      end.abort();
    }),
  );
  return result;
}

/** Returns the result of a job's check, by default over gRPC, as `status: output`. */
async function jobCheck(
  port: number,
  fields: Partial<ServiceCheck> = {},
  provider = 'nomad',
): Promise<string> {
  const check = mockCheck({ Type: 'grpc', Timeout: 10 * second, ...fields });
  const planned = {
    id: 'c',
    check,
    service: 'api',
    provider,
    group: 'g',
    task: '',
    address: '127.0.0.1',
    port,
    target: '',
  };
  const dependencies = { clock: systemClock, runScript: () => assert.fail('no script expected') };
  const { status, output } = await probe(planned, dependencies, new AbortController().signal);
  return `${status}: ${output}`;
}

/** A gRPC health service whose response depends on the service name in the request. */
async function health(stream: http2.ServerHttp2Stream): Promise<void> {
  stream.on('error', () => {});
  const chunks: Buffer[] = [];
  await once(
    stream.on('data', (chunk: Buffer) => chunks.push(chunk)),
    'end',
  );
  const service = Buffer.concat(chunks).subarray(7).toString();
  const headers = { ':status': 200, 'content-type': 'application/grpc' };
  const error = { missing: 'unknown service', garbled: '%FF' }[service];
  if (error)
    return stream.respond({ ...headers, 'grpc-status': '5', 'grpc-message': error }, { endStream: true });
  const message = Buffer.from([0, 0, 0, 0, 2, 0x08, service === 'a/down' ? 2 : 1]);
  stream.respond(headers, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
  if (service === 'large')
    stream.write(Buffer.concat([Buffer.from([0, 0, 0, 0x20, 0]), Buffer.alloc(0x2000)]));
  if (service === 'twice') stream.write(message);
  stream.end(message);
}

test("grpc: the serving status and errors are reported with Nomad's or Consul's messages", async (t) => {
  const { port, sockets } = await listen(t, http2.createServer().on('stream', health));
  const address = `127.0.0.1:${port}`;
  assert.equal(await jobCheck(port), 'passing: nomad: grpc SERVING');
  assert.equal(await jobCheck(port, { GRPCService: 'a/down' }), 'critical: nomad: grpc NOT_SERVING');
  assert.equal(
    await jobCheck(port, { GRPCService: 'missing' }),
    'critical: nomad: grpc status 5: unknown service',
  );
  const closed = await closedPort(t);
  assert.equal(await jobCheck(closed), `critical: nomad: connect ECONNREFUSED 127.0.0.1:${closed}`);
  assert.equal(await catalogCheck({ GRPC: address }), `passing: gRPC check ${address}: success`);
  assert.equal(
    await catalogCheck({ GRPC: `${address}/a/down` }),
    `critical: gRPC ${address}/a/down serving status: NOT_SERVING`,
  );
  assert.equal(
    await catalogCheck({ GRPC: `${address}/missing` }),
    'critical: rpc error: code = 5 desc = unknown service',
  );
  assert.equal(
    await catalogCheck({ H2PING: address, H2PingUseTLS: false }),
    'passing: HTTP2 ping was successful',
  );
  await until(() => sockets.size === 0);
});

test('grpc: a malformed response is critical', async (t) => {
  const { port } = await listen(t, http2.createServer().on('stream', health));
  assert.match(await jobCheck(port, { GRPCService: 'garbled' }), /^critical: nomad: grpc status 5: /);
  assert.match(await jobCheck(port, { GRPCService: 'large' }), /^critical: nomad: the response is too large/);
  assert.match(
    await jobCheck(port, { GRPCService: 'twice' }),
    /^critical: .* more than one response message/,
  );
});

test('grpc and h2ping: a silent server times out and its connection is closed', async (t) => {
  const { port, sockets } = await listen(
    t,
    createTcpServer((socket) => socket.resume()),
  );
  const Timeout = 0.1 * second;
  for (const GRPCUseTLS of [false, true])
    assert.equal(await jobCheck(port, { Timeout, GRPCUseTLS }), 'critical: nomad: no response within 0.1s');
  assert.equal(
    await catalogCheck({ H2PING: `127.0.0.1:${port}`, Timeout }),
    'critical: timed out after 0.1s',
  );
  await until(() => sockets.size === 0);
});

test('TLS: an untrusted certificate is critical unless the check skips verification', async (t) => {
  const names = new Set<unknown>();
  const server = http2.createSecureServer({ cert, key, allowHTTP1: true });
  server.on('secureConnection', (socket: TLSSocket) => names.add(socket.servername));
  server.on('stream', health);
  const { port } = await listen(t, server);
  const web = http2.createSecureServer({ cert, key, allowHTTP1: true }, (_, response) => response.end());
  const address = `127.0.0.1:${port}`;
  const checks = [
    { GRPC: address, GRPCUseTLS: true },
    { H2PING: address },
    { TCP: address, TCPUseTLS: true },
    { HTTP: `https://127.0.0.1:${(await listen(t, web)).port}/` },
  ];
  for (const check of checks) {
    assert.match(await catalogCheck(check), /^critical: .*certificate/);
    assert.match(
      await catalogCheck({ ...check, TLSSkipVerify: true, TLSServerName: 'api.test' }),
      /^passing/,
    );
  }
  assert.match(await jobCheck(port, { GRPCUseTLS: true }), /^critical: .*certificate/);
  assert.match(await jobCheck(port, { GRPCUseTLS: true, TLSSkipVerify: true }), /^passing/);
  assert.match(
    await catalogCheck({ GRPC: `localhost:${port}`, GRPCUseTLS: true, TLSSkipVerify: true }),
    /^passing/,
  );
  assert.ok(names.has('api.test') && names.has('localhost'), 'the server name is sent');
});

test('catalog http: 429 is a warning, redirects may leave the origin, and output is limited', async (t) => {
  const other = await listen(
    t,
    createServer((request, response) => response.end(request.headers['user-agent'])),
  );
  const server = createServer(({ url = '' }, response) => {
    const Location = { '/away': `http://127.0.0.1:${other.port}/`, '/loop': '/loop' }[url];
    if (Location) response.writeHead(302, { Location }).end();
    else response.writeHead(Number(url.slice(1))).end('x'.repeat(url === '/500' ? 9_000 : 1));
  });
  const base = `http://127.0.0.1:${(await listen(t, server)).port}`;
  const get = (path: string, more = {}): Promise<string> => catalogCheck({ HTTP: base + path, ...more });
  assert.equal(await get('/429'), `warning: HTTP GET ${base}/429: 429 Too Many Requests Output: x`);
  assert.equal(await get('/away'), `passing: HTTP GET ${base}/away: 200 OK Output: Consul Health Check`);
  assert.match(await get('/away', { DisableRedirects: true }), /^critical: .* 302 Found/);
  assert.equal(await get('/loop'), 'critical: stopped after 10 redirects');
  assert.equal((await get('/500')).length, 'critical: '.length + 4096);
  assert.equal(await get('/500', { OutputMaxSize: 8 }), 'critical: HTTP GET');
});

test("a job's http check: 429 is a warning with the provider consul only", async (t) => {
  const { port } = await listen(
    t,
    createServer((_, response) => response.writeHead(429).end()),
  );
  assert.match(await jobCheck(port, { Type: 'http', Path: '/' }, 'consul'), /^warning/);
  assert.match(await jobCheck(port, { Type: 'http', Path: '/' }, 'nomad'), /^critical/);
});

test("a job's http check encodes its path", async (t) => {
  const server = createServer(({ url }, response) =>
    response.writeHead(url === '/sant%C3%A9%20a%2Fb' ? 200 : 404).end(),
  );
  assert.match(
    await jobCheck((await listen(t, server)).port, { Type: 'http', Path: '/santé a%2Fb' }),
    /^passing/,
  );
});

test('catalog tcp and udp: an open port passes and a closed TCP port is critical', async (t) => {
  const TCP = `127.0.0.1:${(await listen(t, createTcpServer())).port}`;
  assert.equal(await catalogCheck({ TCP }), `passing: TCP connect ${TCP}: Success`);
  assert.equal(
    await catalogCheck({ TCP: 'localhost' }),
    'critical: address localhost: missing port in address',
  );
  const echo = createSocket('udp4', (message, from) => echo.send(message, from.port, from.address));
  await once(echo.bind(0, '127.0.0.1'), 'listening');
  t.after(() => echo.close());
  const UDP = `127.0.0.1:${echo.address().port}`;
  assert.equal(await catalogCheck({ UDP }), `passing: UDP connect ${UDP}: Success`);
  assert.match(await catalogCheck({ TCP: `127.0.0.1:${await closedPort(t)}` }), /^critical: .*ECONNREFUSED/);
});
