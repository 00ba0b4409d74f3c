// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readAhead } from './read-ahead.ts';

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test('reading ahead requests one item early, and throws a failure only after the items before it', async () => {
  let requested = 0;
  async function* source(): AsyncGenerator<number> {
    while (++requested < 4) yield requested;
    throw new Error('unreadable');
  }
  const seen: number[][] = [];
  await assert.rejects(async () => {
    for await (const item of readAhead(source())) {
      await turn();
      seen.push([item, requested]);
    }
  }, /unreadable/);
  assert.deepEqual(seen, [
    [1, 2],
    [2, 3],
    [3, 4],
  ]);
});
