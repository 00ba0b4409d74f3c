// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { test } from 'node:test';
import fc from 'fast-check';
import { AppError, systemClock, systemRandom } from '#base';
import { TestCa } from '#testing';
import { createIntermediate, createRoot, issueLeaf } from '../ca/ca.ts';
import { keyPem, newKey, signCertificate } from '../ca/signing.ts';
import {
  type MaterialChecks,
  readTlsFileContents,
  type TlsFileContents,
  tlsMaterial,
} from './tls-material.ts';

const ca = await TestCa.create();
const otherCa = await TestCa.create();
const server: MaterialChecks = {
  nowMs: systemClock.nowMs(),
  expect: { roles: ['server'], region: 'global' },
};
const yearMs = 365 * 86_400_000;

function refused(texts: TlsFileContents, message: RegExp, checks: MaterialChecks = server): void {
  assert.throws(
    () => tlsMaterial(texts, checks),
    (error: unknown) => error instanceof AppError && error.code === 'invalid' && message.test(error.message),
  );
}

const good = await ca.issue({ role: 'server' });
const withKey = (text: string): TlsFileContents => ({ ...good.texts, key: { file: 'key.pem', text } });
const withCertificate = (text: string): TlsFileContents => ({
  ...good.texts,
  certificate: { file: 'cert.pem', text },
});
const withCa = (text: string): TlsFileContents => ({ ...good.texts, ca: { file: 'ca.pem', text } });

test('matching files are accepted, and the private key is redacted', () => {
  const material = tlsMaterial(good.texts, server);
  assert.equal(material.keyType, 'ec');
  assert.deepEqual(material.identity.roles, [{ role: 'server', region: 'global' }]);
  assert.doesNotMatch(JSON.stringify(material), /PRIVATE KEY/);
});

test('several CAs in one file are all trusted', () => {
  const both = otherCa.issuer.certificatePem + ca.issuer.certificatePem;
  assert.equal(tlsMaterial(withCa(both), server).cas.length, 2);
});

test('intermediates follow the certificate in its file, in any order', async () => {
  const dependencies = { clock: systemClock, random: systemRandom };
  const names = { clusterId: 'c', region: 'global' };
  const root = await createRoot(names, dependencies);
  const signing = await createIntermediate(root, names, dependencies);
  const key = newKey();
  const identity = { ...names, role: 'server', holder: 's' } as const;
  const leaf = await issueLeaf(signing, { identity, publicKey: key, lifetimeMs: 600_000 }, dependencies);
  const texts = {
    ca: { file: 'ca.pem', text: root.certificatePem },
    certificate: { file: 'cert.pem', text: leaf.certificatePem },
    key: { file: 'key.pem', text: keyPem(key).reveal() },
  };
  assert.equal(tlsMaterial(texts, server).identity.certified?.holder, 's');
  const leafAlone = leaf.certificatePem.replace(signing.certificatePem, '');
  refused(
    { ...texts, certificate: { file: 'cert.pem', text: leafAlone } },
    /cert\.pem: .*not signed by a CA in ca\.pem.*Append intermediate/,
  );
});

test('malformed, truncated and empty files are reported by name', () => {
  refused(withKey(''), /^key\.pem: is empty$/);
  refused(withKey('hello'), /^key\.pem: holds no PEM block/);
  refused(
    withKey(good.keyPem.slice(0, 120)),
    /^key\.pem: line 1: the PRIVATE KEY block has no end; the file is only half written$/,
  );
  refused(withCertificate(good.certificatePem.slice(0, 300)), /^cert\.pem: line 1: .* half written$/);
  refused(withCertificate(good.certificatePem.replace(/^MII/m, 'éé')), /^cert\.pem: line 1: .*not base64/);
  refused(
    withCertificate(good.certificatePem.replace(/^MII..../m, 'AAAAAAA')),
    /^cert\.pem: line 1: the certificate cannot be read/,
  );
  refused(withCa('x'.repeat(2_000_000)), /^ca\.pem: is larger than 1048576 bytes$/);
});

test('a file with the wrong kind of key or certificate is reported', () => {
  refused(withCertificate(good.keyPem), /^cert\.pem: line 1: holds a private key where certificates belong$/);
  refused(
    withKey(good.certificatePem),
    /^key\.pem: line 1: holds a CERTIFICATE where the private key belongs$/,
  );
  refused(withCa(good.certificatePem), /^ca\.pem: the certificate "CN=server\.global\.nomad" is not a CA/);
  refused(withCertificate(ca.issuer.certificatePem), /^cert\.pem: the first certificate .* is a CA/);
});

test('a key that does not match the certificate is reported', () => {
  refused(withKey(keyPem(newKey()).reveal()), /^key\.pem: does not belong to the certificate in cert\.pem/);
});

test('an encrypted key is reported with a suggested fix', () => {
  const encrypted = newKey()
    .export({ type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase: 'x' })
    .toString();
  refused(withKey(encrypted), /^key\.pem: the private key is encrypted.*openssl pkey/);
  const old = newKey()
    .export({ type: 'sec1', format: 'pem', cipher: 'aes-256-cbc', passphrase: 'x' })
    .toString();
  refused(withKey(old), /^key\.pem: the private key is encrypted/);
});

test('keys that TLS cannot use are rejected', () => {
  refused(
    withKey(keyPem(generateKeyPairSync('ed448').privateKey).reveal()),
    /Unsupported signature algorithm ed448/,
  );
  const weak = generateKeyPairSync('rsa', { modulusLength: 1024 }).privateKey;
  refused(withKey(keyPem(weak).reveal()), /the RSA key has 1024 bits; at least 2048/);
  const curve = generateKeyPairSync('ec', { namedCurve: 'secp256k1' }).privateKey;
  refused(withKey(keyPem(curve).reveal()), /the curve secp256k1 is not supported/);
});

test('a certificate from another CA is rejected', () => {
  refused(withCa(otherCa.issuer.certificatePem), /not signed by a CA in ca\.pem/);
});

test('errors for expired and not-yet-valid certificates mention the clock', async () => {
  const { texts } = await ca.issue({ role: 'server', notBeforeMs: -7_200_000, notAfterMs: -60_000 });
  refused(texts, /^cert\.pem: the certificate .* expired at .*clock says/);
  const early = await ca.issue({ role: 'server', notBeforeMs: 60_000 });
  refused(early.texts, /^cert\.pem: .* is not valid before .*clock says/);
});

test('a clock skew of two years in either direction is reported', async () => {
  refused(good.texts, /is not valid before/, { ...server, nowMs: server.nowMs - 2 * yearMs });
  refused(good.texts, /expired at/, { ...server, nowMs: server.nowMs + 2 * yearMs });
  refused(good.texts, /^ca\.pem: the CA .* expired at/, { ...server, nowMs: server.nowMs + 11 * yearMs });
});

test('the role is checked by exact name, and the error includes the command that creates the right certificate', async () => {
  const client = await ca.issue({ role: 'client' });
  refused(
    client.texts,
    /needs a certificate for "server\.global\.nomad", but this one has "client\.global\.nomad", "localhost"; create one with: serai tls cert create -server -region global -ca ca\.pem$/,
  );
  const region = await ca.issue({ role: 'server', region: 'eu' });
  refused(region.texts, /has "server\.eu\.nomad"/);
  const host = await ca.issue({ names: ['host.example.com'] });
  refused(host.texts, /has "host\.example\.com"/);
  assert.ok(
    tlsMaterial(client.texts, { ...server, expect: { roles: ['client', 'server'], region: 'global' } }),
  );
  assert.ok(tlsMaterial(host.texts, { ...server, expect: undefined }));
});

test('any file content produces either TLS material or an error that names a file', () => {
  const pieces = [good.keyPem, good.certificatePem, ca.issuer.certificatePem].flatMap((pem) =>
    pem.split(/(?<=\n)/),
  );
  const text = fc
    .array(fc.oneof(fc.constantFrom(...pieces), fc.string()), { maxLength: 24 })
    .map((all) => all.join(''));
  fc.assert(
    fc.property(text, text, text, (a, b, c) => {
      try {
        tlsMaterial(
          {
            ca: { file: 'ca.pem', text: a },
            certificate: { file: 'cert.pem', text: b },
            key: { file: 'key.pem', text: c },
          },
          server,
        );
      } catch (error) {
        assert.ok(error instanceof AppError && /^(ca|cert|key)\.pem: /.test(error.message), String(error));
      }
    }),
    { numRuns: 300 },
  );
});

test('a missing file is reported with its configuration key', async () => {
  const read = async (): Promise<string> => {
    throw Object.assign(new Error('x'), { code: 'ENOENT' });
  };
  await assert.rejects(readTlsFileContents({ ca: 'a.pem', certificate: 'b.pem', key: 'c.pem' }, read), {
    message: 'a.pem: tls.ca_file cannot be read: does not exist',
  });
  await assert.rejects(
    readTlsFileContents({ ca: '', certificate: 'b.pem', key: 'c.pem' }, async () => 'x'),
    {
      message: 'tls.ca_file is missing',
    },
  );
});

test('role names under a custom domain are accepted, with a warning that gives the exact name', async () => {
  const { texts } = await ca.issue({ names: ['server.nomad.example.com', 'localhost'] });
  const material = tlsMaterial(texts, server);
  assert.deepEqual(material.alias, { domain: 'nomad.example.com', region: 'global' });
  assert.deepEqual(material.identity.roles, [{ role: 'server', region: 'global' }]);
  assert.match(
    material.warnings.join('\n'),
    /"server\.global\.nomad".*accepts exactly server\.nomad\.example\.com/,
  );
  const client = await ca.issue({ names: ['client.nomad.example.com'] });
  refused(client.texts, /needs a certificate for "server\.global\.nomad"/);
  for (const name of ['server.eu.nomad', 'server.lan', 'server.*.example.com', 'www.example.com']) {
    const other = await ca.issue({ names: [name] });
    refused(other.texts, /needs a certificate for "server\.global\.nomad"/);
  }
});

test("a certificate without the agent's name in its SANs is rejected for a server and causes a warning for a client", async () => {
  const bare = (role: 'server' | 'client'): Promise<TlsFileContents> => bareTexts(`${role}.global.nomad`);
  refused(await bare('server'), /no subject alternative names, only a common name/);
  const checks: MaterialChecks = { ...server, expect: { roles: ['client', 'server'], region: 'global' } };
  const { identity, warnings } = tlsMaterial(await bare('client'), checks);
  assert.deepEqual(identity.roles, [{ role: 'client', region: 'global' }]);
  assert.match(warnings.join('\n'), /HTTPS port by name will refuse it/);
});

async function bareTexts(commonName: string): Promise<TlsFileContents> {
  const key = newKey();
  const nowMs = systemClock.nowMs();
  const text = await signCertificate(
    {
      subject: { commonName },
      publicKey: key,
      notBeforeMs: nowMs - 60_000,
      notAfterMs: nowMs + 60_000,
      dnsNames: [],
      ipAddresses: [],
      uris: [],
    },
    ca.issuer,
    { random: systemRandom },
  );
  return {
    ...good.texts,
    certificate: { file: 'cert.pem', text },
    key: { file: 'key.pem', text: keyPem(key).reveal() },
  };
}

test("Consul's certificate names cause no warning in the region of their datacenter", async () => {
  const { texts } = await ca.issue({ names: ['server.dc1.consul', 'localhost'] });
  const own = tlsMaterial(texts, { ...server, expect: { roles: ['server'], region: 'dc1' } });
  assert.deepEqual([own.warnings, own.identity.roles], [[], [{ role: 'server', region: 'dc1' }]]);
  assert.match(tlsMaterial(texts, server).warnings.join(), /accepts exactly server\.dc1\.consul/);
});
