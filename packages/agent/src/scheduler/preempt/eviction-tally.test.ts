// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mockAlloc, mockJob } from '#testing';
import { EvictionTally } from './eviction-tally.ts';

test('evictions are counted by job and group', () => {
  const a = mockJob({ ID: 'a' });
  const b = mockJob({ ID: 'b' });
  const tally = new EvictionTally();
  const of = (ID: string): number => tally.of([mockAlloc({ Job: mockJob({ ID }) })]);
  tally.add([mockAlloc({ Job: a }), mockAlloc({ Job: a }), mockAlloc({ Job: b })]);
  tally.add([mockAlloc({ Job: a, Namespace: 'other' })]);
  assert.deepEqual([of('a'), of('b'), of('c')], [2, 1, 0]);
  assert.equal(tally.of([mockAlloc({ Job: a }), mockAlloc({ Job: b })]), 3);
});
