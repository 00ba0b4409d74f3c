// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Allocation, AllocRestart, DesiredTransition, Evaluation, make, zeroTime } from '@serai/api';
import { mockAlloc, mockJob, mockTaskGroup, mockUpdate } from '#testing';
import { planRestarts } from './restart-steps.ts';

const job = mockJob({
  ID: 'web',
  TaskGroups: [mockTaskGroup({ Name: 'web', Count: 3, Update: mockUpdate({ Surge: 1 }) })],
});

function alloc(index: number, restart: Partial<AllocRestart>, more: Partial<Allocation> = {}): Allocation {
  const Restart = make(AllocRestart, {
    ID: 'r',
    Status: 'queued',
    BatchSize: 1,
    DeadlineMs: 100,
    StartIndex: 10,
    ...restart,
  });
  const surge = Restart.Replace && Restart.Status === 'restarting' ? { Migrate: true, Surge: true } : {};
  const transition = make(DesiredTransition, { Restart, ...surge });
  return mockAlloc({
    Job: job,
    ID: `a${index}`,
    Name: `web.web[${index}]`,
    ClientStatus: 'running',
    CreateIndex: 1,
    DeploymentStatus: { Healthy: true, Timestamp: zeroTime, Canary: false, ModifyIndex: 0 },
    DesiredTransition: transition,
    ...more,
  });
}

function replacement(Healthy: boolean | null): Allocation {
  const DeploymentStatus = { Healthy, Timestamp: zeroTime, Canary: false, ModifyIndex: 0 };
  return mockAlloc({
    Job: job,
    ID: 'new',
    Name: 'web.web[0]',
    ClientStatus: 'running',
    CreateIndex: 11,
    DeploymentStatus,
  });
}

function planOf(allocs: readonly Allocation[], nowMs = 0, evals: readonly Evaluation[] = []) {
  return planRestarts(
    {
      job: () => job,
      allocsIncludingPurged: () => allocs,
      evalsByJob: () => evals,
      latestDeployment: () => undefined,
    },
    job,
    { nowMs, index: 20 },
  );
}

function step(...args: Parameters<typeof planOf>): string[] {
  const plan = planOf(...args);
  const changes = [...plan.transitions].map(([id, { Restart, Migrate, Surge }]) =>
    [id, Restart?.Status, Migrate === null ? '' : `migrate=${Migrate}`, Surge ? 'surge' : '']
      .filter(Boolean)
      .join(' '),
  );
  return [...changes, ...plan.abandoned.map((id) => `${id} stopped`)];
}

test('allocations restart one batch at a time', () => {
  assert.deepEqual(step([alloc(1, {}), alloc(0, {})]), ['a0 restarting']);
  assert.deepEqual(step([alloc(0, { Status: 'restarting' }), alloc(1, {})]), []);
  assert.deepEqual(step([alloc(0, { Status: 'complete' }), alloc(1, {}), alloc(2, {})]), ['a1 restarting']);
  assert.deepEqual(step([0, 1, 2].map((index) => alloc(index, { BatchSize: 2 }))), [
    'a0 restarting',
    'a1 restarting',
  ]);
});

test("a missed deadline fails the restart, and a failure cancels the rest of a user's request", () => {
  assert.deepEqual(step([alloc(0, { Status: 'restarting' }), alloc(1, {})], 100), ['a0 failed']);
  assert.deepEqual(step([alloc(0, { Status: 'failed' }), alloc(1, {})]), ['a1 canceled']);
});

test('after a failed template restart the others wait, and the failed allocation goes first', () => {
  const waiting = alloc(0, { ID: 'x', Automatic: true });
  assert.deepEqual(step([waiting, alloc(1, { Automatic: true, Status: 'failed' })]), []);
  assert.deepEqual(step([waiting, alloc(1, { Automatic: true, Description: 'unhealthy' })]), [
    'a1 restarting',
  ]);
});

test('a replacement surges, and an unhealthy one is stopped while the old allocation stays', () => {
  assert.deepEqual(step([0, 1].map((index) => alloc(index, { Replace: true, BatchSize: 2 }))), [
    'a0 restarting migrate=true surge',
  ]);
  const old = alloc(0, { Replace: true, Status: 'restarting' });
  assert.deepEqual(step([old, replacement(null)]), []);
  assert.deepEqual(step([old, replacement(false)]), ['a0 failed migrate=false', 'new stopped']);
  assert.deepEqual(step([{ ...old, DesiredStatus: 'stop' }, replacement(true)]), ['a0 complete']);
});

test("a template's failed replacement is retried after a growing delay, before the other allocations", () => {
  const rotation = { Automatic: true, Replace: true };
  const retryAtMs = (Failures: number): number | undefined =>
    planOf(
      [alloc(0, { ...rotation, Status: 'restarting', Failures }), replacement(null)],
      1_000,
    ).transitions.get('a0')?.Restart?.DeadlineMs;
  assert.deepEqual([0, 1, 50].map(retryAtMs), [31_000, 61_000, 3_601_000]);
  const failed = alloc(1, { ...rotation, Status: 'failed', Description: 'late' });
  const other = alloc(0, { ...rotation, ID: 'x' });
  const { isActive, wakeAtMs } = planOf([failed], 99);
  assert.deepEqual([isActive, wakeAtMs, step([other, failed], 99)], [true, 100, []]);
  assert.deepEqual(step([other, failed], 100), ['a1 queued']);
  const Restart = planOf([failed], 100).transitions.get('a1')?.Restart;
  assert.deepEqual(step([other, alloc(1, { ...Restart })], 100), ['a1 restarting migrate=true surge']);
  assert.deepEqual(step([{ ...failed, DesiredStatus: 'stop' }]), ['a1 canceled']);
  assert.deepEqual(step([alloc(1, { Replace: true, Status: 'failed' })], 100), [], "not a user's request");
});

test('a restart waits while the scheduler may be stopping another instance, but not for a delayed evaluation', () => {
  const pending = make(Evaluation, { Status: 'pending' });
  assert.deepEqual(step([alloc(1, {})], 0, [pending]), []);
  assert.deepEqual(step([alloc(1, {})], 0, [{ ...pending, WaitUntil: '2030-01-01T00:00:00Z' }]), [
    'a1 restarting',
  ]);
});

test("an unhealthy instance holds up template restarts of the others, but not its own or a user's", () => {
  const unhealthy = replacement(false);
  assert.deepEqual(step([unhealthy, alloc(1, { Automatic: true })]), []);
  assert.deepEqual(step([unhealthy, alloc(1, {})]), ['a1 restarting']);
  const { DeploymentStatus } = unhealthy;
  const both = [0, 1].map((index) => alloc(index, { Automatic: true }, { DeploymentStatus }));
  assert.deepEqual(step(both), ['a0 restarting']);
});

test('an allocation that a surge update is replacing gets no second replacement', () => {
  const updated = { ...replacement(null), Job: { ...job, Version: job.Version + 1 } };
  assert.deepEqual(step([alloc(0, { Replace: true }), updated]), []);
});
