// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { holdOrder } from './stable-rows.ts';

const rows = (text: string): { id: string; state: string }[] =>
  text.split(' ').map((label) => ({ id: label[0] ?? '', state: label.slice(1) }));
const keyOf = ({ id }: { id: string }): string => id;

test('a table with a held order updates rows without moving them', () => {
  const { rows: now, held } = holdOrder(rows('a1 b1 c1'), rows('c2 a1 b1'), keyOf);
  assert.deepEqual(now, rows('a1 b1 c2'));
  assert.equal(held, 3);
});

test('a held order defers new rows and keeps removed ones', () => {
  const { rows: now, held } = holdOrder(rows('a1 b1'), rows('b2 x1'), keyOf);
  assert.deepEqual(now, rows('a1 b2'));
  assert.equal(held, 1);
});

test('no change is held back when the order is unchanged', () => {
  assert.equal(holdOrder(rows('a1 b1'), rows('a2 b2'), keyOf).held, 0);
});
