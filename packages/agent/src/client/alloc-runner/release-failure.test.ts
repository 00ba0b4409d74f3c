// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mockAlloc, mockJob, mockTaskGroup } from '#testing';
import { comingFailure, failurePolicyOf } from './release-failure.ts';

test('a failing check ends a release early, except in a project from 0.4.0', () => {
  const checks = [{ container: { task: 'web', output: '', failedSinceMs: 1_000 } }] as never;
  const failsAtMs = (KeepsDeadline: boolean): number | undefined => {
    const job = mockJob({ Release: { StartVersion: 0, Groups: {}, KeepsDeadline } });
    return comingFailure(failurePolicyOf(mockAlloc({ Job: job }), job, mockTaskGroup()), {
      tasks: [],
      checks,
      beganMs: 0,
    })?.atMs;
  };
  assert.deepEqual([failsAtMs(false), failsAtMs(true)], [31_000, undefined]);
});
