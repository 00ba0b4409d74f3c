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
