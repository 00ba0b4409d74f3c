// SPDX-License-Identifier: MPL-2.0
// Address assignment continues where a Nomad client left off.

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { continueLeases } from './bridge-leases.ts';

test('the last address that Nomad assigned is copied, unless there is one already', async (t) => {
  const root = mkdtempSync(join(tmpdir(), 'serai-leases-'));
  t.after(() => rmSync(root, { recursive: true }));
  mkdirSync(join(root, 'nomad'));
  for (const address of ['172.26.64.3', '172.26.64.9']) {
    writeFileSync(join(root, 'nomad', 'last_reserved_ip.0'), address);
    await continueLeases(root, join(root, 'own'));
    assert.equal(readFileSync(join(root, 'own', 'last_reserved_ip.0'), 'utf8'), '172.26.64.3');
  }
});
