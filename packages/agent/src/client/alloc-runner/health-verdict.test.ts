// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, TaskEvent, TaskState } from '@serai/api';
import { mockAlloc, mockJob, mockTaskGroup, mockUpdate } from '#testing';
import { type HealthInput, healthPolicyOf, healthVerdict } from './health-verdict.ts';

const second = 1_000_000_000;
const beganMs = Date.UTC(2026, 0, 1);
const at = (seconds: number): string => new Date(beganMs + seconds * 1000).toISOString();

function task(state: string, startedSeconds = 0, rest: Partial<HealthInput['tasks'][number]> = {}) {
  return {
    name: 'web',
    phase: 'main',
    sidecar: false,
    state: make(TaskState, { State: state, StartedAt: at(startedSeconds) }),
    ...rest,
  } as const;
}
function verdict(tasks: HealthInput['tasks'], afterSeconds: number, checks: HealthInput['checks'] = []) {
  const policy = { minHealthyNs: 10 * second, deadlineNs: 60 * second, useChecks: true };
  return healthVerdict({ policy, tasks, checks, beganMs, nowMs: beganMs + afterSeconds * 1000 });
}

test('an allocation is healthy after running for min_healthy_time', () => {
  assert.deepEqual(verdict([task('running', 2)], 5), { kind: 'unknown', againAtMs: beganMs + 12_000 });
  assert.deepEqual(verdict([task('running', 2)], 12), { kind: 'healthy' });
});

test('min_healthy_time counts from the latest task start, so a restart resets it', () => {
  assert.equal(verdict([task('running', 0), task('running', 20)], 25).kind, 'unknown');
  assert.equal(verdict([task('running', 0), task('running', 20)], 30).kind, 'healthy');
});

test('a failed or exited task is unhealthy immediately', () => {
  const failed = task('dead', 0, { state: make(TaskState, { State: 'dead', Failed: true }) });
  assert.deepEqual(verdict([failed], 1), { kind: 'unhealthy', reason: 'Unhealthy because of failed task' });
  assert.deepEqual(verdict([task('dead')], 1), {
    kind: 'unhealthy',
    reason: 'Unhealthy because of dead task',
  });
});

test('the deadline ends the wait and reports what was missing', () => {
  assert.equal(verdict([task('pending')], 59).kind, 'unknown');
  assert.deepEqual(verdict([task('pending')], 60), {
    kind: 'unhealthy',
    reason: 'Task not running by healthy_deadline of 1m0s',
  });
  assert.deepEqual(verdict([task('running', 55)], 60), {
    kind: 'unhealthy',
    reason: 'Task not running for min_healthy_time of 10s by healthy_deadline of 1m0s',
  });
});

test('all checks must also pass for min_healthy_time', () => {
  const passing = (sinceSeconds: number) => ({ healthySinceMs: beganMs + sinceSeconds * 1000 });
  const waiting = { healthySinceMs: undefined };
  assert.equal(verdict([task('running')], 30, [waiting]).kind, 'unknown');
  assert.deepEqual(verdict([task('running')], 15, [passing(8), passing(2)]), {
    kind: 'unknown',
    againAtMs: beganMs + 18_000,
  });
  assert.deepEqual(verdict([task('running')], 18, [passing(8), passing(2)]), { kind: 'healthy' });
  assert.equal(verdict([task('running')], 18, [passing(8), waiting]).kind, 'unknown');
  assert.deepEqual(verdict([task('running')], 60, [passing(2), waiting]), {
    kind: 'unhealthy',
    reason: 'Services not healthy by deadline',
  });
  assert.deepEqual(verdict([task('pending')], 60, [waiting]), {
    kind: 'unhealthy',
    reason: 'Task not running by healthy_deadline of 1m0s',
  });
});

test('one-shot tasks may exit, but sidecars must keep running', () => {
  const done = task('dead', 0, { phase: 'prestart' });
  const sidecar = task('pending', 0, { phase: 'prestart', sidecar: true });
  const later = task('pending', 0, { phase: 'poststop' });
  assert.equal(verdict([done, later, task('running')], 10).kind, 'healthy');
  assert.equal(verdict([sidecar, task('running')], 10).kind, 'unknown');
});

test('the health policy comes from update in deployments, and from migrate for other service allocations', () => {
  const group = mockTaskGroup({ Update: mockUpdate({ MinHealthyTime: 3 * second }) });
  const job = mockJob({ TaskGroups: [group] });
  const alloc = mockAlloc({ Job: job });
  assert.equal(healthPolicyOf({ ...alloc, DeploymentID: 'd' }, job, group)?.minHealthyNs, 3 * second);
  assert.equal(healthPolicyOf(alloc, job, group)?.minHealthyNs, 10 * second);
  assert.equal(healthPolicyOf(alloc, { ...job, Type: 'batch' }, group), undefined);
  const checks = (HealthCheck: string) =>
    healthPolicyOf({ ...alloc, DeploymentID: 'd' }, job, { ...group, Update: mockUpdate({ HealthCheck }) });
  assert.deepEqual([checks('checks')?.useChecks, checks('task_states')?.useChecks], [true, false]);
  const manual = { ...group, Update: mockUpdate({ HealthCheck: 'manual' }) };
  assert.equal(healthPolicyOf({ ...alloc, DeploymentID: 'd' }, job, manual), undefined);
  const known = { Healthy: true, Timestamp: at(0), Canary: false, ModifyIndex: 0 };
  assert.equal(
    healthPolicyOf({ ...alloc, DeploymentID: 'd', DeploymentStatus: known }, job, group),
    undefined,
  );
});

test('an allocation that waits for its dump is not healthy, and has no deadline', () => {
  for (const seconds of [20, 600])
    assert.equal(verdict([task('running', 0, { awaitsDump: true })], seconds).kind, 'unknown');
});

test('at the deadline, a crash loop is named instead of the check that it keeps from running', () => {
  const crash = [
    make(TaskEvent, { Type: 'Terminated', ExitCode: 1, DisplayMessage: 'Exit Code: 1' }),
    make(TaskEvent, { Type: 'Restarting', RestartReason: 'Restart within policy' }),
  ];
  const state = make(TaskState, { State: 'pending', Restarts: 2, Events: [...crash, ...crash] });
  const container = {
    task: 'web',
    isOfImage: false,
    output: 'the task is not running',
    failedSinceMs: undefined,
    longestStartMs: 0,
    allowedMs: 0,
  };
  assert.deepEqual(verdict([task('pending', 0, { state })], 60, [{ healthySinceMs: undefined, container }]), {
    kind: 'unhealthy',
    reason: 'web crashed 2 times (Exit Code: 1)',
  });
});
