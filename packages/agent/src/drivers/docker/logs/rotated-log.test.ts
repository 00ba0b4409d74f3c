// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { LogTimeReader, logTimesPath } from '#supervisor';
import { RotatedLog } from './rotated-log.ts';

test('rotation splits only a line that is longer than a file', async (t) => {
  const root = mkdtempSync(join(tmpdir(), 'serai-rotated-'));
  t.after(() => rmSync(root, { recursive: true }));
  const logDir = join(root, 'alloc/logs');
  mkdirSync(logDir, { recursive: true });
  const log = new RotatedLog({
    logDir,
    stateDir: root,
    task: 'web',
    type: 'stdout',
    maxFiles: 9,
    maxFileBytes: 100,
  });
  await log.open();
  for (const length of [30, 30, 30, 30, 150]) await log.write(Buffer.from(`${'x'.repeat(length - 1)}\n`), []);
  await log.close();
  const sizes = readdirSync(logDir)
    .sort()
    .map((name) => readFileSync(join(logDir, name)).length);
  assert.deepEqual(sizes, [90, 30, 100, 50]);
});

test('times are recorded for each file, rotate with it, and start over when it is truncated', async (t) => {
  const root = mkdtempSync(join(tmpdir(), 'serai-rotated-'));
  t.after(() => rmSync(root, { recursive: true }));
  const logDir = join(root, 'alloc/logs');
  mkdirSync(logDir, { recursive: true });
  const log = new RotatedLog({
    logDir,
    stateDir: root,
    task: 'web',
    type: 'stdout',
    maxFiles: 2,
    maxFileBytes: 1_000,
  });
  const line = `${'x'.repeat(399)}\n`;
  const timesOf = (index: number) => new LogTimeReader(logTimesPath(root, 'stdout', index)).between(0, 1_000);
  await log.open();
  await log.write(
    Buffer.from(line.repeat(5)),
    [0, 1, 3].map((at) => ({ offset: at * 400, timeUs: at + 1 })),
  );
  assert.deepEqual(await Promise.all([0, 1, 2].map(timesOf)), [
    [],
    [
      { offset: 0, timeUs: 2 },
      { offset: 400, timeUs: 4 },
    ],
    [{ offset: 0, timeUs: 4 }],
  ]);
  truncateSync(join(logDir, 'web.stdout.2'));
  await log.write(Buffer.from(line), [{ offset: 0, timeUs: 5e6 }]);
  await log.close();
  assert.deepEqual(await timesOf(2), [{ offset: 0, timeUs: 5e6 }]);
});
