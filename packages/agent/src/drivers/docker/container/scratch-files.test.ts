// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { copyMount } from './scratch-files.ts';

test('a copied mount has no pipes, follows no links, and fails if it does not fit', {
  skip: process.platform !== 'linux',
}, async (t) => {
  const cwd = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'serai-scratch-')));
  t.after(() => fs.rmSync(cwd, { recursive: true }));
  const sh = (script: string): string => execFileSync('sh', ['-ec', script], { cwd, encoding: 'utf8' });
  const requireSpace = async (bytes: number) => assert.ok(bytes < 2 ** 28, 'no space');
  const copy = (from: string, to: string) =>
    copyMount(join(cwd, from), join(cwd, to), { skipped: join(cwd, 'task/logs'), requireSpace });
  sh(
    'mkdir -p host task/logs; touch host/key task/logs/old task/init; mkfifo task/pipe; ln -s ../host task/link',
  );

  await copy('task', 'copy');
  assert.equal(sh("find copy -mindepth 1 -printf '%P %y\n' | sort"), 'init f\nlink l\nlogs d\n');
  await assert.rejects(copy('task/link/key', 'key'), /symbolic link/);

  sh('truncate -s 257M task/large');
  await assert.rejects(copy('task', 'large'), /no space/);
});
