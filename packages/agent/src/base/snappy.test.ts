// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { snappyDecode, snappyEncode } from './snappy.ts';

const limit = 1_000_000;

test('compressed data round-trips', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 300 }), (plain) =>
      snappyDecode(snappyEncode(plain), limit).equals(plain),
    ),
  );
  const long = Buffer.alloc(200_000, 'serai');
  assert.deepEqual(snappyDecode(snappyEncode(long), limit), long);
});

test('copy elements are decoded, including overlapping ones', () => {
  // Decodes to 11 bytes: the literal "ab", then a copy of 9 bytes from 2 bytes back.
  assert.equal(
    snappyDecode(Buffer.from([11, 1 << 2, 97, 98, (5 << 2) | 1, 2]), limit).toString(),
    'abababababa',
  );
  assert.equal(snappyDecode(Buffer.from([4, 0, 97, (2 << 2) | 2, 1, 0]), limit).toString(), 'aaaa');
});

test('invalid input is rejected', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), (block) => {
      try {
        assert.ok(snappyDecode(block, 1000).length <= 1000);
      } catch (error) {
        assert.match(String(error), /not valid Snappy|exceeds the limit/);
      }
    }),
  );
  assert.throws(() => snappyDecode(snappyEncode(Buffer.alloc(20)), 19), /20 bytes exceeds the limit of 19/);
});
