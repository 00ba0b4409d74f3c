// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Allocation, make, type Schema, zeroTime } from '@serai/api';
import fc from 'fast-check';
import { mockAlloc } from '#testing';
import { AllocBlock } from '../allocs/alloc-block.ts';
import { PackedAlloc } from '../allocs/packed-alloc.ts';
import { allocFormatVersion, encodeAlloc, unpackAlloc } from './alloc-codec.ts';
import { decodeAlloc, encodeRow } from './codec.ts';
import { restoreZeroFields, stripZeroFields } from './packing.ts';

/** Generates values of a schema, with a bias toward zero values. */
function anyOf(schema: Schema, depth = 0): fc.Arbitrary<unknown> {
  const inside = (): fc.Arbitrary<unknown> => (schema.of ? anyOf(schema.of(), depth + 1) : fc.constant(null));
  switch (schema.kind) {
    case 'string':
      return fc.constantFrom('', 'a', 'ö "x"', '0', '],{\\', '\ud800\n', '"Restart":');
    case 'bool':
      return fc.boolean();
    case 'int':
    case 'duration':
      return fc.constantFrom(0, 1, 43, 1_795_329_998_644_947_000);
    case 'float':
      return fc.constantFrom(0, 0.01044921164773744, -1, 1e-9);
    case 'time':
      return fc.constantFrom(zeroTime, '2026-11-22T06:40:00.123456789Z');
    case 'list':
      return depth > 4 ? fc.constant(null) : fc.option(fc.array(inside(), { maxLength: 2 }));
    case 'map':
      return depth > 4
        ? fc.constant(null)
        : fc.option(
            fc.dictionary(fc.constantFrom('a', 'b', ''), inside(), { maxKeys: 2, noNullPrototype: true }),
          );
    case 'pointer':
      return depth > 4 ? fc.constant(null) : fc.option(inside());
    case 'struct': {
      const fields = Object.entries(schema.fields ?? {}).filter(([name]) => name !== 'Job');
      const required = fields.flatMap(([name, field]) => (field.optional ? [] : [name]));
      const record = Object.fromEntries(fields.map(([name, field]) => [name, anyOf(field, depth + 1)]));
      return fc.record(record, { requiredKeys: required, noNullPrototype: true });
    }
    default:
      return fc.constantFrom(null, 'raw', 1);
  }
}

function throughJson(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value));
}

const job = { CreateIndex: 7, Version: 3 } as Allocation['Job'];

test('any allocation round-trips, with a reference in place of its job', () => {
  fc.assert(
    fc.property(anyOf(Allocation), fc.boolean(), (value, hasJob) => {
      const alloc = { ...(value as Allocation), Job: hasJob ? job : null };
      assert.deepEqual(unpackAlloc(JSON.parse(String(encodeAlloc(alloc)))), alloc);
    }),
    { numRuns: 300 },
  );
});

test('any object round-trips through its packed form', () => {
  fc.assert(
    fc.property(anyOf(Allocation), (value) => {
      assert.deepEqual(restoreZeroFields(Allocation, throughJson(stripZeroFields(Allocation, value))), {
        Job: null,
        ...(value as object),
      });
    }),
    { numRuns: 200 },
  );
});

test('decoding preserves the field order, which responses depend on', () => {
  const row = unpackAlloc(
    JSON.parse(
      String(encodeAlloc(make(Allocation, { ID: 'a', SignedIdentities: { t: 'x' }, FirstAllocation: 'a' }))),
    ),
  );
  assert.deepEqual(Object.keys(row), Object.keys(Allocation.fields));
});

const score = (NodeID: string, Scores: Record<string, number>): object => ({
  NodeID,
  Scores,
  NormScore: 0.5,
});
const metrics = (...ScoreMetaData: readonly object[]): Allocation['Metrics'] =>
  ({
    NodesEvaluated: 5000,
    NodesFiltered: 0,
    NodesInPool: 5000,
    NodesAvailable: { dc1: 2500, dc2: 2500 },
    ClassFiltered: null,
    ConstraintFiltered: { 'missing network': 3 },
    NodesExhausted: 0,
    ClassExhausted: null,
    DimensionExhausted: null,
    QuotaExhausted: null,
    ResourcesExhausted: null,
    Scores: null,
    ScoreMetaData,
    AllocationTime: 12_345,
    CoalescedFailures: 0,
  }) as unknown as Allocation['Metrics'];

test('scores with the same keys are stored in columns, and others unchanged', () => {
  const same = metrics(score('n1', { binpack: 0.25, spread: 0 }), score('n2', { binpack: 0.5, spread: 1 }));
  const mixed = metrics(score('n1', { binpack: 0.25 }), score('n2', { spread: 1, binpack: 0.5 }));
  for (const Metrics of [same, mixed, metrics()]) {
    const alloc = make(Allocation, { ID: 'a', Metrics });
    assert.deepEqual(unpackAlloc(JSON.parse(String(encodeAlloc(alloc)))).Metrics, Metrics);
  }
  const names = String(encodeAlloc(make(Allocation, { Metrics: same }))).match(/binpack/g);
  assert.equal(names?.length, 1);
});

test('decoded rows share equal scores, and only those', () => {
  const decodedScores = (scores: Record<string, number>): unknown => {
    const alloc = make(Allocation, { Metrics: metrics(score('n1', scores)) });
    const decoded = decodeAlloc(encodeAlloc(alloc)).Metrics?.ScoreMetaData?.[0]?.Scores;
    assert.deepEqual(Object.entries(decoded ?? {}), Object.entries(scores));
    return decoded;
  };
  assert.equal(decodedScores({ binpack: 0.5, spread: 1 }), decodedScores({ binpack: 0.5, spread: 1 }));
  assert.notEqual(decodedScores({ binpack: 0.5, spread: 1 }), decodedScores({ binpack: 0.5, spread: 0 }));
  assert.notEqual(decodedScores({ binpack: 1, spread: 1 }), decodedScores({ spread: 1, binpack: 1 }));
  assert.notEqual(decodedScores({ binpack: 1, spread: 1 }), decodedScores({ binpack: 1 }));
});

test('an encoded row is less than half the size of its JSON object', () => {
  const alloc = mockAlloc({
    Metrics: metrics(
      ...['n1', 'n2', 'n3', 'n4', 'n5'].map((id) => score(id, { binpack: 0.01, 'node-affinity': 0 })),
    ),
  });
  const asObject = JSON.stringify({ ...alloc, Job: job }).length;
  assert.ok(encodeRow('allocs', alloc).length < asObject / 2);
});

test('rows in the previous format are still decoded', () => {
  const alloc = { ...mockAlloc(), Job: job };
  assert.deepEqual(decodeAlloc(Buffer.from(JSON.stringify(alloc))), alloc);
});

test('a row in a newer format is rejected with the reason', () => {
  const future = Buffer.from(JSON.stringify([allocFormatVersion + 1, 'id']));
  assert.throws(() => decodeAlloc(future), {
    code: 'internal',
    message: /has format 3, but this version reads up to 2: it was written by a newer version/,
  });
});

test('field positions in the stored format are stable', () => {
  const alloc = make(Allocation, {
    ID: 'id',
    Namespace: 'default',
    Name: 'web.cache[0]',
    JobID: 'web',
    Job: job,
    TaskGroup: 'cache',
    ClientStatus: 'running',
    CreateIndex: 1,
    ModifyIndex: 3,
    AllocModifyIndex: 2,
    CreateTime: 10,
    ModifyTime: 30,
    DeploymentStatus: { Healthy: true, Timestamp: zeroTime, Canary: false, ModifyIndex: 3 },
  });
  assert.equal(
    String(encodeAlloc(alloc)),
    '[2,"id","default",0,"web.cache[0]",0,0,"web","cache",0,0,"running",0,0,0,0,0,0,0,[7,3],1,3,2,10,30,0,0,0,0,0,0,0,0,' +
      '{"Healthy":true,"Timestamp":"0001-01-01T00:00:00Z","Canary":false,"ModifyIndex":3},0,0,0,0]',
  );
});

test('every field of a packed allocation equals the original, whichever is read first', () => {
  const fields = Object.entries(Object.getOwnPropertyDescriptors(PackedAlloc.prototype))
    .filter(([name, { get }]) => get && name !== 'DesiredTransition')
    .map(([name]) => name as keyof PackedAlloc & keyof Allocation);
  fc.assert(
    fc.property(anyOf(Allocation), fc.boolean(), (value, hasJob) => {
      const alloc = { ...(value as Allocation), Job: hasJob ? job : null };
      const encoded = { bytes: encodeAlloc(alloc), job: alloc.Job };
      const block = new AllocBlock([encoded, undefined, encoded, encoded]);
      const row = block.row(2);
      for (const name of fields)
        assert.deepEqual([block.row(2)[name], row[name]], [alloc[name], alloc[name]], name);
      assert.deepEqual(row.DesiredTransition.Restart, alloc.DesiredTransition.Restart);
      assert.deepEqual(row.decode(), alloc);
    }),
    { numRuns: 200 },
  );
});
