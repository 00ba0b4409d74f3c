// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TaskStart } from '../../contract.ts';
import { withCheckRepeater } from './check-repeater.ts';

test('a task with its own process limit gets no check repeater, which would use up one process', async () => {
  const config = { runtime: '', pid_mode: '', pids_limit: 20 };
  const task = { config, isCheckedByClient: true, mounts: [] } as unknown as TaskStart;
  assert.deepEqual((await withCheckRepeater(task)).mounts, []);
});
