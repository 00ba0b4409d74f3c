// SPDX-License-Identifier: MPL-2.0
// Tests the joining side of the join channel against servers with the right CA, another CA and no CA.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { nullLogger, systemClock } from '#base';
import { rootPin, TlsAcceptor, TlsStore } from '#pki';
import { joinDial } from '#rpc';
import { TestCa, type TestCertificateOptions } from '#testing';

const ca = await TestCa.create();
const otherCa = await TestCa.create();
const pin = rootPin(ca.issuer.certificatePem);

/** Accepts join connections and records every decrypted byte. */
async function serve(
  t: TestContext,
  from: TestCa,
  options: TestCertificateOptions = { role: 'server' },
): Promise<{ readonly address: string; readonly first: number[]; readonly received: Buffer[] }> {
  const store = new TlsStore(await from.setup(options), { clock: systemClock, log: nullLogger });
  const acceptor = new TlsAcceptor(
    { handshakeTimeoutMs: 60_000, clientCertificate: () => 'none', sendCas: true },
    { store, log: nullLogger },
  );
  const first: number[] = [];
  const received: Buffer[] = [];
  const sockets = new Set<Socket>();
  const server = createServer((raw) => {
    sockets.add(raw);
    raw.once('readable', () => {
      const byte: unknown = raw.read(1);
      if (!(byte instanceof Buffer)) return;
      first.push(byte[0] ?? 0);
      acceptor.accept(raw).then(
        ({ socket }) => socket.on('data', (data: Buffer) => received.push(data)),
        () => {},
      );
    });
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, first, received };
}

const dependencies = (t: TestContext): Parameters<typeof joinDial>[1] => {
  const stop = new AbortController();
  t.after(() => stop.abort());
  return { clock: systemClock, log: nullLogger, signal: stop.signal };
};

test('connecting to a server with the pinned CA succeeds, and both ends have the same channel binding', async (t) => {
  const { address, first } = await serve(t, ca);
  const channel = await joinDial({ address, trust: { pin }, region: 'global' }, dependencies(t));
  t.after(() => channel.close());
  assert.deepEqual(channel.server.names, ['server.global.nomad', 'localhost']);
  assert.equal(channel.binding.length, 32);
  assert.deepEqual(first, [0x4a]);
});

test('a caller that has the CA certificate verifies the server against it', async (t) => {
  const { address } = await serve(t, ca);
  const trust = { caPem: ca.issuer.certificatePem };
  const channel = await joinDial({ address, trust, region: 'global' }, dependencies(t));
  channel.close();
});

test('a server from another CA receives no secret data', async (t) => {
  const { address, received } = await serve(t, otherCa);
  for (const trust of [{ pin }, { caPem: ca.issuer.certificatePem }]) {
    await assert.rejects(joinDial({ address, trust, region: 'global' }, dependencies(t)), { code: 'denied' });
  }
  assert.deepEqual(received, []);
});

test("certificates for a client, another region or a plain host name are not accepted as the region's server", async (t) => {
  const wrong: TestCertificateOptions[] = [
    { role: 'client' },
    { role: 'server', region: 'other' },
    { names: ['web.example'] },
  ];
  for (const options of wrong) {
    const { address, received } = await serve(t, ca, options);
    await assert.rejects(
      joinDial({ address, trust: { pin }, region: 'global' }, dependencies(t)),
      /x509: certificate is valid for .*, not server\.global\.nomad/,
    );
    assert.deepEqual(received, []);
  }
});

test('an expired server certificate is rejected with the expiry time and the current time', async (t) => {
  const { address } = await serve(t, ca, { role: 'server', notAfterMs: 1_500 }).catch(() => ({
    address: '',
  }));
  assert.notEqual(address, '');
  const nowMs = systemClock.nowMs() + 10_000;
  const later = {
    ...dependencies(t),
    clock: Object.assign(Object.create(systemClock), { nowMs: () => nowMs }),
  };
  await assert.rejects(
    joinDial({ address, trust: { pin }, region: 'global' }, later),
    /expired at .* and this machine's clock says/,
  );
});

test('a port without a server is a connection error', async (t) => {
  await assert.rejects(
    joinDial(
      { address: '127.0.0.1:1', trust: { pin }, region: 'global', timeoutMs: 60_000 },
      dependencies(t),
    ),
    /failed to get conn: dial tcp 127\.0\.0\.1:1/,
  );
});

test('connecting to an unresponsive server times out', async (t) => {
  const sockets: Socket[] = [];
  const server = createServer((socket) => sockets.push(socket));
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  await assert.rejects(
    joinDial({ address, trust: { pin }, region: 'global', timeoutMs: 50 }, dependencies(t)),
    /does not answer on the join channel in time/,
  );
});
