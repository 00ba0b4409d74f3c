// SPDX-License-Identifier: MPL-2.0
// Tests HTTPS: which clients are accepted, the response to plain HTTP, and what happens to connections when
// certificates change.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Agent, type RequestOptions, request } from 'node:https';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { fetchHttp, HttpPool, LogHub, nullLogger, systemClock } from '#base';
import type { HttpServer } from '#http';
import { type PeerIdentity, type TlsRules, type TlsSetup, TlsStore } from '#pki';
import { strictTls, TestCa, type TestCertificateOptions, testHttp, until } from '#testing';

const ca = await TestCa.create();
const otherCa = await TestCa.create();
const open: TlsRules = { ...strictTls, verifyHttpsClient: false };
const bodyLimit = { maxBytes: 1_000, error: () => new Error('too large') };

interface Stage {
  readonly store: TlsStore;
  readonly server: HttpServer;
  readonly port: number;
  readonly lines: string[];
  /** The peer identity of each request. */
  readonly peers: (PeerIdentity | undefined)[];
}

async function serve(
  t: TestContext,
  setup: TlsSetup | undefined,
  handshakeTimeoutMs = 60_000,
): Promise<Stage> {
  const hub = new LogHub(systemClock, 'debug');
  const lines: string[] = [];
  hub.addSink((entry) => lines.push(JSON.stringify(entry)));
  const store = new TlsStore(setup, { clock: systemClock, log: hub.logger('tls') });
  const peers: (PeerIdentity | undefined)[] = [];
  const { server, port } = await testHttp(t, {
    options: { handshakeTimeoutMs },
    dependencies: {
      tls: store,
      log: hub.logger('http'),
      authenticator: {
        authenticate: ({ peer }) => {
          peers.push(peer);
          return { accessorId: '' };
        },
      },
    },
  });
  return { store, server, port, lines, peers };
}

interface Caller {
  readonly agent: Agent;
  readonly options: RequestOptions;
}

async function caller(
  t: TestContext,
  issuer: TestCa | undefined,
  options: TestCertificateOptions = {},
): Promise<Caller> {
  const mine = await issuer?.issue(options);
  const agent = new Agent({ keepAlive: true, maxCachedSessions: 100 });
  t.after(() => agent.destroy());
  return {
    agent,
    options: {
      agent,
      ca: ca.issuer.certificatePem,
      ...(mine ? { cert: mine.certificatePem, key: mine.keyPem } : {}),
    },
  };
}

async function get(stage: Stage, from: Caller, path = '/v1/agent/health'): Promise<number> {
  const sent = request({
    ...from.options,
    host: '127.0.0.1',
    servername: 'localhost',
    port: stage.port,
    path,
  });
  sent.end();
  const [response] = (await once(sent, 'response')) as [import('node:http').IncomingMessage];
  response.resume();
  await once(response, 'end');
  return response.statusCode ?? 0;
}

test('verify_https_client: any certificate from the CA is accepted, regardless of its names', async (t) => {
  const stage = await serve(t, await ca.setup());
  assert.equal(await get(stage, await caller(t, ca, { role: 'cli' })), 200);
  assert.equal(await get(stage, await caller(t, ca, { names: ['laptop.example'] })), 200);
  assert.deepEqual(
    stage.peers.map((peer) => peer?.names[0]),
    ['cli.global.nomad', 'laptop.example'],
  );
});

const strangers: readonly (readonly [string, TestCa | undefined, TestCertificateOptions])[] = [
  ['none', undefined, {}],
  ['one of another CA', otherCa, { role: 'cli' }],
  ['one that has expired', ca, { role: 'cli', notBeforeMs: -7_200_000, notAfterMs: -3_600_000 }],
  ['one that is not valid yet', ca, { role: 'cli', notBeforeMs: 3_600_000, notAfterMs: 7_200_000 }],
];
for (const [what, issuer, options] of strangers) {
  test(`verify_https_client: ${what} is rejected in the handshake`, async (t) => {
    const stage = await serve(t, await ca.setup());
    await assert.rejects(get(stage, await caller(t, issuer, options)));
    assert.deepEqual(stage.peers, []);
    await until(() => stage.lines.some((line) => /https connection refused/.test(line)), 'the log says so');
  });
}

test('without verify_https_client, client certificates are neither requested nor trusted', async (t) => {
  const stage = await serve(t, await ca.setup({}, open));
  assert.equal(await get(stage, await caller(t, undefined)), 200);
  assert.equal(await get(stage, await caller(t, otherCa, { role: 'server' })), 200);
  assert.deepEqual(stage.peers, [undefined, undefined]);
});

async function raw(port: number, bytes: string | Buffer): Promise<string> {
  const socket = connect(port, '127.0.0.1');
  socket.on('error', () => {});
  let text = '';
  socket.on('data', (chunk: Buffer) => {
    text += chunk.toString('latin1');
  });
  socket.write(bytes);
  await once(socket, 'close');
  return text;
}

test('plain HTTP to the HTTPS port gets the same error as in Go', async (t) => {
  const stage = await serve(t, await ca.setup());
  const answer = await raw(stage.port, 'GET /v1/nodes HTTP/1.1\r\nHost: x\r\n\r\n');
  assert.match(
    answer,
    /^HTTP\/1\.0 400 Bad Request\r\n[\s\S]*Client sent an HTTP request to an HTTPS server\.\n$/,
  );
  assert.match(stage.lines.join('\n'), /uses plain HTTP, but tls\.http is enabled/);
  assert.deepEqual(stage.peers, []);
});

test('TLS to the plain HTTP port is logged', async (t) => {
  const stage = await serve(t, undefined);
  await assert.rejects(get(stage, await caller(t, ca)));
  assert.match(stage.lines.join('\n'), /uses TLS, but tls\.http is disabled/);
});

test('a silent connection is closed and its slot is released', async (t) => {
  const stage = await serve(t, await ca.setup({}, open), 500);
  await Promise.all(Array.from({ length: 100 }, () => raw(stage.port, '')));
  // On a busy machine, the timeout may be too short even for a legitimate client.
  const from = await caller(t, undefined);
  await until(() =>
    get(stage, from)
      .then((status) => status === 200)
      .catch(() => false),
  );
});

test('a reload closes idle connections, and the next connection gets the new certificate', async (t) => {
  const stage = await serve(t, await ca.setup({}, open));
  const from = await caller(t, undefined);
  await get(stage, from);
  assert.equal(stage.store.sessions.count, 1);
  stage.store.replace(await otherCa.setup({}, open));
  while (stage.store.sessions.count > 0) await systemClock.sleep(5);
  await assert.rejects(get(stage, from), /certificate|self-signed|closed|hang up|ECONNRESET/);
  const trusting = { ...from, options: { ...from.options, ca: otherCa.issuer.certificatePem } };
  assert.equal(await get(stage, trusting), 200);
});

for (const when of ['during', 'between'])
  test(`a renewal ${when} a client's requests fails none of them`, async (t) => {
    const setup = await ca.setup();
    const store = new TlsStore(setup, { clock: systemClock, log: nullLogger });
    let renews = false;
    const authenticate = (): { accessorId: string } => {
      if (renews && when === 'during') store.replace(setup);
      return { accessorId: '' };
    };
    const { port } = await testHttp(t, { dependencies: { tls: store, authenticator: { authenticate } } });
    const { certificatePem: cert, keyPem: key } = await ca.issue({ role: 'cli' });
    // With one connection, each request follows the last response at once.
    const pool = new HttpPool({
      ca: ca.issuer.certificatePem,
      cert,
      key,
      servername: 'localhost',
      maxSockets: 1,
    });
    t.after(() => pool.close());
    const target = { secure: true, host: '127.0.0.1', port, path: '/v1/agent/health' };

    const connectionHeaders = [];
    for (renews of [false, true, false, false]) {
      if (renews && when === 'between') store.replace(setup);
      const { status, headers } = await fetchHttp({ target, connection: pool }, bodyLimit);
      assert.equal(status, 200);
      connectionHeaders.push(headers.connection);
    }
    assert.deepEqual(connectionHeaders, ['keep-alive', 'close', 'keep-alive', 'keep-alive']);
  });

test('a renewal of the RPC certificate also announces the end of a plain HTTP connection', async (t) => {
  const setup = await ca.setup({}, { ...open, http: false });
  const stage = await serve(t, setup);
  const pool = new HttpPool();
  t.after(() => pool.close());
  const target = { secure: false, host: '127.0.0.1', port: stage.port, path: '/v1/agent/health' };
  await fetchHttp({ target, connection: pool }, bodyLimit);
  stage.store.replace(setup);
  const { status, headers } = await fetchHttp({ target, connection: pool }, bodyLimit);
  assert.deepEqual([status, headers.connection], [200, 'close']);

  await fetchHttp({ target, connection: pool }, bodyLimit);
  stage.store.replace(await ca.setup({}, open));
  const plaintext = await fetchHttp({ target, connection: pool }, bodyLimit).catch(() => undefined);
  assert.notEqual(plaintext?.status, 200);
});

test('a request that is pipelined behind the last response of a connection is not served', async (t) => {
  const setup = await ca.setup({}, open);
  const store = new TlsStore(setup, { clock: systemClock, log: nullLogger });
  let served = 0;
  const authenticate = (): { accessorId: string } => {
    served += 1;
    store.replace(setup);
    return { accessorId: '' };
  };
  const { port } = await testHttp(t, { dependencies: { tls: store, authenticator: { authenticate } } });
  const socket = connectTls({
    host: '127.0.0.1',
    servername: 'localhost',
    port,
    ca: ca.issuer.certificatePem,
  });
  socket.write('GET /v1/agent/health HTTP/1.1\r\nHost: localhost\r\n\r\n'.repeat(3));
  const responses = (await text(socket)).match(/HTTP\/1\.1 200/g);
  assert.equal(responses?.length, served);
});

test('TLS can be switched on and off by a reload', async (t) => {
  const stage = await serve(t, undefined);
  const from = await caller(t, undefined);
  assert.match(await raw(stage.port, 'GET /v1/agent/health HTTP/1.0\r\n\r\n'), /^HTTP\/1\.1 200/);
  stage.store.replace(await ca.setup({}, open));
  assert.equal(await get(stage, from), 200);
  stage.store.replace(undefined);
  assert.match(await raw(stage.port, 'GET /v1/agent/health HTTP/1.0\r\n\r\n'), /^HTTP\/1\.1 200/);
});

test('a revoked certificate loses its keep-alive connection, and a new one only tells it so', async (t) => {
  const stage = await serve(t, await ca.setup());
  const from = await caller(t, ca, { role: 'cli', holder: 'mallory' });
  await get(stage, from);
  const closed = stage.store.setRevoked(({ certified }) =>
    certified?.holder === 'mallory' ? 'revoked' : undefined,
  );
  assert.equal(closed, 1);
  // The first attempt may use the closed connection.
  assert.equal(await get(stage, from).catch(() => get(stage, from)), 401);
  assert.equal(stage.peers.length, 1);
  assert.equal(await get(stage, await caller(t, ca, { role: 'cli', holder: 'alice' })), 200);
});

test('a request in flight when its certificate is revoked completes, but one pipelined behind it does not', async (t) => {
  const store = new TlsStore(await ca.setup(), { clock: systemClock, log: nullLogger });
  let served = 0;
  const authenticate = (): { accessorId: string } => {
    served += 1;
    store.setRevoked(() => 'revoked');
    return { accessorId: '' };
  };
  const { port } = await testHttp(t, { dependencies: { tls: store, authenticator: { authenticate } } });
  const { certificatePem: cert, keyPem: key } = await ca.issue({ role: 'cli' });
  const socket = connectTls({
    host: '127.0.0.1',
    servername: 'localhost',
    port,
    cert,
    key,
    ca: ca.issuer.certificatePem,
  });
  socket.write('GET /v1/agent/health HTTP/1.1\r\nHost: localhost\r\n\r\n'.repeat(2));
  assert.deepEqual((await text(socket)).match(/HTTP\/1\.1 \d+/g), ['HTTP/1.1 200']);
  assert.equal(served, 1);
});
