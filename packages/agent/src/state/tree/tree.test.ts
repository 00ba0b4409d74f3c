// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import fc from 'fast-check';
import { seededRandom } from '#base';
import { repetitions } from '#testing';
import { newEdit, Tree } from './tree.ts';

const sorted = (model: ReadonlyMap<string, number>): [string, number][] =>
  [...model].sort(([a], [b]) => (a < b ? -1 : 1));

function assertEqual(tree: Tree<number>, model: ReadonlyMap<string, number>): void {
  const expected = sorted(model);
  assert.equal(tree.size, model.size);
  assert.deepEqual([...tree.entries()], expected);
  assert.deepEqual([...tree.reversed()], expected.toReversed());
  assert.deepEqual(
    tree.values(),
    expected.map(([, value]) => value),
  );
}

const key = fc.oneof(
  fc.integer({ min: 0, max: 400 }).map((n) => String(n).padStart(3, '0')),
  fc.string({ maxLength: 3 }),
);
const steps = fc.array(fc.record({ key, remove: fc.boolean(), edit: fc.nat(3) }), {
  maxLength: 800,
  size: 'max',
});

describe('tree', () => {
  test('an empty tree has no entries', () => {
    const tree = Tree.empty<number>();
    assertEqual(tree, new Map());
    assert.equal(tree.get('a'), undefined);
    assert.equal(tree.delete('a'), tree);
    assert.deepEqual([...tree.prefix('')], []);
  });

  test('behaves as a sorted map after any puts and deletions', () => {
    fc.assert(
      fc.property(steps, (list) => {
        let tree = Tree.empty<number>();
        const model = new Map<string, number>();
        for (const [i, step] of list.entries()) {
          tree = step.remove ? tree.delete(step.key) : tree.set(step.key, i);
          if (step.remove) model.delete(step.key);
          else model.set(step.key, i);
          assert.equal(tree.get(step.key), model.get(step.key));
        }
        assertEqual(tree, model);
      }),
    );
  });

  test('older trees never change, whatever edits do to newer ones', () => {
    fc.assert(
      fc.property(steps, (list) => {
        let tree = Tree.empty<number>();
        let edit = newEdit();
        const model = new Map<string, number>();
        const kept: { tree: Tree<number>; model: Map<string, number> }[] = [];
        for (const [i, step] of list.entries()) {
          // Start a new edit. The tree built so far is kept and must not change.
          if (step.edit === 0) {
            kept.push({ tree, model: new Map(model) });
            edit = newEdit();
          }
          tree = step.remove ? tree.delete(step.key, edit) : tree.set(step.key, i, edit);
          if (step.remove) model.delete(step.key);
          else model.set(step.key, i);
        }
        assertEqual(tree, model);
        for (const each of kept) assertEqual(each.tree, each.model);
      }),
      { numRuns: repetitions({ quick: 15, full: 100 }) },
    );
  });

  test('trees forked from the same version are independent', () => {
    const fork = fc.record({ key, kind: fc.nat(9), back: fc.nat(5) });
    fc.assert(
      fc.property(fc.array(fork, { maxLength: 300, size: 'max' }), (list) => {
        const versions = [{ tree: Tree.empty<number>(), model: new Map<string, number>() }];
        for (const [i, { key, kind, back }] of list.entries()) {
          const from = versions[Math.max(0, versions.length - 1 - (kind < 2 ? back : 0))] ?? assert.fail();
          const model = new Map(from.model);
          const known = [...model.keys()][back] ?? key;
          if (kind === 2) model.delete(known);
          else model.set(kind === 3 ? known : key, i);
          const tree =
            kind === 2 ? from.tree.delete(known) : from.tree.set(kind === 3 ? known : key, i, newEdit());
          if (kind === 4) from.tree.values();
          versions.push({ tree, model });
        }
        for (const { tree, model } of versions) assert.deepEqual([...tree.entries()], sorted(model));
      }),
      { numRuns: repetitions({ quick: 8, full: 30 }) },
    );
  });

  test('stays consistent at three levels when random IDs are added and removed', () => {
    const random = seededRandom(1);
    const model = new Map(Array.from({ length: 20_000 }, (_, i) => [random.uuid(), i]));
    let tree = Tree.empty<number>();
    for (const [id, i] of model) tree = tree.set(id, i);
    const whole = tree;
    const all = new Map(model);
    for (const [id, i] of all) {
      assert.equal(tree.get(id), i);
      tree = tree.delete(id);
      model.delete(id);
      if (i % 4_000 === 3_990) assertEqual(tree, model);
    }
    assertEqual(whole, all);
  });

  test('a returned array is not modified later in the same edit', () => {
    for (const count of [3, 300]) {
      const edit = newEdit();
      let tree = Tree.empty<number>();
      for (let i = 0; i < count; i++) tree = tree.set(String(i).padStart(4, '0'), i, edit);
      const before = tree.values();
      const copy = [...before];
      tree = tree.set('0001', -1, edit).set('9999', 5, edit).delete('0000', edit);
      assert.deepEqual(before, copy);
      assert.equal(tree.values()[0], -1);
      assert.equal(tree.values().length, count);
    }
  });

  test('the same tree returns the same array', () => {
    let tree = Tree.empty<number>();
    for (let i = 0; i < 500; i++) tree = tree.set(String(i), i);
    assert.equal(tree.values(), tree.values());
  });

  test('ranges start at the correct key in both directions', () => {
    fc.assert(
      fc.property(fc.uniqueArray(key, { maxLength: 400, size: 'max' }), key, (keys, from) => {
        let tree = Tree.empty<number>();
        for (const [i, each] of keys.entries()) tree = tree.set(each, i, undefined);
        const all = keys.toSorted((a, b) => (a < b ? -1 : 1));
        assert.deepEqual(
          [...tree.entries(from)].map(([each]) => each),
          all.filter((each) => each >= from),
        );
        assert.deepEqual(
          [...tree.reversed(from)].map(([each]) => each),
          all.filter((each) => each <= from).toReversed(),
        );
        assert.deepEqual(
          [...tree.prefix(from)].map(([each]) => each),
          all.filter((each) => each.startsWith(from)),
        );
        assert.deepEqual([...tree.keys()], all);
      }),
    );
  });

  test('stays shallow and consistent when a hundred thousand keys are added in order and removed', () => {
    const edit = newEdit();
    let tree = Tree.empty<number>();
    const count = 100_000;
    const name = (i: number): string => String(i).padStart(8, '0');
    for (let i = 0; i < count; i++) tree = tree.set(name(i), i, edit);
    assert.equal(tree.get(name(77_777)), 77_777);
    for (let i = 0; i < count; i += 2) tree = tree.delete(name(i), edit);
    assert.equal(tree.size, count / 2);
    assert.equal(tree.get(name(4)), undefined);
    assert.equal(tree.get(name(5)), 5);
    for (let i = 1; i < count; i += 2) tree = tree.delete(name(i), edit);
    assertEqual(tree, new Map());
  });
});
