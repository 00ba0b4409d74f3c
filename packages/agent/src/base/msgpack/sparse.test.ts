// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Allocation, bool, int, list, make, ptr, str, struct } from '@serai/api';
import { mockAlloc } from '#testing';
import { decodeMsgpack, encodeMsgpack, writeMsgpack } from './codec.ts';
import { MsgpackReader } from './reader.ts';
import type { MsgpackShape } from './shape.ts';
import { MsgpackWriter } from './writer.ts';

function sparse<T>(shape: MsgpackShape<T>, value: T): Buffer {
  const writer = new MsgpackWriter();
  writer.sparse = true;
  writeMsgpack(writer, shape, value);
  return writer.finish();
}

test('a sparsely encoded allocation decodes like the full one, also when its job is cached', () => {
  const alloc = mockAlloc();
  const whole = encodeMsgpack(Allocation, alloc);
  for (let time = 0; time < 4; time++) {
    const bytes = sparse(Allocation, alloc);
    assert.deepEqual(decodeMsgpack(Allocation, bytes), decodeMsgpack(Allocation, whole));
    assert.ok(bytes.length < whole.length * 0.7);
    assert.deepEqual(encodeMsgpack(Allocation, alloc), whole);
  }
});

test('pointers to zero and empty lists are written, and undeclared fields are not', () => {
  const Shape = struct('Shape', {
    Text: str,
    Count: int,
    Flag: ptr(bool),
    Limit: ptr(int),
    Names: list(str),
  });
  const value = { Secret: 'x', ...make(Shape, { Names: [], Limit: 0, Flag: false }) };
  assert.deepEqual(new MsgpackReader(sparse(Shape, value)).any(), { Flag: false, Limit: 0, Names: [] });
});

test('encoded output is not overwritten by later encodes', () => {
  const texts = ['first', 'x'.repeat(100_000), 'third', 'fourth'];
  const written = texts.map((text) => encodeMsgpack(str, text));
  assert.deepEqual(
    written.map((bytes) => decodeMsgpack(str, bytes)),
    texts,
  );
});
