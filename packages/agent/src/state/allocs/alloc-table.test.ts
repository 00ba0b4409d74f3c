// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Allocation } from '@serai/api';
import fc from 'fast-check';
import { seededRandom } from '#base';
import { addNodeUsage, noNodeUsage } from '#model';
import { mockAlloc } from '#testing';
import { indexesOf } from '../tables/definitions.ts';
import { noRows, type Table } from '../tree/table.ts';
import { type Edit, newEdit } from '../tree/tree.ts';
import { TreeTable } from '../tree/tree-table.ts';
import { AllocTable } from './alloc-table.ts';

const indexes = indexesOf('allocs');
const random = seededRandom(1);
const base = mockAlloc();
const ids = [
  ...Array.from({ length: 20 }, () => random.uuid()),
  ...Array.from({ length: 30 }, () => `ab${random.uuid().slice(2)}`),
  ...['a', 'ab', 'A', 'a-', 'ag', 'z', '-', 'ü', 'alloc-1', 'alloc-10', 'alloc-2'],
];
const nodes = ['', 'n1', 'n2'];

function changed<T extends Table<Allocation>>(table: T, id: string, row?: Allocation, edit?: Edit): T {
  return table.changed({ key: id, before: table.rows.get(id), row, edit }) as T;
}

const change = fc.record({
  ID: fc.constantFrom(...ids),
  fields: fc.option(
    fc.record({
      NodeID: fc.constantFrom(...nodes),
      JobID: fc.constantFrom('web', 'db'),
      EvalID: fc.constantFrom('', 'e1', 'e2'),
      CreateIndex: fc.nat(2),
      ClientStatus: fc.constantFrom('running', 'complete'),
    }),
    { freq: 3 },
  ),
});

function assertSame(table: AllocTable, expected: Table<Allocation>, from: string): void {
  const rows = expected.rows.values();
  const byId = (a: Allocation, b: Allocation): number => (a.ID < b.ID ? -1 : 1);
  const same = (found: Iterable<Allocation>, wanted: Iterable<Allocation>): void => {
    const [a, b] = [[...found], [...wanted]];
    assert.ok(a.length === b.length && a.every((row, at) => row === b[at]));
  };
  assert.equal(table.size, rows.length);
  for (const id of ids) assert.equal(table.get(id), expected.rows.get(id));
  same(table.values(), rows);
  same([...table.each()].sort(byId), rows);
  assert.deepEqual([...table.entries(from)], [...expected.rows.entries(from)]);
  for (const { name, valueIn } of indexes) {
    for (const value of new Set(rows.map((row) => valueIn(row) ?? 'none'))) {
      same([...table.eachInIndex(name, value)].sort(byId), expected.inIndex(name, value));
      same(table.inIndex(name, value), expected.inIndex(name, value));
      assert.equal(table.countInIndex(name, value), expected.countInIndex(name, value));
      for (const reverse of [false, true]) {
        const range = { from: { value, key: from }, reverse };
        same(table.alongIndex(name, range), expected.alongIndex(name, range));
      }
    }
  }
  for (const node of nodes) {
    const use = expected.inIndex('node', node).reduce((sum, row) => addNodeUsage(sum, row, 1), noNodeUsage);
    assert.deepEqual(table.onNode(node).use, use);
  }
}

test('every version reads as a table of trees does, whichever others went on from it', () => {
  const batch = fc.record({
    back: fc.oneof(fc.constant(0), fc.nat(5)),
    inOneEdit: fc.boolean(),
    isRead: fc.boolean(),
    changes: fc.array(change, { maxLength: 60, size: 'max' }),
  });
  fc.assert(
    fc.property(
      fc.array(batch, { maxLength: 12 }),
      fc.constantFrom('', 'a', 'ab8', ...ids),
      (batches, from) => {
        const versions = [{ table: new AllocTable(indexes), expected: new TreeTable(indexes) }];
        for (const { back, inOneEdit, isRead, changes } of batches) {
          let { table, expected } = versions.at(-1 - (back % versions.length)) ?? assert.fail();
          const edit = inOneEdit ? newEdit() : undefined;
          for (const { ID, fields } of changes) {
            const row = fields ? { ...base, ID, ...fields } : undefined;
            table = changed(table, ID, row, edit);
            expected = changed(expected, ID, row);
          }
          versions.push({ table, expected });
          if (isRead) assertSame(table, expected, from);
        }
        for (const { table, expected } of versions) assertSame(table, expected, from);
      },
    ),
    { numRuns: 60 },
  );
});

test('a node has another version when one of its allocations changed, and only then', () => {
  const row = { ...base, ID: 'a', NodeID: 'n1' };
  const first = changed(new AllocTable(indexes), 'a', row);
  const second = changed(first, 'b', { ...base, ID: 'b', NodeID: 'n2' });
  const third = changed(second, 'a', { ...row, ClientDescription: 'other' });
  assert.equal(second.onNode('n1').version, first.onNode('n1').version);
  assert.notEqual(third.onNode('n1').version, second.onNode('n1').version);
  assert.notEqual(changed(third, 'a').onNode('n1').version, third.onNode('n1').version);
});

test('one that left an index and came back is there once', () => {
  const row = { ...base, ID: 'a', EvalID: 'e1' };
  let table = changed(changed(new AllocTable(indexes), 'b', { ...row, ID: 'b' }), 'a', row);
  table = changed(changed(table, 'a', { ...row, EvalID: 'e2' }), 'a', row);
  assert.equal([...table.eachInIndex('eval', 'e1')].length, 2);
  assert.equal(table.inIndex('eval', 'e1').length, 2);
  assert.deepEqual(table.inIndex('eval', 'e2'), []);
});

test('a value that no row has any more leaves no bucket behind, in either kind of table', () => {
  const row = { ...base, ID: 'a', NodeID: 'n1', EvalID: 'e1', DeploymentID: 'd1' };
  for (const empty of [new AllocTable(indexes), new TreeTable(indexes)]) {
    const table = changed(changed(empty, 'a', row), 'a');
    // An empty bucket would give a list of its own.
    for (const { name, valueIn } of indexes)
      assert.equal(table.inIndex(name, valueIn(row) ?? ''), noRows, name);
  }
});
