// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { changeTone, taskState } from './state.ts';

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
