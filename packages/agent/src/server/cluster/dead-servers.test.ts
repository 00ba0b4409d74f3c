// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mayRemoveFailedServer } from './dead-servers.ts';

test('a failed server is removed only when that makes the region safer', () => {
  const cases: readonly [total: number, alive: number, minQuorum: number, may: boolean, why: string][] = [
    [3, 2, 0, false, 'it may come back, and two places are no better than three'],
    [4, 3, 0, true, 'another one has come'],
    [4, 3, 4, false, 'the operator wants four'],
    [4, 2, 0, false, 'there is no majority to decide it'],
    [5, 4, 0, false, 'nothing is won'],
    [6, 4, 0, true, 'two failed, two places too many: one after the other'],
    [2, 1, 0, false, 'one of two'],
    [1, 1, 0, false, 'alone'],
  ];
  for (const [total, alive, minQuorum, may, why] of cases)
    assert.equal(mayRemoveFailedServer({ total, alive, minQuorum }), may, why);
});
