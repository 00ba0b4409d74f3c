// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, TaskEvent, TaskState } from '@serai/api';
import { allocationState, changeTone, taskState } from './state.ts';

test('a task of a lost or disconnected allocation is not shown as running', () => {
  const task = { State: 'running', Failed: false };
  assert.deepEqual(taskState(task, 'running'), { tone: 'good', label: 'running' });
  assert.deepEqual(taskState(task, 'lost'), { tone: 'bad', label: 'lost' });
  assert.deepEqual(taskState(task, 'unknown'), { tone: 'warn', label: 'unknown' });
  assert.deepEqual(taskState({ ...task, State: 'dead' }, 'lost'), { tone: 'off', label: 'dead' });
});

test('a failure or deletion has no success mark', () => {
  assert.equal(changeTone({ Kind: 'deployment', Operation: 'deployment.fail' }), 'bad');
  assert.equal(changeTone({ Kind: 'policy', Operation: 'policy.delete' }), 'off');
});

test('an allocation is not shown as crashing during a requested restart', () => {
  const toneAfter = (restart: Partial<TaskEvent>): string => {
    const Events = [make(TaskEvent, { Type: 'Restarting', ...restart })];
    const TaskStates = { task: make(TaskState, { State: 'pending', Restarts: 1, Events }) };
    return allocationState({
      ClientStatus: 'pending',
      DesiredStatus: 'run',
      DeploymentStatus: null,
      TaskStates,
    }).tone;
  };
  assert.equal(toneAfter({ RestartReason: 'Restart within policy' }), 'bad');
  assert.equal(toneAfter({ Details: { start_delay: '0' } }), 'busy');
});
