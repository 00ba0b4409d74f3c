// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { lostTaskWarnings, rolloutLines, rolloutStatus } from './progress.ts';

test('stopping warns about a lost allocation only while its tasks may be running', () => {
  const warnings = (ClientStatus: string, State: string, Status = 'down'): string[] =>
    lostTaskWarnings({ node: () => ({ Status }) as never }, [
      { ClientStatus, NodeName: 'm2', TaskStates: State && { db: { State } } } as never,
    ]);
  for (const unreported of ['pending', '']) {
    assert.equal(warnings('lost', unreported).length, 1);
    assert.deepEqual(warnings('lost', unreported, 'ready'), []);
  }
  assert.match(warnings('lost', 'running').join(), /^Node m2 went down/);
  assert.deepEqual([warnings('lost', 'dead'), warnings('complete', 'dead')], [[], []]);
});

test('without a deployment, a service that may exit and has failed is a line, and a failed allocation a failure', () => {
  const job = { Version: 0, JobModifyIndex: 1, TaskGroups: [{ Name: 'seed' }] } as never;
  const seed = { State: 'dead', Events: [{ Type: 'Started' }, { Type: 'Terminated', ExitCode: 3 }] };
  const alloc = {
    Job: job,
    TaskGroup: 'seed',
    CreateIndex: 2,
    DesiredStatus: 'run',
    PreviousAllocation: '',
    TaskStates: { seed },
  };
  const stateWith = (ClientStatus: string): never =>
    ({
      job: () => job,
      deploymentsByJob: () => [],
      evalsByJob: () => [],
      allocsByJob: () => [{ ...alloc, ClientStatus }],
    }) as never;
  assert.deepEqual(
    ['pending', 'running', 'failed'].map((status) => rolloutStatus(stateWith(status), job).kind),
    ['running', 'done', 'failed'],
  );
  assert.deepEqual(rolloutLines(stateWith('running'), job), [
    'seed: starting',
    'seed: exited with code 3: see "serai compose logs seed"',
  ]);
});

test('a failure of a purged project with the same version does not fail a rollout', () => {
  const job = { Version: 1, CreateIndex: 20 };
  const failed = { Job: { ...job, CreateIndex: 10 }, DesiredStatus: 'run', ClientStatus: 'failed' };
  const rows = { job: () => job, allocsByJob: () => [failed] };
  const state = new Proxy(rows, { get: (own, name) => Reflect.get(own, name) ?? (() => []) });
  assert.deepEqual(rolloutStatus(state as never, job as never), { kind: 'done' });
});

test('a rollout is not done while its failed evaluation waits to be repeated', () => {
  const job = { Version: 0 } as never;
  const kindWith = (Status: string, TriggeredBy: string): string => {
    const rows = { job: () => job, evalsByJob: () => [{ Status, TriggeredBy, FailedTGAllocs: null }] };
    const state = new Proxy(rows, { get: (own, name) => Reflect.get(own, name) ?? (() => []) });
    return rolloutStatus(state as never, job).kind;
  };
  assert.equal(kindWith('pending', 'failed-follow-up'), 'running');
  assert.equal(kindWith('blocked', 'max-plan-attempts'), 'running');
  assert.equal(kindWith('complete', 'failed-follow-up'), 'done');
});

test('a service that several evaluations could not place is named once', () => {
  const job = { Version: 0 } as never;
  const blocked = { Status: 'blocked', FailedTGAllocs: { db: {} } };
  const rows = { job: () => job, evalsByJob: () => [blocked, blocked] };
  const state = new Proxy(rows, { get: (own, name) => Reflect.get(own, name) ?? (() => []) });
  assert.deepEqual(rolloutStatus(state as never, job), {
    kind: 'blocked',
    awaits: 'node',
    reason: 'no node can run db now',
  });
});

test('a service that stops first for its volume names the setting that avoids that', () => {
  const linesWith = (ReadOnly: boolean): string => {
    const job = {
      Version: 0,
      JobModifyIndex: 1,
      TaskGroups: [{ Name: 'web', Count: 1, Volumes: { media: { ReadOnly } } }],
    };
    const allocs = [{ Job: job, TaskGroup: 'web', CreateIndex: 2, PreviousAllocation: 'old' }];
    return rolloutLines(
      { deploymentsByJob: () => [], allocsByJob: () => allocs } as never,
      job as never,
    ).join();
  };
  assert.match(linesWith(false), /writes to a volume.*start-first/);
  assert.doesNotMatch(linesWith(true), /start-first/);
});
