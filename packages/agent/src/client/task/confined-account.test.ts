// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mockJob } from '#testing';
import { confinedHostAccount, withoutDeviceFiles } from './confined-account.ts';

test("a confined job's container can't create device files", () => {
  const config = { cap_add: ['CAP_MKNOD', 'chown'], cap_drop: [] };
  assert.deepEqual(withoutDeviceFiles(mockJob({ ConfinedAs: 1 }), config), {
    cap_add: ['chown'],
    cap_drop: ['mknod'],
  });
  assert.equal(withoutDeviceFiles(mockJob(), config), config);
});

test('an allowed account is never root under another name', () => {
  const toor = { name: 'toor', uid: 0, gid: 0, groups: [0], home: '/' };
  assert.throws(() => confinedHostAccount(7, toor), /is root/);
  assert.throws(() => confinedHostAccount(7, { ...toor, uid: 5 }), /in its group/);
  assert.ok(!confinedHostAccount(7, { ...toor, uid: 5, gid: 5, groups: [5, 999] }).groups.includes(999));
});
