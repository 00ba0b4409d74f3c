// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { systemRandom } from '#base';
import { loadServerId, storeNodeId } from './data-directory.ts';

test('an agent stores the first ID that it is given, and keeps it', async (t) => {
  const dataDir = await mkdtemp(join(tmpdir(), 'serai-node-id-'));
  t.after(() => rm(dataDir, { recursive: true, force: true }));
  const first = systemRandom.uuid();
  const second = systemRandom.uuid();
  assert.equal(await storeNodeId({ dataDir, isServer: true }, first), first);
  assert.equal(await loadServerId(join(dataDir, 'server'), systemRandom), first);
  assert.equal(await storeNodeId({ dataDir, isServer: true }, second), first);
});

test('an ID file left empty by a power loss is replaced, but other invalid content is rejected', async (t) => {
  const dataDir = await mkdtemp(join(tmpdir(), 'serai-node-id-'));
  t.after(() => rm(dataDir, { recursive: true, force: true }));
  const serverDir = join(dataDir, 'server');
  await mkdir(serverDir);
  for (const lost of ['', '\0'.repeat(37)]) {
    await writeFile(join(serverDir, 'node-id'), lost);
    const id = await loadServerId(serverDir, systemRandom);
    assert.equal(await loadServerId(serverDir, systemRandom), id);
  }
  await writeFile(join(serverDir, 'node-id'), 'something else');
  await assert.rejects(loadServerId(serverDir, systemRandom), /restore the file or remove it/);
});
