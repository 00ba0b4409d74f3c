// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { systemClock } from '#base';
import { withTokenLock } from './token-lock.ts';

test('rotations take turns at a token file, also after one was killed', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-token-'));
  t.after(() => rmSync(directory, { recursive: true, maxRetries: 10 }));
  const file = join(directory, 'token');
  writeFileSync(file, '');
  const append = () =>
    withTokenLock(file, systemClock, async () => {
      const before = readFileSync(file, 'utf8');
      await systemClock.sleep(5);
      writeFileSync(file, `${before}x`);
    });
  await Promise.all([append(), append()]);

  mkdirSync(`${file}.lock`);
  utimesSync(`${file}.lock`, 0, 0);
  await append();
  assert.deepEqual([readFileSync(file, 'utf8'), readdirSync(directory)], ['xxx', ['token']]);
});
