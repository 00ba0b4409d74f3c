// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { layOutMesh, meshServiceTone } from './mesh-layout.ts';

const edges = (...pairs: string[]) =>
  pairs.map(([Source = '', Destination = '']) => ({ Source, Destination }));

test('a service is to the right of all its callers', () => {
  const cells = layOutMesh(['c', 'b', 'a', 'd'], edges('ab', 'bc', 'ac'));
  assert.deepEqual(
    [...cells].map(([name, { column, row }]) => `${name}${column}${row}`),
    ['a00', 'b10', 'c20', 'd01'],
  );
});

test('services in a cycle get separate cells', () => {
  const cells = layOutMesh(['a', 'b'], edges('ab', 'ba', 'aa'));
  assert.notDeepEqual(cells.get('a'), cells.get('b'));
});

test('a service that only calls others is not drawn as unhealthy', () => {
  assert.equal(meshServiceTone({ Healthy: 0, Instances: 0 }), 'off');
  assert.equal(meshServiceTone(undefined), 'off');
  assert.deepEqual(
    [0, 1, 2].map((Healthy) => meshServiceTone({ Healthy, Instances: 2 })),
    ['bad', 'warn', 'good'],
  );
});
