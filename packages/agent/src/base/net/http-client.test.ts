// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestListener, type Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { type TestContext, test } from 'node:test';
import { TestCa } from '#testing';
import { fetchHttp, HttpPool, type HttpRequest, openHttp, upgradeHttp } from './http-client.ts';

const limit = { maxBytes: 8, error: () => new Error('too large') };
const text = async (request: HttpRequest): Promise<string> =>
  (await fetchHttp(request, limit)).body.toString();
const mapError = ({ message }: Error): Error => new Error(`mapped: ${message}`);

async function listen(t: TestContext, server: Server, scheme = 'http'): Promise<URL> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  return new URL(`${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}/`);
}
const serve = (t: TestContext, listener: RequestListener): Promise<URL> => listen(t, createServer(listener));

test('a body may reach the limit but not exceed it', async (t) => {
  const target = await serve(t, (request, response) => request.pipe(response));
  assert.equal(await text({ target, body: '12345678' }), '12345678');
  await assert.rejects(text({ target, body: '123456789', mapError }), /mapped: too large/);
});

test('a request can use a socket that is already connected', async (t) => {
  const { port } = await serve(t, (request, response) => response.end(request.url));
  const socket = connect(Number(port), '127.0.0.1');
  await once(socket, 'connect');
  assert.equal(await text({ target: { socket, path: '/a' } }), '/a');
});

test('a redirect is returned, not followed', async (t) => {
  const target = await serve(t, (_, response) => response.writeHead(302, { Location: '/next' }).end());
  assert.equal((await fetchHttp({ target }, limit)).status, 302);
});

test('the timeout and the signal also end a response that stalls in its body', async (t) => {
  let onStall = (): void => {};
  const target = await serve(t, (_, response) => response.write('1', () => onStall()));
  const clock = {
    after: (_: number, expire: () => void) => {
      onStall = expire;
      return { cancel: () => {} };
    },
  };
  const timeout = { clock, ms: 1, error: () => new Error('late') };
  await assert.rejects(text({ target, timeout, mapError }), /mapped: late/);
  const end = new AbortController();
  onStall = () => end.abort();
  await assert.rejects(text({ target, signal: end.signal }), { name: 'AbortError' });
});

test('errors of a streamed body and of a malformed request are not mapped', async (t) => {
  const target = await serve(t, (request) => request.resume());
  async function* body(): AsyncGenerator<string> {
    yield 'start';
    throw new Error('source failed');
  }
  await assert.rejects(openHttp({ target, method: 'POST', body: body(), mapError }), {
    message: 'source failed',
  });
  await assert.rejects(openHttp({ target, headers: { 'a b': '' }, mapError }), TypeError);
});

test('a request on a reset pooled connection is resent only with retryStale', async (t) => {
  const used = new WeakSet<object>();
  const target = await serve(t, ({ socket }, response) => {
    if (used.has(socket)) socket.destroy();
    else response.end('ok');
    used.add(socket);
  });
  const connection = new HttpPool({ maxSockets: 1 });
  t.after(() => connection.close());
  assert.equal(await text({ target, connection }), 'ok');
  assert.equal(await text({ target, connection, retryStale: true }), 'ok');
  await assert.rejects(text({ target, connection }), { code: 'ECONNRESET' });
});

test('an upgrade yields the connection, or the response that declines it', async (t) => {
  const server = createServer().on('upgrade', ({ url }, socket) => {
    const status =
      url === '/' ? '101 Switching\r\nConnection: Upgrade\r\nUpgrade: tcp' : '404 No\r\nContent-Length: 0';
    socket.end(`HTTP/1.1 ${status}\r\n\r\n`);
  });
  const target = await listen(t, server);
  const headers = { Connection: 'Upgrade', Upgrade: 'tcp' };
  const accepted = await upgradeHttp({ target, headers });
  assert.ok('socket' in accepted);
  accepted.socket.destroy();
  const refused = await upgradeHttp({ target: new URL('/other', target), headers });
  assert.equal('declined' in refused && refused.declined.resume().statusCode, 404);
});

test('TLS verifies the CA and the server name on every kind of connection', async (t) => {
  const ca = await TestCa.create();
  const { certificatePem: cert, keyPem: key } = await ca.issue({ role: 'server' });
  const server = createTlsServer({ cert, key }, (_, response) => response.end('ok'));
  const target = await listen(t, server, 'https');
  const trusted = {
    ca: ca.issuer.certificatePem,
    allowPartialTrustChain: true,
    servername: 'server.global.nomad',
  };
  const pooled = (tls: HttpRequest['tls']): HttpRequest => ({ target, connection: new HttpPool(tls) });
  const direct = (['new', 'proxy'] as const).map((connection) => (tls: HttpRequest['tls']) => ({
    target,
    connection,
    tls,
  }));
  for (const request of [pooled, ...direct]) {
    assert.equal(await text(request(trusted)), 'ok');
    assert.equal(await text(request({ rejectUnauthorized: false })), 'ok');
    await assert.rejects(text(request(undefined)), /certificate/);
    await assert.rejects(text(request({ ...trusted, servername: 'other.test' })), {
      code: 'ERR_TLS_CERT_ALTNAME_INVALID',
    });
  }
});
