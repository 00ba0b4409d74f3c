// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mockAlloc, mockJob, mockTaskGroup } from '#testing';
import { comingFailure, failurePolicyOf } from './release-failure.ts';

test('a failing check ends a release early, if the service used to start in time', () => {
  const checks = [{ container: { task: 'web', output: '', failedSinceMs: 1_000 } }] as never;
  const failsAtMs = (KeepsDeadline: boolean, StartsInTime: boolean | null = null): number | undefined => {
    const Groups = { [mockTaskGroup().Name]: { StartsInTime } };
    const job = mockJob({ Release: { StartVersion: 0, Groups, KeepsDeadline } });
    return comingFailure(failurePolicyOf(mockAlloc({ Job: job }), job, mockTaskGroup()), {
      tasks: [],
      checks,
      beganMs: 0,
    })?.atMs;
  };
  assert.deepEqual([failsAtMs(true, true), failsAtMs(false, false)], [31_000, undefined]);
  // Servers of 0.5.0 decide for the whole job.
  assert.deepEqual([failsAtMs(false), failsAtMs(true)], [31_000, undefined]);
});
