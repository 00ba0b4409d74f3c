// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { anyUnicodeCharacter, repetitions } from '#testing';
import { JsonByteWriter } from './json-bytes.ts';

test('the output parses to the same value as that of JSON.stringify, regardless of earlier writes', () => {
  const out = new JsonByteWriter();
  const text = fc.oneof(
    fc.string(),
    fc.string({ unit: anyUnicodeCharacter(fc) }),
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
        assert.equal(
          JSON.stringify(JSON.parse(String(out.finish()))),
          JSON.stringify([...texts, numbers, value]),
        );
      },
    ),
  );
});

test('finished rows are not modified by later writes, and repeated objects are encoded correctly', () => {
  const out = new JsonByteWriter();
  const objects = Array.from({ length: 50 }, (_, i) => ({ text: 'ü'.repeat(i * i) }));
  const row = fc.record({ parts: fc.array(fc.constantFrom(...objects)), isFinished: fc.boolean() });
  fc.assert(
    fc.property(fc.array(row), (rows) => {
      const finished = rows.flatMap(({ parts, isFinished }) => {
        out.begin();
        for (const part of parts) out.repeated(part, (object) => out.value(object));
        return isFinished ? [{ parts, bytes: out.finish() }] : [];
      });
      for (const { parts, bytes } of finished) assert.equal(String(bytes), JSON.stringify(parts));
    }),
  );
});

test('nanosecond timestamps round-trip exactly', () => {
  const out = new JsonByteWriter();
  const billions = fc.oneof(fc.nat(2 ** 31 - 1), fc.constantFrom(4, 5, 2 ** 32 - 1, 2 ** 32, 2 ** 33));
  const rest = fc.oneof(fc.nat(1e9), fc.integer({ min: -600, max: 600 }));
  fc.assert(
    fc.property(billions, rest, (high, low) => {
      out.begin();
      out.number(high * 1e9 + low);
      assert.deepEqual(JSON.parse(String(out.finish())), [high * 1e9 + low]);
    }),
    { numRuns: repetitions({ quick: 500, full: 5_000 }) },
  );
});
