// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, TaskEvent } from './index.ts';
import { rootCauseEvent } from './task-failure.ts';

const causeOf = (...events: Partial<TaskEvent>[]): string | undefined =>
  rootCauseEvent({ Events: events.map((event) => make(TaskEvent, event)) })?.Type;
const started = { Type: 'Started' };
const killed = { Type: 'Terminated', ExitCode: 130, Signal: 2 };
const givenUp = { Type: 'Not Restarting', FailsTask: true };

test('the root cause of a failure is not the restart decision or the exit that followed it', () => {
  assert.equal(causeOf({ Type: 'Driver Failure' }, givenUp, { Type: 'Alloc Unhealthy' }), 'Driver Failure');
  assert.equal(causeOf(started, { Type: 'Terminated', ExitCode: 1 }, givenUp), 'Terminated');
  assert.equal(causeOf(started, { Type: 'Killing', FailsTask: true }, killed), 'Killing');
  assert.equal(
    causeOf(started, { Type: 'Disk Resources Exceeded' }, { Type: 'Killing' }, killed),
    'Disk Resources Exceeded',
  );
  const download = { Type: 'Failed Artifact Download', DownloadError: '404' };
  assert.equal(causeOf(download, { Type: 'Driver Failure', DriverError: 'hook failed: 404' }), download.Type);
  const unhealthy = { Type: 'Restart Signaled', RestartReason: 'healthcheck: check "web" unhealthy' };
  assert.equal(causeOf(started, unhealthy, killed, givenUp), 'Restart Signaled');
  assert.equal(causeOf(started, { Type: 'Restart Signaled' }, killed, started, killed), 'Terminated');
});

test('a task that was stopped because another one failed has no cause of its own', () => {
  assert.equal(causeOf(started, { Type: 'Sibling Task Failed' }, { Type: 'Killing' }, killed), undefined);
});

test('a failed hook is a cause only if it kept the task from starting', () => {
  const hook = { Type: 'Task hook failed' };
  assert.equal(causeOf(started, hook), undefined);
  assert.equal(causeOf(hook, hook), undefined);
  assert.equal(causeOf(started, hook, { Type: 'Killing' }, killed), undefined);
  assert.equal(causeOf(hook, givenUp), hook.Type);
  assert.equal(causeOf(hook, { Type: 'Restarting' }), hook.Type);
});
