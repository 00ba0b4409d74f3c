// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { mockAlloc, mockJob, mockNode } from '#testing';
import { loadTables } from './load.ts';
import {
  decodeAlloc,
  encodeJson,
  encodeRow,
  parseStoredKey,
  storedKey,
  tableIndexesKey,
} from './tables/codec.ts';
import { jobVersionKey } from './tables/keys.ts';
import { jobVersionOf } from './tables/rows.ts';

const job = mockJob({ ID: 'web' });
const version = {
  key: storedKey('jobVersions', jobVersionKey(job)),
  value: encodeRow('jobVersions', jobVersionOf(job)),
};
const alloc = (id: string) => {
  const row = mockAlloc({ ID: id, Job: job, EvalID: 'e', NodeID: 'n1' });
  return { row, key: storedKey('allocs', id), value: encodeRow('allocs', row) };
};

async function load(...rows: { key: string; value: Uint8Array }[]) {
  const source = (async function* () {
    yield* rows;
  })();
  return loadTables(source, { freezeRows: true });
}

test('allocations are loaded in full, whether their job version is read before or after them', async () => {
  const a = alloc('a');
  const b = alloc('b');
  const { tables } = await load(a, version, b);
  for (const { row } of [a, b]) assert.deepEqual(tables.allocs.rows.get(row.ID), row);
  assert.equal(tables.allocs.rows.get('a')?.Job, tables.allocs.rows.get('b')?.Job);
  assert.equal(tables.allocs.rows.get('a')?.Job, tables.jobVersions.rows.get(jobVersionKey(job))?.Job);
});

test('loading lets the event loop run, even if all rows are at hand', async () => {
  let read = 0;
  const rows = (async function* () {
    for (; read < 600; read++) yield { key: `unknown/${read}`, value: encodeJson({}) };
  })();
  const readAtTurn = new Promise<number>((resolve) => setImmediate(() => resolve(read)));
  await loadTables(rows, {});
  assert.ok((await readAtTurn) < 600);
});

test('a stored allocation does not embed its job', () => {
  const { value } = alloc('a');
  assert.ok(value.length < 2_500);
  assert.deepEqual(decodeAlloc(value).Job, { CreateIndex: job.CreateIndex, Version: job.Version });
});

test('equal resources are shared among loaded allocations', async () => {
  const { tables } = await load(version, alloc('a'), alloc('b'));
  const a = tables.allocs.rows.get('a');
  const b = tables.allocs.rows.get('b');
  assert.ok(a && b);
  assert.equal(a.AllocatedResources, b.AllocatedResources);
  assert.equal(a.DesiredTransition, b.DesiredTransition);
});

test('an allocation without a job is loaded unchanged', async () => {
  const row = mockAlloc({ ID: 'a', Job: null, JobID: 'web', TaskGroup: 'web' });
  const { tables } = await load({ key: storedKey('allocs', 'a'), value: encodeRow('allocs', row) });
  assert.deepEqual(tables.allocs.rows.get('a'), row);
});

test('a version that became stable loads as stable, and its job stays as registered', async () => {
  const row = jobVersionOf(job, { stable: true });
  const { tables } = await load({ key: version.key, value: encodeRow('jobVersions', row) });
  const loaded = tables.jobVersions.rows.get(jobVersionKey(job));
  assert.deepEqual([loaded?.Stable, loaded?.Job.Stable, loaded?.view.Stable], [true, false, true]);
});

test('only numeric indexes of known tables are loaded', async () => {
  const value = encodeJson({ nodes: 7, jobs: 'x', fromTheFuture: 9 });
  assert.deepEqual((await load({ key: tableIndexesKey, value })).tableIndexes, { nodes: 7 });
});

test('row keys are distinguished from other keys', () => {
  assert.deepEqual(parseStoredKey('nodes/a/b'), { table: 'nodes', key: 'a/b' });
  assert.deepEqual(parseStoredKey('jobs/default\0a/b'), { table: 'jobs', key: 'default\0a/b' });
  for (const key of ['nodes', '/a', '', 'unknown/a', 'toString/a'])
    assert.equal(parseStoredKey(key), undefined);
});

test('non-ASCII names round-trip', async () => {
  const node = mockNode({ ID: 'n', Name: 'Müller €𝄞', Meta: { ключ: '値' } });
  const { tables } = await load({ key: storedKey('nodes', 'n'), value: encodeRow('nodes', node) });
  assert.deepEqual(tables.nodes.rows.get('n'), node);
});

test('a large table is loaded from every stored form, and rejects a newer form or a missing job', async () => {
  const packed = (...rows: { key: string; value: Uint8Array }[]) =>
    loadTables(Readable.from(rows), { allocLimits: { written: 0, decoded: 1 } });
  const a = alloc('a');
  const b = alloc('b');
  const asObject = { ...b.row, Job: { CreateIndex: job.CreateIndex, Version: job.Version } };
  const { tables } = await packed(a, { key: b.key, value: encodeJson(asObject) }, version);
  assert.deepEqual(tables.allocs.values(), [a.row, b.row]);
  assert.equal(tables.allocs.get('b')?.Job, tables.jobVersions.rows.get(jobVersionKey(job))?.Job);
  await assert.rejects(packed({ key: a.key, value: encodeJson([20, 'a']) }), /written by a newer version/);
  await assert.rejects(packed(a), /refers to version 0 of job "web", which is not stored/);
});
