// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { seededRandom } from '#base';
import { repetitions } from '#testing';
import { pagesBelow } from './pages.ts';

/**
 * Reads all pages from a fake etcd that, like the real one, sorts keys bytewise and scans the whole range for each
 * request.
 */
async function read(keys: readonly string[], { prefix = 'p/', fitting = Number.POSITIVE_INFINITY } = {}) {
  const value = Buffer.alloc(1);
  const stored = keys
    .map((key) => ({ key, value, bytes: Buffer.from(key).toString('latin1') }))
    .sort((a, b) => (a.bytes < b.bytes ? -1 : 1));
  /** Returns the index of the first stored key that does not sort before `key`. */
  const position = (key: string): number => {
    const bytes = Buffer.from(key).toString('latin1');
    let low = 0;
    let high = stored.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((stored[middle]?.bytes ?? '') < bytes) low = middle + 1;
      else high = middle;
    }
    return low;
  };
  let walked = 0;
  const pages = pagesBelow(prefix, async ({ key, end, limit }) => {
    const rows = stored.slice(position(key), position(end));
    walked += rows.length;
    if (Math.min(limit, rows.length) > fitting) return undefined;
    return { rows: rows.slice(0, limit), more: rows.length > limit };
  });
  const found: string[] = [];
  for await (const page of pages) found.push(...page.map(({ key }) => key));
  return { found, walked, wanted: stored.map(({ key }) => key).filter((key) => key.startsWith(prefix)) };
}

test('each key below the prefix is returned once and in order, whatever its characters', async () => {
  const name = fc.string({ unit: fc.constantFrom(...'ab/\0~\x7fä\uffff😀'), maxLength: 5 });
  const key = fc.tuple(fc.constantFrom('ü/', 'ü/a', 'ü/ab/', 'ü0', 'ü'), name).map((parts) => parts.join(''));
  await fc.assert(
    fc.asyncProperty(
      fc.uniqueArray(key, { size: 'large' }),
      fc.integer({ min: 1, max: 9 }),
      async (keys, fitting) => {
        const { found, wanted } = await read(keys, { prefix: 'ü/', fitting });
        assert.deepEqual(found, wanted);
      },
    ),
    { numRuns: repetitions({ quick: 30, full: 100 }) },
  );
});

test('etcd does not scan all remaining keys for every page', async () => {
  const random = seededRandom(1);
  const keys = Array.from({ length: 30_000 }, () => `p/allocs/${random.uuid()}`);
  // About 500 pages, as with two million rows.
  const { found, wanted, walked } = await read(keys, { fitting: 63 });
  assert.deepEqual(found, wanted);
  assert.ok(walked < 100 * keys.length, `${walked / keys.length} times`);
});
