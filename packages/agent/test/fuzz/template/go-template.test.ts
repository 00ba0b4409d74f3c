// SPDX-License-Identifier: MPL-2.0
// Any input between braces yields either a string or an error with its location.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { anyUnicodeCharacter, repetitions } from '#testing';
import { GoTemplate, TemplateError, toTemplateValue, type Value } from '../../../src/template/index.ts';

const words = [
  '{{',
  '}}',
  '{{- ',
  ' -}}',
  '{{/*',
  '*/}}',
  '.',
  '.A',
  '.B.C',
  '$',
  '$x',
  '$x :=',
  '$i, $e :=',
  '=',
  '|',
  '(',
  ')',
  ',',
  'if',
  'else',
  'end',
  'range',
  'with',
  'define "t"',
  'template "t"',
  'block "t"',
  'break',
  'continue',
  'eq',
  'and',
  'or',
  'not',
  'index',
  'len',
  'slice',
  'printf',
  'print',
  'json',
  'join',
  '"%d %[9]s %*v"',
  '"a"',
  '`b`',
  "'c'",
  '0',
  '-7',
  '1.5',
  '1e309',
  'true',
  'nil',
  ' ',
  '\n',
  'text',
  '"',
  '\u0000',
  '😀',
];

const data: Value = toTemplateValue({ A: [1, 2, 'x', null], B: { C: 'y' }, 'C d': true });

function outcome(text: string): string {
  try {
    const out = GoTemplate.parse('format', text).run(data);
    assert.equal(typeof out, 'string');
    return 'text';
  } catch (error) {
    assert.ok(error instanceof TemplateError, `${JSON.stringify(text)}: ${String(error)}`);
    assert.match(error.message, /^template: format:\d+:\d+: \S/);
    return 'error';
  }
}

test('random token sequences yield output or a located error', () => {
  const seen = new Set<string>();
  fc.assert(
    fc.property(fc.array(fc.constantFrom(...words), { maxLength: 25 }), (parts) => {
      seen.add(outcome(parts.join('')));
    }),
    { numRuns: repetitions({ quick: 500, full: 3000 }) },
  );
  assert.deepEqual([...seen].sort(), ['error', 'text']);
});

test('actions made of random tokens yield output or a located error', () => {
  const action = fc
    .array(fc.constantFrom(...words.slice(5)), { maxLength: 6 })
    .map((parts) => `{{${parts.join(' ')}}}`);
  fc.assert(
    fc.property(fc.array(fc.oneof(action, fc.string()), { maxLength: 6 }), (parts) => {
      outcome(parts.join(''));
    }),
    { numRuns: repetitions({ quick: 500, full: 3000 }) },
  );
});

test('printf handles any format and any values without crashing', () => {
  const value = fc.oneof(
    fc.string(),
    fc.integer(),
    fc.double(),
    fc.boolean(),
    fc.constant(null),
    fc.array(fc.integer()),
  );
  const directive = fc
    .tuple(
      fc.constantFrom('', '-', '+', '#', '0', ' ', '[1]', '*'),
      fc.constantFrom('', '5', '.2', '8.3', '.*'),
      fc.constantFrom(...'vdsqxXobcUeEfFgGtT%!z'),
    )
    .map((parts) => `%${parts.join('')}`);
  fc.assert(
    fc.property(
      fc.array(directive, { maxLength: 4 }),
      fc.array(value, { maxLength: 4 }),
      (format, values) => {
        const args = values.map((_, i) => `(index . ${i})`).join(' ');
        const text = `{{printf ${JSON.stringify(format.join(' '))} ${args}}}`;
        try {
          assert.equal(typeof GoTemplate.parse('f', text).run(toTemplateValue(values)), 'string');
        } catch (error) {
          // The only failure is a `*` that takes a number beyond the limit.
          assert.match(String(error), /width or precision must not exceed/);
          assert.ok(format.join('').includes('*'));
          assert.ok(values.some((each) => typeof each === 'number' && !(Math.abs(each) <= 10_000)));
        }
      },
    ),
    { numRuns: repetitions({ quick: 350, full: 2000 }) },
  );
});

test('text without braces is rendered unchanged', () => {
  fc.assert(
    fc.property(
      fc.string({ unit: anyUnicodeCharacter(fc) }).filter((text) => !text.includes('{{')),
      (text) => {
        assert.equal(GoTemplate.parse('f', text).run(null), text);
      },
    ),
  );
});
