// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import {
  boolField,
  decodeMessage,
  encodeMessage,
  intField,
  messageField,
  repeatedMessageField,
  repeatedStringField,
  stringField,
  stringMapField,
} from './message.ts';

const inner = { name: stringField(1), size: intField(2) };
const shape = {
  name: stringField(1),
  size: intField(2),
  on: boolField(3),
  words: repeatedStringField(4),
  labels: stringMapField(5),
  one: messageField(6, inner),
  many: repeatedMessageField(20, inner),
};

const inOrder = (value: { readonly labels: Readonly<Record<string, string>> }): object => ({
  ...value,
  labels: Object.entries(value.labels).sort(([a], [b]) => (a < b ? -1 : 1)),
});
const innerValue = fc.record({ name: fc.string(), size: fc.maxSafeInteger() });

test('messages round-trip, and lists keep their order', () => {
  const value = fc.record({
    name: fc.string(),
    size: fc.maxSafeInteger(),
    on: fc.boolean(),
    words: fc.array(fc.string()),
    labels: fc.dictionary(fc.string(), fc.string()),
    one: fc.option(innerValue, { nil: undefined }),
    many: fc.array(innerValue),
  });
  fc.assert(
    fc.property(value, (given) => {
      const back = decodeMessage(shape, encodeMessage(shape, given));
      // The generated objects have no prototype.
      assert.equal(JSON.stringify(inOrder(back)), JSON.stringify(inOrder(given)));
    }),
  );
});

test('unknown fields are skipped, and missing fields get their zero value', () => {
  const message = encodeMessage({ ...shape, more: stringField(9) }, { name: 'x', more: 'unknown' });
  assert.deepEqual(decodeMessage({ name: stringField(1), size: intField(2) }, message), {
    name: 'x',
    size: 0,
  });
});

test('arbitrary bytes either decode or fail with an invalid protobuf error', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
      try {
        decodeMessage(shape, Buffer.from(bytes));
      } catch (error) {
        assert.match(String(error), /not valid protobuf/);
      }
    }),
  );
});
