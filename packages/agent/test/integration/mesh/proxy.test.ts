// SPDX-License-Identifier: MPL-2.0
// Two real mesh proxies between plain sockets, with good and bad peers.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { connect as connectHttp2, createServer as createHttp2Server } from 'node:http2';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { fetchHttp, systemClock } from '#base';
import { type MeshCredential, meshFlushMs } from '#mesh';
import { freePorts, until } from '#testing';
import { ConnectionTable, maxAllocConnections } from '../../../src/mesh/proxy/connections.ts';
import { maxPendingHandshakes } from '../../../src/mesh/proxy/inbound.ts';
import { at, endpointAt, TestMeshProxy, testMeshCa } from './mesh-fixture.ts';

const closed = (socket: Socket): Promise<void> =>
  new Promise((resolve) =>
    socket
      .on('error', () => {})
      .once('close', () => resolve())
      .resume(),
  );

async function echoes(socket: Socket): Promise<void> {
  socket.write('ping');
  assert.equal(String((await once(socket, 'data'))[0]), 'ping');
}

test('the mesh proxy', { timeout: 300_000 }, async (t) => {
  const [app = 0, dead = 0, good = 0, broken = 0, impostor = 0, upstream = 0, ...more] = await freePorts(14);
  const [http1 = 0, http2 = 0, exposed1 = 0, exposed2 = 0, flooded = 0, slow = 0, sink = 0, batch = 0] = more;
  const caller = new TestMeshProxy();
  const callee = new TestMeshProxy();
  t.after(() => Promise.all([caller.close(), callee.close()]));
  const listen = (server: Server, port: number) => {
    t.after(() => void server.close());
    return once(server.listen(port, '127.0.0.1'), 'listening');
  };
  let accepted = 0;
  const echo = (socket: Socket): void => {
    accepted += 1;
    socket.on('error', () => {}).pipe(socket);
  };
  await listen(createServer({ allowHalfOpen: true }, echo), app);
  const dial = (port = upstream): Socket =>
    connect({ host: '127.0.0.1', port, allowHalfOpen: true }).on('error', () => {});
  let ca = await testMeshCa();
  const exposed = [
    { path: '/health', http2: false, listen: at(exposed1), local: at(http1) },
    { path: '/health', http2: true, listen: at(exposed2), local: at(http2) },
  ];
  const callees = [
    { identity: 'a/db', inbound: { listen: at(good), local: at(app) }, exposed },
    { identity: 'a/db', inbound: { listen: at(broken), local: at(dead) } },
    { identity: 'b/db', inbound: { listen: at(impostor), local: at(http1) } },
  ];
  const serve = (allowed = true, Generation = 0) =>
    callee.apply(ca, callees, {
      Trust: { ...ca.trust, Generation },
      Sources: { 'a/db': { 'a/web': allowed, '*': false }, 'b/db': { '*': true } },
    });
  const call = (...ports: number[]) =>
    caller.apply(ca, [{ identity: 'a/web', upstreams: [{ destination: 'a/db', listen: at(upstream) }] }], {
      Endpoints: { 'a/db': ports.map(endpointAt) },
    });
  assert.deepEqual(await Promise.all([serve(), call(dead, broken, impostor, good)]), [{}, {}]);

  await t.test(
    "skips a dead node, a dead application and another namespace's service, and forwards a half-close",
    async () => {
      const sent = randomBytes(4 << 20);
      assert.ok((await buffer(dial().end(sent))).equals(sent));
      await until(() => callee.traffic.of('inbound', 'a/web', 'a/db').BytesSent === sent.length);
      assert.equal(callee.traffic.of('inbound', 'a/web', 'a/db').Failed, 1);
      await call(good);
    },
  );

  await t.test(
    'a missing, foreign or expired certificate, or another identity, never reaches the application',
    async () => {
      const before = accepted;
      const as = (credential?: MeshCredential): Socket =>
        connectTls({
          host: '127.0.0.1',
          port: good,
          rejectUnauthorized: false,
          ...(credential && { cert: credential.leaf.CertificatePEM, key: credential.keyPem }),
        });
      const bad = [
        undefined,
        await (await testMeshCa()).issue('a/web'),
        await ca.issue('a/web', -60_000),
        await ca.issue('b/web'),
      ];
      for (const credential of bad) await closed(as(credential).end('ping'));
      await closed(dial(good).end('GET / HTTP/1.0\r\n\r\n'));
      assert.equal(accepted, before);
      await until(() => callee.traffic.of('inbound', '', 'a/db').Denied === 3);
      assert.match(callee.traffic.of('inbound', '', 'a/db').LastError, /CERT_HAS_EXPIRED/);
      const plainTls = as(await ca.issue('a/web'));
      await echoes(plainTls);
      plainTls.destroy();
    },
  );

  await t.test(
    "presents its alias only when asked for it, and accepts no alias as a caller's name",
    async () => {
      const { leaf, keyPem: key } = await ca.issue('a/web');
      const as = (servername: string, cert = leaf.CertificatePEM, port = good) =>
        connectTls({ host: '127.0.0.1', port, servername, rejectUnauthorized: false, cert, key });
      for (const [servername, name] of [
        ['a-dc1-db_ns_a', 'db_ns_a'],
        ['a-dc1-db', 'db'],
        ['b-dc1-db_ns_b', 'db'],
      ] as const) {
        const socket = as(servername);
        await echoes(socket);
        assert.equal(
          socket.getPeerCertificate().subjectaltname,
          `URI:spiffe://test.consul/ns/a/dc/dc1/svc/${name}`,
        );
        socket.destroy();
      }
      // b/db allows every valid identity.
      await closed(as('b-dc1-db_ns_b', leaf.Alias?.CertificatePEM, impostor).end('ping'));
      await until(() => /INVALID_PURPOSE/.test(callee.traffic.of('inbound', '', 'b/db').LastError));
    },
  );

  await t.test('a caller that one version denies reaches the instances of another', async () => {
    const both = [callees[0] ?? {}, { identity: 'a/db', inbound: { listen: at(broken), local: at(app) } }];
    await callee.apply(ca, both, {
      Sources: { 'a/db alloc-0': { '*': false }, 'a/db alloc-1': { 'a/web': true } },
    });
    const callBoth = (RuleSet: number) =>
      caller.apply(ca, [{ identity: 'a/web', upstreams: [{ destination: 'a/db', listen: at(upstream) }] }], {
        Endpoints: {
          'a/db': [
            { ...endpointAt(good), Weight: 100 },
            { ...endpointAt(broken), RuleSet },
          ],
        },
      });
    await callBoth(0);
    await assert.rejects(
      buffer(dial()),
      { code: 'ECONNRESET' },
      'instances with equal rules are not all tried',
    );
    await callBoth(1);
    for (let i = 0; i < 3; i++) assert.equal(String(await buffer(dial().end('ping'))), 'ping');
    await Promise.all([serve(), call(good)]);
  });

  await t.test('idle peers do not block callers', async () => {
    const silent = Array.from({ length: maxPendingHandshakes + 8 }, () => connect(good, '127.0.0.1'));
    await Promise.race(silent.map(closed));
    assert.equal(String(await buffer(dial().end('ping'))), 'ping');
    for (const socket of silent) socket.destroy();
    await until(() => /unfinished TLS handshakes/.test(callee.traffic.of('inbound', '', 'a/db').LastError));
  });

  await t.test(
    'nodes switch to a new root in any order, and a revocation or forced rotation closes connections',
    async () => {
      const open = dial();
      await echoes(open);
      ca = await testMeshCa(ca);
      for (const renew of [serve, () => call(good)]) {
        await renew();
        assert.equal(String(await buffer(dial().end('ping'))), 'ping');
        await echoes(open);
      }
      await Promise.all([assert.rejects(buffer(open), { code: 'ECONNRESET' }), serve(false)]);
      await assert.rejects(buffer(dial()), { code: 'ECONNRESET' });
      await serve();
      const next = dial();
      await echoes(next);
      await Promise.all([closed(next.on('end', () => next.destroy())), serve(true, 1)]);
    },
  );

  await t.test('an upgrade loses no connection, and the old proxy still obeys a revocation', async () => {
    await serve();
    const open = dial();
    await echoes(open);
    const oldPid = callee.process.pid;
    await callee.upgrade();
    let isUpgraded = false;
    const upgrading = serve().finally(() => {
      isUpgraded = true;
    });
    while (!isUpgraded) {
      assert.equal(String(await buffer(dial().end('ping'))), 'ping');
      await systemClock.sleep(50);
    }
    await upgrading;
    assert.notEqual(callee.process.pid, oldPid);
    await echoes(open);
    await Promise.all([closed(open.on('end', () => open.destroy())), serve(false)]);
    await until(() => !existsSync(`/proc/${oldPid}`));
  });

  await t.test(
    'an allocation that floods its upstream fills only its own share of the connection table',
    async () => {
      await serve();
      const sidecars = [
        { identity: 'a/web', upstreams: [{ destination: 'a/db', listen: at(upstream) }] },
        { identity: 'a/flood', upstreams: [{ destination: 'a/nobody', listen: at(flooded) }] },
      ];
      await caller.apply(ca, sidecars, { Endpoints: { 'a/db': [endpointAt(good)] } });
      const flood: Socket[] = [];
      // Connections time out while they wait for an instance, so a slow machine may need several rounds.
      await until(async () => {
        if (flood.length > maxAllocConnections) await systemClock.sleep(300);
        const batch = Array.from({ length: flood.length > maxAllocConnections ? 128 : 1_050 }, () =>
          dial(flooded),
        );
        flood.push(...batch);
        await Promise.allSettled(batch.map((socket) => once(socket, 'connect')));
        return /has reached its limit/.test(caller.traffic.of('outbound', 'a/flood', 'a/nobody').LastError);
      });
      assert.equal(String(await buffer(dial().end('ping'))), 'ping');
      for (const socket of flood) socket.destroy();
    },
  );

  await t.test('only exposed paths are served without mTLS', async () => {
    await listen(
      createHttpServer((request, response) => {
        // BusyBox's httpd sends a body in response to HEAD.
        if (request.method === 'HEAD') request.socket.end('HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok');
        else if (request.url === '/health?invalid') request.socket.end('ok\n');
        else response.end(`saw ${request.url}`);
      }),
      http1,
    );
    const get = async (path: string, method = 'GET'): Promise<string> => {
      const { status, body } = await fetchHttp(
        { target: { secure: false, host: '127.0.0.1', port: exposed1, path }, method },
        { maxBytes: 1_000, error: () => new Error('too large') },
      );
      return status === 200 ? String(body) : String(status);
    };
    const paths = ['/health?full', '/', '/health/../admin', '/healthz'];
    assert.deepEqual(await Promise.all(paths.map((path) => get(path))), [
      'saw /health?full',
      '404',
      '404',
      '404',
    ]);
    assert.deepEqual([await get('/health', 'HEAD'), await get('/health?invalid')], ['', '502']);
    const grpc = createHttp2Server((request, response) => {
      response.addTrailers({ 'grpc-status': '0' });
      request.pipe(response);
    });
    await listen(grpc, http2);
    const session = connectHttp2(`http://127.0.0.1:${exposed2}`);
    t.after(() => session.destroy());
    const stream = session.request({ ':method': 'POST', ':path': '/health' }).end('ping');
    const [[trailers], body] = await Promise.all([once(stream, 'trailers'), buffer(stream)]);
    assert.deepEqual([String(body), trailers['grpc-status']], ['ping', '0']);
    assert.equal((await once(session.request({ ':path': '/admin' }), 'response'))[0][':status'], 404);
  });

  await t.test("a slow receiver gets the rest of a stopped allocation's data, or else a reset", async () => {
    const receiver = createServer({ allowHalfOpen: true, pauseOnConnect: true });
    await listen(receiver, sink);
    await callee.apply(ca, [{ identity: 'a/sink', inbound: { listen: at(slow), local: at(sink) } }], {
      Sources: { 'a/sink': { 'a/batch': true } },
    });
    const sidecars = [{ identity: 'a/batch', upstreams: [{ destination: 'a/sink', listen: at(batch) }] }];
    await caller.apply(ca, sidecars, { Endpoints: { 'a/sink': [endpointAt(slow)] } });
    // More than the kernel's buffers hold, so that part of it waits at the calling proxy.
    const sent = Buffer.alloc(64 << 20);
    const send = async (): Promise<Socket> => {
      dial(batch).end(sent);
      return (await once(receiver, 'connection'))[0];
    };
    const delivered = await send();
    const cut = await send();
    await caller.apply(ca, [], {});
    await systemClock.sleep(meshFlushMs + 500);
    assert.equal((await buffer(delivered)).length, sent.length);
    await caller.apply(ca, [], { Trust: { ...ca.trust, Generation: 1 } });
    await assert.rejects(buffer(cut), { code: 'ECONNRESET' });
  });

  await t.test("an application's reset reaches its peer as a reset, after the data before it", async () => {
    const [port = 0, inbound = 0, outbound = 0] = await freePorts(3);
    const reply = (socket: Socket): void => {
      socket.once('data', () => socket.write('half', () => socket.resetAndDestroy()));
    };
    await listen(createServer(reply), port);
    await callee.apply(ca, [{ identity: 'a/cut', inbound: { listen: at(inbound), local: at(port) } }], {
      Sources: { 'a/cut': { 'a/web': true } },
    });
    await caller.apply(
      ca,
      [{ identity: 'a/web', upstreams: [{ destination: 'a/cut', listen: at(outbound) }] }],
      {
        Endpoints: { 'a/cut': [endpointAt(inbound)] },
      },
    );
    const socket = dial(outbound);
    socket.write('ping');
    assert.equal(String((await once(socket, 'data'))[0]), 'half');
    await assert.rejects(once(socket, 'end'), { code: 'ECONNRESET' });
  });

  await t.test('a port that is in use affects only that allocation', async () => {
    const problems = await callee.apply(
      ca,
      [...callees, { identity: 'a/late', inbound: { listen: at(app), local: at(dead) } }],
      {},
    );
    assert.deepEqual(problems, {
      'alloc-3': "can't listen for the inbound port of a/late: address already in use",
    });
  });
});

test('reaching a connection limit affects only that allocation or namespace', () => {
  const table = new ConnectionTable(systemClock);
  const admit = (allocId: string, identity: string, socket = new EventEmitter()) =>
    table.admit({ kind: 'inbound', allocId, identity, socket: '', local: '' }, socket as Socket);
  const first = new EventEmitter();
  admit('one', 'a/db', first);
  for (let i = 1; i < maxAllocConnections; i++) admit('one', 'a/db');
  assert.match(admit('one', 'a/db') ?? '', /^the allocation has reached/);
  first.emit('close');
  assert.equal(admit('one', 'a/db'), undefined);
  for (let i = 0; i < 2 * maxAllocConnections; i++) assert.equal(admit(`more-${i % 2}`, 'a/db'), undefined);
  assert.match(admit('fourth', 'a/db') ?? '', /^its namespace/);
  assert.equal(admit('other', 'b/db'), undefined);
});
