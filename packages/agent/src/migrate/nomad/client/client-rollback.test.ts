// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { finishedBatchTasks } from './client-rollback.ts';
import type { NomadAlloc } from './nomad-state.ts';

const alloc = (ID: string, Type: string, driver: object | null = {}): NomadAlloc =>
  ({
    alloc: { ID, Namespace: 'dev', JobID: 'pay', Job: { Type } },
    tasks: [{ name: 't', driver }],
  }) as unknown as NomadAlloc;

test('batch tasks that Nomad would run a second time are listed', () => {
  const allocs = [
    alloc('ended', 'batch'),
    alloc('running', 'batch'),
    alloc('ended under Nomad', 'sysbatch', null),
    alloc('service', 'service'),
  ];
  assert.deepEqual(finishedBatchTasks(allocs, [{ allocId: 'running', task: 't' }]), [
    { allocId: 'ended', namespace: 'dev', job: 'pay', task: 't' },
  ]);
});
