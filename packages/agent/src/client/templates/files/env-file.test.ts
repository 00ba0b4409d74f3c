// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { AppError } from '#base';
import { anyUnicodeCharacter } from '#testing';
import { parseEnvText } from './env-file.ts';

const read = (text: string): Readonly<Record<string, string>> => parseEnvText(text, 't');

test('lines are parsed as Nomad parses them', () => {
  for (const [text, expected] of [
    ['A=b', { A: 'b' }],
    ['\ufeffA=1\r\n\r\n# comment\r\n  export B = 2 # why\r\n', { A: '1', B: '2' }],
    ['A=a b  # c', { A: 'a b' }],
    ["A='a # b' C", { A: 'a # b C' }],
    ['A="a \\" \\u00e9 \\n"', { A: 'a " é \n' }],
    ['A=', { A: '' }],
    ['A=b=c', { A: 'b=c' }],
    ['A=x#y', { A: 'x' }],
    ['a.b/c=1', { 'a.b/c': '1' }],
    ['A="x"  ', { A: 'x' }],
  ] as const)
    assert.deepEqual(read(text), expected, text);
});

test('a name may contain hyphens', () => {
  assert.deepEqual(read('mail.api-key=1'), { 'mail.api-key': '1' });
});

test('an invalid line is rejected with its line number, but without its content', () => {
  for (const text of [
    'A=1\ncanary',
    'A=1\na canary=x',
    'A=1\nB=canary\udce9',
    'A=1\nB="canary',
    "A=1\nB='canary",
    'A=1\nB="\\xcanary"',
  ])
    assert.throws(
      () => read(text),
      (error) => error instanceof AppError && /line 2/.test(error.message) && !/canary/.test(error.message),
      text,
    );
});

test('any string round-trips through toJSON', () => {
  fc.assert(
    fc.property(fc.string({ unit: anyUnicodeCharacter(fc) }), (value) => {
      // Encode the value as the template function does.
      const json = JSON.stringify(value).replace(/[<>&]/g, (c) => `\\u00${c.charCodeAt(0).toString(16)}`);
      assert.deepEqual(read(`A=${json}`), { A: value });
    }),
  );
});

test('a template sets at most 10,000 variables', () => {
  const lines = (length: number): string => Array.from({ length }, (_, i) => `V${i}=1`).join('\n');
  assert.equal(Object.keys(read(`# comment\n\n${lines(10_000)}`)).length, 10_000);
  assert.throws(() => read(lines(10_001)), /line 10001 of its text is more than the 10000 variables/);
});
