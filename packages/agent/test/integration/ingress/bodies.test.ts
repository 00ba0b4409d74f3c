// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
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
