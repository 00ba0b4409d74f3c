// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hostData, redactEnvironment } from './host-data.ts';

test('of a variable that is not known to be harmless only the name is shown', () => {
  const shown = redactEnvironment({
    PATH: '/bin',
    LC_ALL: 'C',
    NOMAD_TOKEN: 'canary-1',
    DATABASE_URL: 'postgres://u:canary-2@db',
    HTTPS_PROXY: 'http://u:canary-3@proxy',
    path: 'canary-4',
    EMPTY: undefined,
  });
  assert.deepEqual([shown['PATH'], shown['LC_ALL']], ['/bin', 'C']);
  assert.doesNotMatch(JSON.stringify(shown), /canary/);
  assert.deepEqual(Object.keys(shown).length, 7);
});

test('the machine, without secrets of the environment', async () => {
  const host = await hostData({ HOME: '/root', SECRET: 'canary' });
  assert.match(host.OS, /linux|darwin/);
  assert.ok((host.Network ?? []).every((address) => address?.['address'] !== ''));
  assert.deepEqual(host.Environment, { HOME: '/root', SECRET: '<redacted>' });
  for (const { DiskMB, UsedMB } of Object.values(host.Disk ?? {})) assert.ok(UsedMB <= DiskMB);
});
