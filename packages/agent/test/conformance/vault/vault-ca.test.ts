// SPDX-License-Identifier: MPL-2.0
// Tests the region's CA as an intermediate of a real Vault CA: it is signed, renewed in time, and switched back to its
// own root.

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { must, nullLogger, nullMetrics, systemClock, systemRandom } from '#base';
import { activeCa, trustedRoots } from '#state';
import { PkiServer } from '#testing';
import { vaultSigner } from '../../../src/vault/servers/ca-signer.ts';
import { VaultClusters } from '../../../src/vault/servers/vault-clusters.ts';
import { peerProgram } from '../../e2e/stage/peers.ts';
import { VaultProgram } from '../../e2e/stage/vault-program.ts';

const program = peerProgram('vault');

test("Vault's PKI signs the region's CA", {
  skip: program === undefined && 'Vault is not installed here',
}, async (t) => {
  const vault = await VaultProgram.start(t, must(program, 'vault'));
  await vault.call('sys/mounts/pki', { type: 'pki' });
  const { certificate } = await vault.call('pki/root/generate/internal', {
    common_name: 'Example root',
    ttl: '700h',
  });
  const auth = {
    kind: 'token',
    token: vault.root,
    role: '',
    allowUnauthenticated: true,
    taskTokenTtlMs: 1,
  } as const;
  const clusters = new VaultClusters([{ name: 'default', server: vault.server, auth }], {
    clock: systemClock,
    random: systemRandom,
    log: nullLogger,
    metrics: nullMetrics,
  });
  await clusters.start();
  t.after(() => clusters.stop());
  const { server } = await PkiServer.start(t);
  const { rotation } = must(server.context.pki, 'CA of the region');
  const active = (kind: 'root' | 'signing') => must(activeCa(server.context.store.snapshot(), kind), kind);
  const before = active('root').ID;

  const signer = vaultSigner('/pki/', () => clusters, '6s');
  await rotation.signedBy(signer);
  const first = active('signing');
  const root = new X509Certificate(String(certificate));
  assert.equal(new X509Certificate(active('root').CertificatePEM).fingerprint256, root.fingerprint256);
  assert.ok(new X509Certificate(first.CertificatePEM).verify(root.publicKey));
  assert.equal(active('root').SealedKey, '', "Vault's key stays in Vault");
  assert.equal(
    trustedRoots(server.context.store.snapshot()).length,
    2,
    'who has a certificate of before is known',
  );

  await rotation.signedBy(signer);
  assert.equal(active('signing').ID, first.ID, 'half of its time is not over');
  await sleep(3_100);
  await rotation.signedBy(signer);
  assert.notEqual(active('signing').ID, first.ID);
  assert.ok(new X509Certificate(active('signing').CertificatePEM).verify(root.publicKey));

  await assert.rejects(
    rotation.signedBy(vaultSigner('nothing', () => clusters)),
    /nothing\/root\/sign-intermediate/,
  );
  await rotation.begin();
  assert.notEqual(active('root').SealedKey, '', 'a root of its own again');
  assert.notEqual(active('root').ID, before);
});
