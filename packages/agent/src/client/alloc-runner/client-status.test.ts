// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { phaseOf, type TaskPhase } from '../task/task-view.ts';
import { clientStatusOf } from './client-status.ts';

function status(...tasks: readonly string[]): string {
  return clientStatusOf(
    tasks.map((text) => {
      const [state = '', phase = 'main'] = text.split('/');
      return {
        phase: phase as TaskPhase,
        state: { State: state === 'failed' ? 'dead' : state, Failed: state === 'failed' },
      };
    }),
  ).status;
}

test('the client status is derived from the task states', () => {
  assert.equal(status('pending', 'pending'), 'pending');
  assert.equal(status('pending', 'running'), 'running');
  assert.equal(status('dead', 'running'), 'running');
  assert.equal(status('dead', 'dead'), 'complete');
  assert.equal(status('dead', 'pending'), 'pending');
});

test('one failure fails the allocation at once', () => {
  assert.equal(status('failed', 'running'), 'failed');
  assert.equal(status('failed', 'pending/poststop'), 'failed');
});

test('an allocation that waits for poststop counts as running', () => {
  assert.equal(status('dead', 'pending/poststop'), 'running');
  assert.equal(status('pending', 'pending/poststop'), 'pending');
  assert.equal(status('dead', 'dead/poststop'), 'complete');
});

test("status descriptions match Nomad's", () => {
  const of = (State: string, Failed = false) =>
    clientStatusOf([{ phase: 'main', state: { State, Failed } }]).description;
  assert.equal(of('running'), 'Tasks are running');
  assert.equal(of('pending'), 'No tasks have started');
  assert.equal(of('dead'), 'All tasks have completed');
  assert.equal(of('dead', true), 'Failed tasks');
});

test('the lifecycle block determines when a task runs', () => {
  const of = (Hook: string, Sidecar: boolean) => phaseOf({ Lifecycle: { Hook, Sidecar } });
  assert.deepEqual(phaseOf({ Lifecycle: null }), { phase: 'main', sidecar: false });
  assert.deepEqual(of('prestart', true), { phase: 'prestart', sidecar: true });
  assert.deepEqual(of('poststart', false), { phase: 'poststart', sidecar: false });
  assert.deepEqual(of('poststop', true), { phase: 'poststop', sidecar: false });
  assert.deepEqual(of('', false), { phase: 'main', sidecar: false });
});
