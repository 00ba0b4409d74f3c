// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { JsonBytes } from './json-bytes.ts';

test('writes what JSON.stringify writes, whatever came before', () => {
  const out = new JsonBytes();
  const text = fc.oneof(
    fc.string(),
    fc.string({ unit: 'binary' }),
    fc.constantFrom('\ud800', ',', 'x'.repeat(40_000)),
  );
  fc.assert(
    fc.property(
      fc.array(text),
      fc.array(fc.oneof(fc.double(), fc.integer(), fc.constantFrom(0.5, 0.1, 9, 10, 2 ** 32 - 1, 2 ** 32))),
      fc.jsonValue(),
      (texts, numbers, value) => {
        out.begin();
        for (const each of texts) out.text(each);
        out.open();
        for (const each of numbers) out.number(each);
        out.close();
        out.value(value);
        assert.equal(String(out.finish()), JSON.stringify([...texts, numbers, value]));
      },
    ),
  );
});
