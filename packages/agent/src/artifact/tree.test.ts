// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { createHook } from 'node:async_hooks';
import { mkdirSync, mkdtempDisposableSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { walkTree } from './tree.ts';

test('a tree is walked in batches, without following links', async () => {
  using root = mkdtempDisposableSync(join(tmpdir(), 'serai-tree-'));
  const files = Array.from({ length: 200 }, (_, at) => `a/${at}`);
  mkdirSync(join(root.path, 'a'));
  for (const name of files) writeFileSync(join(root.path, name), '');
  symlinkSync('a', join(root.path, 'link'));

  let requests = 0;
  const hook = createHook({
    init: (_, type) => {
      if (type.startsWith('FSREQ')) requests += 1;
    },
  }).enable();
  const requestsBefore = new Map<string, number>();
  for await (const { relative } of walkTree(root.path)) requestsBefore.set(relative, requests);
  hook.disable();

  assert.deepEqual([...requestsBefore.keys()].sort(), ['', 'a', ...files, 'link'].sort());
  assert.equal(new Set(files.map((name) => requestsBefore.get(name))).size, 4);
});
