// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { systemRandom } from '#base';
import { KeyRing, rootKeyIdOf } from './key-ring.ts';
import { makeRootKey, packRootKey, publicKeysOf, unpackRootKey } from './root-key.ts';

const random = systemRandom;
const active = await makeRootKey({ rsa: false }, random);
const ring = new KeyRing({ active, all: [] }, { random });

test('a ciphertext names its key, and decrypts only with that key and for its purpose', async () => {
  const sealed = ring.seal('väldigt hemligt', 'token 1');
  assert.doesNotMatch(sealed, /hemligt/);
  assert.notEqual(sealed, ring.seal('väldigt hemligt', 'token 1'), 'another one each time');
  assert.equal(rootKeyIdOf(sealed), active.id);
  assert.equal(ring.open(sealed, 'token 1'), 'väldigt hemligt');
  assert.throws(() => ring.open(sealed, 'token 2'), /cannot be decrypted/);
  const next = await makeRootKey({ rsa: false }, random);
  assert.equal(new KeyRing({ active: next, all: [active] }, { random }).open(sealed, 'token 1').length, 15);
  assert.throws(
    () => new KeyRing({ active: next, all: [] }, { random }).open(sealed, 'token 1'),
    /no such key .* in keyring/,
  );
});

test('a ciphertext that is modified anywhere fails to decrypt', () => {
  const sealed = ring.seal('p', 'x');
  fc.assert(
    fc.property(fc.nat(sealed.length - 2), (index) => {
      const changed = sealed.slice(0, index) + (sealed[index] === 'A' ? 'B' : 'A') + sealed.slice(index + 1);
      assert.throws(() => ring.open(changed, 'x'));
    }),
    { numRuns: 80 },
  );
  for (const text of ['', 'serai-sealed-2', 'serai-sealed-2..', `serai-sealed-2.${active.id}.`, 'a.b.c'])
    assert.throws(() => ring.open(text, 'x'), /cannot be decrypted/, text);
});

test('a root key round-trips through its packed form with the same signing keys', async () => {
  const key = await makeRootKey({ rsa: true }, random);
  const again = unpackRootKey(key.id, packRootKey(key));
  assert.deepEqual(publicKeysOf(again), publicKeysOf(key));
  assert.deepEqual(
    publicKeysOf(key).map(({ id, algorithm }) => [id, algorithm]),
    [
      [key.id, 'EdDSA'],
      [`${key.id}-rs256`, 'RS256'],
    ],
  );
  assert.doesNotMatch(JSON.stringify(publicKeysOf(key)), /"d"/, 'no private part');
  assert.throws(() => unpackRootKey('x', Buffer.from('{}')), /root key x is damaged/);
});
