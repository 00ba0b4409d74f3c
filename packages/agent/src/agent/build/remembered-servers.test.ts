// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { loadRememberedServers } from './remembered-servers.ts';

test('a client remembers its servers until the configured ones change', async (t) => {
  const root = await mkdtemp(join(tmpdir(), 'serai-servers-'));
  t.after(() => rm(root, { recursive: true }));
  const directory = join(root, 'client');
  await mkdir(directory);
  const load = (configured: string) =>
    loadRememberedServers(directory, [configured], { warn: (message) => assert.fail(message) });

  const first = await load('a:4647');
  assert.deepEqual(first.addresses, []);
  first.save(['a:4647', 'b:4647']);
  first.save(['c:4647', 'b:4647']);
  await first.flush();
  assert.deepEqual((await load('a:4647')).addresses, ['b:4647', 'c:4647']);
  assert.deepEqual((await load('z:4647')).addresses, []);

  await writeFile(join(directory, 'servers.json'), '{');
  assert.deepEqual((await load('a:4647')).addresses, []);
});
