// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { chooseEvictions, type Evictable } from './eviction-set.ts';

const item = (id: string, priority: number, gives: readonly number[], penalty = 0): Evictable => ({
  id,
  priority,
  gives,
  penalty,
});

function chosen(
  missing: readonly number[],
  evictable: readonly Evictable[],
  required: readonly string[] = [],
): string | undefined {
  const found = chooseEvictions({ missing, evictable, required: new Set(required) });
  return found
    ?.map(({ id }) => id)
    .sort()
    .join(' ');
}

test('nothing is evicted when no resources are needed', () => {
  assert.equal(chosen([0, -5], [item('a', 10, [5, 5])]), '');
});

test('no set is found when evicting every candidate is not enough', () => {
  assert.equal(chosen([10], [item('a', 10, [4]), item('b', 10, [5])]), undefined);
  assert.equal(chosen([1], []), undefined);
});

test('the allocation closest in size is evicted, not the largest', () => {
  const items = [item('a', 10, [100]), item('b', 10, [40]), item('c', 10, [900])];
  assert.equal(chosen([35], items), 'b');
  assert.equal(chosen([95], items), 'a');
  assert.equal(chosen([300], items), 'c');
});

test('the lowest-priority allocations are evicted first, even if that takes more evictions', () => {
  const items = [item('a', 10, [4]), item('b', 10, [4]), item('c', 10, [4]), item('d', 40, [12])];
  assert.equal(chosen([12], items), 'a b c');
});

test('lower-priority allocations are spared when a required higher-priority eviction frees enough', () => {
  assert.equal(chosen([12], [item('a', 10, [4]), item('d', 40, [12])]), 'd');
  assert.equal(chosen([14], [item('a', 10, [4]), item('d', 40, [12])]), 'a d');
});

test('every resource dimension is considered', () => {
  const items = [item('cpu', 10, [10, 0]), item('memory', 10, [0, 10]), item('both', 20, [10, 10])];
  assert.equal(chosen([5, 5], items), 'cpu memory');
  assert.equal(chosen([0, 5], items), 'memory');
});

test('allocations that free none of the needed resources are not evicted', () => {
  assert.equal(chosen([5, 0], [item('a', 10, [0, 99]), item('b', 10, [6, 0])]), 'b');
});

test('the allocation that holds a required port is always evicted', () => {
  const items = [item('holder', 40, [1]), item('b', 10, [9])];
  assert.equal(chosen([0], items, ['holder']), 'holder');
  assert.equal(chosen([5], items, ['holder']), 'b holder');
  assert.equal(chosen([1], items, ['holder']), 'holder');
});

test('no set is found when a required port is held by an allocation that cannot be evicted', () => {
  assert.equal(chosen([0], [item('b', 10, [9])], ['holder']), undefined);
});

test('a penalized allocation is evicted after others of the same priority', () => {
  assert.equal(chosen([5], [item('a', 10, [5], 50), item('b', 10, [8])]), 'b');
  assert.equal(chosen([5], [item('a', 10, [5], 50), item('b', 20, [8])]), 'a', 'priority comes before it');
});

test('ties are broken by ID', () => {
  assert.equal(chosen([5], [item('b', 10, [5]), item('a', 10, [5])]), 'a');
});

const evictable = fc.record({
  priority: fc.constantFrom(10, 20, 30, 40),
  gives: fc.tuple(fc.nat(10), fc.nat(10), fc.nat(3)),
  penalty: fc.constantFrom(0, 0, 50),
});
const request = fc.record({
  missing: fc.tuple(
    fc.integer({ min: -5, max: 20 }),
    fc.integer({ min: -5, max: 20 }),
    fc.integer({ min: -1, max: 4 }),
  ),
  items: fc.array(evictable, { maxLength: 8 }),
  holder: fc.option(fc.nat(7)),
});

const enough = (missing: readonly number[], items: readonly Evictable[]): boolean =>
  missing.every((amount, i) => items.reduce((left, one) => left - (one.gives[i] ?? 0), amount) <= 0);

/** Yields every subset, by brute force. */
function* subsets<T>(items: readonly T[]): Generator<T[]> {
  for (let bits = 0; bits < 2 ** items.length; bits++) yield items.filter((_, i) => (bits >> i) & 1);
}

test('compared with brute force, a set is found if one exists, is minimal and has the lowest possible priority', () => {
  fc.assert(
    fc.property(request, ({ missing, items, holder }) => {
      const named = items.map((one, i) => item(`i${i}`, one.priority, one.gives, one.penalty));
      const holderId = holder === null ? undefined : named[holder]?.id;
      const required = new Set(holderId === undefined ? [] : [holderId]);
      const hasHolder = (set: readonly Evictable[]): boolean =>
        holderId === undefined || set.some(({ id }) => id === holderId);
      const works = [...subsets(named)].filter((set) => hasHolder(set) && enough(missing, set));
      const found = chooseEvictions({ missing, evictable: named, required });
      assert.equal(found !== undefined, works.length > 0);
      if (!found) return;
      assert.ok(hasHolder(found) && enough(missing, found));
      for (const one of found) {
        const others = found.filter((other) => other !== one);
        assert.ok(!hasHolder(others) || !enough(missing, others), `${one.id} could stay`);
      }
      const highest = (set: readonly Evictable[]): number => Math.max(0, ...set.map((one) => one.priority));
      assert.equal(highest(found), Math.min(...works.map(highest)));
      assert.equal(new Set(found).size, found.length);
    }),
    { numRuns: 2_000 },
  );
});

test('the result does not depend on the order of the candidates', () => {
  fc.assert(
    fc.property(request, ({ missing, items }) => {
      const named = items.map((one, i) => item(`i${i}`, one.priority, one.gives, one.penalty));
      assert.equal(chosen(missing, named), chosen(missing, named.toReversed()));
    }),
    { numRuns: 500 },
  );
});
