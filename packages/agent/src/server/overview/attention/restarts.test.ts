// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AllocRestart, DesiredTransition, make } from '@serai/api';
import { upsertJob } from '#state';
import { mockAlloc, mockJob, TestState } from '#testing';
import { jobIssues } from './jobs.ts';

function commandsFor(restart: Partial<AllocRestart>, ClientStatus = 'running'): (string | undefined)[] {
  const state = new TestState();
  const job = mockJob({ ID: 'web' });
  const Restart = make(AllocRestart, { Automatic: true, Replace: true, Status: 'failed', ...restart });
  state.write((tx) => {
    upsertJob(tx, { job });
    const transition = make(DesiredTransition, { Restart });
    tx.put('allocs', mockAlloc({ JobID: 'web', Job: null, ClientStatus, DesiredTransition: transition }));
  });
  return jobIssues(state.snapshot, job).map(({ command }) => command);
}

test('a failed surge replacement for a template needs attention while the old allocation runs', () => {
  assert.deepEqual(commandsFor({}), ['serai job restart -namespace=default web']);
  assert.deepEqual(commandsFor({}, 'complete'), []);
  assert.deepEqual(commandsFor({ Status: 'restarting' }), []);
  assert.deepEqual(commandsFor({ Automatic: false }), []);
});
