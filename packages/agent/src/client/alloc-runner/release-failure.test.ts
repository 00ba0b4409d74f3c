// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mockAlloc, mockJob, mockTaskGroup } from '#testing';
import { comingFailure, failurePolicyOf } from './release-failure.ts';

test('a failing check ends a release early, if the service used to start in time', () => {
  const checks = [{ container: { task: 'web', output: '', failedSinceMs: 1_000 } }] as never;
  const failsAtMs = (StartsInTime: boolean | null): number | undefined => {
    const Groups = { [mockTaskGroup().Name]: { StartsInTime } };
    const job = mockJob({ Release: { StartVersion: 0, Groups } });
    return comingFailure(failurePolicyOf(mockAlloc({ Job: job }), job, mockTaskGroup()), {
      tasks: [],
      checks,
      beganMs: 0,
    })?.atMs;
  };
  assert.deepEqual([true, false, null].map(failsAtMs), [31_000, undefined, 31_000]);
});
