// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { decodeInterned } from './intern.ts';

test('an interned string matches its bytes, whatever was decoded before', () => {
  const text = fc.oneof(
    fc.string({ maxLength: 20 }),
    fc.string({ unit: 'grapheme' }),
    fc.constantFrom('Aa', 'BB', 'Ã©', 'é'),
  );
  fc.assert(
    fc.property(text, (given) => {
      const bytes = Buffer.from(`<${given}>`);
      assert.equal(decodeInterned(bytes, 1, bytes.length - 2), given);
    }),
    { numRuns: 5_000 },
  );
});
