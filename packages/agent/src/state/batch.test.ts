// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { mockAlloc, mockEval, mockJob } from '#testing';
import { OpenBatch } from './batch.ts';
import { emptyTables, type TableSet } from './table-set.ts';
import { indexesOf } from './tables/definitions.ts';
import type { Tx } from './tx.ts';

const job = mockJob({ ID: 'web' });
const rows = Array.from({ length: 200 }, (_, i) =>
  mockAlloc({
    Job: job,
    ID: `alloc-${i}`,
    NodeID: `node-${i % 7}`,
    EvalID: `eval-${i % 3}`,
    CreateIndex: i % 5,
  }),
);

function batchOn(tables: TableSet, limits = { maxChanges: 100_000, maxBytes: 1e9 }): OpenBatch {
  return new OpenBatch({ index: 1, tables, tableIndexes: {}, freezeRows: true, targetChanges: 1e9, limits });
}

function run(batch: OpenBatch, operation: (tx: Tx) => unknown): 'taken' | 'full' {
  return batch.run({ name: 'test', operation, resolve: () => {}, reject: () => {} });
}

test("a batch's growth is the size of its added rows minus its deleted rows", () => {
  const [first = assert.fail(), second = assert.fail()] = rows;
  const adding = batchOn(emptyTables());
  run(adding, (tx) => tx.put('allocs', first));
  const bytes = adding.stored()[0]?.value?.length ?? 0;
  assert.equal(adding.grownBytes(), bytes);
  const changing = batchOn(adding.tables);
  run(changing, (tx) => tx.put('allocs', { ...first, ClientStatus: 'running' }));
  run(changing, (tx) => tx.put('allocs', second));
  run(changing, (tx) => tx.delete('allocs', second.ID));
  assert.equal(changing.grownBytes(), 0);
  run(changing, (tx) => tx.delete('allocs', first.ID));
  assert.equal(changing.grownBytes(), -bytes);
});

const evaluation = mockEval();

/** Returns the contents of both kinds of table. */
function content({ allocs, evals }: TableSet): unknown {
  const whole = { from: undefined, reverse: false };
  const lists = indexesOf('allocs').map(({ name }) => [...allocs.alongIndex(name, whole)]);
  return [
    allocs.size,
    allocs.values(),
    lists,
    evals.rows.values(),
    indexesOf('evals').map(({ name }) => [...evals.alongIndex(name, whole)]),
    rows.slice(0, 7).map(({ NodeID }) => allocs.onNode(NodeID).use),
  ];
}

interface Step {
  readonly at: number;
  readonly status: string | undefined;
}

const steps = fc.array(
  fc.record({
    throws: fc.boolean(),
    steps: fc.array(
      fc.record<Step>({
        at: fc.nat(rows.length - 1),
        status: fc.constantFrom('running', 'complete', 'pending', undefined),
      }),
      { maxLength: 40, size: 'max' },
    ),
  }),
  { maxLength: 12 },
);

function write(tx: Tx, { at, status }: Step): void {
  const row = rows[at];
  if (!row) return;
  // Later writes must not change the arrays that a reader already has.
  const read = tx.allocsByNode(row.NodeID);
  const copy = [...read];
  if (status === undefined) tx.delete('allocs', row.ID);
  else tx.put('allocs', { ...row, ClientStatus: status });
  if (status === undefined) tx.delete('evals', row.ID);
  else tx.put('evals', { ...evaluation, ID: row.ID, Status: status, CreateIndex: row.CreateIndex });
  assert.deepEqual(read, copy);
}

test('operations that throw leave the batch as if they had never run', () => {
  fc.assert(
    fc.property(steps, (operations) => {
      const all = batchOn(emptyTables());
      const kept = batchOn(emptyTables());
      for (const { throws, steps: own } of operations) {
        const operation = (tx: Tx): void => {
          for (const step of own) write(tx, step);
          if (throws) throw new Error('no');
        };
        run(all, operation);
        if (!throws) run(kept, operation);
      }
      assert.deepEqual(content(all.tables), content(kept.tables));
      assert.deepEqual(
        all.changes().map(({ key }) => key),
        kept.changes().map(({ key }) => key),
      );
    }),
    { numRuns: 60 },
  );
});

test('an operation that exceeds the limit leaves the batch unchanged', () => {
  const batch = batchOn(emptyTables(), { maxChanges: 60, maxBytes: 1e9 });
  const put =
    (from: number, to: number) =>
    (tx: Tx): void => {
      for (const row of rows.slice(from, to)) tx.put('allocs', row);
    };
  assert.equal(run(batch, put(0, 50)), 'taken');
  const before = content(batch.tables);
  assert.equal(run(batch, put(40, 100)), 'full');
  assert.deepEqual(content(batch.tables), before);
  assert.equal(batch.size, 50);
});

test('a batch does not modify its base tables', () => {
  const below = batchOn(emptyTables());
  run(below, (tx) => {
    for (const row of rows) tx.put('allocs', row);
  });
  const before = content(below.tables);
  const above = batchOn(below.tables);
  for (const row of rows)
    run(above, (tx) => {
      tx.put('allocs', { ...row, ClientStatus: 'running' });
      if (row.CreateIndex === 3) throw new Error('no');
    });
  assert.deepEqual(content(below.tables), before);
});
