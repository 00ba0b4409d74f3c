// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { boundedCache } from './bounded-cache.ts';

test('a full cache evicts the least recently used entry, and a peek is no use', () => {
  const cache = boundedCache<number>(2).set('a', 1).set('b', 2);
  cache.get('a');
  cache.peek('b');
  cache.set('c', 3);
  assert.deepEqual([cache.peek('a'), cache.peek('b'), cache.peek('c')], [1, undefined, 3]);
});

test('entries can be limited by their total size, and one that exceeds it evicts nothing', () => {
  const cache = boundedCache<string>(5, (text) => text.length);
  cache.set('a', 'xx').set('b', 'xx').set('c', 'xxx').set('d', 'xxxxxx');
  assert.deepEqual(
    ['a', 'b', 'c', 'd'].map((key) => cache.peek(key)),
    [undefined, 'xx', 'xxx', undefined],
  );
});
