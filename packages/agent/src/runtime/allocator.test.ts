// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { loadAllocator } from './allocator.ts';

/** Runs a script with the addon loaded, and parses its output as JSON. */
function printedBy(program: string) {
  const head = `
    import { loadAllocator } from ${JSON.stringify(import.meta.resolve('./allocator.ts'))};
    const { trim } = loadAllocator();
    const megabytes = () => process.memoryUsage.rss() / 2 ** 20;
    const print = (value) => console.log(JSON.stringify(value));`;
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    ['--expose-gc', '--input-type=module', '-e', head + program],
    { encoding: 'utf8' },
  );
  assert.equal(status, 0, stderr);
  return JSON.parse(stdout);
}

test('free memory between live buffers is returned to the kernel', () => {
  // Keep every 100th buffer, so that the heap cannot shrink from its end.
  const freed = printedBy(`
    let all = Array.from({ length: 4000 }, () => Buffer.allocUnsafeSlow(32_768).fill(1));
    globalThis.kept = all.filter((_, i) => i % 100 === 99);
    all = undefined;
    gc();
    gc();
    const before = megabytes();
    trim();
    print(before - megabytes());`);
  assert.ok(freed > 80, `${freed} MB`);
});

test('the allocator provides no functions when the addon is missing', () => {
  assert.deepEqual(loadAllocator('/nonexistent'), {});
});
