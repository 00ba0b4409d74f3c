// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { createPublicKey } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect as connectTcp, createServer, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { type AppError, nullLogger, systemClock, systemRandom } from '#base';
import { strictTls, TestCa } from '#testing';
import { issueLeaf } from '../ca/ca.ts';
import { keyPem, newKey } from '../ca/signing.ts';
import { type TlsAccepted, TlsAcceptor } from './tls-acceptor.ts';
import { tlsConnect } from './tls-connect.ts';
import { type TlsSetup, TlsStore } from './tls-store.ts';

const ca = await TestCa.create();
const otherCa = await TestCa.create();

function storeOf(setup: TlsSetup): TlsStore {
  return new TlsStore(setup, { clock: systemClock, log: nullLogger });
}

interface Stage {
  readonly store: TlsStore;
  readonly port: number;
  /** Returns the server-side outcome of the next handshake. */
  next(): Promise<TlsAccepted | AppError>;
}

async function listen(
  t: TestContext,
  setup: TlsSetup,
  ask: 'required' | 'none' = 'required',
): Promise<Stage> {
  const store = storeOf(setup);
  const acceptor = new TlsAcceptor(
    { handshakeTimeoutMs: 2_000, clientCertificate: () => ask },
    { store, log: nullLogger },
  );
  const outcomes: (TlsAccepted | AppError)[] = [];
  const waiting: ((outcome: TlsAccepted | AppError) => void)[] = [];
  const sockets = new Set<Socket>();
  const server = createServer((raw) => {
    sockets.add(raw);
    const tell = (outcome: TlsAccepted | AppError): void => {
      const waiter = waiting.shift();
      if (waiter) waiter(outcome);
      else outcomes.push(outcome);
    };
    acceptor.accept(raw).then(tell, tell);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return {
    store,
    port: (server.address() as AddressInfo).port,
    next: () =>
      new Promise((resolve) => {
        const ready = outcomes.shift();
        if (ready) resolve(ready);
        else waiting.push(resolve);
      }),
  };
}

async function tcp(t: TestContext, port: number): Promise<Socket> {
  const socket = connectTcp(port, '127.0.0.1');
  t.after(() => socket.destroy());
  await once(socket, 'connect');
  return socket;
}

const text = (outcome: TlsAccepted | AppError): string =>
  outcome instanceof Error ? outcome.message : 'accepted';

test("both peers get each other's identity", async (t) => {
  const stage = await listen(t, await ca.setup());
  const client = storeOf(await ca.setup({ role: 'client', holder: 'node-1' }));
  const [connected, accepted] = await Promise.all([
    tlsConnect(await tcp(t, stage.port), { role: 'server', region: 'global' }, { store: client }),
    stage.next(),
  ]);
  assert.deepEqual(connected.peer.roles, [{ role: 'server', region: 'global' }]);
  assert.equal(connected.socket.getProtocol(), 'TLSv1.3');
  assert.ok(!(accepted instanceof Error));
  assert.equal(accepted.peer?.certified?.holder, 'node-1');
});

test('a CA file may contain only the issuing intermediate', async (t) => {
  const intermediate = await ca.below();
  const stage = await listen(t, await intermediate.setup());
  const expect = { role: 'server', region: 'global' } as const;
  for (const [issuer, outcome] of [
    [intermediate, /^accepted$/],
    [await ca.below(), /not signed by a CA/],
  ] as const) {
    const { material, rules } = await issuer.setup({ role: 'client' });
    const caPem = intermediate.issuer.certificatePem;
    const certificatePem = material.certificatePem + issuer.issuer.certificatePem;
    const store = storeOf({ material: { ...material, caPem, certificatePem }, rules });
    const attempt = tlsConnect(await tcp(t, stage.port), expect, { store }).catch(() => {});
    assert.match(text(await stage.next()), outcome);
    await attempt;
  }
});

const refusals = [
  [
    'of another CA',
    async () => await otherCa.setup({ role: 'client' }),
    /signed by a CA that is not in ca_file|not signed by a CA/,
  ],
  ['that has expired', async () => await expired(), /has expired/],
  ['that is not valid yet', async () => await early(), /not valid yet/],
] as const;

/** Our own validation would reject these certificates, but a peer may not validate its own. */
async function expired(): Promise<TlsSetup> {
  return await unchecked({ notBeforeMs: -7_200_000, notAfterMs: -3_600_000 });
}
async function early(): Promise<TlsSetup> {
  return await unchecked({ notBeforeMs: 3_600_000, notAfterMs: 7_200_000 });
}
async function unchecked(times: { notBeforeMs: number; notAfterMs: number }): Promise<TlsSetup> {
  const good = await ca.setup({ role: 'client' });
  const bad = await ca.issue({ role: 'client', ...times });
  const { Secret } = await import('#base');
  return {
    ...good,
    material: { ...good.material, certificatePem: bad.certificatePem, keyPem: new Secret(bad.keyPem) },
  };
}

for (const [what, make, reason] of refusals) {
  test(`a certificate ${what} is rejected with a reason for the log`, async (t) => {
    const stage = await listen(t, await ca.setup());
    const setup = await make();
    const raw = await tcp(t, stage.port);
    const trusting = storeOf({ ...setup, material: { ...setup.material, caPem: ca.issuer.certificatePem } });
    const attempt = tlsConnect(raw, { role: 'server', region: 'global' }, { store: trusting }).catch(
      () => {},
    );
    assert.match(text(await stage.next()), reason);
    await attempt;
  });
}

test('an etcd-only certificate is rejected for other connections, as client and as server', async (t) => {
  const sources = { clock: systemClock, random: systemRandom };
  const key = newKey();
  const identity = { clusterId: ca.clusterId, region: 'global', role: 'server', holder: 's1' } as const;
  const order = { identity, publicKey: createPublicKey(key), lifetimeMs: 60_000, forStateOnly: true };
  const { certificatePem } = await issueLeaf(ca.issuer, order, sources);
  const good = await ca.setup();
  const forEtcd = { ...good, material: { ...good.material, certificatePem, keyPem: keyPem(key) } };
  const expect = { role: 'server', region: 'global' } as const;

  const honest = await listen(t, good);
  const calls = tlsConnect(await tcp(t, honest.port), expect, { store: storeOf(forEtcd) }).catch(() => {});
  assert.match(text(await honest.next()), /for etcd only/);
  await calls;
  const thief = await listen(t, forEtcd);
  await assert.rejects(
    tlsConnect(await tcp(t, thief.port), expect, { store: storeOf(good) }),
    /for etcd only/,
  );
});

test('an agent requires TLS while it waits for its certificate', async () => {
  const dependencies = { clock: systemClock, log: nullLogger };
  const store = new TlsStore(undefined, { ...dependencies, awaited: true });
  assert.equal(store.rpc, 'required');
  store.replace(await ca.setup({}, { ...strictTls, rpc: 'both' }));
  assert.equal(store.rpc, 'both');
  assert.equal(new TlsStore(undefined, dependencies).rpc, 'off');
});

test('a peer without a certificate is rejected', async (t) => {
  const stage = await listen(t, await ca.setup());
  const socket = connectTls({ port: stage.port, host: '127.0.0.1', rejectUnauthorized: false });
  socket.on('error', () => {});
  t.after(() => socket.destroy());
  assert.match(text(await stage.next()), /showed no certificate/);
});

test('a resumed session without a certificate is never accepted', async (t) => {
  for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
    const stage = await listen(t, await ca.setup());
    const mine = await ca.issue({ role: 'client' });
    const options = {
      port: stage.port,
      host: '127.0.0.1',
      rejectUnauthorized: false,
      cert: mine.certificatePem,
      key: mine.keyPem,
      maxVersion,
    };
    const first = connectTls(options);
    const sessions: Buffer[] = [];
    first.on('session', (session: Buffer) => sessions.push(session));
    const accepted = await stage.next();
    assert.ok(!(accepted instanceof Error));
    accepted.socket.write('x');
    await once(first, 'data');
    const session = sessions.at(-1) ?? first.getSession();
    first.destroy();
    // Connect with only the resumed session, without a certificate or key.
    const { cert: _cert, key: _key, ...bare } = options;
    const second = connectTls({ ...bare, ...(session ? { session } : {}) });
    second.on('error', () => {});
    t.after(() => second.destroy());
    assert.match(text(await stage.next()), /no certificate|resumed/, maxVersion);
  }
});

test('plaintext is distinguished from TLS', async (t) => {
  const stage = await listen(t, await ca.setup());
  (await tcp(t, stage.port)).write('GET / HTTP/1.1\r\n\r\n');
  assert.match(text(await stage.next()), /plain HTTP/);
  (await tcp(t, stage.port)).write(Buffer.alloc(64, 7));
  assert.match(text(await stage.next()), /does not speak TLS/);
});

test('a peer that disconnects during the handshake is released immediately and not reported as a timeout', async (t) => {
  const store = storeOf(await ca.setup());
  const acceptor = new TlsAcceptor(
    { handshakeTimeoutMs: 60_000, clientCertificate: () => 'required' },
    { store, log: nullLogger },
  );
  // Set up the server as the HTTP and RPC listeners do.
  const server = createServer(
    { allowHalfOpen: true },
    (raw) => void acceptor.accept(raw).catch((error: Error) => server.emit('told', error)),
  );
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close());
  // The client rejects the server's certificate, because it does not know the CA.
  const told = once(server, 'told');
  const doubting = connectTls({ port: (server.address() as AddressInfo).port, host: '127.0.0.1' });
  doubting.on('error', () => {});
  const [error] = (await told) as [Error];
  assert.match(error.message, /may not trust this agent/);
});

test('a silent peer is disconnected', async (t) => {
  const store = storeOf(await ca.setup());
  const acceptor = new TlsAcceptor(
    { handshakeTimeoutMs: 50, clientCertificate: () => 'required' },
    { store, log: nullLogger },
  );
  const server = createServer(
    (raw) => void acceptor.accept(raw).catch((error: Error) => server.emit('told', error)),
  );
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close());
  await tcp(t, (server.address() as AddressInfo).port);
  const [error] = (await once(server, 'told')) as [Error];
  assert.match(error.message, /took too long/);
});

test('a server with another region, another role or a plain hostname fails name verification', async (t) => {
  const client = storeOf(await ca.setup({ role: 'client' }));
  const cases = [
    [{ region: 'eu' }, 'server.eu.nomad, localhost'],
    [{ role: 'client' }, 'client.global.nomad, localhost'],
    [{ names: ['host.example.com'] }, 'host.example.com'],
  ] as const;
  for (const [options, names] of cases) {
    const stage = await listen(t, await ca.setup(options));
    await assert.rejects(
      tlsConnect(await tcp(t, stage.port), { role: 'server', region: 'global' }, { store: client }),
      { message: `x509: certificate is valid for ${names}, not server.global.nomad` },
    );
  }
});

test('without verify_server_hostname only the chain is verified', async (t) => {
  const rules = { ...strictTls, verifyServerHostname: false };
  const client = storeOf(await ca.setup({ role: 'client' }, rules));
  const stage = await listen(t, await ca.setup({ names: ['host.example.com'] }));
  const { peer } = await tlsConnect(
    await tcp(t, stage.port),
    { role: 'server', region: 'global' },
    { store: client },
  );
  assert.deepEqual(peer.roles, []);
  const stranger = await listen(t, await otherCa.setup());
  await assert.rejects(
    tlsConnect(await tcp(t, stranger.port), { role: 'server', region: 'global' }, { store: client }),
    /not in ca_file/,
  );
});

test('the handshake succeeds with every supported key type', async (t) => {
  for (const keyType of ['p256', 'p384', 'rsa', 'ed25519'] as const) {
    const stage = await listen(t, await ca.setup({ keyType }));
    const client = storeOf(await ca.setup({ role: 'client', keyType }));
    const [{ socket }] = await Promise.all([
      tlsConnect(await tcp(t, stage.port), { role: 'server', region: 'global' }, { store: client }),
      stage.next(),
    ]);
    assert.equal(socket.authorized, true, keyType);
  }
});

test('a new CA applies to the next handshake, and a revoked peer is rejected on both ends', async (t) => {
  const stage = await listen(t, await ca.setup());
  const mine = storeOf(await ca.setup({ role: 'client', holder: 'node-1' }));
  const dial = async (): Promise<unknown> =>
    await tlsConnect(await tcp(t, stage.port), { role: 'server', region: 'global' }, { store: mine }).catch(
      (error: unknown) => error,
    );
  stage.store.setRevoked((peer) => (peer.certified?.holder === 'node-1' ? 'node-1 was revoked' : undefined));
  const [, refused] = await Promise.all([dial(), stage.next()]);
  assert.equal(text(refused), 'node-1 was revoked');
  stage.store.setRevoked(() => undefined);
  const [, accepted] = await Promise.all([dial(), stage.next()]);
  assert.equal(text(accepted), 'accepted');
  stage.store.replace(await otherCa.setup());
  const [error, after] = await Promise.all([dial(), stage.next()]);
  assert.match(text(after), /closed|trust/);
  assert.match((error as Error).message, /not in ca_file/);
});
