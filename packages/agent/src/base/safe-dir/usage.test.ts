// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { linkSync, mkdirSync, mkdtempSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { SafeDir } from './index.ts';

const megabyte = Buffer.alloc(1_000_000, 1);

function makeRoot(t: TestContext): string {
  const root = mkdtempSync(join(tmpdir(), 'serai-usage-'));
  t.after(() => execFileSync('rm', ['-rf', root]));
  return root;
}

test('hard links count once, holes not at all, and names need not be UTF-8', async (t) => {
  const root = makeRoot(t);
  writeFileSync(join(root, 'a'), megabyte);
  linkSync(join(root, 'a'), join(root, 'b'));
  writeFileSync(Buffer.concat([Buffer.from(`${root}/`), Buffer.from([0xff])]), megabyte);
  writeFileSync(join(root, 'sparse'), '');
  truncateSync(join(root, 'sparse'), 50_000_000);
  const { bytes, ...rest } = await new SafeDir(root).diskUsage('');
  assert.equal(Math.round(bytes / 1e6), 2);
  assert.deepEqual(rest, { inodes: 3, recent: { bytes, inodes: 3 }, complete: true });
});

test('a tree that is too deep is reported as incomplete', async (t) => {
  const root = makeRoot(t);
  mkdirSync(join(root, 'd/'.repeat(512)), { recursive: true });
  assert.equal((await new SafeDir(root).diskUsage('')).complete, true);
  mkdirSync(join(root, 'd/'.repeat(513)));
  assert.equal((await new SafeDir(root).diskUsage('')).complete, false);
});

test('a bind mount is not entered', async (t) => {
  const root = makeRoot(t);
  const volume = join(root, 'volume');
  const target = join(root, 'tree/mount');
  for (const path of [volume, target]) mkdirSync(path, { recursive: true });
  writeFileSync(join(volume, 'data'), megabyte);
  if (spawnSync('mount', ['--bind', volume, target]).status !== 0) return t.skip('needs permission to mount');
  try {
    assert.equal((await new SafeDir(root).diskUsage('tree')).inodes, 1);
  } finally {
    execFileSync('umount', [target]);
  }
});
