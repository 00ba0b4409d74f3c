// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { maxInterpolatedLength } from '#model';
import { indexedName, interpolate, interpolateConfig, interpolateValue } from './interpolate.ts';

const lookup = (name: string): string | undefined =>
  new Map([
    ['NOMAD_PORT_http', '8080'],
    ['attr.kernel.name', 'linux'],
    ['env["a.b"]', 'quoted'],
    ['empty', ''],
  ]).get(name);

test('known variables are replaced at any position', () => {
  assert.equal(interpolate('${attr.kernel.name}:${NOMAD_PORT_http}', lookup), 'linux:8080');
  assert.equal(interpolate('x${ NOMAD_PORT_http }y', lookup), 'x8080y');
  assert.equal(interpolate('${env["a.b"]}', lookup), 'quoted');
  assert.equal(interpolate('[${empty}]', lookup), '[]');
});

test('unknown variables and text that is not a reference are left unchanged', () => {
  for (const text of ['${nope}', '$NOMAD_PORT_http', '${', '${a b}', '${}', '$${', 'plain', ''])
    assert.equal(interpolate(text, lookup), text);
});

test('a driver is given ${ for $${', () => {
  const args = ['X=5; echo $${X} ${NOMAD_PORT_http}', '$${NOMAD_PORT_http}', '$$ $${', '${nope}'];
  assert.deepEqual(interpolateConfig(args, lookup), [
    'X=5; echo ${X} 8080',
    '${NOMAD_PORT_http}',
    '$$ ${',
    '${nope}',
  ]);
});

test('substituted values are not interpolated again', () => {
  assert.equal(
    interpolate('${a}', (name) => (name === 'a' ? '${b}' : 'deep')),
    '${b}',
  );
});

test('strings are interpolated at any depth, and keys and other types are unchanged', () => {
  const value = { '${empty}': ['${NOMAD_PORT_http}', 1, null, true, { deep: '${attr.kernel.name}' }] };
  assert.deepEqual(interpolateValue(value, lookup), {
    '${empty}': ['8080', 1, null, true, { deep: 'linux' }],
  });
});

test('long values cannot expand a string without limit', () => {
  const long = 'x'.repeat(maxInterpolatedLength / 4);
  assert.equal(interpolate('${v}'.repeat(4), () => long).length, maxInterpolatedLength);
  assert.throws(() => interpolate('${v}'.repeat(5), () => long), /interpolating \$\{v\} exceeds the limit/);
});

test('all strings of a value share the limit on what variables may add', () => {
  const long = 'x'.repeat(maxInterpolatedLength / 4);
  const texts = Array.from({ length: 100 }, () => '${v}');
  for (const replace of [interpolateValue, interpolateConfig])
    assert.throws(() => replace(texts, () => long), /exceeds the limit/);
});

test('names with a key in brackets are split', () => {
  assert.deepEqual(indexedName('meta["x y"]'), { base: 'meta', key: 'x y' });
  assert.equal(indexedName('meta.x'), undefined);
});

test('strings without a reference never change', () => {
  fc.assert(
    fc.property(fc.string(), (text) => {
      fc.pre(!text.includes('${'));
      assert.equal(
        interpolate(text, () => 'never'),
        text,
      );
    }),
  );
});
