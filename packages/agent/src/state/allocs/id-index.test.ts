// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hash32 } from '#base';
import { markIdDeleted, noIds, slotOf, withId } from './id-index.ts';

class Slots extends Map<number, string> {
  idAt(slot: number): string | undefined {
    return this.get(slot);
  }
}

test('IDs with the same hash are distinguished', () => {
  const seen = new Map<number, string>();
  let second = '';
  for (let i = 0; !seen.has(hash32(second)); i++) {
    seen.set(hash32(second), second);
    second = `ab${hash32(String(i)).toString(36)}${i}`;
  }
  const first = seen.get(hash32(second)) ?? assert.fail();
  const rows = new Slots([[1, first]]);
  const one = withId(noIds, rows, first, 1);
  assert.equal(slotOf(one, rows, second), 0);
  const both = withId(one, rows, second, 2);
  rows.set(2, second);
  assert.deepEqual([slotOf(both, rows, first), slotOf(both, rows, second)], [1, 2]);
});

test('IDs that are added and removed leave no entries behind', () => {
  const rows = new Slots();
  let index = noIds;
  for (let slot = 1; slot <= 5_000; slot++) {
    index = withId(index, rows, `ab${slot}`, slot);
    rows.set(slot, `ab${slot}`);
    rows.delete(slot - 10);
    markIdDeleted(index, `ab${slot - 10}`);
  }
  assert.ok(index.every((shard) => !shard || shard.pairs.length <= 64));
  assert.equal(slotOf(index, rows, 'ab4995'), 4_995);
});
