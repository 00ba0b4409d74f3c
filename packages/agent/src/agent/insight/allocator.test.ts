// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { loadAllocator } from './allocator.ts';

/** What a program that has the addon prints, as JSON. */
function printedBy(program: string) {
  const head = `
    import { readFileSync } from 'node:fs';
    import { loadAllocator } from ${JSON.stringify(import.meta.resolve('./allocator.ts'))};
    const { trim, useBlocks } = loadAllocator();
    const megabytes = () => process.memoryUsage.rss() / 2 ** 20;
    const maps = () => readFileSync('/proc/self/maps', 'latin1').split('\\n');
    const print = (value) => console.log(JSON.stringify(value));`;
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    ['--expose-gc', '--input-type=module', '-e', head + program],
    { encoding: 'utf8' },
  );
  assert.equal(status, 0, stderr);
  return JSON.parse(stdout);
}

test('what is free between buffers that stay goes back to the kernel', () => {
  // Every 100th stays, so that the end of the heap can't move.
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

const withBlocks = { skip: process.arch === 'x64' ? false : 'only the Node for x86_64 takes blocks' };
/** Some 160 MB of small objects. */
const fill = `Array.from({ length: 4000 }, (_, a) => Array.from({ length: 1000 }, (_, b) => ({ a, b })))`;

test(
  'a heap in blocks takes few mappings, and its pages go back to the kernel as others do',
  withBlocks,
  () => {
    const measure = (first: string) =>
      printedBy(`${first};
      const before = maps().length;
      globalThis.rows = ${fill};
      const [mappings, full] = [maps().length - before, megabytes()];
      globalThis.rows = undefined;
      gc({ type: 'major', flavor: 'last-resort' });
      print({ mappings, freed: full - megabytes() });`);
    const [scattered, blocks] = [measure(''), measure('useBlocks()')];
    assert.ok(blocks.mappings * 5 < scattered.mappings, `${blocks.mappings} beside ${scattered.mappings}`);
    assert.ok(blocks.freed > 140, `${blocks.freed} MB`);
  },
);

test('asking for blocks, also twice, leaves no page of the program writable that was not', withBlocks, () => {
  const { told, before, after } = printedBy(`
    const writable = () => maps().filter((line) => line.endsWith(process.execPath) && line.includes(' rw'));
    const before = writable();
    print({ before, told: [useBlocks(), useBlocks()], after: writable() });`);
  assert.deepEqual(told, [true, true]);
  assert.notDeepEqual(before, []);
  assert.deepEqual(after, before);
});

test('threads that fill their heaps at the same time get no page of another', withBlocks, () => {
  const thread = `
    const rows = ${fill};
    const isWhole = rows.every((row, a) => row.every((cell, b) => cell.a === a && cell.b === b));
    process.getBuiltinModule('node:worker_threads').parentPort.postMessage(isWhole);`;
  const whole = printedBy(`
    import { once } from 'node:events';
    import { Worker } from 'node:worker_threads';
    useBlocks();
    const run = () => once(new Worker(${JSON.stringify(thread)}, { eval: true }), 'message');
    print((await Promise.all([run(), run(), run()])).flat());`);
  assert.deepEqual(whole, [true, true, true]);
});

test('without the addon there is nothing to call', () => {
  assert.deepEqual(loadAllocator('/nonexistent'), {});
});
