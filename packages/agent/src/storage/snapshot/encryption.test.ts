// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Secret } from '#base';
import { decryptSnapshot, encryptSnapshot, isEncryptedSnapshot } from './encryption.ts';

const key = new Secret(Buffer.alloc(32, 7).toString('base64'));

async function* inPieces(bytes: Buffer, size: number): AsyncGenerator<Buffer> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

const one = (bytes: Buffer): AsyncIterable<Buffer> => inPieces(bytes, Number.POSITIVE_INFINITY);

async function all(source: AsyncIterable<Buffer>): Promise<Buffer> {
  const chunks: Buffer[] = [];
  for await (const chunk of source) chunks.push(chunk);
  return Buffer.concat(chunks);
}

test('encrypted data decrypts with the same key, for any size and chunking', async () => {
  for (const size of [0, 1, 64 * 1024 - 1, 64 * 1024, 64 * 1024 + 1, 300_000]) {
    const plain = Buffer.alloc(size, 'state ');
    const sealed = await all(encryptSnapshot(inPieces(plain, 10_000), key));
    assert.ok(isEncryptedSnapshot(sealed));
    assert.ok(size < 100 || !sealed.includes('state '));
    assert.ok((await all(decryptSnapshot(inPieces(sealed, 7_777), key))).equals(plain), `${size} bytes`);
  }
});

test('two encryptions of the same state differ', async () => {
  const plain = Buffer.from('state');
  const [a, b] = await Promise.all([
    all(encryptSnapshot(one(plain), key)),
    all(encryptSnapshot(one(plain), key)),
  ]);
  assert.ok(!a.equals(b));
});

test('a passphrase can be used as the key, and a short one is rejected', async () => {
  const passphrase = new Secret('correct horse battery');
  const sealed = await all(encryptSnapshot(one(Buffer.from('state')), passphrase));
  assert.equal(String(await all(decryptSnapshot(one(sealed), passphrase))), 'state');
  await assert.rejects(all(decryptSnapshot(one(sealed), new Secret('incorrect horse battery'))), {
    code: 'invalid',
  });
  await assert.rejects(all(encryptSnapshot(one(Buffer.alloc(0)), new Secret('short'))), /too short/);
});

test('a wrong key, a flipped bit, a missing, reordered or foreign chunk, and trailing data are rejected', async () => {
  const sealed = await all(encryptSnapshot(inPieces(Buffer.alloc(200_000, 1), 50_000), key));
  const refused = (bytes: Buffer, with_ = key) =>
    assert.rejects(all(decryptSnapshot(one(bytes), with_)), { code: 'invalid' });
  await refused(sealed, new Secret(Buffer.alloc(32, 8).toString('base64')));
  for (const at of [0, 8, 9, 12, 26, 29, 40, 70_000, sealed.length - 1]) {
    const flipped = Buffer.from(sealed);
    flipped[at] = (flipped[at] ?? 0) ^ 1;
    await refused(flipped);
  }
  const head = sealed.subarray(0, 26);
  const chunk = 4 + 64 * 1024 + 16;
  const first = sealed.subarray(26, 26 + chunk);
  const second = sealed.subarray(26 + chunk, 26 + 2 * chunk);
  const rest = sealed.subarray(26 + 2 * chunk);
  await refused(Buffer.concat([head, second, first, rest]));
  await refused(Buffer.concat([head, second, rest]));
  await refused(Buffer.concat([head, first, second]));
  await refused(Buffer.concat([sealed, Buffer.from('x')]));
  const other = await all(encryptSnapshot(inPieces(Buffer.alloc(200_000, 1), 50_000), key));
  await refused(Buffer.concat([head, other.subarray(26)]));
});
