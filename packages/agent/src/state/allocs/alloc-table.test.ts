// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Allocation, AllocRestart, make } from '@serai/api';
import fc from 'fast-check';
import { seededRandom } from '#base';
import { addNodeUsage, noNodeUsage } from '#model';
import { mockAlloc, mockJob, repetitions } from '#testing';
import { loadTables } from '../load.ts';
import { encodeRow, storedKey } from '../tables/codec.ts';
import { allocIndexes, indexesOf } from '../tables/definitions.ts';
import { jobVersionKey } from '../tables/keys.ts';
import { jobVersionOf } from '../tables/rows.ts';
import { noRows, type Table } from '../tree/table.ts';
import { type Edit, newEdit } from '../tree/tree.ts';
import { TreeTable } from '../tree/tree-table.ts';
import { type AllocLimits, defaultAllocLimits } from './alloc-slots.ts';
import { AllocTable } from './alloc-table.ts';

const indexes = indexesOf('allocs');
const random = seededRandom(1);
const base = mockAlloc();
const ids = [
  ...Array.from({ length: 20 }, () => random.uuid()),
  ...Array.from({ length: 30 }, () => `ab${random.uuid().slice(2)}`),
  ...['a', 'ab', 'A', 'a-', 'ag', 'z', '-', 'ü', 'alloc-1', 'alloc-10', 'alloc-2', 'a"b', 'a\\'],
];
const nodes = ['', 'n1', 'n2'];
const jobs = ['web', 'db'].map((ID) => mockJob({ ID }));
const resources = base.AllocatedResources ?? assert.fail();
const restart = make(AllocRestart, { Status: 'queued' });

function changed<T extends Table<Allocation>>(table: T, id: string, row?: Allocation, edit?: Edit): T {
  return table.changed({ key: id, before: table.rows.get(id), row, edit }) as T;
}

const change = fc.record({
  ID: fc.constantFrom(...ids),
  fields: fc.option(
    fc.record({
      NodeID: fc.constantFrom(...nodes),
      Job: fc.constantFrom(...jobs),
      EvalID: fc.constantFrom('', 'e1', 'e2'),
      CreateIndex: fc.nat(2),
      ClientStatus: fc.constantFrom('running', 'complete'),
      AllocatedResources: fc.constantFrom(null, resources, {
        ...resources,
        Shared: { ...resources.Shared, DiskMB: 7 },
      }),
      DesiredTransition: fc.constantFrom(base.DesiredTransition, {
        ...base.DesiredTransition,
        Restart: restart,
      }),
    }),
    { freq: 3 },
  ),
});

const batch = fc.record({
  back: fc.oneof(fc.constant(0), fc.nat(5)),
  inOneEdit: fc.boolean(),
  isRead: fc.boolean(),
  isReloaded: fc.constantFrom(false, false, false, true),
  changes: fc.array(change, { maxLength: 60, size: 'max' }),
});

type Batch = typeof batch extends fc.Arbitrary<infer T> ? T : never;
type AssertRow = (found: Allocation | undefined, wanted: Allocation | undefined) => void;

function assertSame(table: AllocTable, expected: Table<Allocation>, from: string, sameRow: AssertRow): void {
  const rows = expected.rows.values();
  const byId = (a: Allocation, b: Allocation): number => (a.ID < b.ID ? -1 : 1);
  const idsOf = (found: Iterable<{ readonly ID: string }>): string[] => Array.from(found, ({ ID }) => ID);
  const same = (found: Iterable<Allocation>, wanted: Iterable<Allocation>): void => {
    const a = [...found];
    const b = [...wanted];
    assert.equal(a.length, b.length);
    for (const [at, row] of a.entries()) sameRow(row, b[at]);
  };
  const { outlines } = table;
  assert.equal(table.size, rows.length);
  for (const id of ids) sameRow(table.get(id), expected.rows.get(id));
  same(table.values(), rows);
  same([...table.each()].sort(byId), rows);
  assert.deepEqual([...table.entries(from)], [...expected.rows.entries(from)]);
  for (const { name, valueIn } of indexes) {
    const values = new Set(rows.flatMap((row) => valueIn(row) ?? []));
    assert.deepEqual(Array.from(table.onePerValue(name), valueIn), [...values].sort());
    for (const value of [...values, 'none']) {
      same([...table.eachInIndex(name, value)].sort(byId), expected.inIndex(name, value));
      same(table.inIndex(name, value), expected.inIndex(name, value));
      assert.equal(table.countInIndex(name, value), expected.countInIndex(name, value));
      for (const reverse of [false, true]) {
        const range = { from: { value, key: from }, reverse };
        assert.deepEqual(idsOf(outlines.alongIndex(name, range)), idsOf(expected.alongIndex(name, range)));
      }
    }
    const range = { from: undefined, reverse: true };
    same(table.alongIndex(name, range), expected.alongIndex(name, range));
  }
  for (const node of nodes) {
    const use = expected.inIndex('node', node).reduce((sum, row) => addNodeUsage(sum, row, 1), noNodeUsage);
    assert.deepEqual(table.onNode(node).use, use);
  }
}

/** Applies batches to both kinds of table, each on top of any earlier version, and compares all versions. */
async function compare(
  batches: readonly Batch[],
  options: { limits: AllocLimits; from: string; sameRow: AssertRow },
): Promise<void> {
  const { limits, from, sameRow } = options;
  const versions = [{ table: AllocTable.empty(allocIndexes, limits), expected: new TreeTable(indexes) }];
  for (const { back, inOneEdit, isRead, isReloaded, changes } of batches) {
    let { table, expected } = versions.at(-1 - (back % versions.length)) ?? assert.fail();
    if (isReloaded) table = await reloaded(table);
    const edit = inOneEdit ? newEdit() : undefined;
    for (const { ID, fields } of changes) {
      const row = fields ? { ...base, ID, ...fields, JobID: fields.Job.ID } : undefined;
      table = changed(table, ID, row, edit);
      expected = changed(expected, ID, row);
    }
    versions.push({ table, expected });
    if (isRead) assertSame(table, expected, from, sameRow);
  }
  for (const { table, expected } of versions) assertSame(table, expected, from, sameRow);
}

async function reloaded(table: AllocTable): Promise<AllocTable> {
  async function* stored(): AsyncGenerator<{ key: string; value: Uint8Array }> {
    for (const row of table.each())
      yield { key: storedKey('allocs', row.ID), value: encodeRow('allocs', row) };
    for (const job of jobs)
      yield {
        key: storedKey('jobVersions', jobVersionKey(job)),
        value: encodeRow('jobVersions', jobVersionOf(job)),
      };
  }
  return (await loadTables(stored(), { allocLimits: table.limits })).tables.allocs;
}

const batches = fc.array(batch, { maxLength: 12 });
const start = fc.constantFrom('', 'a', 'ab8', ...ids);

test('every version of a small table returns the same objects as a table of trees', async () => {
  await fc.assert(
    fc.asyncProperty(batches, start, (all, from) =>
      compare(
        all.map((each) => ({ ...each, isReloaded: false })),
        { limits: defaultAllocLimits, from, sameRow: assert.equal },
      ),
    ),
    { numRuns: 60 },
  );
});

test('every version of a packed table, reloaded or not, reads as a table of trees does', async () => {
  const limits = fc.record({ written: fc.constantFrom(0, 1, 5, 20), decoded: fc.constantFrom(1, 7, 4096) });
  const sameRow: AssertRow = (found, wanted) =>
    assert.equal(JSON.stringify(shallow(found)), JSON.stringify(shallow(wanted)));
  await fc.assert(
    fc.asyncProperty(batches, start, limits, (all, from, limits) => compare(all, { limits, from, sameRow })),
    { numRuns: repetitions({ quick: 20, full: 200 }) },
  );
});

/** Shortens the job and orders the fields, for a fast comparison. */
function shallow(row: Allocation | undefined): unknown {
  return row && { ...base, ...row, Job: row.Job?.ID };
}

test('only the most recently written rows stay objects, and packed ones keep their job', () => {
  const rows = Array.from({ length: 500 }, (_, at) => ({ ...base, ID: `a${at}` }));
  let table = AllocTable.empty(allocIndexes, { written: 100, decoded: 1 });
  const kept = (): string[] => rows.filter((row) => table.get(row.ID) === row).map(({ ID }) => ID);
  for (const row of rows.slice(0, 100)) table = changed(table, row.ID, row);
  assert.equal(kept().length, 100);
  for (const row of rows.slice(100)) table = changed(table, row.ID, row);
  assert.ok(kept().length <= 100 && kept().includes('a450') && !kept().includes('a300'));
  assert.deepEqual(table.get('a0'), rows[0]);
  assert.equal(table.get('a0')?.Job, base.Job);
});

test('a table below the limit is never packed, however often its rows change', () => {
  const row = { ...base, ID: 'a' };
  let table = changed(AllocTable.empty(allocIndexes, { written: 2, decoded: 1 }), 'a', row);
  for (let at = 0; at < 200; at++) {
    const other = { ...base, ID: `b${at}` };
    table = changed(changed(changed(table, other.ID, other), other.ID, { ...other }), other.ID);
  }
  assert.equal(table.get('a'), row);
});

test("a node's version changes if and only if one of its allocations changes", () => {
  const row = { ...base, ID: 'a', NodeID: 'n1' };
  const first = changed(AllocTable.empty(allocIndexes), 'a', row);
  const second = changed(first, 'b', { ...base, ID: 'b', NodeID: 'n2' });
  const third = changed(second, 'a', { ...row, ClientDescription: 'other' });
  assert.equal(second.onNode('n1').version, first.onNode('n1').version);
  assert.notEqual(third.onNode('n1').version, second.onNode('n1').version);
  assert.notEqual(changed(third, 'a').onNode('n1').version, third.onNode('n1').version);
});

test('a row that leaves an index and returns is listed once', () => {
  const row = { ...base, ID: 'a', EvalID: 'e1' };
  let table = changed(changed(AllocTable.empty(allocIndexes), 'b', { ...row, ID: 'b' }), 'a', row);
  table = changed(changed(table, 'a', { ...row, EvalID: 'e2' }), 'a', row);
  assert.equal([...table.eachInIndex('eval', 'e1')].length, 2);
  assert.equal(table.inIndex('eval', 'e1').length, 2);
  assert.deepEqual(table.inIndex('eval', 'e2'), []);
});

test('an index value without rows leaves no empty bucket, in either kind of table', () => {
  const row = { ...base, ID: 'a', NodeID: 'n1', EvalID: 'e1', DeploymentID: 'd1' };
  for (const empty of [AllocTable.empty(allocIndexes), new TreeTable(indexes)]) {
    const table = changed(changed(empty, 'a', row), 'a');
    // A leftover empty bucket would return its own list instead of `noRows`.
    for (const { name, valueIn } of indexes)
      assert.equal(table.inIndex(name, valueIn(row) ?? ''), noRows, name);
  }
});
