// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { type ConnectionOptions, connect } from 'node:tls';
import { authority, TestIngress } from './proxy-fixture.ts';

async function negotiate(ingress: TestIngress, options: ConnectionOptions): Promise<unknown> {
  const socket = connect({
    ...{ host: '127.0.0.1', port: ingress.ports.https, servername: 'shop.test' },
    ...{ ca: authority.CertificatePEM, ALPNProtocols: ['h2', 'http/1.1'], ...options },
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
