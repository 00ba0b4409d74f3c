// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { connect as connectTcp } from 'node:net';
import { test } from 'node:test';
import { type ConnectionOptions, connect } from 'node:tls';
import { systemClock, systemRandom } from '#base';
import { acmeTlsCertificates } from '#ingress';
import { until } from '#testing';
import { authority, TestIngress } from './proxy-fixture.ts';

async function negotiate(ingress: TestIngress, options: ConnectionOptions): Promise<unknown> {
  const socket = connect({
    host: '127.0.0.1',
    port: ingress.ports.https,
    servername: 'shop.test',
    ca: authority.CertificatePEM,
    ALPNProtocols: ['h2', 'http/1.1'],
    ...options,
  });
  try {
    await once(socket, 'secureConnect');
    return socket.alpnProtocol;
  } finally {
    socket.destroy();
  }
}

test('a client that must repeat its hello with another key share still gets HTTP/2', async (t) => {
  const ingress = await TestIngress.start(t);
  // The client sends a key share for its first group only, and the server supports only the second.
  assert.equal(await negotiate(ingress, { ecdhCurve: 'ffdhe8192:X25519' }), 'h2');
});

test("a host's certificate is served with TLS 1.2 only with authenticated encryption", async (t) => {
  const ingress = await TestIngress.start(t);
  const offering = (ciphers: string): Promise<unknown> =>
    negotiate(ingress, { maxVersion: 'TLSv1.2', ciphers });
  assert.equal(await offering('ECDHE+AESGCM'), 'h2');
  await assert.rejects(offering('ECDHE+AES:!AESGCM:!AESCCM'), /handshake failure/);
});

test('a challenge certificate goes only to a client that asks for it, and only while the challenge is pending', async (t) => {
  const tools = { clock: systemClock, random: systemRandom };
  const challengeKeyPairs = await acmeTlsCertificates({ 'shop.test/token': 'token.thumbprint' }, tools);
  const ingress = await TestIngress.start(t, [], { challengeKeyPairs });
  const asCa = { ALPNProtocols: ['acme-tls/1'], rejectUnauthorized: false };
  const ca = connect({ host: '127.0.0.1', port: ingress.ports.https, servername: 'shop.test', ...asCa });
  await once(ca, 'secureConnect');
  const protocol = ca.alpnProtocol;
  const certificate = ca.getPeerX509Certificate();
  ca.destroy();
  assert.deepEqual([protocol, certificate?.subjectAltName], ['acme-tls/1', 'DNS:shop.test']);
  // RFC 8737: the extension's ID, "critical", and the digest in two octet strings.
  const digest = createHash('sha256').update('token.thumbprint').digest('hex');
  assert.ok(certificate?.raw.toString('hex').includes(`06082b0601050507011f0101ff04220420${digest}`));
  assert.equal(await negotiate(ingress, {}), 'h2');
  assert.match(await ingress.raw('https', ['GET / HTTP/1.1', 'Host: shop.test']), /^HTTP\/1.1 404/);
  await assert.rejects(negotiate(ingress, { ...asCa, servername: 'other.test' }));
  ingress.set([]);
  await assert.rejects(negotiate(ingress, asCa), /no application protocol/);
});

// acmeTlsTimeoutMs
test('while a challenge is pending, a client that never completes its hello is disconnected', async (t) => {
  const tools = { clock: systemClock, random: systemRandom };
  const challengeKeyPairs = await acmeTlsCertificates({ 'shop.test/token': 'token.thumbprint' }, tools);
  const { clock, ports } = await TestIngress.start(t, [], { challengeKeyPairs });
  const timers = clock.pendingTimers;
  const socket = connectTcp(ports.https, '127.0.0.1').on('error', () => {});
  t.after(() => socket.destroy());
  socket.resume().write(Buffer.from([22, 3, 1, 2, 0, 1]));
  await until(() => clock.pendingTimers > timers);
  await clock.advance(10_000);
  await until(() => socket.destroyed);
});
