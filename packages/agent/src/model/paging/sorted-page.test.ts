// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AppError, seededRandom } from '#base';
import { type SortedPageOptions, sortedPage } from './sorted-page.ts';

interface Row {
  readonly id: string;
  readonly size: number;
  readonly name: string;
}
const options = (more: Partial<SortedPageOptions<Row>>): SortedPageOptions<Row> => ({
  sort: 'size',
  orders: { size: ({ size }) => size, name: ({ name }) => name },
  keyOf: ({ id }) => id,
  ...more,
});

test('the concatenated pages equal the sorted list, however many rows are tied', () => {
  const random = seededRandom('sorted pages');
  for (let round = 0; round < 60; round++) {
    const rows = Array.from({ length: random.int(60) }, (_, i) => ({
      id: `r${i}`,
      size: random.int(4),
      name: 'aAbB'[random.int(4)] ?? '',
    }));
    const wanted = options({
      sort: random.int(2) === 0 ? 'size' : 'name',
      reverse: random.int(2) === 0,
      include: ({ size }) => size !== 3,
    });
    const all = sortedPage(rows, wanted);
    const perPage = 1 + random.int(8);
    const seen: Row[] = [];
    let nextToken = '';
    do {
      const page = sortedPage(rows, { ...wanted, perPage, nextToken });
      assert.ok(page.items.length <= perPage);
      assert.equal(page.total, all.items.length);
      seen.push(...page.items);
      nextToken = page.nextToken;
    } while (nextToken !== '');
    assert.deepEqual(seen, all.items);
    const keys = all.items.map(({ size, name }) => (wanted.sort === 'size' ? size : name.toLowerCase()));
    const inOrder = keys.toSorted((a, b) => (a < b ? -1 : a > b ? 1 : 0));
    assert.deepEqual(keys, wanted.reverse ? inOrder.reverse() : inOrder);
  }
});

test('an unknown sort order and a token from another list are rejected with a suggested fix', () => {
  const refused = (more: Partial<SortedPageOptions<Row>>): string => {
    try {
      sortedPage([], options(more));
    } catch (error) {
      return AppError.from(error).message;
    }
    return '';
  };
  assert.match(refused({ sort: 'age' }), /can't sort by "age": size, name/);
  assert.match(refused({ sort: 'constructor' }), /can't sort by/);
  for (const nextToken of ['17.web', 'bnVsbA', '!'])
    assert.match(refused({ nextToken }), /start again without it/);
});
