// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Job, make, TaskEvent, TaskState } from '@serai/api';
import type { StateReader } from '#state';
import { mockAlloc, mockJob } from '#testing';
import { jobIssues } from './jobs.ts';

/** Returns a state that has nothing but this. */
const stateWith = (own: object): StateReader =>
  ({
    jobVersions: () => [],
    evalsByJob: () => [],
    latestDeployment: () => undefined,
    deploymentsByJob: () => [],
    get: () => undefined,
    checksOfAlloc: () => [],
    servicesByAlloc: () => [],
    ...own,
  }) as unknown as StateReader;

test('crashes of an earlier version are no issue once a later version is healthy', () => {
  const job = mockJob({ Version: 1 });
  const earlier = [job];
  const Events = [make(TaskEvent, { Type: 'Terminated', ExitCode: 3, Time: 1e9 })];
  const crashed = {
    ...mockAlloc(),
    Job: job,
    ClientStatus: 'failed',
    NextAllocation: 'next',
    TaskStates: { web: make(TaskState, { State: 'dead', Failed: true, Events }) },
  };
  const state = {
    allocsByJob: () => [crashed],
    jobVersions: () => earlier,
  };
  const kinds = (Version: number, Stable: boolean): string[] =>
    jobIssues(stateWith(state), { ...job, Version, Stable }).map(({ kind }) => kind);
  assert.deepEqual(kinds(1, true), ['task-crashing']);
  assert.deepEqual(kinds(2, false), ['task-crashing']);
  assert.deepEqual(kinds(2, true), []);
  earlier.unshift({ ...job, Version: 2, Stable: true });
  assert.deepEqual(kinds(3, false), [], 'the next update does not bring them back');
  crashed.DesiredDescription = 'alloc is lost since its node is down';
  assert.deepEqual(kinds(1, true), [], 'an allocation that was replaced with its node did not crash');
});

test('the first crash is an issue only if the group has no other running instance', () => {
  const job = mockJob();
  const Events = [make(TaskEvent, { Type: 'Terminated', ExitCode: 3, Time: 1e9 })];
  const alloc = (ClientStatus: string, web: Partial<TaskState>) => ({
    ...mockAlloc(),
    Job: job,
    ClientStatus,
    TaskStates: { web: make(TaskState, { State: ClientStatus, ...web }) },
  });
  const issues = (...allocs: readonly unknown[]): unknown[] => {
    const state = {
      allocsByJob: () => allocs,
    };
    return jobIssues(stateWith(state), job).map(({ kind, severity, goneMs }) => [kind, severity, goneMs]);
  };
  const waiting = alloc('pending', { Restarts: 1, Events });
  assert.deepEqual(issues(waiting), [['task-crashing', 'high', undefined]]);
  assert.deepEqual(issues(alloc('running', { Restarts: 1, Events })), [['task-crashing', 'medium', 121_000]]);
  assert.deepEqual(issues(waiting, alloc('running', {})), []);
});

test('requested restarts are not crashes, even if the oldest request is no longer among the events', () => {
  const job = mockJob();
  const event = (Type: string, more: Partial<TaskEvent> = {}) =>
    make(TaskEvent, { Type, Time: 1e9, ...more });
  const exit = (RestartReason: string) => [
    event('Terminated', { Signal: 2 }),
    event('Restarting', { RestartReason, Details: { start_delay: '0' } }),
    event('Started'),
  ];
  const requested = [event('Restart Signaled'), ...exit('')];
  const crash = exit('Restart within policy');
  const issues = (Events: readonly TaskEvent[]): string[] => {
    const TaskStates = { web: make(TaskState, { State: 'running', Restarts: 5, Events }) };
    const state = {
      allocsByJob: () => [{ ...mockAlloc(), Job: job, ClientStatus: 'running', TaskStates }],
    };
    return jobIssues(stateWith(state), job).map(({ why }) => why);
  };
  assert.deepEqual(issues([...exit(''), ...requested]), []);
  assert.deepEqual(issues([...requested, ...crash]), ['killed by signal 2; it was restarted']);
  assert.deepEqual(issues([...crash, ...crash]), ['killed by signal 2; restarted 5 times']);
});

test('a start after a reboot is not slow because the allocation is old', () => {
  const job = mockJob();
  const reportedFromMs = (Type: string): unknown => {
    const web = make(TaskState, { State: 'pending', Events: [make(TaskEvent, { Type })] });
    const times = { CreateTime: 1e9, ModifyTime: 1_000e9 };
    const state = {
      allocsByJob: () => [
        { ...mockAlloc(), ...times, Job: job, ClientStatus: 'pending', TaskStates: { web } },
      ],
    };
    return jobIssues(stateWith(state), job)[0]?.fromMs;
  };
  assert.deepEqual([reportedFromMs('Received'), reportedFromMs('Started')], [121_000, 1_120_000]);
});

test('a crash is reported throughout a reschedule delay, and until its replacement has stayed up', () => {
  const job = mockJob();
  const Events = [make(TaskEvent, { Type: 'Terminated', ExitCode: 3, Time: 1e9 })];
  const TaskStates = { web: make(TaskState, { State: 'dead', Failed: true, Events }) };
  const failed = { ...mockAlloc(), Job: job, ClientStatus: 'failed', FollowupEvalID: 'later', TaskStates };
  const goneTimes = (...allocs: readonly unknown[]): unknown[] => {
    const state = {
      allocsByJob: () => allocs,
    };
    return jobIssues(stateWith(state), job).map(({ goneMs }) => goneMs);
  };
  assert.deepEqual(goneTimes(failed), [undefined]);
  assert.deepEqual(goneTimes({ ...failed, DesiredStatus: 'stop' }), [121_000]);
  const next = { ...mockAlloc(), ID: 'next', Job: job, ClientStatus: 'running', CreateTime: 3_600e9 };
  assert.deepEqual(goneTimes({ ...failed, NextAllocation: 'next' }, next), [3_720_000]);
});

test('tasks that each restarted once, as after a restart of Docker, are not reported as crashing repeatedly', () => {
  const job = mockJob();
  const Events = [
    make(TaskEvent, { Type: 'Terminated', ExitCode: 137, Time: 1e9 }),
    make(TaskEvent, { Type: 'Restarting', Time: 1e9 }),
  ];
  const reported = (Restarts: number): string => {
    const task = make(TaskState, { State: 'running', Restarts, Events });
    const alloc = {
      ...mockAlloc(),
      Job: job,
      ClientStatus: 'running',
      TaskStates: { web: task, cache: task },
    };
    const state = {
      allocsByJob: () => [alloc],
      jobVersions: () => [job],
    };
    return jobIssues(stateWith(state), job)
      .map(({ what }) => what)
      .join();
  };
  assert.doesNotMatch(reported(1), /keeps crashing/);
  assert.match(reported(2), /keeps crashing/);
});

test('the alert for a failed one-off run waits for the CLI to stop it, but not that of another launch', () => {
  const delays = (ID: string, more: Partial<Job> = {}): unknown[] => {
    const job = mockJob({ ID, ParentID: 'shop', Type: 'batch', ...more });
    const TaskGroup = job.TaskGroups?.[0]?.Name;
    const failed = { ...mockAlloc(), Job: job, TaskGroup, ClientStatus: 'failed', ModifyTime: 0 };
    const state = {
      allocsByJob: () => [failed],
    };
    return jobIssues(stateWith(state), job).map(({ notifyFromMs = 0 }) => notifyFromMs);
  };
  assert.deepEqual(delays('shop/any', { OneOff: true, Stop: true }), []);
  assert.deepEqual(delays('shop/any', { OneOff: true }), [30_000]);
  assert.deepEqual(delays('shop/periodic-1798712550'), [0]);
});

test('a rollback stays an issue when the job is scaled, and ends with its next release', () => {
  const base = mockJob();
  const version = (Version: number, Count: number, release: string): Job => ({
    ...base,
    Version,
    Meta: { release },
    TaskGroups: (base.TaskGroups ?? []).map((group) => ({ ...group, Count })),
  });
  const failed = {
    Status: 'failed',
    JobCreateIndex: base.CreateIndex,
    JobVersion: 1,
    StatusDescription: 'Failed due to unhealthy allocations - rolling back to job version 0',
  };
  const versions = [version(1, 1, 'bad'), version(0, 1, 'good')];
  const after = (job: Job): string[] => {
    versions.unshift(job);
    const state = {
      allocsByJob: () => [],
      jobVersions: () => versions,
      deploymentsByJob: () => [failed],
    };
    return jobIssues(stateWith(state), job).map(({ what }) => what);
  };
  const rollback = [`Version 1 of ${base.ID} failed and was rolled back to version 0`];
  assert.deepEqual(after(version(2, 1, 'good')), rollback);
  assert.deepEqual(after(version(3, 3, 'good')), rollback);
  assert.deepEqual(after(version(4, 2, 'good')), rollback);
  assert.deepEqual(after(version(5, 3, 'fixed')), []);
});
