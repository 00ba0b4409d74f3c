// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { loadTrim } from './allocator.ts';

/** Every 100th small buffer stays, so that the end of the heap can't move. Prints the megabytes that went back. */
const holes = `
import { loadTrim } from ${JSON.stringify(import.meta.resolve('./allocator.ts'))};
let all = Array.from({ length: 4000 }, () => Buffer.allocUnsafeSlow(32_768).fill(1));
globalThis.kept = all.filter((_, i) => i % 100 === 99);
all = undefined;
gc();
gc();
const before = process.memoryUsage.rss();
loadTrim()();
console.log((before - process.memoryUsage.rss()) / 2 ** 20);`;

test('what is free between buffers that stay goes back to the kernel', () => {
  const { stdout, stderr } = spawnSync(
    process.execPath,
    ['--expose-gc', '--input-type=module', '-e', holes],
    { encoding: 'utf8' },
  );
  assert.ok(Number(stdout) > 80, `${stdout} MB ${stderr}`);
});

test('without the addon there is nothing to call', () => {
  assert.equal(loadTrim('/nonexistent'), undefined);
});
