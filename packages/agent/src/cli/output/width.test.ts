// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { formatList } from './ui.ts';
import { truncateToWidth, visibleLength } from './width.ts';

test('wide characters and emoji take two columns, and combining marks and color codes take none', () => {
  for (const [text, columns] of [
    ['', 0],
    ['abc', 3],
    ['日本', 4],
    ['한글', 4],
    ['e\u0301', 1],
    ['é', 1],
    ['👍', 2],
    ['✅❌⭐', 6],
    ['👨‍👩‍👧', 2],
    ['❤️', 2],
    ['✓', 1],
    ['⠋', 1],
    ['…', 1],
    ['\u001b[31mred\u001b[0m', 3],
    ['\u001b[1;33mx\u001b[0m', 1],
  ] as const)
    assert.equal(visibleLength(text), columns, JSON.stringify(text));
});

test('tables with wide characters stay aligned', () => {
  const rows = formatList([
    ['名前', 'x'],
    ['ab', 'y'],
  ]).split('\n');
  assert.deepEqual(rows, ['名前  x', 'ab    y']);
});

test('overlong text is truncated with an ellipsis, and its color is reset', () => {
  assert.equal(truncateToWidth('abcdef', 6), 'abcdef');
  assert.equal(truncateToWidth('abcdef', 5), 'abcd…');
  assert.equal(truncateToWidth('日本語', 4), '日…');
  assert.equal(truncateToWidth('\u001b[31mabcdef\u001b[0m', 4), '\u001b[31mabc…\u001b[0m');
  assert.equal(truncateToWidth('abc', 1), '…');
  assert.equal(truncateToWidth('abc', 0), '');
});

test('any truncated text fits the width', () => {
  fc.assert(
    fc.property(fc.string({ unit: 'grapheme' }), fc.integer({ min: 0, max: 40 }), (text, columns) => {
      assert.ok(visibleLength(truncateToWidth(text, columns)) <= columns);
    }),
  );
});
