// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { makeDirectory } from './make-directory.ts';

test('missing directories are created, and a path that cannot be created fails without looping', (t) => {
  const root = mkdtempSync(join(tmpdir(), 'serai-make-'));
  t.after(() => rmSync(root, { recursive: true, force: true }));
  makeDirectory(join(root, 'a/b/c'), 0o700);
  makeDirectory(join(root, 'a/b/c'), 0o700);
  assert.equal(statSync(join(root, 'a/b')).mode & 0o777, 0o700);
  symlinkSync(join(root, 'a'), join(root, 'link'));
  makeDirectory(join(root, 'link'), 0o700);
  writeFileSync(join(root, 'file'), '');
  for (const path of [join(root, 'file'), join(root, 'file/x')])
    assert.throws(() => makeDirectory(path, 0o700), /EEXIST|ENOTDIR/);
  if (process.platform === 'linux')
    for (const path of ['/proc/x', '/proc/x/y/z']) assert.throws(() => makeDirectory(path, 0o700), /ENOENT/);
});
