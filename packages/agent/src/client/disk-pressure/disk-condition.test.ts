// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Conditions } from '#base';
import { diskConditionReporter } from './disk-condition.ts';

const mib = 1024 * 1024;

test('a disk condition worsens at once, and improves only after three checks', () => {
  const conditions = new Conditions({ nowMs: () => 1 });
  const report = diskConditionReporter('/alloc', conditions);
  const check = (availableMib: number, inodesFree = 1_000): string => {
    const available = availableMib * mib;
    report({ size: 1_000 * mib, free: available, available, inodes: 1_000, inodesFree });
    return conditions.list.map(({ kind, what }) => `${kind}: ${what}`).join();
  };
  const low = 'pressure: the disk of /alloc is almost full';
  const full = 'failure: the disk of /alloc is full';
  assert.deepEqual(
    [500, 50, 0, 500, 0, 500, 500, 500].map((each) => check(each)),
    ['', low, full, full, full, full, full, ''],
  );
  assert.equal(check(500, 0), 'failure: the disk of /alloc is out of inodes');
});
