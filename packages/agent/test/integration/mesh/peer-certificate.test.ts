// SPDX-License-Identifier: MPL-2.0
// Node's `getPeerX509Certificate` removes certificates from a connection's chain and never frees the issuers. The
// removal is visible in a second call, whereas the leak shows only after thousands of handshakes.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { connect, createServer } from 'node:tls';
import { meshPeerOf, meshTlsOptions } from '#mesh';
import { peerCertificate } from '#pki';
import { testMeshCa } from './mesh-fixture.ts';

test("identifying a TLS peer leaves the connection's certificate chain intact", async (t) => {
  const ca = await testMeshCa();
  const { leaf, keyPem } = await ca.issue('a/db');
  const options = meshTlsOptions(ca.issuer.certificatePem, { cert: leaf.CertificatePEM, key: keyPem });
  const server = createServer(options, (accepted) => accepted.on('error', () => {}).resume());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const socket = connect({ ...options, host: '127.0.0.1', port, checkServerIdentity: () => undefined });
  t.after(() => {
    socket.destroy();
    server.close();
  });
  await once(socket, 'secureConnect');
  for (let call = 0; call < 2; call++) {
    assert.deepEqual(meshPeerOf(socket, ca.trust.TrustDomain), { namespace: 'a', name: 'db' });
    assert.equal(peerCertificate(socket)?.subjectAltName, `URI:${leaf.URI}`);
  }
  socket.destroy();
  assert.equal(peerCertificate(socket), undefined);
});
