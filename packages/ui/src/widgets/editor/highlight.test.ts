// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { highlight, maxHighlighted } from './highlight.ts';

const kinds = (text: string): string[] =>
  highlight(text)
    .filter(({ text: piece }) => piece.trim() !== '')
    .map(({ kind, text: piece }) => `${kind}:${piece.trim()}`);

test('blocks, keys and values are highlighted', () => {
  assert.deepEqual(kinds('job "a" {\n  count = 3 # few\n  all = true\n}'), [
    'block:job',
    'string:"a"',
    'text:{',
    'key:count',
    'text:=',
    'number:3',
    'comment:# few',
    'key:all',
    'text:=',
    'value:true',
    'text:}',
  ]);
});

test('a heredoc is one string token, regardless of its content', () => {
  assert.deepEqual(kinds('data = <<EOT\n# "no comment\nEOT\nx = 1').slice(2, 4), [
    'string:<<EOT\n# "no comment\nEOT',
    'key:x',
  ]);
});

test('no character is lost, even in malformed or long input', () => {
  for (const text of [
    '"open\n<<X\nnever',
    '/* open',
    'a = "\\',
    '',
    'é = ü {',
    '"'.repeat(99),
    'x '.repeat(maxHighlighted),
  ])
    assert.equal(
      highlight(text)
        .map((piece) => piece.text)
        .join(''),
      text,
    );
});
