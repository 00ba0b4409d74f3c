// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type RequestListener, type ServerResponse } from 'node:http';
import { constants, createServer as createHttp2Server } from 'node:http2';
import { createServer as createTcpServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { WebSocket, WebSocketServer } from 'ws';
import { freePort, until } from '#testing';
import { backendAt, routesOf, serve, TestIngress } from './proxy-fixture.ts';

const echo =
  (name: string): RequestListener =>
  async (request, response) => {
    const body = await text(request).catch(() => undefined);
    if (body !== undefined)
      response.end(JSON.stringify({ name, url: request.url, body, ...request.headers }));
  };
const host = 'Host: shop.test';
const statusOf = (response: string): number => Number(response.split(' ')[1]);

test('requests go to the longest path prefix, and HTTP redirects to HTTPS', async (t) => {
  const web = await serve(t, echo('web'));
  const api = await serve(t, echo('api'));
  const ingress = await TestIngress.start(t, [
    ...routesOf('host=shop.test redirect_from=www.shop.test', [web]),
    ...routesOf('host=shop.test path=/api/ strip_path=true', [api]),
    ...routesOf('host=shop.test path=/empty', []),
    ...routesOf('host=*.wild.test tls=off', [web]),
  ]);
  const reached = async (path: string): Promise<string> => {
    const { status, body } = await ingress.get(path);
    return status === 200 ? `${JSON.parse(body).name} ${JSON.parse(body).url}` : String(status);
  };
  const expected = {
    '/': 'web /',
    '/apix': 'web /apix',
    '/api': 'api /',
    '/api?q': 'api /?q',
    '/api/a%20b?c': 'api /a%20b?c',
    '/empty/x': '503',
    '//empty': '503',
    '/%65mpty': '503',
    '/empty;x': '503',
    '/%61pi/x': '400',
    '/x/../empty': '400',
    '/x/%2e%2E/empty': '400',
    '/x/..;/empty': '400',
    '/x\\..\\empty': '400',
  };
  for (const [path, result] of Object.entries(expected)) assert.equal(await reached(path), result, path);
  assert.match(
    await ingress.raw('http', ['GET /a?b HTTP/1.1', 'Host: Shop.test.:80']),
    /308.*location: https:\/\/shop.test:\d+\/a\?b\r/s,
  );
  assert.equal(
    (await ingress.get('/a', { ':authority': 'www.shop.test' })).headers.location,
    'https://shop.test/a',
  );
  assert.match(
    await ingress.raw('http', ['GET / HTTP/1.1', 'Host: a.wild.test']),
    /200.*"x-forwarded-proto":"http"/s,
  );
  assert.match(
    await ingress.raw('http', ['GET / HTTP/1.1', 'Host: a.b.wild.test']),
    /404.*no service is published/s,
  );
  assert.match(await ingress.raw('https', ['HEAD / HTTP/1.1', host]), /^HTTP\/1.1 200.*\r\n\r\n$/s);
  assert.equal(JSON.parse((await ingress.get('/', {}, 'x'.repeat(300_000))).body).body.length, 300_000);
});

test('a file name that is not ASCII reaches an HTTP/1.1 client unchanged', async (t) => {
  const header = 'attachment; filename="日本 résumé.pdf"';
  const backend = createTcpServer((socket) =>
    socket.once('data', () =>
      socket.end(`HTTP/1.1 200 OK\r\nContent-Length: 2\r\nContent-Disposition: ${header}\r\n\r\nok`),
    ),
  );
  const ingress = await TestIngress.start(t, routesOf('host=shop.test', [await serve(t, backend)]));
  const response = await ingress.raw('https', ['GET / HTTP/1.1', host]);
  assert.equal(statusOf(response), 200);
  assert.ok(response.includes(header), response);
});

test("a client's forwarding headers are replaced unless it is a trusted proxy", async (t) => {
  const routes = routesOf('host=shop.test', [await serve(t, echo('web'))]);
  const ingress = await TestIngress.start(t, routes);
  const forged = {
    'x-forwarded-for': '192.0.2.1, 192.0.2.2',
    x_forwarded_for: '192.0.2.1',
    'x-real-ip': '192.0.2.1',
    forwarded: 'for=192.0.2.1',
    'x-forwarded-host': '192.0.2.1',
  };
  const { body } = await ingress.get('/', forged);
  assert.doesNotMatch(body, /192\.0\.2/);
  assert.match(
    body,
    /"x-forwarded-for":"127.0.0.1".*"x-forwarded-host":"shop.test","x-forwarded-proto":"https"/,
  );
  assert.match(
    await ingress.raw('https', ['GET / HTTP/1.1', host, 'Connection: x-forwarded-for']),
    /"x-forwarded-for":"127.0.0.1"/,
  );
  const lines = ['GET / HTTP/1.1', host, 'X-Forwarded-For: 192.0.2.1, 192.0.2.2', 'X-Forwarded-Proto: https'];
  assert.equal(statusOf(await ingress.raw('http', lines)), 308);
  ingress.set(routes, { trustedProxies: ['127.0.0.0/8'] });
  assert.match(await ingress.raw('http', lines), /"x-forwarded-for":"192.0.2.2"/);
});

test('allow-lists, passwords, and body and rate limits reject requests', async (t) => {
  const web = [await serve(t, echo('web'))];
  const hash = createHash('sha256').update('se:cret').digest('hex');
  const options = {
    in: 'allow=10.0.0.0/8,127.0.0.1',
    out: 'allow=10.0.0.0/8',
    auth: `basic_auth=ann:${hash}`,
    small: 'max_body=10',
    slow: 'rate_limit=1',
  };
  const ingress = await TestIngress.start(
    t,
    Object.entries(options).flatMap(([path, tag]) => routesOf(`host=shop.test path=/${path} ${tag}`, web)),
  );
  const status = async (...args: Parameters<TestIngress['get']>): Promise<number> =>
    (await ingress.get(...args)).status;
  const basic = (credentials: string) => ({ authorization: `Basic ${btoa(credentials)}` });
  assert.deepEqual(
    [await status('/in'), await status('/out', { 'x-forwarded-for': '10.0.0.1' })],
    [200, 403],
  );
  for (const headers of [{}, basic('ann:wrong'), basic('bob:se:cret'), basic(`ann:${hash}`)])
    assert.equal(await status('/auth', headers), 401);
  assert.match((await ingress.get('/auth', basic('ann:se:cret'))).body, /^(?!.*authorization).*"name":"web"/);
  assert.deepEqual(
    [await status('/small', {}, '0123456789'), await status('/small', {}, '0123456789a')],
    [200, 413],
  );
  assert.equal(
    statusOf(await ingress.raw('https', ['POST /small HTTP/1.1', host, 'Content-Length: 11'])),
    413,
  );
  const burst = await Promise.all(Array.from({ length: 12 }, () => status('/slow')));
  assert.deepEqual(burst.toSorted(), [...Array(10).fill(200), 429, 429]);
});

test('malformed and oversized requests get a clear response and never reach a backend', async (t) => {
  let reached = 0;
  const ingress = await TestIngress.start(
    t,
    routesOf('host=shop.test', [await serve(t, (_, response) => response.end(String(++reached)))]),
  );
  const cases: readonly (readonly [number, ...string[]])[] = [
    [431, 'GET / HTTP/1.1', host, `Cookie: ${'x'.repeat(66_000)}`],
    [431, 'GET / HTTP/1.1', host, `Cookie: ${'x'.repeat(1_000_000)}`],
    [400, 'POST / HTTP/1.1', host, 'Content-Length: 3', 'Transfer-Encoding: chunked'],
    [400, 'POST / HTTP/1.1', host, 'Content-Length: 3', 'Content-Length: 4'],
    [501, 'POST / HTTP/1.1', host, 'Transfer-Encoding: gzip, chunked'],
    [400, 'GET / HTTP/1.1', host, 'Host: other.test'],
    [400, 'GET / HTTP/1.1', 'Host: shop.test/x'],
    [400, 'GET http://other.test/ HTTP/1.1', host],
    [400, 'GET / HTTP/1.0'],
    [404, 'GET / HTTP/1.1', 'Host: other.test'],
  ];
  for (const [status, ...lines] of cases)
    assert.equal(statusOf(await ingress.raw('https', lines)), status, lines.join().slice(0, 99));
  const chunked = ['POST / HTTP/1.1', host, 'Transfer-Encoding: chunked'];
  assert.equal(statusOf(await ingress.raw('https', chunked, 'no size\r\n')), 400);
  assert.equal(reached, 0);
  assert.equal(
    statusOf(await ingress.raw('https', ['GET / HTTP/1.1', host, 'Connection: Upgrade', 'Upgrade: h2c'])),
    200,
  );
});

test("requests beyond an HTTP/2 backend's stream limit get another connection", async (t) => {
  let held = 0;
  const server = createHttp2Server({ settings: { maxConcurrentStreams: 1 } }).on(
    'stream',
    (stream, headers) => {
      stream.on('error', () => {});
      if (headers[':path'] === '/hold') held += 1;
      else stream.respond({ ':status': 204 }, { endStream: true });
    },
  );
  const ingress = await TestIngress.start(
    t,
    routesOf('host=shop.test protocol=h2c', [await serve(t, server, 'h2c')]),
  );
  assert.equal((await ingress.get('/')).status, 204);
  ingress.session.request({ ':authority': 'shop.test', ':path': '/hold' }).on('error', () => {});
  await until(() => held === 1);
  assert.equal((await ingress.get('/')).status, 204);
});

test('slow clients and silent backends time out', async (t) => {
  let waiting = 0;
  const ingress = await TestIngress.start(
    t,
    routesOf('host=shop.test timeout=5s', [await serve(t, () => void ++waiting)]),
  );
  const silent = ingress.open('http');
  const header = ingress.open('https');
  const body = ingress.open('https');
  header.write('GET / HTTP/1.1\r\nHo');
  body.write(`POST / HTTP/1.1\r\n${host}\r\nContent-Length: 9\r\n\r\nabc`);
  const late = ingress.get('/');
  await until(() => waiting === 2);
  await ingress.clock.advance(12_000);
  assert.deepEqual(
    [await silent.gone, statusOf(await header.gone), statusOf(await body.gone), (await late).status],
    ['', 408, 408, 504],
  );
});

test("one address can't exhaust a site's share, nor one namespace that of another", async (t) => {
  let waiting = 0;
  const hanging = await serve(
    t,
    createHttp2Server().on('stream', (stream) => stream.on('error', () => {}) && waiting++),
    'h2c',
  );
  const routes = [
    ...routesOf('host=shop.test', [hanging]),
    ...routesOf('host=blue.test', [await serve(t, echo('blue'))], 'blue'),
  ];
  // One site gets 7/8 of the capacity, which is 4,096.
  const config = { trustedProxies: ['127.0.0.1'], accessLog: false, capacity: 4_681 };
  const ingress = await TestIngress.start(t, routes, config);
  const from = (client: number) => ({ 'x-forwarded-for': `192.0.2.${client}` });
  for (const client of [1, 2, 3, 4]) {
    for (let i = 0; i < 8; i++) {
      const session = ingress.newSession();
      for (let j = 0; j < 128; j++)
        session.request({ ':authority': 'shop.test', ...from(client) }).on('error', () => {});
    }
    await until(() => waiting === client * 1_024);
    assert.equal((await ingress.get('/', from(client))).status, 429);
  }
  assert.equal((await ingress.get('/', from(5))).status, 503);
  assert.equal((await ingress.get('/', { ':authority': 'blue.test', ...from(5) })).status, 200);
});

test('a request is retried on another instance only when that is safe', async (t) => {
  const dead = backendAt(await freePort());
  const web = await serve(t, echo('web'));
  const crashing = await serve(t, (request) => request.socket.destroy());
  const cut = await serve(t, (_, response) => response.write('half', () => response.destroy()));
  const garbage = await serve(
    t,
    createTcpServer((socket) => socket.end('nonsense\r\n\r\n')),
  );
  const ingress = await TestIngress.start(t, [
    ...routesOf('host=shop.test', [dead, web]),
    ...routesOf('host=shop.test path=/get,/post', [crashing, web]),
    ...Object.entries({ dead, cut, garbage }).flatMap(([path, backend]) =>
      routesOf(`host=shop.test path=/${path}`, [backend]),
    ),
  ]);
  assert.equal(JSON.parse((await ingress.get('/', {}, 'order')).body).body, 'order');
  assert.deepEqual(
    [(await ingress.get('/get')).status, (await ingress.get('/post', {}, 'order')).status],
    [200, 502],
  );
  assert.match(
    (await ingress.get('/dead')).body,
    /^502 Bad Gateway: no instance of this service accepts connections/,
  );
  assert.equal((await ingress.get('/garbage')).status, 502);
  await assert.rejects(ingress.get('/cut'), /NGHTTP2_INTERNAL_ERROR/);
  assert.doesNotMatch(await ingress.raw('https', ['GET /cut HTTP/1.1', host]), /\r\n0\r\n/);
});

test('a removed backend finishes its streamed response, and is reported until then', async (t) => {
  let open: ServerResponse | undefined;
  const old = await serve(t, (_, response) => {
    open = response;
    response.write('first');
  });
  const ingress = await TestIngress.start(t, routesOf('host=shop.test', [old]));
  const client = ingress.open('https');
  client.write(`GET /?token=1 HTTP/1.1\r\n${host}\r\n\r\n`);
  await until(() => client.text.includes('first'));
  ingress.set(routesOf('host=shop.test', [await serve(t, echo('new'))]));
  assert.deepEqual(ingress.reports.at(-1)?.draining, [`alloc:${old.Port}`]);
  assert.match((await ingress.get('/')).body, /"new"/);
  open?.end('last');
  await until(
    () => client.text.endsWith('last\r\n0\r\n\r\n') && ingress.reports.at(-1)?.draining.length === 0,
  );
  await ingress.clock.advance(1_000);
  const logged = ingress.reports.flatMap(({ accessLog }) =>
    accessLog.map(({ path, status, namespace }) => [path, status, namespace]),
  );
  assert.deepEqual(logged, Array(2).fill(['/', 200, 'red']));
  const drained = ingress.proxy.drain();
  client.write(`GET / HTTP/1.1\r\n${host}\r\n\r\n`);
  assert.match(await client.gone, /connection: close.*"new"/s);
  await until(
    async () => (await Promise.race([drained.then(() => true), ingress.clock.advance(1_000)])) === true,
  );
});

test('a client disconnect cancels its request, and a partial body is not treated as complete', async (t) => {
  const seen: string[] = [];
  const backend = await serve(t, (request) => {
    request
      .once('data', () => seen.push('data'))
      .on('close', () => seen.push(`complete: ${request.complete}`));
  });
  const ingress = await TestIngress.start(t, routesOf('host=shop.test', [backend]));
  const stream = ingress.session.request({ ':method': 'POST', ':authority': 'shop.test', ':path': '/' });
  stream.on('error', () => {}).write('half');
  await until(() => seen.length === 1);
  stream.destroy();
  await until(() => seen.length === 2);
  assert.deepEqual(seen, ['data', 'complete: false']);
});

test('gRPC gets trailers, trailers-only responses, resets and streaming in both directions', async (t) => {
  const server = createHttp2Server().on('stream', (stream, headers) => {
    stream.on('error', () => {});
    if (headers[':path'] === '/missing') return stream.respond({ 'grpc-status': '12' }, { endStream: true });
    stream.respond({ 'x-te': String(headers['te']) }, { waitForTrailers: true });
    if (headers[':path'] === '/reset')
      return void stream.write('half', () => stream.destroy(new Error('failed')));
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' })).pipe(stream);
  });
  const backends = [backendAt(await freePort(), 'h2c'), await serve(t, server, 'h2c')];
  const ingress = await TestIngress.start(t, routesOf('host=shop.test protocol=grpc', backends));
  const { body, headers, trailers } = await ingress.get('/echo', { te: 'trailers' }, 'ping');
  assert.deepEqual([body, headers['x-te'], trailers['grpc-status']], ['ping', 'trailers', '0']);
  const call = (path: string) =>
    ingress.session.request({ ':method': 'POST', ':authority': 'shop.test', ':path': path });
  const [head, flags] = await once(call('/missing').end(), 'response');
  assert.deepEqual([head['grpc-status'], flags & constants.NGHTTP2_FLAG_END_STREAM], ['12', 1]);
  await assert.rejects(ingress.get('/reset', {}, ''), /NGHTTP2_INTERNAL_ERROR/);
  const stream = call('/echo');
  for (const message of ['one', 'two']) {
    stream.write(message);
    assert.equal(String(await once(stream, 'data')), message);
  }
  await once(stream.end(), 'trailers');
});

test('WebSockets and TCP ports carry data both ways, under the same access rules', async (t) => {
  const server = createServer();
  new WebSocketServer({ server, path: '/ws' }).on('connection', (socket) =>
    socket.on('message', (data) => socket.send(`${data}!`)),
  );
  const web = [await serve(t, server)];
  const tcp = await serve(
    t,
    createTcpServer({ allowHalfOpen: true }, async (socket) => {
      const chunks: Buffer[] = [];
      socket
        .on('data', (chunk: Buffer) => chunks.push(chunk))
        .on('end', () => socket.end(`got ${chunks.join('')}`));
    }),
  );
  const ingress = await TestIngress.start(t);
  const routes = [
    ...routesOf('host=shop.test tls=off', web),
    ...routesOf('host=shop.test path=/private tls=off allow=10.0.0.1', web),
  ];
  ingress.set([...routes, ...routesOf(`tcp=${ingress.ports.tcp}`, [backendAt(await freePort()), tcp])]);
  const open = (path: string): WebSocket =>
    new WebSocket(`ws://127.0.0.1:${ingress.ports.http}${path}`, { headers: { host: 'shop.test' } });
  await assert.rejects(once(open('/private'), 'open'), /403/);
  await assert.rejects(once(open('/other'), 'open'), /400/);
  const socket = open('/ws');
  await once(socket, 'open');
  assert.equal(await ingress.open('tcp').end('query').gone, 'got query');
  ingress.set(routesOf(`tcp=${ingress.ports.tcp} allow=10.0.0.1`, [tcp]));
  assert.equal(await ingress.open('tcp').end('query').gone, '');
  socket.send('still here');
  assert.equal(String((await once(socket, 'message'))[0]), 'still here!');
  assert.deepEqual(ingress.reports.at(-1)?.draining, []);
  socket.close();
  await once(socket, 'close');
});

test('backends outside the mesh get no requests once their routes have expired', async (t) => {
  const routes = routesOf('host=shop.test', [await serve(t, echo('web'))]);
  const ingress = await TestIngress.start(t);
  ingress.set(routes, { backendsExpireAtMs: ingress.clock.nowMs() + 2_000 });
  assert.equal((await ingress.get('/')).status, 200);
  await ingress.clock.advance(3_000);
  assert.equal((await ingress.get('/')).status, 503);
  ingress.set(routes, { backendsExpireAtMs: ingress.clock.nowMs() - 1 });
  assert.equal((await ingress.get('/')).status, 503);
  ingress.set(routes, { backendsExpireAtMs: ingress.clock.nowMs() + 2_000 });
  assert.equal((await ingress.get('/')).status, 200);
});

test('load balancers get 200 for any host or none, until the node is drained, stops or has lost its routes', async (t) => {
  const Routes = routesOf('host=shop.test allow=10.0.0.1', [await serve(t, echo('web'))]);
  const ingress = await TestIngress.start(t);
  const path = '/.well-known/serai/ready';
  ingress.set(Routes, { backendsExpireAtMs: ingress.clock.nowMs() + 2_000 });
  assert.equal((await ingress.get(path)).status, 200);
  assert.match(await ingress.open('http').end(`GET ${path} HTTP/1.0\r\n\r\n`).gone, /^HTTP\/1.1 200/);
  await ingress.clock.advance(3_000);
  assert.equal((await ingress.get(path)).status, 503);

  for (const more of [{ isStopping: true }, { view: { Routes, Challenges: {}, IsDrained: true } }]) {
    ingress.set(Routes, more);
    assert.equal((await ingress.get(path)).status, 503);
  }
  assert.ok(ingress.reports.at(-1)?.readyAtMs);
  assert.deepEqual(
    ingress.reports.flatMap(({ accessLog }) => accessLog),
    [],
  );
});

test('expired routes keep the backends that the agent confirms, unless they have a guard', async (t) => {
  const backend = await serve(t, echo('web'));
  const ingress = await TestIngress.start(t);
  const nowMs = ingress.clock.nowMs();
  const statusWith = async (tags: string, allocIds: string[]) => {
    ingress.set(routesOf(tags, [backend]), {
      backendsExpireAtMs: nowMs - 1,
      localBackends: { allocIds, expireAtMs: nowMs + 2_000 },
    });
    return (await ingress.get('/')).status;
  };
  assert.equal(await statusWith('host=shop.test allow=127.0.0.1', [backend.AllocID]), 503);
  assert.equal(await statusWith('host=shop.test', ['other']), 503);
  assert.equal(await statusWith('host=shop.test', [backend.AllocID]), 200);

  await ingress.clock.advance(3_000);
  assert.equal((await ingress.get('/')).status, 503);
});

test('limit: access log entries beyond a rate of 500 per second are only counted', async (t) => {
  const ingress = await TestIngress.start(t);
  for (let i = 0; i < 501; i++) await ingress.get('/');
  await ingress.clock.advance(1_000);
  await ingress.get('/');
  await ingress.clock.advance(1_000);
  assert.deepEqual(
    ingress.reports.slice(-2).map(({ accessLog, dropped }) => [accessLog.length, dropped]),
    [
      [500, 1],
      [1, 0],
    ],
  );
});

test("a job's requests are counted with their errors, and with the time until the response begins", async (t) => {
  const held = Promise.withResolvers<ServerResponse>();
  const web = await serve(t, ({ url }, response) => {
    if (url === '/slow') held.resolve(response);
    else response.writeHead(Number(url?.slice(1))).end();
  });
  const ingress = await TestIngress.start(t, [
    ...routesOf('host=shop.test', [web]),
    ...routesOf('host=down.test tls=off', [], 'blue'),
    ...routesOf('host=own.test tls=off', []).map((route) => ({ ...route, Namespace: '', JobID: '' })),
  ]);
  for (const path of ['/200', '/404', '/500']) await ingress.raw('https', [`GET ${path} HTTP/1.1`, host]);
  for (const name of ['shop', 'down', 'own', 'unknown'])
    await ingress.raw('http', ['GET / HTTP/1.1', `Host: ${name}.test`]);
  const client = ingress.open('https');
  client.write(`GET /slow HTTP/1.1\r\n${host}\r\nConnection: close\r\n\r\n`);
  const slow = await held.promise;
  await ingress.clock.advance(200);
  slow.write('first');
  await until(() => client.text.includes('first'));
  await ingress.clock.advance(700);
  slow.end();
  await client.gone;
  // The redirect to HTTPS and the 503 have no latency, because no backend was tried.
  await ingress.clock.advance(3_000);
  assert.deepEqual(
    ingress.reports
      .flatMap(({ traffic = [] }) => traffic)
      .map(({ Namespace, JobID, Requests, Errors, Latencies }) => [
        Namespace,
        JobID,
        Requests,
        Errors,
        Latencies?.join(''),
      ]),
    [
      ['red', 'app', 5, 1, '300001000000'],
      ['blue', 'app', 1, 1, '000000000000'],
    ],
  );
});
