// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { mockJob } from '#testing';
import { requireReachable, withoutDeviceFiles } from './confined-account.ts';

test("a confined job's container can't create device files", () => {
  const config = { cap_add: ['CAP_MKNOD', 'chown'], cap_drop: [] };
  assert.deepEqual(withoutDeviceFiles(mockJob({ ConfinedAs: 1 }), config), {
    cap_add: ['chown'],
    cap_drop: ['mknod'],
  });
  assert.equal(withoutDeviceFiles(mockJob(), config), config);
});

test('a private directory above the allocations is named, with the fix', async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'serai-private-'));
  assert.throws(() => requireReachable(join(directory.path, 'id')), /chmod o\+x .*serai-private-/);
});
