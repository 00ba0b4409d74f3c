// SPDX-License-Identifier: MPL-2.0
// Tests the RPC port over TLS: which peers are accepted, and what happens to connections when certificates change.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { make, Status_Leader } from '@serai/api';
import { LogHub, nullLogger, nullMetrics, systemClock } from '#base';
import { type PeerIdentity, type TlsRules, type TlsSetup, TlsStore } from '#pki';
import { ConnectionPool, clientPool, parseAddress, Router, RpcListener, secureDial } from '#rpc';
import { openHalfOpenConnections, strictTls, TestCa, type TestCertificateOptions, until } from '#testing';

const ca = await TestCa.create();
const otherCa = await TestCa.create();
const plain: TlsSetup | undefined = undefined;
const request = make(Status_Leader.request, { Region: 'global' });

interface Stage {
  readonly store: TlsStore;
  readonly listener: RpcListener;
  readonly lines: string[];
  /** The identity of each accepted caller. */
  readonly peers: (PeerIdentity | undefined)[];
  release(): void;
}

async function serve(
  t: TestContext,
  setup: TlsSetup | undefined,
  options: { readonly held?: boolean; readonly handshakeTimeoutMs?: number } = {},
): Promise<Stage> {
  const { held = false, handshakeTimeoutMs = 60_000 } = options;
  const lines: string[] = [];
  const hub = new LogHub(systemClock, 'debug');
  hub.addSink((entry) => lines.push(JSON.stringify(entry)));
  const log = hub.logger('rpc');
  const store = new TlsStore(setup, { clock: systemClock, log });
  const peers: (PeerIdentity | undefined)[] = [];
  const gate = Promise.withResolvers<void>();
  const router = new Router().handle(Status_Leader, async (_args, context) => {
    peers.push(context.peer);
    if (held) await gate.promise;
    return '127.0.0.1:4647';
  });
  const listener = new RpcListener(
    { host: '127.0.0.1', port: 0, drainMs: 0, handshakeTimeoutMs },
    { clock: systemClock, log, metrics: nullMetrics, router, tls: store },
  );
  await listener.start();
  t.after(() => {
    gate.resolve();
    return listener.stop();
  });
  return { store, listener, lines, peers, release: () => gate.resolve() };
}

function caller(
  t: TestContext,
  setup: TlsSetup | undefined,
  onRetired = (): void => {},
): { pool: ConnectionPool; store: TlsStore } {
  const store = new TlsStore(setup, { clock: systemClock, log: nullLogger });
  const dial = secureDial({ region: 'global', timeoutMs: 60_000 }, { clock: systemClock, store });
  const pool = new ConnectionPool(clientPool, {
    clock: systemClock,
    log: nullLogger,
    metrics: nullMetrics,
    dial,
    onRetired,
  });
  store.onReplace(() => pool.renew());
  t.after(() => pool.stop());
  return { pool, store };
}

const ask = (pool: ConnectionPool, stage: Stage): Promise<string> =>
  pool.call(stage.listener.address, { method: Status_Leader, args: request }, { timeoutMs: 60_000 });

test('a client with a certificate for its role can make calls, and the server identifies it', async (t) => {
  const stage = await serve(t, await ca.setup());
  const { pool } = caller(t, await ca.setup({ role: 'client', holder: 'node-1' }));
  assert.equal(await ask(pool, stage), '127.0.0.1:4647');
  assert.equal(stage.peers[0]?.certified?.holder, 'node-1');
});

const strangers: readonly (readonly [string, TestCa, TestCertificateOptions])[] = [
  ['of the command line', ca, { role: 'cli' }],
  ['of a client of another region', ca, { role: 'client', region: 'eu' }],
  ['of a host of the same CA', ca, { names: ['client.example.com'] }],
  ['of another CA', otherCa, { role: 'client' }],
];

for (const [what, issuer, options] of strangers) {
  test(`a certificate ${what} cannot call any method`, async (t) => {
    const stage = await serve(t, await ca.setup());
    const setup = await issuer.setup(options);
    const material = { ...setup.material, caPem: ca.issuer.certificatePem };
    const { pool } = caller(t, { ...setup, material });
    await assert.rejects(ask(pool, stage));
    assert.deepEqual(stage.peers, []);
    await until(() => stage.lines.some((line) => /rpc connection refused/.test(line)), 'the log says so');
  });
}

test('servers of other regions may connect, for federation', async (t) => {
  const stage = await serve(t, await ca.setup());
  const { pool } = caller(t, await ca.setup({ role: 'server', region: 'eu' }));
  await ask(pool, stage);
  assert.deepEqual(stage.peers[0]?.roles, [{ role: 'server', region: 'eu' }]);
});

test('without verify_server_hostname any certificate from the CA is accepted, but one is still required', async (t) => {
  const rules: TlsRules = { ...strictTls, verifyServerHostname: false };
  const stage = await serve(t, await ca.setup({}, rules));
  const { pool } = caller(t, await ca.setup({ names: ['host'] }, rules));
  await ask(pool, stage);
  await assert.rejects(ask(caller(t, plain).pool, stage));
});

async function firstBytes(stage: Stage, bytes: Buffer): Promise<void> {
  const { host, port } = parseAddress(stage.listener.address);
  const socket: Socket = connect(port, host);
  socket.on('error', () => {});
  socket.write(bytes);
  await once(socket, 'close');
}

test('protocol mismatches are logged: plain RPC, HTTP, TLS without its prefix byte, and nested TLS', async (t) => {
  const stage = await serve(t, await ca.setup());
  const cases: readonly (readonly [Buffer, RegExp])[] = [
    [Buffer.from([6]), /plain RPC, but tls\.rpc is enabled/],
    [Buffer.from('GET / HTTP/1.1\r\n\r\n'), /HTTP to the RPC port/],
    [Buffer.from([0x16, 3, 1, 0, 5]), /TLS without the RPC protocol byte/],
    [Buffer.from([4, 71, 69, 84, 32, 47, 32, 72, 84, 84, 80, 47, 49, 46, 49, 13, 10]), /plain HTTP/],
    [Buffer.from([4, 4, 4, 4, 4, 4]), /does not speak TLS|closed|record/],
  ];
  for (const [bytes, expected] of cases) {
    await firstBytes(stage, bytes);
    await until(() => expected.test(stage.lines.slice(-3).join('\n')), `the log says ${expected}`);
  }
  assert.deepEqual(stage.peers, []);
});

test('TLS to a port without TLS is logged', async (t) => {
  const stage = await serve(t, plain);
  await assert.rejects(
    ask(caller(t, await ca.setup({ role: 'client' })).pool, stage),
    /closed the connection|failed to get conn/,
  );
  await until(() => /tls is not enabled on this agent/.test(stage.lines.join('\n')), 'the log says so');
});

test('upgrade mode accepts both plaintext and TLS, and plaintext is rejected afterward', async (t) => {
  const both: TlsRules = { ...strictTls, rpc: 'both' };
  const stage = await serve(t, plain);
  const old = caller(t, plain);
  await ask(old.pool, stage);
  stage.store.replace(await ca.setup({}, both));
  await ask(old.pool, stage);
  await ask(caller(t, await ca.setup({ role: 'client' })).pool, stage);
  assert.deepEqual(
    stage.peers.map((peer) => peer?.names[0]),
    [undefined, undefined, 'client.global.nomad'],
  );
  stage.store.replace(await ca.setup());
  await assert.rejects(ask(caller(t, plain).pool, stage));
});

test('a call in flight during a reload completes, and later calls use the new certificate', async (t) => {
  const stage = await serve(t, await ca.setup(), { held: true });
  const { pool, store } = caller(t, await ca.setup({ role: 'client', holder: 'first' }));
  const running = ask(pool, stage);
  while (stage.peers.length === 0) await systemClock.sleep(5);
  store.replace(await ca.setup({ role: 'client', holder: 'second' }));
  stage.store.replace(await ca.setup());
  const next = ask(pool, stage);
  while (stage.peers.length === 1) await systemClock.sleep(5);
  stage.release();
  assert.deepEqual(await Promise.all([running, next]), ['127.0.0.1:4647', '127.0.0.1:4647']);
  assert.deepEqual(
    stage.peers.map((peer) => peer?.certified?.holder),
    ['first', 'second'],
  );
});

test("a busy node learns that it must announce itself again after its server's renewal", async (t) => {
  const setup = await ca.setup();
  const stage = await serve(t, setup);
  let announcements = 0;
  const { pool } = caller(t, await ca.setup({ role: 'client' }), () => announcements++);
  await ask(pool, stage);
  stage.store.replace(setup);
  // The server's notice arrives before the first reply.
  await ask(pool, stage);
  await ask(pool, stage);
  assert.equal(announcements, 1);
});

test('a node that connects while its server renews is told to connect again', async (t) => {
  const setup = await ca.setup();
  const stage = await serve(t, setup);
  const clock = systemClock;
  const store = new TlsStore(await ca.setup({ role: 'client' }), { clock, log: nullLogger });
  const secure = secureDial({ region: 'global', timeoutMs: 60_000 }, { clock, store });
  let dials = 0;
  const dial: typeof secure = async (address, signal) => {
    const transport = await secure(address, signal);
    if (++dials === 1) stage.store.replace(setup);
    return transport;
  };
  const pool = new ConnectionPool(clientPool, { clock, log: nullLogger, metrics: nullMetrics, dial });
  t.after(() => pool.stop());
  await ask(pool, stage);
  await ask(pool, stage);
  assert.equal(dials, 2);
});

test('revocation closes open connections immediately and fails the next handshake', async (t) => {
  const stage = await serve(t, await ca.setup(), { held: true });
  const bad = caller(t, await ca.setup({ role: 'client', holder: 'bad' }));
  const good = caller(t, await ca.setup({ role: 'client', holder: 'good' }));
  const lost = assert.rejects(ask(bad.pool, stage));
  const kept = ask(good.pool, stage);
  while (stage.peers.length < 2) await systemClock.sleep(5);
  assert.equal(
    stage.store.setRevoked((peer) => (peer.certified?.holder === 'bad' ? 'revoked' : undefined)),
    1,
  );
  await lost;
  await assert.rejects(ask(bad.pool, stage));
  stage.release();
  await kept;
  assert.equal(stage.peers.length, 2);
});

test('per-address connection slots are released, even after failed handshakes', async (t) => {
  const stage = await serve(t, await ca.setup());
  for (let i = 0; i < 150; i++) await firstBytes(stage, Buffer.from([4, 1, 2, 3, 4, 5, 6, 7]));
  const { pool } = caller(t, await ca.setup({ role: 'client' }));
  await ask(pool, stage);
  assert.equal(stage.store.sessions.count, 1);
});

test('10,000 half-open handshakes from one address do not block other clients', async (t) => {
  const stage = await serve(t, await ca.setup(), { handshakeTimeoutMs: 5_000 });
  const { pool } = caller(t, await ca.setup({ role: 'client' }));
  const stillOpen = await openHalfOpenConnections(t, {
    port: parseAddress(stage.listener.address).port,
    from: '127.0.0.2',
    total: 10_000,
    // The protocol byte that selects TLS, then the first bytes of a handshake.
    firstBytes: Uint8Array.of(4, 0x16, 3, 1, 2, 0),
    between: async () => {
      pool.renew();
      assert.equal(await ask(pool, stage), '127.0.0.1:4647');
    },
  });
  await until(() => stillOpen() === 0);
});
