// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { createPublicKey, generateKeyPairSync, X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { dayMs, systemClock, systemRandom } from '#base';
import { peerIdentity } from '../names/peer-identity.ts';
import {
  backdateMs,
  base32,
  createIntermediate,
  createRoot,
  crossSign,
  issueLeaf,
  rootLifetimeMs,
  rootPin,
} from './ca.ts';
import { certificateRequest, requestedKey } from './certificate-request.ts';
import { issuerFromPem, keyPem, newKey, signCertificate } from './signing.ts';

const dependencies = { clock: systemClock, random: systemRandom };
const names = { clusterId: 'c0ffee00-cluster', region: 'global' };
const root = await createRoot(names, dependencies);
const signing = await createIntermediate(root, names, dependencies);
const read = (pem: string): X509Certificate => new X509Certificate(pem);

test('the root is valid for ten years, and its intermediate never outlives it', async () => {
  const certificate = read(root.certificatePem);
  assert.equal(
    Math.round((certificate.validToDate.getTime() - systemClock.nowMs()) / dayMs),
    rootLifetimeMs / dayMs,
  );
  assert.ok(
    certificate.ca && certificate.checkIssued(certificate) && certificate.verify(certificate.publicKey),
  );
  const below = read(signing.certificatePem);
  assert.ok(below.ca && below.checkIssued(certificate) && below.verify(certificate.publicKey));
  const late = {
    ...dependencies,
    clock: { ...systemClock, nowMs: () => systemClock.nowMs() + rootLifetimeMs - dayMs },
  };
  const short = await createIntermediate(root, names, late);
  assert.equal(read(short.certificatePem).validTo, certificate.validTo);
});

test("a leaf carries its holder's identity, regardless of the names in the CSR", async () => {
  const key = newKey();
  const request = await certificateRequest(key, 'server.global.nomad');
  const leaf = await issueLeaf(
    signing,
    {
      identity: { ...names, role: 'client', holder: 'node-1' },
      publicKey: await requestedKey(request),
      lifetimeMs: 300_000,
      dnsNames: ['host.example'],
      ipAddresses: ['10.0.0.1', '127.0.0.1'],
    },
    dependencies,
  );
  const certificate = read(leaf.certificatePem);
  const peer = peerIdentity(certificate);
  assert.deepEqual(peer.names, ['client.global.nomad', 'localhost', 'host.example']);
  assert.equal(peer.certified?.holder, 'node-1');
  assert.match(
    certificate.subjectAltName ?? '',
    /IP Address:127\.0\.0\.1, IP Address:0:0:0:0:0:0:0:1, IP Address:10\.0\.0\.1/,
  );
  assert.ok(certificate.checkPrivateKey(key));
  assert.ok(leaf.certificatePem.endsWith(signing.certificatePem));
  assert.equal(
    Math.round((certificate.validToDate.getTime() - certificate.validFromDate.getTime()) / 1000),
    (300_000 + backdateMs) / 1000,
  );
});

test('serial numbers are unique and have 127 bits', async () => {
  const key = newKey();
  const identity = { ...names, role: 'cli', holder: 'me' } as const;
  const leaves = await Promise.all(
    Array.from({ length: 50 }, () =>
      issueLeaf(signing, { identity, publicKey: key, lifetimeMs: 300_000 }, dependencies),
    ),
  );
  assert.equal(new Set(leaves.map(({ serial }) => serial)).size, 50);
  assert.ok(leaves.every(({ serial }) => serial.length === 32));
});

test("a cross-signed root has the new root's key and subject and is signed by the old root", async () => {
  const next = await createRoot(names, dependencies);
  const crossed = read(await crossSign(next, root, dependencies));
  assert.ok(crossed.verify(read(root.certificatePem).publicKey));
  assert.equal(crossed.subject, read(next.certificatePem).subject);
  assert.ok(crossed.publicKey.equals(read(next.certificatePem).publicKey));
});

test('a CSR yields only its public key, and a malformed, oversized or forged CSR is rejected', async () => {
  const key = newKey();
  const pem = await certificateRequest(key, 'x');
  assert.ok((await requestedKey(pem)).equals(createPublicKey(key)));
  await assert.rejects(
    requestedKey('-----BEGIN CERTIFICATE REQUEST-----\nAAAA\n-----END CERTIFICATE REQUEST-----\n'),
    /cannot be read/,
  );
  await assert.rejects(requestedKey('x'.repeat(20_000)), /larger than 16384/);
  const body = pem.split('\n').slice(1, -2).join('');
  const bytes = Buffer.from(body, 'base64');
  bytes[bytes.length - 3] = (bytes[bytes.length - 3] ?? 0) ^ 1;
  const forged = `-----BEGIN CERTIFICATE REQUEST-----\n${bytes.toString('base64')}\n-----END CERTIFICATE REQUEST-----\n`;
  await assert.rejects(requestedKey(forged), /signature is wrong|cannot be read/);
});

test("a CA's name constraints are included as a critical extension", async () => {
  const key = newKey();
  const pem = await signCertificate(
    {
      subject: { commonName: 'ca' },
      publicKey: key,
      notBeforeMs: 0,
      notAfterMs: dayMs,
      ca: { permittedDns: ['nomad', 'localhost'] },
    },
    { selfKey: key },
    dependencies,
  );
  // SEQUENCE { [0] { SEQUENCE { [2] "nomad" } SEQUENCE { [2] "localhost" } } } after the OID 2.5.29.30, critical.
  assert.ok(read(pem).raw.toString('hex').includes('0603551d1e0101ff041a3018a016'));
  assert.ok(read(pem).raw.includes('localhost'));
});

test("a CA's certificate and key must match", () => {
  assert.ok(issuerFromPem(root.certificatePem, keyPem(root.key)));
  assert.throws(() => issuerFromPem(root.certificatePem, keyPem(newKey())), /does not belong/);
});

test('RSA and Ed25519 CAs can sign as well', async () => {
  for (const key of [
    generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey,
    generateKeyPairSync('ed25519').privateKey,
  ]) {
    const times = { notBeforeMs: systemClock.nowMs() - 1000, notAfterMs: systemClock.nowMs() + dayMs };
    const pem = await signCertificate(
      { subject: { commonName: 'ca' }, publicKey: key, ...times, ca: {} },
      { selfKey: key },
      dependencies,
    );
    const identity = { ...names, role: 'server', holder: 's' } as const;
    const leaf = await issueLeaf(
      { certificatePem: pem, key },
      { identity, publicKey: newKey(), lifetimeMs: 300_000 },
      dependencies,
    );
    assert.ok(read(leaf.certificatePem).verify(read(pem).publicKey));
  }
});

test('the pin is derived from the key, so a cross-signed root has the same pin', async () => {
  const next = await createRoot(names, dependencies);
  assert.equal(rootPin(next.certificatePem), rootPin(await crossSign(next, root, dependencies)));
  assert.notEqual(rootPin(next.certificatePem), rootPin(root.certificatePem));
  assert.match(rootPin(root.certificatePem), /^[a-z2-7]{52}$/);
});

test('base32 encoding follows RFC 4648', () => {
  const vectors = {
    f: 'my',
    fo: 'mzxq',
    foo: 'mzxw6',
    foob: 'mzxw6yq',
    fooba: 'mzxw6ytb',
    foobar: 'mzxw6ytboi',
  };
  for (const [plain, coded] of Object.entries(vectors)) assert.equal(base32(Buffer.from(plain)), coded);
});
