// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeTaskSetup } from './alloc-record.ts';

test('a restarted agent still knows which mounts of a task it generated', () => {
  const own = { source: '/srv/hosts', target: '/etc/hosts', readOnly: false, propagation: 'private' };
  const mounts = [own, { ...own, isGenerated: true }];
  assert.deepEqual(decodeTaskSetup({ mounts }).mounts, mounts);
});
