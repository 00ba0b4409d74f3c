// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { applyEdit, replaceShown } from './line-ends.ts';

test('an edit keeps the line endings that it does not touch', () => {
  for (const [value, edited, expected] of [
    ['a\nb', 'a\nbc\n', 'a\nbc\n'],
    ['a\r\nb\r\n', 'a\nbc\n', 'a\r\nbc\r\n'],
    ['a\r\nb', 'a\n\nb', 'a\r\n\r\nb'],
    ['a\r\nb', 'ab', 'ab'],
    ['a\r\nb\nc\rd', 'a\nB\nc\nd', 'a\r\nB\nc\rd'],
    ['a\r\nb\nc', 'a\nb\nc\nd', 'a\r\nb\nc\nd'],
    ['a\r\nb', '', ''],
  ] as const)
    assert.equal(applyEdit(value, edited), expected);
});

test('pasted text replaces the selection, and keeps its own line endings', () => {
  assert.equal(replaceShown('a\r\nbc\r\nd', [2, 4], 'x\ny'), 'a\r\nx\ny\r\nd');
});
