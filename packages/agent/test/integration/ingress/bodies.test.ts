// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { test } from 'node:test';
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

test('a response that a backend sends before it closes on an unread upload is relayed', async (t) => {
  const early = 'HTTP/1.1 401 Unauthorized\r\nConnection: close\r\nContent-Length: 2\r\n\r\nno';
  const backend = createServer((socket) =>
    socket.once('data', (head) => socket.write(head.includes('/early') ? early : '', () => socket.destroy())),
  );
  const ingress = await TestIngress.start(t, routesOf('host=shop.test', [await serve(t, backend)]));
  const upload = async (path: string): Promise<unknown> => {
    const session = ingress.newSession();
    const stream = session.request({ ':method': 'POST', ':authority': 'shop.test', ':path': path });
    stream.on('error', () => {}).end(Buffer.alloc(2_000_000));
    const [headers] = await once(stream, 'response');
    session.destroy();
    return headers[':status'];
  };
  for (let i = 0; i < 10; i++) assert.equal(await upload('/early'), 401);
  assert.equal(await upload('/silent'), 502);
});
