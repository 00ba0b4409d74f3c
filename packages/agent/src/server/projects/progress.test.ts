// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Evaluation, make } from '@serai/api';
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
  const job = {
    Namespace: 'default',
    ID: 'shop',
    Version: 0,
    JobModifyIndex: 1,
    TaskGroups: [{ Name: 'seed' }],
  } as never;
  const seed = {
    State: 'dead',
    Restarts: 0,
    Events: [{ Type: 'Started' }, { Type: 'Terminated', ExitCode: 3 }],
  };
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
    'seed: exited with code 3: see "serai compose -namespace=default -p shop logs seed"',
  ]);
});

function kindWithEvals(...evals: readonly Partial<Evaluation>[]): string {
  const job = { Version: 0, JobModifyIndex: 0 } as never;
  const stored = evals.map((each, at) =>
    make(Evaluation, { ID: `${at}`, CreateIndex: at + 1, ModifyIndex: at + 1, ...each }),
  );
  const rows = { job: () => job, evalsByJob: () => stored };
  const state = new Proxy(rows, { get: (own, name) => Reflect.get(own, name) ?? (() => []) });
  return rolloutStatus(state as never, job).kind;
}

test('a rollout is not done while its failed evaluation waits to be repeated', () => {
  const WaitUntil = '2030-01-01T00:00:00Z';
  const retry = { Status: 'pending', TriggeredBy: 'failed-follow-up', WaitUntil };
  assert.equal(kindWithEvals(retry), 'running');
  assert.equal(kindWithEvals({ Status: 'blocked', TriggeredBy: 'max-plan-attempts' }), 'running');
  assert.equal(kindWithEvals(retry, { Status: 'complete' }), 'done');
  assert.equal(kindWithEvals({ Status: 'pending', TriggeredBy: 'alloc-failure', WaitUntil }), 'done');
  const ofOneNode = { Status: 'complete', TriggeredBy: 'queued-allocs', NodeID: 'a' };
  assert.equal(kindWithEvals(retry, ofOneNode), 'running');
});

test('a rollout is not done while the evaluation that has replaced its own is queued', () => {
  const canceled = { Status: 'canceled', TriggeredBy: 'job-register' };
  assert.equal(kindWithEvals(canceled, { Status: 'pending', TriggeredBy: 'node-update' }), 'running');
});

test('a rollout fails with an evaluation that nothing repeats', () => {
  assert.equal(kindWithEvals({ Status: 'failed' }), 'failed');
  assert.equal(kindWithEvals({ Status: 'failed' }, { Status: 'complete' }), 'done');
  assert.equal(kindWithEvals({ Status: 'failed', NextEval: 'collected' }), 'done');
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
