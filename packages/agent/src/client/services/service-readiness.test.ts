// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TaskView } from '../task/task-view.ts';
import { isServiceReady } from './service-readiness.ts';

function view(name: string, overrides: Partial<TaskView> = {}): TaskView {
  return {
    name,
    phase: 'main',
    sidecar: false,
    leader: false,
    state: 'running',
    failed: false,
    started: true,
    released: true,
    killed: false,
    ...overrides,
  };
}
const group = (...tasks: TaskView[]) => isServiceReady({ tasks, task: undefined });
const own = (task: TaskView) => isServiceReady({ tasks: [task, view('b')], task: 'a' });

test('a group is ready once every long-running task has run', () => {
  assert.equal(group(view('a'), view('b')), true);
  assert.equal(group(view('a'), view('b', { state: 'pending', started: false })), false);
  assert.equal(group(), false);
});

test('readiness waits for sidecars, but not for one-shot or poststop tasks', () => {
  const ended = { state: 'dead' } as const;
  const not = { state: 'pending', started: false } as const;
  assert.equal(group(view('a'), view('i', { phase: 'prestart', ...ended })), true);
  assert.equal(group(view('a'), view('c', { phase: 'poststop', ...not })), true);
  assert.equal(group(view('a'), view('s', { phase: 'poststart', sidecar: true, ...not })), false);
});

test('a group is ready while one of its main tasks runs, but not while its only one awaits a restart', () => {
  const side = view('s', { phase: 'prestart', sidecar: true });
  assert.equal(group(view('a', { state: 'pending' })), false);
  assert.equal(group(view('a', { state: 'pending' }), side), false);
  assert.equal(group(view('a', { restart: {} }), side), false);
  assert.equal(group(view('a', { state: 'pending' }), view('b')), true);
  assert.equal(group(view('a', { state: 'dead' }), view('b')), true);
  assert.equal(group(view('a', { state: 'dead' }), view('b', { state: 'dead' })), false);
});

test('a group stops being ready at the first kill', () => {
  assert.equal(group(view('a', { killed: true }), view('b')), false);
});

test('a task is ready while it runs and is not about to be stopped', () => {
  assert.equal(own(view('a')), true);
  assert.equal(own(view('a', { state: 'pending' })), false);
  assert.equal(own(view('a', { state: 'dead' })), false);
  assert.equal(own(view('a', { killed: true })), false);
  assert.equal(own(view('a', { restart: { failure: true } })), false);
  assert.equal(isServiceReady({ tasks: [view('b')], task: 'a' }), false);
});

test('a service is not ready before its post_start commands have succeeded', () => {
  const hooked = view('a', { awaitsPostStart: true });
  assert.deepEqual([own(hooked), group(hooked)], [false, false]);
  assert.equal(isServiceReady({ tasks: [hooked, view('b')], task: 'b' }), true);
});
