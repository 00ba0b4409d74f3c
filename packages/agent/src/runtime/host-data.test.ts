// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hostData, redactEnvironment } from './host-data.ts';

test("an environment variable's value is redacted unless it is known to be safe", () => {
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

test('host data describes the machine and redacts secrets in the environment', async () => {
  const host = await hostData({ HOME: '/root', SECRET: 'canary' });
  assert.match(host.OS, /linux|darwin/);
  assert.ok((host.Network ?? []).every((address) => address?.['address'] !== ''));
  assert.deepEqual(host.Environment, { HOME: '/root', SECRET: '<redacted>' });
  for (const { DiskMB, UsedMB } of Object.values(host.Disk ?? {})) assert.ok(UsedMB <= DiskMB);
});
