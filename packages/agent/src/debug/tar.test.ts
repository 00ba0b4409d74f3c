// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { writeTarGz } from './tar.ts';

test('the tar command can read the archive', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-tar-'));
  t.after(() => rmSync(directory, { recursive: true, force: true, maxRetries: 10 }));
  const from = join(directory, 'from');
  const deep = `${'d'.repeat(60)}/${'e'.repeat(60)}`;
  mkdirSync(join(from, deep), { recursive: true });
  const files = { 'empty.txt': '', 'a.txt': 'x'.repeat(512), [`${deep}/b.txt`]: 'y'.repeat(1000) };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(from, name), text);
  const path = join(directory, 'a.tar.gz');
  await writeTarGz(from, { path, root: 'bundle', nowMs: 1_700_000_000_000 });
  execFileSync('tar', ['-xzf', path], { cwd: directory });
  for (const [name, text] of Object.entries(files))
    assert.equal(readFileSync(join(directory, 'bundle', name), 'utf8'), text, name);
  await assert.rejects(writeTarGz(from, { path, root: 'bundle', nowMs: 0 }), { code: 'EEXIST' });
});
