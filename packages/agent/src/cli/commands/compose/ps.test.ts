// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AllocMetric, make, routes, ServiceCheckState, TaskEvent, TaskState } from '@serai/api';
import { mockAlloc, mockJob, mockTask, mockTaskGroup } from '#testing';
import { currentAllocs, isOutgoing, unplacedServices, whyUnplaced } from './ps.ts';
import { exitCodeOf, readInstances } from './ps-instances.ts';

test('services that wait for a node are listed, unless their job is stopped', () => {
  const group = (Name: string, Count: number) => mockTaskGroup({ Name, Count, Tasks: [mockTask({ Name })] });
  const job = mockJob({ TaskGroups: [group('db', 1), group('web', 2), group('off', 0)] });
  assert.deepEqual(
    unplacedServices(job, [{ TaskGroup: 'db' }]).map(({ Service, State }) => `${Service} ${State}`),
    ['web not placed'],
  );
  assert.deepEqual(unplacedServices({ ...job, Stop: true }, []), []);
});

test('only the latest migration that was not stopped is listed, next to everything that runs', () => {
  const allocs = [
    ['migrate[0]', 'run', 'complete'],
    ['web[0]', 'stop', 'running'],
    ['migrate[0]', 'run', 'complete'],
    ['web[0]', 'run', 'pending'],
    ['migrate[0]', 'stop', 'failed'],
  ] as const;
  const listed = allocs.map(([Name, DesiredStatus, ClientStatus], CreateIndex) => ({
    Name,
    DesiredStatus,
    ClientStatus,
    CreateIndex,
    NextAllocation: '',
  }));
  assert.deepEqual(
    currentAllocs(listed).map(({ CreateIndex }) => CreateIndex),
    [1, 2, 3],
  );
});

test('a service that is not placed has a reason, and one that has exited a code', () => {
  const running = { Status: 'running', StatusDescription: '', Waiting: { web: 'waiting for group "db"' } };
  const evals = [{ Status: 'blocked', FailedTGAllocs: { db: make(AllocMetric, {}) } }];
  assert.equal(whyUnplaced('db', running, evals), 'No nodes were eligible for evaluation');
  assert.equal(whyUnplaced('web', running, evals), 'waiting for group "db"');
  assert.equal(whyUnplaced('web', { Status: 'failed', StatusDescription: 'no image' }, []), 'no image');
  const Events = [make(TaskEvent, { Type: 'Terminated', ExitCode: 0 })];
  assert.deepEqual(
    [exitCodeOf({ State: 'dead', Events }), exitCodeOf({ State: 'running', Events })],
    [0, undefined],
  );
});

test('healthy instances take one request for each node and version, and an unreachable node is unknown', async () => {
  const job = mockJob({
    Version: 2,
    TaskGroups: [mockTaskGroup({ Services: null, Tasks: [mockTask({ Name: 'web', Services: null })] })],
  });
  const instance = (NodeID: string, Status: string, Version: number) => {
    const web = make(TaskState, { State: 'running', Healthcheck: make(ServiceCheckState, { Status }) });
    return mockAlloc({ NodeID, Job: { ...job, Version }, ClientStatus: 'running', TaskStates: { web } });
  };
  const healthy = Array.from({ length: 30 }, (_, at) => instance('up', 'passing', 1 + (at % 2)));
  const allocs = [...healthy, instance('up', 'critical', 2), instance('down', 'passing', 2)];
  const requests: string[] = [];
  const value = async (route: unknown, { params }: { params: { id: string } }) => {
    const alloc = allocs.find(({ ID }) => ID === params.id);
    requests.push(route === routes.allocations.get ? 'allocation' : 'checks');
    if (route === routes.allocations.get) return alloc;
    if (!alloc || alloc.NodeID === 'down') throw new Error('no path to node');
    return { own: { Task: 'web', Status: healthy.includes(alloc) ? 'success' : 'failure' } };
  };

  const stubs = allocs.map((alloc) => ({
    ...alloc,
    JobType: 'service',
    JobVersion: alloc.Job?.Version ?? 0,
  }));
  const rows = await readInstances({ client: { value } as never }, job, stubs);
  assert.deepEqual(
    rows.map(({ Health }) => Health),
    [...healthy.map(() => 'healthy'), 'unhealthy', 'unknown'],
  );
  assert.deepEqual(requests, ['allocation', 'checks', 'checks', 'checks']);
});

test('an instance is outgoing while its replacement runs beside it, or while it is being stopped', () => {
  const alloc = (CreateIndex: number, DesiredStatus = 'run') => ({
    Name: 'shop.web[0]',
    ClientStatus: 'running',
    NextAllocation: '',
    DesiredStatus,
    CreateIndex,
  });
  const marks = (...allocs: ReturnType<typeof alloc>[]) => allocs.map((each) => isOutgoing(each, allocs));
  assert.deepEqual(marks(alloc(1), alloc(2)), [true, false]);
  assert.deepEqual(marks(alloc(1), alloc(2, 'stop')), [false, true]);
});
