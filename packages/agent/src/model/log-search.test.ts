// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogSearchLine, make } from '@serai/api';
import { NewestLogLines } from './log-search.ts';

/** Returns the number of lines that are kept, the position of the oldest, and whether any was left out. */
function kept(length: number, Text: string): unknown[] {
  const found = new NewestLogLines(10_000);
  const line = (i: number) => make(LogSearchLine, { Text, Cursor: String(i).padStart(5, '0') });
  found.add(Array.from({ length }, (_, i) => line(i)));
  return [found.lines.length, Number(found.lines[0]?.Cursor), found.isTruncated];
}

// maxLogSearchLines
test('a log search keeps at most the newest 5,000 lines', () => {
  assert.deepEqual(kept(5_000, 'x'), [5_000, 0, false]);
  assert.deepEqual(kept(5_001, 'x'), [5_000, 1, true]);
});

// maxLogSearchChars
test('a log search keeps at most the newest million characters', () => {
  assert.deepEqual(kept(100, 'x'.repeat(10_000)), [100, 0, false]);
  assert.deepEqual(kept(101, 'x'.repeat(10_000)), [100, 1, true]);
});
