// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { test } from 'node:test';
import type { PublicSigningKey, SigningKey } from '../root-key.ts';
import { signToken, verifyJwt } from './token.ts';

function keyPair() {
  const { privateKey, publicKey } = generateKeyPairSync('ed25519');
  const common = { id: 'k1', algorithm: 'EdDSA' };
  return {
    signing: { ...common, key: privateKey } as SigningKey,
    published: { ...common, jwk: publicKey.export({ format: 'jwk' }) } as PublicSigningKey,
  };
}

test('a token that was verified before is still checked against its key, expiry and audience', () => {
  const { signing, published } = keyPair();
  const token = signToken({ nbf: 0, exp: 100, aud: ['us'] }, signing);
  const rules = { key: () => published, nowMs: 0, audience: 'us' };
  assert.equal(typeof verifyJwt(token, rules), 'object');
  assert.equal(verifyJwt(token, rules), verifyJwt(token, rules), 'the claims are remembered');
  assert.equal(verifyJwt(token, { ...rules, nowMs: 1_000_000 }), 'it has expired');
  assert.equal(verifyJwt(token, { ...rules, audience: 'them' }), 'it is for another audience');
  assert.equal(verifyJwt(token, { ...rules, key: () => undefined }), 'its key is unknown');
  const other = keyPair().published;
  assert.equal(verifyJwt(token, { ...rules, key: () => other }), 'its signature is wrong');
});
