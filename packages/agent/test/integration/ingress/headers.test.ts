// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http2';
import { test } from 'node:test';
import { routesOf, serve, TestIngress } from './proxy-fixture.ts';

const binary = (raw: readonly string[]): string[] => raw.filter((_, i) => raw[i - 1] === 'x-bin');

test('repeated binary gRPC metadata stays separate in requests, responses and trailers', async (t) => {
  const metadata = { 'x-bin': ['YQ', 'Yg'] };
  let received: string[] = [];
  const server = createServer().on('request', (request) => {
    received = binary(request.rawHeaders);
    request.stream.respond(metadata, { waitForTrailers: true });
    request.stream.removeAllListeners('wantTrailers');
    request.stream.on('wantTrailers', () => request.stream.sendTrailers(metadata)).end('x');
  });
  const ingress = await TestIngress.start(
    t,
    routesOf('host=shop.test protocol=grpc', [await serve(t, server, 'h2c')]),
  );
  const stream = ingress.session.request({ ':authority': 'shop.test', ...metadata }).resume();
  const [head, trailers] = await Promise.all([once(stream, 'response'), once(stream, 'trailers')]);
  assert.deepEqual([received, binary(head[2]), binary(trailers[2])], Array(3).fill(metadata['x-bin']));
});

test('each authentication challenge keeps its own line', async (t) => {
  const web = await serve(t, (_, response) =>
    response.writeHead(401, { 'www-authenticate': ['Negotiate', 'Basic'] }).end(),
  );
  const ingress = await TestIngress.start(t, routesOf('host=shop.test', [web]));
  assert.match(
    await ingress.raw('https', ['GET / HTTP/1.1', 'Host: shop.test']),
    /www-authenticate: Negotiate\r\nwww-authenticate: Basic\r\n/,
  );
});

test('the headers of a streamed response are sent immediately, with non-ASCII bytes unchanged', async (t) => {
  const web = await serve(t, ({ socket }) => socket.write('HTTP/1.1 302 Found\r\nLocation: /é\r\n\r\n'));
  const client = (await TestIngress.start(t, routesOf('host=shop.test', [web]))).open('https');
  client.write('GET / HTTP/1.1\r\nHost: shop.test\r\n\r\n');
  await once(client, 'data');
  assert.match(client.text, /location: \/é\r\n/);
});

test('each backend gets the path and X-Forwarded-Prefix for its own prefix, also in a retry', async (t) => {
  const broken = await serve(t, ({ socket }) => socket.destroy());
  const web = await serve(t, ({ url, headers }, response) =>
    response.end(`${url} ${headers['x-forwarded-prefix']}`),
  );
  for (const [StripPrefix, body] of [
    ['/', '/a/b/c undefined'],
    ['/a', '/b/c /a'],
  ] as const) {
    const routes = routesOf('host=shop.test path=/a/b strip_path=true', [broken, { ...web, StripPrefix }]);
    assert.equal((await (await TestIngress.start(t, routes)).get('/a/b/c')).body, body);
  }
});

test('an HTTP/2 service may respond with more than 128 headers', async (t) => {
  const cookies = Array.from({ length: 180 }, (_, i) => `c${i}=1`);
  const server = createServer((_, response) => response.writeHead(200, { 'set-cookie': cookies }).end());
  const routes = routesOf('host=shop.test protocol=h2c', [await serve(t, server, 'h2c')]);
  const response = await (await TestIngress.start(t, routes)).raw('https', [
    'GET / HTTP/1.1',
    'Host: shop.test',
  ]);
  assert.equal(response.match(/^set-cookie:/gm)?.length, cookies.length);
});

test('the access log leaves out the credentials of a request target that is a URL', async (t) => {
  const ingress = await TestIngress.start(t);
  await ingress.raw('https', ['GET https://ann:secret@shop.test/a@b HTTP/1.1', 'Host: shop.test']);
  await ingress.clock.advance(1_000);
  const paths = ingress.reports.flatMap(({ accessLog }) => accessLog.map(({ path }) => path));
  assert.deepEqual(paths, ['https://shop.test/a@b']);
});

test('an HTTP/2 client may send more than 128 cookies, each as its own field', async (t) => {
  const cookies = Array.from({ length: 150 }, (_, i) => `c${i}=1`);
  const web = await serve(t, ({ headers }, response) => response.end(headers.cookie));
  const ingress = await TestIngress.start(t, routesOf('host=shop.test', [web]));
  assert.equal((await ingress.get('/', { cookie: cookies })).body, cookies.join('; '));
});
