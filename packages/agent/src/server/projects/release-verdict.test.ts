// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type Allocation,
  AllocDeploymentStatus,
  make,
  second,
  TaskEvent,
  type TaskGroup,
  TaskState,
} from '@serai/api';
import { must } from '#base';
import { mockAlloc, mockJob, mockTaskGroup, TestState } from '#testing';
import { serviceReports } from '../overview/status/status.ts';
import { releaseVerdicts } from './release-verdict.ts';

/** Returns a running instance that has been healthy. The times are those of starts and crashes in turn, in seconds. */
function instance(...times: number[]): Partial<Allocation> {
  const Events = times.flatMap((time, at) => {
    const events =
      at % 2 ? [{ Type: 'Terminated', ExitCode: 1 }, { Type: 'Restarting' }] : [{ Type: 'Started' }];
    return events.map((event) => make(TaskEvent, { ...event, Time: time * second }));
  });
  const State = times.length % 2 ? 'running' : 'pending';
  return {
    ClientStatus: State,
    DeploymentStatus: make(AllocDeploymentStatus, { Healthy: true }),
    TaskStates: { web: make(TaskState, { State, Events, Restarts: Math.floor(times.length / 2) }) },
  };
}

function verdictAt(seconds: number, instances: Partial<Allocation>[], fields: Partial<TaskGroup> = {}) {
  const group = mockTaskGroup({ Count: 1, ...fields });
  const job = mockJob({ TaskGroups: [group] });
  const allocs = instances.map((each) => mockAlloc({ Job: job, TaskGroup: group.Name, ...each }));
  const reports = serviceReports({ state: new TestState().snapshot, job, allocs, live: [] });
  return releaseVerdicts(reports, seconds * 1_000).get(group.Name);
}

test('a service between two crashes is unhealthy, unlike one that has recovered, crashed once or crashes slowly', () => {
  const looping = instance(100, 104, 105, 109, 111);
  assert.equal(verdictAt(114, [looping]), 'unhealthy');
  assert.equal(verdictAt(120, [looping]), undefined);
  assert.equal(verdictAt(106, [instance(100, 104, 105)]), undefined);
  assert.equal(verdictAt(907, [instance(100, 900, 901, 905, 906)]), undefined);
  assert.equal(verdictAt(705, [instance(100, 400, 401, 700, 701)]), undefined);
});

test('a service that keeps exiting with 0 at once is unhealthy, as in its status', () => {
  const looping = instance(100, 104, 105, 109, 111);
  const web = must(looping.TaskStates?.['web'], 'task');
  const Events = (web.Events ?? []).map((event) => ({ ...event, ExitCode: 0 }));
  assert.equal(verdictAt(114, [{ ...looping, TaskStates: { web: { ...web, Events } } }]), 'unhealthy');
});

test('an instance that does not work is starting until its first health report or crash, and unhealthy after that', () => {
  const isNew = { DeploymentStatus: null };
  assert.equal(verdictAt(110, [{ ...instance(), ...isNew }]), 'starting');
  assert.equal(verdictAt(110, [{ ...instance(100, 104), ...isNew }]), 'unhealthy');
  assert.equal(verdictAt(110, [instance()]), 'unhealthy');
});

test('all wanted instances must work, but a surplus one need not', () => {
  const both = [instance(100), instance(100, 104)];
  assert.deepEqual(
    [1, 2, 3].map((Count) => verdictAt(110, both, { Count })),
    [undefined, 'unhealthy', 'missing'],
  );
});

test('a service that has finished is not missing', () => {
  const exited = make(TaskState, { State: 'dead', Events: [make(TaskEvent, { Type: 'Terminated' })] });
  const finished = { ClientStatus: 'complete', TaskStates: { web: exited } } as const;
  assert.equal(verdictAt(0, [finished], { Run: 'until_success' }), undefined);
  assert.equal(verdictAt(0, [finished]), 'missing');
});
