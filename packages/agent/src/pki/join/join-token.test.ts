// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { Secret, systemRandom } from '#base';
import { newKey } from '../ca/signing.ts';
import {
  createJoinToken,
  formatJoinToken,
  joinSecretHash,
  joinSecretMatches,
  parseJoinToken,
} from './join-token.ts';
import { signKeyProof, verifyKeyProof } from './key-proof.ts';

const pin = 'a'.repeat(52);

test('a token round-trips and is redacted when printed', () => {
  const token = createJoinToken('client', pin, systemRandom);
  const text = formatJoinToken(token).reveal();
  const back = parseJoinToken(` ${text}\n`);
  assert.equal(back.role, 'client');
  assert.equal(back.pin, pin);
  assert.equal(back.id, token.id);
  assert.equal(back.secret.reveal(), token.secret.reveal());
  assert.equal(JSON.stringify(token).includes(token.secret.reveal()), false);
});

test('a truncated or modified token is rejected without being echoed', () => {
  const text = formatJoinToken(createJoinToken('server', pin, systemRandom)).reveal();
  const bad = [
    '',
    text.slice(0, -1),
    `${text}a`,
    text.replace('serai-1', 'serai-2'),
    text.replace('server', 'admin'),
    text.toUpperCase(),
    text.replaceAll('-', '_'),
  ];
  for (const each of bad) {
    assert.throws(
      () => parseJoinToken(each),
      (error: Error) =>
        error.message.startsWith('this is not a join token') &&
        (each === '' || !error.message.includes(each)),
    );
  }
});

test('only the exact secret matches the stored hash', () => {
  const { secret } = createJoinToken('client', pin, systemRandom);
  const hash = joinSecretHash(secret);
  assert.ok(joinSecretMatches(secret, hash));
  assert.ok(
    !joinSecretMatches(new Secret(`${secret.reveal().slice(0, -1)}2`), hash) || secret.reveal().endsWith('2'),
  );
  assert.ok(!joinSecretMatches(secret, ''));
  assert.ok(!joinSecretMatches(secret, hash.slice(2)));
});

test('a key proof is valid for only one certificate holder on one connection', () => {
  const key = newKey();
  const binding = randomBytes(32);
  const proof = signKeyProof(key, 'node-1', binding);
  assert.ok(verifyKeyProof(key, { holder: 'node-1', binding, proof }));
  assert.ok(!verifyKeyProof(key, { holder: 'node-2', binding, proof }));
  assert.ok(!verifyKeyProof(key, { holder: 'node-1', binding: randomBytes(32), proof }));
  assert.ok(!verifyKeyProof(newKey(), { holder: 'node-1', binding, proof }));
  assert.ok(!verifyKeyProof(key, { holder: 'node-1', binding, proof: 'garbage' }));
});
