// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { nullLogger, Secret, seededRandom } from '#base';
import { openKeyring } from './keyring-source.ts';
import type { GossipSettings } from './settings.ts';

const first = 'cg8StVXbQJ0gPvMd9o7yrg==';
const second = 'LsuYyj93KVfT3pAJPMMCgA==';

test("the first configured key replaces a single server's generated one, and after that the keyring file takes precedence", async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'serai-keyring-'));
  t.after(() => rm(directory, { recursive: true, force: true, maxRetries: 10 }));
  const keys = async (path: string, key?: string, isAlone = false): Promise<string[]> => {
    const settings = {
      key: key === undefined ? undefined : new Secret(key),
      expect: 1,
      join: { startJoin: [], retryJoin: [] },
    } as unknown as GossipSettings;
    const { ring } = await openKeyring(join(directory, path), settings, {
      log: nullLogger,
      random: seededRandom(1),
      isAlone,
    });
    return ring.keys.map(({ text }) => text.reveal());
  };
  const [made = ''] = await keys('own');
  assert.deepEqual(await keys('own'), [made]);
  assert.deepEqual(await keys('own', first), [made], 'joined servers would lack the key');
  assert.deepEqual(await keys('own', first, true), [first]);
  assert.deepEqual(await keys('own', second, true), [first]);

  assert.deepEqual(await keys('given', first), [first]);
  assert.deepEqual(await keys('given', second), [first]);
});
