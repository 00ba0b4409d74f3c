// SPDX-License-Identifier: MPL-2.0
// For any text, a policy is either rejected with an error location or terminates with a result.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { AppError } from '#base';
import { fromJson, Policy } from '#sentinel';

const pieces = [
  ...[
    'main = rule {',
    '}',
    '{',
    '(',
    ')',
    '[',
    ']',
    ',',
    ':',
    ';',
    '\n',
    '.',
    '=',
    '+=',
    '==',
    '-',
    '*',
    '/',
    '%',
  ],
  ...[
    'all',
    'any',
    'filter',
    'map',
    'as',
    'x',
    'y',
    'for',
    'if',
    'else',
    'case',
    'when',
    'func',
    'return',
    'break',
  ],
  ...[
    'and',
    'or',
    'not',
    'is',
    'in',
    'contains',
    'matches',
    'empty',
    'defined',
    'undefined',
    'null',
    'true',
    'false',
  ],
  ...[
    '1',
    '0.5',
    '"a"',
    '"("',
    '08',
    'job',
    'job.id',
    'job.groups',
    'append',
    'length',
    'range',
    'import "time"',
  ],
  ...['time.now', 'print', '/*', '"', '\\', '\u{1F600}', 'param p default 1', 'main'],
];
const words = fc.array(fc.constantFrom(...pieces), { maxLength: 40 }).map((list) => list.join(' '));
const expression: fc.Arbitrary<string> = fc.letrec<{ value: string }>((tie) => ({
  value: fc.oneof(
    { depthSize: 'small' },
    fc.constantFrom(
      '1',
      '2.5',
      '"a"',
      'true',
      'undefined',
      'null',
      'job',
      'job.id',
      'job.groups',
      '[]',
      '{}',
      'x',
    ),
    fc
      .tuple(
        tie('value'),
        fc.constantFrom('+', '-', '/', '%', 'and', 'or', 'is', '<', 'in', 'matches', 'else'),
        tie('value'),
      )
      .map((parts) => `(${parts.join(' ')})`),
    fc
      .tuple(fc.constantFrom('all', 'any', 'filter', 'map'), tie('value'), tie('value'))
      .map(([form, over, body]) => `${form} ${over} as x { ${body} }`),
    tie('value').map((value) => `not (${value})`),
    fc.tuple(tie('value'), tie('value')).map(([of, index]) => `(${of})[${index}]`),
    fc
      .tuple(fc.constantFrom('length', 'int', 'string', 'keys', 'range'), tie('value'))
      .map(([f, v]) => `${f}(${v})`),
  ),
})).value;

const globals = { job: fromJson({ id: 'web', groups: [{ count: 1 }, null, [2]] }) };

function holds(text: string): void {
  let policy: Policy;
  try {
    policy = new Policy('p', text);
  } catch (error) {
    assert.ok(error instanceof AppError, String(error));
    assert.match(error.message, /^p:\d+:\d+: ./);
    return;
  }
  const first = policy.run({ globals, nowMs: 0 });
  assert.equal(typeof first.passed, 'boolean');
  assert.equal(first.passed, first.message === '');
  const { rules: _, ...again } = policy.explain({ globals, nowMs: 0 });
  assert.deepEqual(again, first, 'the same each time, and when it is watched');
}

test('random token sequences yield a located error or a deterministic result', () => {
  fc.assert(fc.property(words, holds), { numRuns: 500 });
});

test('random expressions yield a located error or a deterministic result', () => {
  fc.assert(
    fc.property(expression, (text) => holds(`x = 1\nmain = rule { ${text} }`)),
    { numRuns: 500 },
  );
});
