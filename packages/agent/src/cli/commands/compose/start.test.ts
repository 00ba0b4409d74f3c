// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { AllocListStub } from '@serai/api';
import { notRerunNotes } from './start.ts';

const alloc = (ID: string, migrate: string, DesiredStatus = 'run'): AllocListStub =>
  ({ ID, DesiredStatus, TaskStates: { app: { State: 'running' }, migrate: { State: migrate } } }) as never;

test('compose up names the exited services that it did not run again', () => {
  const exited = [alloc('a', 'dead')];
  assert.match(notRerunNotes(exited, exited).join(), /^migrate: exited earlier and did not run again/);
  assert.deepEqual(notRerunNotes([alloc('a', 'running')], exited), []);
  assert.deepEqual(notRerunNotes(exited, [alloc('a', 'dead', 'stop'), alloc('b', 'dead')]), []);
});
