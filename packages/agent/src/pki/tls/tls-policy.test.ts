// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createSecureContext } from 'node:tls';
import { tlsPolicy } from './tls-policy.ts';

const base = { minVersion: 'tls12', cipherSuites: '', keyType: 'ec' };

test('the default cipher suites are authenticated and have forward secrecy', () => {
  const { ciphers, minVersion } = tlsPolicy(base);
  assert.equal(minVersion, 'TLSv1.2');
  const older = ciphers.split(':').filter((name) => !name.startsWith('TLS_'));
  assert.ok(
    older.every((name) => /^ECDHE-.*(GCM-SHA\d+|POLY1305)$/.test(name)),
    ciphers,
  );
  createSecureContext({ ciphers });
});

test('OpenSSL supports every cipher suite that Nomad lists', () => {
  const tails = [
    'CHACHA20_POLY1305',
    'AES_128_GCM_SHA256',
    'AES_256_GCM_SHA384',
    'AES_128_CBC_SHA256',
    'AES_128_CBC_SHA',
    'AES_256_CBC_SHA',
  ];
  const names = [
    ...tails.flatMap((tail) => [`TLS_ECDHE_RSA_WITH_${tail}`, `TLS_ECDHE_ECDSA_WITH_${tail}`]),
    ...[
      'AES_128_GCM_SHA256',
      'AES_256_GCM_SHA384',
      'AES_128_CBC_SHA256',
      'AES_128_CBC_SHA',
      'AES_256_CBC_SHA',
    ].map((tail) => `TLS_RSA_WITH_${tail}`),
  ];
  assert.equal(names.length, 17);
  for (const name of names) {
    const keyType = name.includes('ECDSA') ? 'ec' : 'rsa';
    const { ciphers } = tlsPolicy({ ...base, keyType, cipherSuites: name });
    createSecureContext({ ciphers: ciphers.split(':').at(-1) ?? '' });
  }
});

test("unknown names produce Nomad's error message", () => {
  assert.throws(() => tlsPolicy({ ...base, minVersion: 'ssl3' }), {
    message: 'unsupported TLS version "ssl3"',
  });
  assert.throws(() => tlsPolicy({ ...base, cipherSuites: 'TLS_RSA_WITH_RC4_128_SHA' }), {
    message: 'unsupported TLS cipher "TLS_RSA_WITH_RC4_128_SHA"',
  });
});

test('cipher suites that are incompatible with the key are rejected', () => {
  const rsa = 'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256';
  assert.throws(
    () => tlsPolicy({ ...base, cipherSuites: rsa }),
    /don't support the certificate signature algorithm ECDSA/,
  );
  assert.throws(
    () => tlsPolicy({ ...base, keyType: 'rsa', cipherSuites: 'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256' }),
    /algorithm RSA/,
  );
  assert.ok(
    tlsPolicy({ ...base, keyType: 'ed25519', cipherSuites: 'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256' }),
  );
});
