// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { keyRank } from './key-rank.ts';

const key = fc.string({ unit: fc.constantFrom(...'\0-/09:A`afgzé😀'), maxLength: 9 });

test('a smaller key never has a larger rank', () => {
  fc.assert(
    fc.property(key, key, key, (start, a, b) => {
      const [smaller = '', larger = ''] = [start.slice(0, 2) + a, start.slice(0, 2) + b].sort();
      assert.ok(keyRank(smaller) <= keyRank(larger));
    }),
    { numRuns: 5_000 },
  );
});

test('ranks distinguish IDs by seven digits, and fit in 30 bits', () => {
  assert.ok(keyRank('ffffffe0') < keyRank('fffffff0'));
  assert.ok(keyRank('ffffffzz') < 2 ** 30);
});
