// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { until } from '#testing';
import { routesOf, serve, TestIngress } from './proxy-fixture.ts';

test('small responses arrive whole over one backend connection, and a truncated one is aborted', async (t) => {
  const connections = new Set<unknown>();
  const web = await serve(t, ({ url, headers, socket }, response) => {
    connections.add(socket);
    if (url === '/empty') return void response.end();
    if (url === '/length') return void response.end(String(headers['content-length']));
    response.writeHead(200, { 'content-length': 4 });
    response.write('ab', () =>
      setImmediate(() => (url === '/cut' ? response.destroy() : response.end('cd'))),
    );
  });
  const ingress = await TestIngress.start(t, routesOf('host=shop.test', [web]));
  for (const [path, body] of Object.entries({ '/empty': '', '/parts': 'abcd', '/length': '0' })) {
    const response = await ingress.raw('https', [`POST ${path} HTTP/1.1`, 'Host: shop.test']);
    assert.match(response, new RegExp(`^HTTP/1.1 200.*\r\n\r\n${body}$`, 's'));
  }
  assert.ok(connections.size < 3, 'a connection is reused');
  assert.equal((await ingress.get('/empty')).status, 200);
  await assert.rejects(ingress.get('/cut'), /NGHTTP2_INTERNAL_ERROR/);
});

test('bytes after the end of a response are discarded, and its connection is not reused', async (t) => {
  let connections = 0;
  const server = createServer((socket) => {
    connections += 1;
    socket.on('data', (request) => {
      const length = Number(/\/(\d+)/.exec(String(request))?.[1]);
      socket.write(`HTTP/1.1 200 OK\r\nContent-Length: ${length}\r\n\r\n${'a'.repeat(length)}surplus`);
    });
  });
  const ingress = await TestIngress.start(t, routesOf('host=shop.test', [await serve(t, server)]));
  for (const length of [2, 20_000]) {
    assert.equal((await ingress.get(`/${length}`)).body, 'a'.repeat(length));
    const response = await ingress.raw('https', [`GET /${length} HTTP/1.1`, 'Host: shop.test']);
    assert.equal(response.split('\r\n\r\n')[1], 'a'.repeat(length));
  }
  assert.equal(connections, 4);
});

test('a 502 names a service that closes the connection without responding', async (t) => {
  const web = await serve(t, ({ socket }) => socket.destroy());
  const ingress = await TestIngress.start(t, routesOf('host=shop.test', [web]));
  assert.match((await ingress.get('/')).body, /^502 Bad Gateway: the service closed the connection/);
});

test('a client may pause a download for minutes, and one that never resumes is logged with an error', async (t) => {
  const size = 1_000_000;
  const web = await serve(t, (_, response) => response.end(Buffer.alloc(size)));
  const ingress = await TestIngress.start(t, routesOf('host=shop.test', [web]));
  const pausedDownload = async (path: string) => {
    const stream = ingress.newSession().request({ ':authority': 'shop.test', ':path': path });
    stream.on('error', () => {});
    await until(() => stream.readableLength >= 65_535);
    return stream;
  };
  const [slow] = await Promise.all([pausedDownload('/slow'), pausedDownload('/stalled')]);
  await ingress.clock.advance(300_000);
  assert.equal(Buffer.concat(await slow.toArray()).length, size);
  await ingress.clock.advance(310_000);
  const logged = () => ingress.reports.flatMap(({ accessLog }) => accessLog);
  await until(() => ingress.clock.advance(1_000).then(() => logged().length === 2));
  assert.deepEqual(
    logged().map(({ path, error }) => [path, error]),
    [
      ['/slow', undefined],
      ['/stalled', 'the client did not read the response in time'],
    ],
  );
});

test('a 205 with a body reaches an HTTP/2 client without it', async (t) => {
  const web = await serve(t, ({ url }, response) => {
    response.writeHead(205, url === '/length' ? { 'content-length': 4 } : {});
    response.write('ab', () => response.end('cd'));
  });
  const ingress = await TestIngress.start(t, routesOf('host=shop.test', [web]));
  for (const path of ['/length', '/chunks']) {
    const { status, body } = await ingress.get(path);
    assert.deepEqual([status, body], [205, '']);
  }
  assert.match(await ingress.raw('https', ['GET /length HTTP/1.1', 'Host: shop.test']), / 205 .*abcd$/s);
});
