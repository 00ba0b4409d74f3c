// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { newEdit } from '../tree/tree.ts';
import { SparseArray } from './sparse-array.ts';

test('every version keeps its values, including beyond 32 bits', () => {
  const slot = fc.oneof(
    fc.nat(40),
    fc.nat(5_000),
    fc.constantFrom(2 ** 31, 2 ** 32, 2 ** 32 + 1, 2 ** 45 + 17),
  );
  const changes = fc.array(fc.tuple(slot, fc.option(fc.nat(), { nil: undefined, freq: 2 })), {
    maxLength: 40,
  });
  fc.assert(
    fc.property(fc.array(fc.tuple(fc.boolean(), changes)), (batches) => {
      const versions = [
        { slots: new SparseArray<number>(), expected: new Map<number, number | undefined>() },
      ];
      for (const [inOneEdit, own] of batches) {
        const last = versions.at(-1) ?? assert.fail();
        const edit = inOneEdit ? newEdit() : undefined;
        const slots = own.reduce((sum, [at, value]) => sum.set(at, value, edit), last.slots);
        versions.push({ slots, expected: new Map([...last.expected, ...own]) });
      }
      for (const { slots, expected } of versions) {
        for (const [at] of versions.at(-1)?.expected ?? []) assert.equal(slots.get(at), expected.get(at));
        const inOrder = [...expected].sort(([a], [b]) => a - b).flatMap(([, value]) => value ?? []);
        assert.deepEqual([...slots.values()], inOrder);
      }
    }),
  );
});
