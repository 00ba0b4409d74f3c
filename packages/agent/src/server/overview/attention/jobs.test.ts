// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, TaskEvent, TaskState } from '@serai/api';
import type { StateReader } from '#state';
import { mockAlloc, mockJob } from '#testing';
import { jobIssues } from './jobs.ts';

test('crashes of an earlier version are no issue once a later version is healthy', () => {
  const job = mockJob({ Version: 1 });
  const Events = [make(TaskEvent, { Type: 'Terminated', ExitCode: 3, Time: 1e9 })];
  const crashed = {
    ...mockAlloc(),
    Job: job,
    ClientStatus: 'failed',
    NextAllocation: 'next',
    TaskStates: { web: make(TaskState, { State: 'dead', Failed: true, Events }) },
  };
  const state = {
    allocsByJob: () => [crashed],
    evalsByJob: () => [],
    latestDeployment: () => undefined,
    deploymentsByJob: () => [],
  } as unknown as StateReader;
  const kinds = (Version: number, Stable: boolean): string[] =>
    jobIssues(state, { ...job, Version, Stable }).map(({ kind }) => kind);
  assert.deepEqual(kinds(1, true), ['task-crashing']);
  assert.deepEqual(kinds(2, false), ['task-crashing']);
  assert.deepEqual(kinds(2, true), []);
});
