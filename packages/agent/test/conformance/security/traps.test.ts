// SPDX-License-Identifier: MPL-2.0
// Tests seven pitfalls of TLS in Node: each is demonstrated once, along with Serai's safeguard against it.

import assert from 'node:assert/strict';
import { constants } from 'node:crypto';
import { once } from 'node:events';
import { connect as connectTcp, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls';
import { make, Status_Leader, Status_Ping } from '@serai/api';
import { nullLogger, nullMetrics, systemClock } from '#base';
import { type TlsSetup, TlsStore, tlsConnect } from '#pki';
import { ConnectionPool, clientPool, parseAddress, Router, RpcListener, secureDial } from '#rpc';
import { strictTls, TestCa, within } from '#testing';

/** The first byte on the RPC port, which announces TLS. */
const announcesTls = 4;
/**
 * Handshake timeout in milliseconds. An accepted connection that sends nothing is closed after this time, and no
 * earlier.
 */
const silentMs = 120_000;

const ca = await TestCa.create();
const otherCa = await TestCa.create();

interface Port {
  readonly store: TlsStore;
  readonly address: string;
  /** Returns the number of calls that were served. */
  served(): number;
}

async function rpcPort(t: TestContext, setup: TlsSetup): Promise<Port> {
  const store = new TlsStore(setup, { clock: systemClock, log: nullLogger });
  let served = 0;
  const router = new Router().handle(Status_Ping, () => {
    served += 1;
    return {};
  });
  router.handle(Status_Leader, async (_args, { signal }) => {
    await systemClock.sleep(30_000, signal);
    return '';
  });
  const listener = new RpcListener(
    { host: '127.0.0.1', port: 0, drainMs: 0, handshakeTimeoutMs: silentMs },
    { clock: systemClock, log: nullLogger, metrics: nullMetrics, router, tls: store },
  );
  await listener.start();
  t.after(() => listener.stop());
  return { store, address: listener.address, served: () => served };
}

async function raw(t: TestContext, { address }: Port): Promise<Socket> {
  const socket = connectTcp(parseAddress(address));
  t.after(() => socket.destroy());
  socket.on('error', () => {});
  await once(socket, 'connect');
  socket.write(Buffer.from([announcesTls]));
  return socket;
}

interface Seen {
  readonly socket: TLSSocket;
  readonly sessions: Buffer[];
}

/** Performs a handshake that must succeed, and collects what the server sends right after it. */
async function shake(t: TestContext, port: Port, options: ConnectionOptions): Promise<Seen> {
  const { socket, sessions, closed } = await begin(t, port, options);
  const connected = new Promise((resolve) => socket.once('secureConnect', () => resolve('connected')));
  assert.equal(await Promise.race([connected, closed]), 'connected');
  assert.equal(await within(closed, 150), undefined, 'it stays open');
  return { socket, sessions };
}

/** Performs a handshake, and asserts that the server eventually closes the connection. */
async function refused(t: TestContext, port: Port, options: ConnectionOptions): Promise<void> {
  const { closed } = await begin(t, port, options);
  assert.equal(await within(closed, silentMs / 2), 'closed');
}

async function begin(t: TestContext, port: Port, options: ConnectionOptions) {
  const socket = connect({ socket: await raw(t, port), rejectUnauthorized: false, ...options });
  const sessions: Buffer[] = [];
  socket.on('session', (session: Buffer) => sessions.push(session));
  socket.on('error', () => {});
  const closed = new Promise<string>((resolve) => socket.once('close', () => resolve('closed')));
  return { socket, sessions, closed };
}

/** A ticket that contains a session is much longer than this. */
const sessionIdBytes = 32;

const versions = ['TLSv1.2', 'TLSv1.3'] as const;

async function pair(): Promise<{ cert: string; key: string }> {
  const mine = await ca.issue({ role: 'client', holder: 'n1' });
  return { cert: mine.certificatePem, key: mine.keyPem };
}

test('N1: a peer without a certificate is rejected, even when it resumes an authenticated session', async (t) => {
  for (const maxVersion of versions) {
    const port = await rpcPort(t, await ca.setup());
    const first = await shake(t, port, { ...(await pair()), maxVersion });
    const session = first.sessions.at(-1) ?? first.socket.getSession();
    await refused(t, port, { maxVersion, ...(session ? { session } : {}) });
    assert.equal(port.store.sessions.list().filter(({ encrypted }) => encrypted).length, 1);
  }
});

async function pool(t: TestContext, setup: TlsSetup): Promise<ConnectionPool> {
  const store = new TlsStore(setup, { clock: systemClock, log: nullLogger });
  const made = new ConnectionPool(clientPool, {
    clock: systemClock,
    log: nullLogger,
    metrics: nullMetrics,
    dial: secureDial({ region: 'global', timeoutMs: 60_000 }, { clock: systemClock, store }),
  });
  t.after(() => made.stop());
  return made;
}

const ping = { method: Status_Ping, args: make(Status_Ping.request, {}) } as const;

test('N2: open connections do not outlive the revocation of their certificate', async (t) => {
  const port = await rpcPort(t, await ca.setup());
  const client = await pool(t, await ca.setup({ role: 'client', holder: 'n1' }));
  await client.call(port.address, ping);
  const waiting = assert.rejects(
    client.call(port.address, { method: Status_Leader, args: make(Status_Leader.request, {}) }),
  );
  await client.call(port.address, ping);
  port.store.setRevoked(({ certified }) => (certified?.holder === 'n1' ? 'revoked' : undefined));
  await waiting;
  await assert.rejects(client.call(port.address, ping));
  assert.equal(port.served(), 2);
});

test('N3: a TLS session from before a CA change cannot be resumed after it', async (t) => {
  for (const maxVersion of versions) {
    const port = await rpcPort(t, await ca.setup());
    const mine = await pair();
    const first = await shake(t, port, { ...mine, maxVersion });
    const session = first.sessions.at(-1) ?? first.socket.getSession();
    port.store.replace(await otherCa.setup());
    await refused(t, port, { ...mine, maxVersion, ...(session ? { session } : {}) });
  }
});

test('N4: no stateless session tickets are issued, and no shareable ticket keys are set', async (t) => {
  const port = await rpcPort(t, await ca.setup());
  const options = port.store.current?.contextOptions;
  assert.ok(((options?.secureOptions ?? 0) & constants.SSL_OP_NO_TICKET) !== 0);
  assert.equal(options?.ticketKeys, undefined);
  for (const maxVersion of versions) {
    const seen = await shake(t, port, { ...(await pair()), maxVersion });
    // TLS 1.3 sends an ID instead of a ticket. This server does not store the ID, so it can't resume a session.
    assert.ok((seen.socket.getTLSTicket()?.length ?? 0) <= sessionIdBytes, maxVersion);
    const again = await shake(t, port, {
      ...(await pair()),
      maxVersion,
      ...(seen.sessions[0] ? { session: seen.sessions[0] } : {}),
    });
    assert.equal(again.socket.isSessionReused(), false, maxVersion);
  }
});

test('N5: the server name is verified on every connection, not only the first', async (t) => {
  const port = await rpcPort(t, await ca.setup());
  const mine = new TlsStore(await ca.setup({ role: 'client' }), { clock: systemClock, log: nullLogger });
  const expect = { role: 'server', region: 'global' } as const;
  const { socket } = await tlsConnect(await raw(t, port), expect, { store: mine });
  assert.equal(socket.isSessionReused(), false);
  port.store.replace(await ca.setup({ role: 'server', region: 'eu' }));
  for (let i = 0; i < 3; i++) {
    await assert.rejects(
      tlsConnect(await raw(t, port), expect, { store: mine }),
      /not server\.global\.nomad/,
    );
  }
});

test('N6: revocation does not depend on CRLs, which can expire: none are loaded', async (t) => {
  const port = await rpcPort(t, await ca.setup());
  assert.equal(port.store.current?.contextOptions.crl, undefined);
  port.store.setRevoked(({ certified }) => (certified?.holder === 'bad' ? 'revoked' : undefined));
  const good = await pool(t, await ca.setup({ role: 'client', holder: 'good' }));
  await good.call(port.address, ping);
  assert.equal(port.served(), 1);
});

test('N7: a revocation under one CA does not reject the clients of another', async (t) => {
  const setup = await ca.setup();
  const both = { ...setup.material, caPem: setup.material.caPem + otherCa.issuer.certificatePem };
  const port = await rpcPort(t, { rules: strictTls, material: both });
  port.store.setRevoked(({ certified }) => (certified?.holder === 'bad' ? 'revoked' : undefined));
  const theirs = await otherCa.setup({ role: 'client', holder: 'good' });
  const trusting = { ...theirs, material: { ...theirs.material, caPem: ca.issuer.certificatePem } };
  await (await pool(t, trusting)).call(port.address, ping);
  assert.equal(port.served(), 1);
});
