// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseNameTemplate } from './name-template.ts';

test('a name template interpolates values and evaluates expressions', () => {
  for (const [template, values, name] of [
    ['reader', {}, 'reader'],
    ['team-${value.project}', { project: 'a' }, 'team-a'],
    ['${ value.a-b }-${value["c"]}', { 'a-b': 'x', c: 'y' }, 'x-y'],
    ['${value.org == "ops" ? "admin" : "reader"}', { org: 'ops' }, 'admin'],
    ['${value.org == "ops" ? "admin" : "reader"}', { org: 'dev' }, 'reader'],
    ['${value.level > 3 ? "senior" : "junior"}', { level: '10' }, 'senior'],
    ['grade-${value.level + 1}', { level: '10' }, 'grade-11'],
    ['${value.a != "" && value.b != "" ? value.a : "none"}', { a: 'x', b: '' }, 'none'],
    ['$${value.a}', {}, '${value.a}'],
    ['a%{b', { b: '1' }, 'a%{b'],
    ['%{${value.b}', { b: '1' }, '%{1'],
  ] as const)
    assert.equal(parseNameTemplate(template)(values), name, template);
});

test('a missing or invalid value yields no name, and values are not interpolated again', () => {
  assert.equal(parseNameTemplate('team-${value.project}')({}), undefined);
  assert.equal(parseNameTemplate('${value.a + 1}')({ a: 'x' }), undefined);
  assert.equal(parseNameTemplate('${value.a == ""}')({ a: 'x' }), undefined, 'a decision is no name');
  assert.equal(parseNameTemplate('${value.toString}')({}), undefined);
  assert.equal(parseNameTemplate('${value.__proto__}')({}), undefined);
  assert.equal(parseNameTemplate('${value.a}')({ a: '${value.b}', b: 'x' }), '${value.b}');
});

test('unsupported expressions are rejected', () => {
  for (const [template, reason] of [
    ['${list.groups}', /\$\{list\.groups\} is not of the form \$\{value\.name\}/],
    ['${value}', /is not of the form/],
    ['${value.a.b}', /is not of the form/],
    ['${file("/etc/passwd")}', /no functions/],
    ['${value.a == "" ? upper("x") : "y"}', /no functions/],
    ['${value.a', /./],
    ['${}', /./],
    [`\${${'('.repeat(10_000)}1`, /./],
  ] as const)
    assert.throws(
      () => parseNameTemplate(template),
      { code: 'invalid', message: reason },
      template.slice(0, 80),
    );
});
