// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, second, TaskEvent, TaskState } from '@serai/api';
import { mockAlloc, mockJob, mockTaskGroup } from '#testing';
import { groupProblems, isInCrashLoop } from './group-problems.ts';

/** The times are those of starts and crashes in turn, in seconds. */
const taskWith = (...times: number[]): TaskState =>
  make(TaskState, {
    Events: times.map((time, at) =>
      make(TaskEvent, { Time: time * second, Type: at % 2 ? 'Terminated' : 'Started', ExitCode: at % 2 }),
    ),
  });

test('a task between two crashes is in a loop, unlike one that has recovered or crashed once', () => {
  const looping = taskWith(100, 104, 105, 109, 111);
  assert.equal(isInCrashLoop(looping, 114_000), true);
  assert.equal(isInCrashLoop(looping, 120_000), false);
  assert.equal(isInCrashLoop(taskWith(100, 104, 105), 106_000), false);
  assert.equal(isInCrashLoop(taskWith(100, 900, 901, 905, 906), 907_000), false);
});

test('a service that has finished is not missing', () => {
  const group = mockTaskGroup({ Count: 1, Run: 'until_success' });
  const job = mockJob({ CreateIndex: 20, TaskGroups: [group] });
  const exited = make(TaskState, { State: 'dead', Events: [make(TaskEvent, { Type: 'Terminated' })] });
  const alloc = mockAlloc({
    Job: job,
    TaskGroup: group.Name,
    ClientStatus: 'complete',
    TaskStates: { web: exited },
  });
  assert.equal(groupProblems({ allocsByJob: () => [alloc] } as never, job, 0).size, 0);
});
